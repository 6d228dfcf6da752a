//! The proxy's end inside the sandbox: our own program opens a port on the private loopback, forwards the listening
//! socket to the broker over a unix socket, and becomes the command.
//!
//! So nothing of ours stays inside, and there is no socket file that another program could find.

use std::{
    convert::Infallible,
    ffi::OsString,
    io::{self, IoSlice, IoSliceMut},
    mem::MaybeUninit,
    net::{Ipv4Addr, TcpListener},
    os::{
        fd::AsFd,
        unix::{net::UnixStream, process::CommandExt},
    },
    process::{Command, Stdio},
};

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};

use super::{
    job::{Access, Job, Mount},
    landlock::require_reexec,
};
use crate::error::{Error, Result};

/// First argument of a program that is to be the forwarder. Not a flag people type.
pub(super) const ARGUMENT: &str = "--aiex-sandbox-forwarder";
/// Where our own program is shown.
const PROGRAM: &str = "/aiex-forwarder";
/// Programs differ in the spelling that they read.
const VARIABLES: [&str; 4] = ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"];

/// The same job, begun by the forwarder; its standard input must be the unix socket.
pub(super) fn before(job: &Job) -> Result<Job> {
    require_reexec()?;
    let own = std::env::current_exe().map_err(|error| Error::io("starting the proxy", error))?;
    let mut job = job.clone();
    let program = std::mem::replace(&mut job.program, PROGRAM.into());
    job.arguments
        .splice(..0, [ARGUMENT.to_owned(), program.display().to_string()]);
    job.mounts.push(Mount {
        from: own,
        to: PROGRAM.into(),
        access: Access::Read,
    });
    Ok(job)
}

/// Runs inside; returns only what went wrong.
pub(super) fn become_command(mut words: impl Iterator<Item = OsString>) -> io::Result<Infallible> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let sent = [listener.as_fd()];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&sent));
    sendmsg(
        io::stdin(),
        &[IoSlice::new(&[0])],
        &mut control,
        SendFlags::empty(),
    )?;
    let proxy = format!("http://{}", listener.local_addr()?);
    Err(Command::new(words.next().unwrap_or_default())
        .args(words)
        .envs(VARIABLES.map(|name| (name, &proxy)))
        .stdin(Stdio::null())
        .exec())
}

/// The broker's half. The socket stays in the sandbox's network, whoever holds it.
pub(crate) fn receive_listener(socket: &UnixStream) -> io::Result<TcpListener> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    recvmsg(
        socket,
        &mut [IoSliceMut::new(&mut [0])],
        &mut control,
        RecvFlags::CMSG_CLOEXEC,
    )?;
    let received = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
        _ => None,
    });
    received
        .map(TcpListener::from)
        .ok_or_else(|| io::Error::other("the forwarder sent no socket"))
}
