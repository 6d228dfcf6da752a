//! The way out of the machine, as a program under test sees it: a proxy that notes who was looked for, and lets nobody through.

use anyhow::{Context, Result};
use std::io::{BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::process::Command;
use std::thread::JoinHandle;
use std::time::Duration;

/// What ends the proxy; no program asks that.
const END: &str = "END";
/// Longest wait for the words of somebody who connected.
const SILENCE: Duration = Duration::from_secs(5);

pub(crate) struct Outside {
    address: SocketAddr,
    tried: JoinHandle<Vec<String>>,
}

impl Outside {
    pub(crate) fn open() -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let address = listener.local_addr()?;
        let tried = std::thread::spawn(move || {
            let asked = listener
                .incoming()
                .map_while(|stream| first_line(stream.ok()?));
            asked.take_while(|line| line != END).collect()
        });
        Ok(Self { address, tried })
    }

    /// Sends everything a program asks for beyond loopback here.
    pub(crate) fn lead<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        let proxy = format!("http://{}", self.address);
        for name in ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"] {
            command.env(name, &proxy).env(name.to_lowercase(), &proxy);
        }
        let loopback = "127.0.0.1,localhost";
        command.env("NO_PROXY", loopback).env("no_proxy", loopback)
    }

    /// Ends it; gives the first line of every try.
    pub(crate) fn close(self) -> Result<Vec<String>> {
        writeln!(TcpStream::connect(self.address)?, "{END}")?;
        self.tried.join().ok().context("the proxy panicked")
    }
}

fn first_line(stream: TcpStream) -> Option<String> {
    let mut line = String::new();
    stream.set_read_timeout(Some(SILENCE)).ok()?;
    // one who says nothing has tried all the same
    let _ = BufReader::new(stream).read_line(&mut line);
    Some(line.trim_end().to_owned())
}
