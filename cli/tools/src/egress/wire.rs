//! The broker's sockets: dialling, and reading and writing that end when the command does.

use std::{
    io::{self, ErrorKind, Read, Write},
    net::{SocketAddr, TcpStream},
    os::fd::AsFd,
    time::Duration,
};

use aiex_destination::{Destination, addresses};
use aiex_project::Cancellation;
use rustix::event::{PollFd, PollFlags, poll};

use super::Served;

/// Time for one address to answer, and addresses tried.
const DIAL_LIMIT: Duration = Duration::from_secs(5);
const ADDRESSES_MAX: usize = 8;

/// A non-blocking stream that waits like a blocking one, until it is told to stop.
#[derive(Clone, Copy)]
pub(super) struct StoppableStream<'s>(pub(super) &'s TcpStream, pub(super) &'s Cancellation);

impl Read for StoppableStream<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        patiently(self.0, PollFlags::IN, self.1, || self.0.read(bytes))
    }
}

impl Write for StoppableStream<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        patiently(self.0, PollFlags::OUT, self.1, || self.0.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Tries again whenever the socket is ready.
pub(super) fn patiently<T>(
    socket: &impl AsFd,
    ready: PollFlags,
    stop: &Cancellation,
    mut attempt: impl FnMut() -> io::Result<T>,
) -> io::Result<T> {
    loop {
        match attempt() {
            Err(error) if error.kind() == ErrorKind::WouldBlock => wait_for(socket, ready, stop)?,
            done => return done,
        }
    }
}

pub(super) fn wait_for(
    socket: &impl AsFd,
    ready: PollFlags,
    stop: &Cancellation,
) -> io::Result<()> {
    let mut watched = [PollFd::new(socket, ready), PollFd::new(stop, PollFlags::IN)];
    rustix::io::retry_on_intr(|| poll(&mut watched, None))?;
    match watched[0].revents().is_empty() {
        true => Err(io::Error::other("the command has ended")),
        false => Ok(()),
    }
}

/// Resolves once, and dials the very addresses that were judged.
pub(super) fn dial(destination: &Destination, stop: &Cancellation) -> Served<TcpStream> {
    let mut failure = io::Error::other("no address was tried");
    let addresses = addresses(destination)?.into_iter();
    for address in addresses
        .take(ADDRESSES_MAX)
        .take_while(|_| !stop.is_wanted())
    {
        match TcpStream::connect_timeout(&SocketAddr::new(address, destination.port), DIAL_LIMIT) {
            Ok(stream) => {
                stream.set_nonblocking(true)?;
                return Ok(stream);
            }
            Err(error) => failure = error,
        }
    }
    Err(failure.into())
}
