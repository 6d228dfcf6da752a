//! Looks up the addresses of a destination. Blocking.

use crate::destination::is_internal;
use crate::{Destination, Error, TLS_PORT};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs, UdpSocket};

/// Resolves `HOST:PORT` under the rules of the proxy. Blocking.
///
/// # Errors
/// Why it may not be dialled.
pub fn listed_addresses(authority: &str, hosts: &[String]) -> Result<Vec<SocketAddr>, String> {
    let destination = Destination::parse(authority, TLS_PORT)
        .filter(|it| it.is_listed(hosts))
        .ok_or("it is not on the policy's list of hosts")?;
    let addresses = addresses(&destination).map_err(|it| it.to_string())?;
    Ok(addresses
        .into_iter()
        .map(|it| SocketAddr::new(it, destination.port))
        .collect())
}

/// The addresses that may be dialled for a listed destination.
///
/// # Errors
/// When the lookup fails, or leads to an internal address.
pub fn addresses(destination: &Destination) -> Result<Vec<IpAddr>, Error> {
    let resolve = |name: &str| {
        Ok((name, 0)
            .to_socket_addrs()?
            .map(|found| found.ip())
            .collect())
    };
    destination.host.addresses(resolve, is_own)
}

/// True for an address of this machine or of an internal network.
pub fn is_private(address: IpAddr) -> bool {
    is_internal(address) || is_own(address)
}

/// This machine reaches an address of its own from that same address. Asks the routing table; sends nothing.
fn is_own(address: IpAddr) -> bool {
    let any: IpAddr = match address {
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let source = UdpSocket::bind((any, 0)).and_then(|socket| {
        socket.connect((address, 1))?;
        socket.local_addr()
    });
    source.is_ok_and(|source| source.ip() == address)
}
