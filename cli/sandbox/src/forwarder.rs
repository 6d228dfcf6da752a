//! The inner end of the proxy and of services: our own program opens ports on the private loopback, sends the listening
//! sockets out over a unix socket, and becomes the command.
//!
//! So nothing of ours stays inside but the dialer of a published port, and there is no socket file that another program could find.

use std::{
    convert::Infallible,
    ffi::OsString,
    io::{self, IoSlice, IoSliceMut},
    mem::MaybeUninit,
    net::{Ipv4Addr, Ipv6Addr, TcpListener},
    os::{
        fd::{AsFd, OwnedFd, RawFd},
        unix::{net::UnixStream, process::CommandExt},
    },
    process::{Command, Stdio},
};

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use serde::{Deserialize, Serialize};

use crate::{
    SandboxError,
    error::Result,
    job::{Access, Job, Mount},
    process::inherited,
    reexec::require_reexec,
};

/// First argument of a program that is to be the forwarder. Not a flag people type.
pub(crate) const ARGUMENT: &str = "--aiex-sandbox-forwarder";
/// Where our own program is shown.
const PROGRAM: &str = "/aiex-forwarder";
/// Programs differ in the spelling that they read.
const VARIABLES: [&str; 4] = ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"];

#[cfg(target_os = "linux")]
const RECEIVING: RecvFlags = RecvFlags::CMSG_CLOEXEC;
#[cfg(not(target_os = "linux"))]
const RECEIVING: RecvFlags = RecvFlags::empty();

/// What is opened inside before the command starts.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Openings {
    /// The inherited unix socket of the proxy.
    pub(crate) proxy: Option<RawFd>,
    /// The inherited unix socket for services, and their ports.
    pub(crate) services: Option<(RawFd, Vec<u16>)>,
    /// The inherited unix socket of a published port, and that port.
    pub(crate) published: Option<(RawFd, u16)>,
}

impl Openings {
    /// Sends out the proxy's listener, and tells the command where it is.
    pub(crate) fn open_proxy(&self, command: &mut Command) -> io::Result<()> {
        if let Some(descriptor) = self.proxy {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
            send_socket(&inherited(descriptor), 0, &listener)?;
            name_proxy(command, listener.local_addr()?.port());
        }
        Ok(())
    }

    /// Sends out the listeners that `listen` makes for each service, and closes the way.
    pub(crate) fn open_services(
        &self,
        listen: impl Fn(u16) -> io::Result<Vec<OwnedFd>>,
    ) -> io::Result<()> {
        let Some((descriptor, ports)) = &self.services else {
            return Ok(());
        };
        let outside = inherited(*descriptor);
        for port in ports {
            for listener in listen(*port)? {
                send_socket(&outside, *port, &listener)?;
            }
        }
        // bubblewrap keeps a copy of the descriptor
        Ok(rustix::net::shutdown(
            &outside,
            rustix::net::Shutdown::Both,
        )?)
    }
}

pub(crate) fn name_proxy(command: &mut Command, port: u16) {
    let proxy = format!("http://127.0.0.1:{port}");
    command
        .envs(VARIABLES.map(|name| (name, &proxy)))
        .env("NODE_USE_ENV_PROXY", "1");
}

/// The same job, begun by the forwarder.
pub(crate) fn before(job: &Job, openings: &Openings) -> Result<Job> {
    require_reexec()?;
    let failed = |error| SandboxError::io("starting the sandbox's port forwarder", error);
    let own = std::env::current_exe().map_err(failed)?;
    // after an upgrade in the middle of a chat: a deleted file cannot be mounted, the new one can
    let replaced = own.to_str().and_then(|it| it.strip_suffix(" (deleted)"));
    let own = replaced.map_or_else(|| own.clone(), Into::into);
    let openings = serde_json::to_string(openings).map_err(|error| failed(error.into()))?;
    let mut job = job.clone();
    let program = std::mem::replace(&mut job.program, PROGRAM.into());
    let first = [ARGUMENT.to_owned(), openings, program.display().to_string()];
    job.arguments.splice(..0, first);
    job.mounts.push(Mount {
        from: own,
        to: PROGRAM.into(),
        access: Access::Read,
    });
    Ok(job)
}

/// Runs inside; returns only what went wrong.
pub(crate) fn become_command(mut words: impl Iterator<Item = OsString>) -> io::Result<Infallible> {
    let openings: Openings =
        serde_json::from_slice(words.next().unwrap_or_default().as_encoded_bytes())?;
    openings.open_services(|port| {
        let mut listeners = vec![TcpListener::bind((Ipv4Addr::LOCALHOST, port))?.into()];
        // a kernel may have no IPv6
        listeners.extend(TcpListener::bind((Ipv6Addr::LOCALHOST, port)).map(OwnedFd::from));
        Ok(listeners)
    })?;
    if let Some((descriptor, port)) = openings.published {
        // it ends with the sandbox
        Command::new(PROGRAM)
            .args([super::published_port::ARGUMENT, &port.to_string()])
            .stdin(inherited(descriptor))
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;
    }
    let mut command = Command::new(words.next().unwrap_or_default());
    openings.open_proxy(&mut command)?;
    Err(command.args(words).exec())
}

/// The broker's half. The socket stays in the sandbox's network, whoever holds it.
pub fn receive_listener(socket: &UnixStream) -> io::Result<TcpListener> {
    let received = receive_socket(socket)?.map(|(_, listener)| listener.into());
    received.ok_or_else(|| {
        io::Error::other("internal error: the sandbox's port forwarder sent no socket")
    })
}

/// Allocates nothing, so it can be called between fork and exec.
pub(crate) fn send_socket(outside: &impl AsFd, port: u16, listener: &impl AsFd) -> io::Result<()> {
    let sent = [listener.as_fd()];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&sent));
    let port = port.to_be_bytes();
    sendmsg(
        outside,
        &[IoSlice::new(&port)],
        &mut control,
        SendFlags::empty(),
    )?;
    Ok(())
}

/// A listener with its port; `None` when no more come.
pub(crate) fn receive_socket(socket: &UnixStream) -> io::Result<Option<(u16, OwnedFd)>> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let mut port = [0; 2];
    recvmsg(
        socket,
        &mut [IoSliceMut::new(&mut port)],
        &mut control,
        RECEIVING,
    )?;
    let received = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
        _ => None,
    });
    Ok(received.map(|listener| (u16::from_be_bytes(port), listener)))
}
