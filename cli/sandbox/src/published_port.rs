//! Lets this machine reach one port of a sandbox, through its loopback only. Its threads end when it is dropped.
//!
//! For each connection a program of ours inside dials the port and sends the socket out. No socket of this machine's
//! network goes in, as project code could connect it elsewhere.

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

/// First argument of a program that is to dial inside. Not a flag people type.
pub(crate) const ARGUMENT: &str = "--aiex-sandbox-dialer";
const ANSWER_LIMIT: Duration = Duration::from_secs(5);

/// The outer end.
pub(crate) struct PublishedPort {
    number: u16,
    dialer: Arc<Mutex<UnixStream>>,
    stop: Cancellation,
    accepting: Option<JoinHandle<()>>,
}

impl PublishedPort {
    /// Listens at `wanted`, or at any port when that is taken. Also gives the dialer's socket.
    pub(crate) fn open(wanted: u16) -> Result<(Self, OwnedFd)> {
        let failed = |error| SandboxError::io("opening a port", error);
        let listen = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
        // a server on IPv6 alone would get the browser's connections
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

    pub(crate) const fn number(&self) -> u16 {
        self.number
    }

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

/// Runs inside, with the socket as its standard input, until that is closed.
pub(crate) fn serve_dials(port: u16) -> io::Result<()> {
    let mut outside = io::stdin().lock();
    while outside.read(&mut [0])? > 0 {
        match dial(port) {
            Ok(server) => send_socket(&outside, port, &server)?,
            Err(_) => drop(rustix::io::write(&outside, &port.to_be_bytes())?),
        }
    }
    Ok(())
}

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

fn dial_inside(dialer: &Mutex<UnixStream>) -> Option<TcpStream> {
    let mut dialer = dialer.lock().unwrap_or_else(PoisonError::into_inner);
    dialer.write_all(&[0]).ok()?;
    let (_, server) = receive_socket(&dialer).ok()??;
    Some(server.into())
}
