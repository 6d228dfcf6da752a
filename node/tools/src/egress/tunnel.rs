//! The proxy in two halves, for a pod without a network: the worker reads the request, and a node dials.

use super::destination::{Destination, TLS_PORT};
use std::net::{SocketAddr, TcpStream};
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

/// Resolves `HOST:PORT` under the rules of the proxy. Blocking.
///
/// # Errors
/// Why it may not be dialled.
pub fn listed_addresses(authority: &str, hosts: &[String]) -> Result<Vec<SocketAddr>, String> {
    let destination = Destination::parse(authority, TLS_PORT)
        .filter(|it| it.is_listed(hosts))
        .ok_or("it is not on the policy's list of hosts")?;
    let addresses = super::wire::addresses(&destination).map_err(|it| it.to_string())?;
    Ok(addresses
        .into_iter()
        .map(|it| SocketAddr::new(it, destination.port))
        .collect())
}
