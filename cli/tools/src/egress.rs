//! The broker: a command's only way to the network, an HTTP proxy that knows a list of hosts.
//!
//! It does not open TLS. Its threads begin and end with one command; without it there is no network.

mod client_hello;
mod hex_relay;
mod request;
mod tunnel;
mod wire;

use std::{
    io::{self, Read, Write},
    net::{Shutdown, TcpListener, TcpStream},
    os::{fd::OwnedFd, unix::net::UnixStream},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    thread::{self, Scope, ScopedJoinHandle},
};

use aiex_destination::{Destination, TLS_PORT};
use aiex_project::Cancellation;
use aiex_sandbox::{accept_next, receive_listener};
use rustix::event::PollFlags;

use crate::{CommandLimits, Error, FileAccess, Result};
use request::{ProxyRequest, ProxyUse};
use wire::{StoppableStream, patiently, wait_for};

pub(crate) use aiex_destination::unlisted_loopback;
pub(crate) use hex_relay::HexRepository;
pub use tunnel::Tunnel;

/// Connections at one time; each has two threads.
const OPEN_MAX: usize = 64;
/// Bytes moved in one step.
const CHUNK_BYTES: usize = 32 << 10;
/// Stands in the record of an attempt that named no usable host.
const NO_HOST: &str = "?:0";
const UNLISTED: &str = "it is not on the policy's list of hosts, nor among the command's `needs`";

/// Says whether the list has `HOST:PORT`.
pub(crate) fn is_listed(authority: &str, hosts: &[String]) -> bool {
    Destination::parse(authority, TLS_PORT).is_some_and(|it| it.is_listed(hosts))
}

/// Serves a command while `run` runs it, and gives the record of its attempts. `run` gets the forwarder's socket.
pub(crate) fn brokered<T>(
    hosts: &[String],
    hex: &[HexRepository],
    tunnel: Option<&Tunnel>,
    limits: CommandLimits,
    run: impl FnOnce(OwnedFd) -> Result<T>,
) -> (Result<T>, Vec<FileAccess>) {
    let records = Mutex::default();
    let served = || {
        let failed = |error| Error::io("starting the proxy", error);
        let (ours, theirs) = UnixStream::pair().map_err(failed)?;
        let broker = Broker {
            tunnel,
            hosts,
            hex,
            connections_max: limits.connections,
            sent: ByteQuota::new("sent", limits.sent_bytes),
            received: ByteQuota::new("received", limits.received_bytes),
            stop: Cancellation::new()?,
            records: &records,
        };
        thread::scope(|scope| {
            let _stop = StopOnDrop(&broker.stop);
            spawn(scope, "egress-accept", || {
                wait_for(&ours, PollFlags::IN, &broker.stop)?;
                broker.accept(scope, &receive_listener(&ours)?)
            })
            .map_err(failed)?;
            run(theirs.into())
        })
    };
    (
        served(),
        records.into_inner().unwrap_or_else(PoisonError::into_inner),
    )
}

struct Broker<'b> {
    tunnel: Option<&'b Tunnel>,
    hosts: &'b [String],
    hex: &'b [HexRepository],
    connections_max: u64,
    sent: ByteQuota,
    received: ByteQuota,
    stop: Cancellation,
    records: &'b Mutex<Vec<FileAccess>>,
}

/// Why a connection was not served to its end.
#[derive(Debug, thiserror::Error)]
enum Unserved {
    #[error("{0}")]
    Denied(String),
    #[error(transparent)]
    Broken(#[from] io::Error),
}

impl From<&str> for Unserved {
    fn from(reason: &str) -> Self {
        Self::Denied(reason.to_owned())
    }
}

impl From<aiex_destination::Error> for Unserved {
    fn from(error: aiex_destination::Error) -> Self {
        match error {
            aiex_destination::Error::InternalAddress => Self::Denied(error.to_string()),
            aiex_destination::Error::Lookup(error) => Self::Broken(error),
        }
    }
}

type Served<T> = std::result::Result<T, Unserved>;

impl Broker<'_> {
    /// Past the quota it returns, which closes the port: the records are bounded with the connections.
    fn accept<'s>(&'s self, scope: &'s Scope<'s, '_>, listener: &TcpListener) -> io::Result<()> {
        listener.set_nonblocking(true)?;
        let mut open: Vec<ScopedJoinHandle<'s, ()>> = Vec::new();
        let refuse = |limit: String| {
            self.record(
                NO_HOST,
                Err(Unserved::Denied(format!("over the limit of {limit}"))),
                0,
            );
        };
        for number in 0.. {
            // under Landlock it is a unix socket, whose address `TcpListener` refuses
            let client = TcpStream::from(patiently(listener, PollFlags::IN, &self.stop, || {
                Ok(accept_next(listener)?)
            })?);
            open.retain(|thread| !thread.is_finished());
            if number == self.connections_max {
                refuse(format!("{number} connections"));
                break;
            } else if open.len() == OPEN_MAX {
                refuse(format!("{OPEN_MAX} connections at a time"));
            } else {
                client.set_nonblocking(true)?;
                open.push(spawn(scope, "egress-serve", move || self.serve(&client))?);
            }
        }
        Ok(())
    }

    fn serve(&self, client: &TcpStream) {
        let mut client = StoppableStream(client, &self.stop);
        let moved = AtomicU64::new(0);
        let (path, served) = match ProxyRequest::read(&mut client) {
            Ok(request) if request.destination.host.to_string() == hex_relay::RELAY_HOST => {
                self.relay(client, &request.path, &moved)
            }
            Ok(request) => (
                request.destination.to_string(),
                self.connect(client, &request, &moved),
            ),
            Err(why) => (NO_HOST.to_owned(), Err(Unserved::Denied(why.to_string()))),
        };
        let moved = moved.into_inner();
        if let (Err(why), 0) = (&served, moved) {
            let status = match why {
                Unserved::Denied(_) => "403 Forbidden",
                Unserved::Broken(_) => "502 Bad Gateway",
            };
            let answer =
                format!("HTTP/1.1 {status}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
            // whoever has left needs no answer
            client.write_all(answer.as_bytes()).ok();
        }
        self.record(&path, served, moved);
    }

    /// Also gives the repository's real host, for the record.
    fn relay(
        &self,
        client: StoppableStream<'_>,
        path: &str,
        moved: &AtomicU64,
    ) -> (String, Served<()>) {
        let (number, file) = path.split_once('/').unwrap_or_default();
        let repository = number.parse().ok().and_then(|it: usize| self.hex.get(it));
        let host = repository
            .and_then(HexRepository::authority)
            .unwrap_or_else(|| NO_HOST.to_owned());
        let listed = repository
            .filter(|_| is_listed(&host, self.hosts))
            .ok_or(UNLISTED.into());
        (
            host,
            listed.and_then(|it| self.received.copy(it.fetch(file)?, client, moved)),
        )
    }

    /// Not even the name is looked up before all else is in order.
    fn connect(
        &self,
        mut client: StoppableStream<'_>,
        request: &ProxyRequest,
        moved: &AtomicU64,
    ) -> Served<()> {
        let destination: &Destination = &request.destination;
        if !destination.is_listed(self.hosts) {
            return Err(UNLISTED.into());
        }
        let (first, more_bytes) = match request.purpose()? {
            ProxyUse::Fetch { head, body_bytes } => (head.into_bytes(), body_bytes),
            ProxyUse::Tunnel => {
                client.write_all(b"HTTP/1.1 200 Connection established\r\n\r\n")?;
                (
                    client_hello::read(&mut client, &destination.host)?,
                    u64::MAX,
                )
            }
        };
        let server = match self.tunnel {
            Some(tunnel) => tunnel.open(destination)?,
            None => wire::dial(destination, &self.stop)?,
        };
        let server = StoppableStream(&server, &self.stop);
        thread::scope(|scope| {
            let sending = spawn(scope, "egress-send", move || {
                let sent = self.sent.copy(
                    first.as_slice().chain(client.take(more_bytes)),
                    server,
                    moved,
                );
                if sent.is_err() {
                    server.0.shutdown(Shutdown::Both).ok();
                } else if more_bytes == u64::MAX {
                    server.0.shutdown(Shutdown::Write).ok();
                }
                sent
            })?;
            let received = self.received.copy(server, client, moved);
            for stream in [client, server] {
                stream.0.shutdown(Shutdown::Both).ok();
            }
            received.and(sending.join().unwrap_or(Ok(())))
        })
    }

    fn record(&self, path: &str, served: Served<()>, size_bytes: u64) {
        let is_denied = matches!(served, Err(Unserved::Denied(_)));
        let mut records = self.records.lock().unwrap_or_else(PoisonError::into_inner);
        records.push(FileAccess {
            operation: "connect".into(),
            path: path.into(),
            decision: if is_denied { "denied" } else { "allowed" }.into(),
            reason: served.err().map(|why| why.to_string()).unwrap_or_default(),
            size_bytes,
        });
    }
}

/// For one direction of all connections of a command.
struct ByteQuota {
    direction: &'static str,
    most: u64,
    used: AtomicU64,
}

impl ByteQuota {
    fn new(direction: &'static str, most: u64) -> Self {
        Self {
            direction,
            most,
            used: AtomicU64::new(0),
        }
    }

    /// Fails only at the quota: that either side hangs up is how connections end.
    fn copy(&self, mut from: impl Read, mut to: impl Write, moved: &AtomicU64) -> Served<()> {
        let mut chunk = vec![0; CHUNK_BYTES];
        while let Ok(length @ 1..) = from.read(&mut chunk) {
            let bytes = length as u64;
            if self.used.fetch_add(bytes, Ordering::Relaxed) + bytes > self.most {
                let reason = format!("over the limit of {} bytes {}", self.most, self.direction);
                return Err(Unserved::Denied(reason));
            }
            moved.fetch_add(bytes, Ordering::Relaxed);
            if to.write_all(&chunk[..length]).is_err() {
                break;
            }
        }
        Ok(())
    }
}

/// Ends the threads also when the caller unwinds.
struct StopOnDrop<'s>(&'s Cancellation);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

fn spawn<'s, T: Send + 's>(
    scope: &'s Scope<'s, '_>,
    name: &str,
    work: impl FnOnce() -> T + Send + 's,
) -> io::Result<ScopedJoinHandle<'s, T>> {
    thread::Builder::new()
        .name(name.into())
        .spawn_scoped(scope, work)
}
