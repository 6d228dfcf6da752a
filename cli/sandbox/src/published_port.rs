//! Makes one port of a sandbox reachable on this machine's loopback.
//!
//! For each connection, a process of ours inside the sandbox, the dialer, connects to the port and sends the connected
//! socket out. No socket of this machine's network ever goes in, because project code could connect it somewhere else.

use std::{
    io::{self, Read, Write},
    net::{Ipv4Addr, TcpListener, TcpStream},
    os::{fd::OwnedFd, unix::net::UnixStream},
    sync::{Arc, Mutex, PoisonError},
    thread::{self, JoinHandle},
    time::Duration,
};

use aiex_project::Cancellation;

use crate::{
    SandboxError,
    error::Result,
    forwarder::{receive_socket, send_socket},
    services::{ForwardedConnection, OPEN_MAX, dial, is_listening, ready},
};

/// The first argument that makes our program act as the dialer. People never type it.
pub(crate) const ARGUMENT: &str = "--aiex-sandbox-dialer";
/// The longest time that we wait for the dialer.
const ANSWER_LIMIT: Duration = Duration::from_secs(5);

/// The end of a published port that lies outside the sandbox. Its threads end when it is dropped.
pub(crate) struct PublishedPort {
    number: u16,
    dialer: Arc<Mutex<UnixStream>>,
    stop: Cancellation,
    accepting: Option<JoinHandle<()>>,
}

impl PublishedPort {
    /// Listens at the port `wanted`, or at any free port if that one is taken. It also returns the socket that the
    /// dialer has to inherit.
    pub(crate) fn open(wanted: u16) -> Result<(Self, OwnedFd)> {
        let failed = |error| SandboxError::io("opening a port", error);
        let listen = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));

        // We also avoid a port that is taken only on IPv6, because that server would get a browser's connections.
        let first = if is_listening(wanted) { 0 } else { wanted };
        let listener = listen(first).or_else(|_| listen(0)).map_err(failed)?;

        let (ours, theirs) = UnixStream::pair().map_err(failed)?;
        ours.set_read_timeout(Some(ANSWER_LIMIT)).map_err(failed)?;
        ours.set_write_timeout(Some(ANSWER_LIMIT)).map_err(failed)?;

        let mut port = Self {
            number: listener.local_addr().map_err(failed)?.port(),
            dialer: Arc::new(Mutex::new(ours)),
            stop: Cancellation::new()?,
            accepting: None,
        };
        let (dialer, stop) = (Arc::clone(&port.dialer), port.stop.clone());
        let accepting = thread::Builder::new().name("published-accept".into());
        let accepting = accepting.spawn(move || accept(&listener, &dialer, &stop));
        port.accepting = Some(accepting.map_err(failed)?);
        Ok((port, theirs.into()))
    }

    /// Returns the port on this machine's loopback.
    pub(crate) const fn number(&self) -> u16 {
        self.number
    }

    /// Returns true if a server inside the sandbox accepts connections at the port.
    pub(crate) fn answers(&self) -> bool {
        dial_inside(&self.dialer).is_some()
    }
}

impl Drop for PublishedPort {
    fn drop(&mut self) {
        self.stop.cancel();
        self.accepting.take().map(JoinHandle::join);
    }
}

/// Runs the dialer inside the sandbox, until its standard input is closed. The standard input is the unix socket to the
/// outside, and each byte on it asks for one connection.
pub(crate) fn serve_dials(port: u16) -> io::Result<()> {
    let mut outside = io::stdin().lock();
    while outside.read(&mut [0])? > 0 {
        match dial(port) {
            Ok(server) => send_socket(&outside, port, &server)?,
            // An answer without a socket says that the connection failed.
            Err(_) => drop(rustix::io::write(&outside, &port.to_be_bytes())?),
        }
    }
    Ok(())
}

/// Forwards each connection into the sandbox until `stop` is cancelled, and then closes all connections.
fn accept(listener: &TcpListener, dialer: &Mutex<UnixStream>, stop: &Cancellation) {
    let mut relays: Vec<ForwardedConnection> = Vec::new();
    while let Ok(Some(_)) = ready(&[listener], stop) {
        let Ok((client, _)) = listener.accept() else {
            continue;
        };

        relays.retain(ForwardedConnection::is_open);
        if let Some(server) = (relays.len() < OPEN_MAX)
            .then(|| dial_inside(dialer))
            .flatten()
        {
            relays.extend(ForwardedConnection::between([client, server], |_| {}).ok());
        }
    }

    relays.into_iter().for_each(ForwardedConnection::end);
}

/// Asks the dialer for a connection to the port inside the sandbox.
fn dial_inside(dialer: &Mutex<UnixStream>) -> Option<TcpStream> {
    let mut dialer = dialer.lock().unwrap_or_else(PoisonError::into_inner);
    dialer.write_all(&[0]).ok()?;
    let (_, server) = receive_socket(&dialer).ok()??;
    Some(server.into())
}
