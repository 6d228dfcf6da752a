//! Forwards the granted ports of this machine's loopback into one sandbox.
//!
//! The listening sockets are opened inside the sandbox and sent out to us. So no process of ours has to stay inside,
//! and no program outside can connect to them.

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpStream},
    os::{
        fd::{AsFd, OwnedFd},
        unix::net::UnixStream,
    },
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
    time::Duration,
};

use aiex_contract::FileAccess;
use aiex_project::Cancellation;
use rustix::event::{PollFd, PollFlags, poll};

use crate::{SandboxError, ServiceGate, error::Result, forwarder::receive_socket};

/// The largest number of connections that are open at once. Each connection needs two threads, and a test's database
/// pool opens two connections for each processor.
pub(crate) const OPEN_MAX: usize = 512;
const DIAL_LIMIT: Duration = Duration::from_secs(2);

/// The end of the forwarded services that lies outside the sandbox. Its threads end when it is dropped.
#[derive(Debug)]
pub(crate) struct Services {
    stop: Cancellation,
    accepting: Option<JoinHandle<()>>,
    /// The number of bytes that were forwarded for each port that has been connected to.
    traffic: Arc<Mutex<BTreeMap<u16, u64>>>,
}

/// A connection whose bytes are copied between two sockets, in both directions.
pub(crate) struct ForwardedConnection {
    ends: Arc<[TcpStream; 2]>,
    thread: JoinHandle<()>,
}

impl Services {
    /// Starts forwarding the ports. It also returns the socket over which the sandbox has to send its listeners.
    pub(crate) fn start(ports: &[u16], gate: Option<Arc<ServiceGate>>) -> Result<(Self, OwnedFd)> {
        let failed = |error| SandboxError::io("forwarding granted ports into the sandbox", error);
        let (ours, theirs) = UnixStream::pair().map_err(failed)?;
        let (stop, traffic) = (Cancellation::new()?, Arc::<Mutex<_>>::default());

        let work = {
            let (ports, stop, traffic) = (ports.to_vec(), stop.clone(), Arc::clone(&traffic));
            move || {
                let mut relays = Vec::new();
                if let Err(error) =
                    accept(&ours, &ports, gate.as_deref(), &stop, &traffic, &mut relays)
                {
                    tracing::warn!(%error, "stopped forwarding granted ports into the sandbox");
                }
                relays.into_iter().for_each(ForwardedConnection::end);
            }
        };

        let accepting = thread::Builder::new().name("services-accept".into());
        let services = Self {
            accepting: Some(accepting.spawn(work).map_err(failed)?),
            stop,
            traffic,
        };
        Ok((services, theirs.into()))
    }

    /// Returns a record for each service that was connected to since the last call. A connection's bytes are counted
    /// only when it ends.
    pub(crate) fn take_records(&self) -> Vec<FileAccess> {
        let record = |(port, size_bytes)| FileAccess {
            operation: "connect".into(),
            path: format!("localhost:{port}"),
            decision: "allowed".into(),
            reason: "a granted service".into(),
            size_bytes,
        };

        let used = std::mem::take(&mut *locked(&self.traffic));
        used.into_iter().map(record).collect()
    }
}

impl Drop for Services {
    fn drop(&mut self) {
        self.stop.cancel();
        self.accepting.take().map(JoinHandle::join);
    }
}

/// Returns true if a server accepts connections at this port of the machine's loopback.
pub fn is_listening(port: u16) -> bool {
    dial(port).is_ok()
}

/// Receives the listeners from the sandbox, and then forwards their connections until `stop` is cancelled.
fn accept(
    inside: &UnixStream,
    ports: &[u16],
    gate: Option<&ServiceGate>,
    stop: &Cancellation,
    traffic: &Arc<Mutex<BTreeMap<u16, u64>>>,
    relays: &mut Vec<ForwardedConnection>,
) -> io::Result<()> {
    // All listeners arrive before project code starts, and project code does not get this socket.
    let mut listeners: Vec<(u16, OwnedFd)> = Vec::new();
    while ready(&[inside], stop)?.is_some() {
        match receive_socket(inside)? {
            Some((port, listener)) if ports.contains(&port) => listeners.push((port, listener)),
            _ => break,
        }
    }

    let sockets: Vec<&OwnedFd> = listeners.iter().map(|(_, socket)| socket).collect();
    while let Some(index) = ready(&sockets, stop)? {
        let (port, listener) = &listeners[index];
        let Ok(client) = accept_next(listener) else {
            continue;
        };
        relays.retain(ForwardedConnection::is_open);

        // Under Landlock the client is a unix socket, but it can be read and written like a TCP stream.
        let client = TcpStream::from(client);
        if relays.len() < OPEN_MAX && gate.is_none_or(|gate| gate.admits(&client, *port)) {
            relays.extend(ForwardedConnection::start(client, *port, Arc::clone(traffic)).ok());
        }
    }
    Ok(())
}

/// Accepts the next connection. The listener may be a unix socket, whose addresses the standard library's `TcpListener`
/// would reject.
pub fn accept_next(listener: &impl AsFd) -> rustix::io::Result<OwnedFd> {
    #[cfg(target_os = "linux")]
    return rustix::net::accept_with(listener, rustix::net::SocketFlags::CLOEXEC);
    #[cfg(not(target_os = "linux"))]
    rustix::net::accept(listener)
}

/// Waits until one of the sockets is readable, and returns its index. Returns `None` once `stop` is cancelled.
pub(crate) fn ready(sockets: &[impl AsFd], stop: &Cancellation) -> io::Result<Option<usize>> {
    let mut watched = vec![PollFd::new(stop, PollFlags::IN)];
    watched.extend(
        sockets
            .iter()
            .map(|socket| PollFd::new(socket, PollFlags::IN)),
    );
    rustix::io::retry_on_intr(|| poll(&mut watched, None))?;

    // The cancellation is at index 0, so it wins over the sockets and the subtraction turns it into `None`.
    let first = watched
        .iter()
        .position(|source| !source.revents().is_empty());
    Ok(first.and_then(|index| index.checked_sub(1)))
}

impl ForwardedConnection {
    /// Connects a client to the service at `port`, and counts the connection in `traffic`.
    fn start(
        client: TcpStream,
        port: u16,
        traffic: Arc<Mutex<BTreeMap<u16, u64>>>,
    ) -> io::Result<Self> {
        let ends = [client, dial(port)?];
        locked(&traffic).entry(port).or_default();
        Self::between(ends, move |bytes| {
            locked(&traffic).entry(port).and_modify(|sum| *sum += bytes);
        })
    }

    /// Starts copying between two sockets. When the connection is over, `ended` gets the number of bytes of both
    /// directions.
    pub(crate) fn between(
        ends: [TcpStream; 2],
        ended: impl FnOnce(u64) + Send + 'static,
    ) -> io::Result<Self> {
        let ends = Arc::new(ends);
        let work = {
            let ends = Arc::clone(&ends);
            move || {
                let [client, server] = &*ends;
                let bytes = thread::scope(|scope| {
                    let sending = thread::Builder::new().name("services-send".into());
                    let sending = sending.spawn_scoped(scope, || copy(client, server));
                    sending.map_or(0, |sender| {
                        copy(server, client) + sender.join().unwrap_or(0)
                    })
                });
                ended(bytes);
            }
        };

        let thread = thread::Builder::new().name("services-receive".into());
        Ok(Self {
            thread: thread.spawn(work)?,
            ends,
        })
    }

    pub(crate) fn is_open(&self) -> bool {
        !self.thread.is_finished()
    }

    /// Closes both sockets, and waits for the threads that copy between them.
    pub(crate) fn end(self) {
        for end in self.ends.iter() {
            end.shutdown(Shutdown::Both).ok();
        }
        self.thread.join().ok();
    }
}

/// Copies one direction of a connection, passes its end on, and returns the number of bytes. An error is a normal way
/// for a connection to end. It closes both directions, and its bytes count as 0.
fn copy(mut from: &TcpStream, mut to: &TcpStream) -> u64 {
    to.set_nodelay(true).ok();
    let copied = io::copy(&mut from, &mut to);
    let how = copied.as_ref().map_or(Shutdown::Both, |_| Shutdown::Write);
    to.shutdown(how).ok();
    copied.unwrap_or(0)
}

/// Connects to a port of the loopback, first over IPv4 and then over IPv6.
pub(crate) fn dial(port: u16) -> io::Result<TcpStream> {
    let to = |host: IpAddr| TcpStream::connect_timeout(&SocketAddr::new(host, port), DIAL_LIMIT);
    to(Ipv4Addr::LOCALHOST.into()).or_else(|_| to(Ipv6Addr::LOCALHOST.into()))
}

fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
