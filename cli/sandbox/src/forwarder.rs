//! Opens the ports of the proxy and of the granted services inside a sandbox. Our own program starts there first,
//! listens on the private loopback, sends the listening sockets out over a unix socket, and then becomes the command.
//!
//! This leaves no socket file that another program could find. The only process of ours that stays inside is the dialer
//! of a published port.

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

/// The first argument that makes our program act as the forwarder. People never type it.
pub(crate) const ARGUMENT: &str = "--aiex-sandbox-forwarder";
/// The path at which our own program is mounted in the sandbox.
const PROGRAM: &str = "/aiex-forwarder";
/// The variables that name the proxy. We set both spellings, because programs differ in which one they read.
const VARIABLES: [&str; 4] = ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"];

#[cfg(target_os = "linux")]
const RECEIVING: RecvFlags = RecvFlags::CMSG_CLOEXEC;
#[cfg(not(target_os = "linux"))]
const RECEIVING: RecvFlags = RecvFlags::empty();

/// The ports that are opened inside the sandbox before the command starts.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Openings {
    /// The inherited unix socket over which the proxy's listener is sent out.
    pub(crate) proxy: Option<RawFd>,
    /// The inherited unix socket over which the listeners of the services are sent out, and the ports of those
    /// services.
    pub(crate) services: Option<(RawFd, Vec<u16>)>,
    /// The inherited unix socket of the dialer, and the published port that it dials.
    pub(crate) published: Option<(RawFd, u16)>,
}

impl Openings {
    /// Opens the proxy's port, sends its listener out, and names the port in the command's environment.
    pub(crate) fn open_proxy(&self, command: &mut Command) -> io::Result<()> {
        if let Some(descriptor) = self.proxy {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
            send_socket(&inherited(descriptor), 0, &listener)?;
            name_proxy(command, listener.local_addr()?.port());
        }
        Ok(())
    }

    /// Sends out the listeners that `listen` opens for each service, and then shuts the unix socket down.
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

        // Closing our descriptor would not tell the other end that we are done, because bubblewrap keeps a copy of it.
        Ok(rustix::net::shutdown(
            &outside,
            rustix::net::Shutdown::Both,
        )?)
    }
}

/// Sets the variables that make the command use the proxy at this port of its loopback.
pub(crate) fn name_proxy(command: &mut Command, port: u16) {
    let proxy = format!("http://127.0.0.1:{port}");
    command
        .envs(VARIABLES.map(|name| (name, &proxy)))
        .env("NODE_USE_ENV_PROXY", "1");
}

/// Returns a copy of the job that starts the forwarder first. The forwarder then becomes the job's program.
pub(crate) fn before(job: &Job, openings: &Openings) -> Result<Job> {
    require_reexec()?;
    let failed = |error| SandboxError::io("starting the sandbox's port forwarder", error);

    let own_program = std::env::current_exe().map_err(failed)?;
    // If Aiex was upgraded during a chat, our own file is deleted and cannot be mounted. We mount the new file instead.
    let replaced = own_program
        .to_str()
        .and_then(|path| path.strip_suffix(" (deleted)"));
    let own_program = replaced.map_or_else(|| own_program.clone(), Into::into);

    let openings = serde_json::to_string(openings).map_err(|error| failed(error.into()))?;
    let mut job = job.clone();
    let program = std::mem::replace(&mut job.program, PROGRAM.into());
    let first = [ARGUMENT.to_owned(), openings, program.display().to_string()];
    job.arguments.splice(..0, first);
    job.mounts.push(Mount {
        from: own_program,
        to: PROGRAM.into(),
        access: Access::Read,
    });
    Ok(job)
}

/// Opens the ports inside the sandbox, and replaces this process with the command. It returns only if that fails.
pub(crate) fn become_command(mut words: impl Iterator<Item = OsString>) -> io::Result<Infallible> {
    let openings: Openings =
        serde_json::from_slice(words.next().unwrap_or_default().as_encoded_bytes())?;

    openings.open_services(|port| {
        let mut listeners = vec![TcpListener::bind((Ipv4Addr::LOCALHOST, port))?.into()];
        // A failure is ignored here, because the kernel may have no IPv6.
        listeners.extend(TcpListener::bind((Ipv6Addr::LOCALHOST, port)).map(OwnedFd::from));
        Ok(listeners)
    })?;

    if let Some((descriptor, port)) = openings.published {
        // Nobody waits for the dialer, because it ends with the sandbox.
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

/// Receives the proxy's listener from a sandbox. The listener stays in the sandbox's network, although a process
/// outside now holds it.
pub fn receive_listener(socket: &UnixStream) -> io::Result<TcpListener> {
    let received = receive_socket(socket)?.map(|(_, listener)| listener.into());
    received.ok_or_else(|| {
        io::Error::other("internal error: the sandbox's port forwarder sent no socket")
    })
}

/// Sends a socket and the number of its port over a unix socket. This allocates nothing, so it may be called between
/// fork and exec.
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

/// Receives a port and a socket from [`send_socket`]. Returns `None` if the other end has closed, or has sent a message
/// without a socket.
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
