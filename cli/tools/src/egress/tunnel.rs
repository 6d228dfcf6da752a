//! The proxy in two halves, for a pod without a network: the worker reads the request, and a node dials.

use aiex_destination::Destination;
use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::{fmt, io};

type OpenTunnel = dyn Fn(&str) -> io::Result<UnixStream> + Send + Sync;

/// Has somebody else connect to `HOST:PORT`.
#[derive(Clone)]
pub struct Tunnel(pub Arc<OpenTunnel>);

impl Tunnel {
    pub(super) fn open(&self, destination: &Destination) -> io::Result<TcpStream> {
        let stream = (self.0)(&destination.to_string())?;
        stream.set_nonblocking(true)?;
        // a unix socket is read and written in the same way
        Ok(OwnedFd::from(stream).into())
    }
}

impl fmt::Debug for Tunnel {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Tunnel")
    }
}
