//! `aiex serve stdio`: requests and answers over stdin and stdout, one JSON object a line (`docs/serve-stdio.md`).
//!
//! For editors, Mix and IEx. Every request runs on its own thread through the code of its verb; nothing is done here
//! that a command line could not do. Ends when stdin ends and the last request has.

mod message;
mod methods;

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::line_out;
use crate::output::served_reply::{WriteLine, error_line};
use crate::served_commands::{REQUESTS_MAX, Requests};
use aiex_proto::code::ErrorCode;
use message::{ClientMessage, Hello, LINE_BYTES_MAX, MethodCall, Refused};
pub(super) use message::{RawLine, next_line};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use serde_json::{Value, json};
use std::io::BufRead;
use std::sync::Arc;

/// The version of the protocol; it grows when a client of the old one would go wrong.
const PROTOCOL: u64 = 1;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let client_is_gone = || {
        let stdout = std::io::stdout();
        let mut ends = [PollFd::new(&stdout, PollFlags::empty())];
        let now = Timespec::default();
        poll(&mut ends, Some(&now)).is_ok()
            && ends[0]
                .revents()
                .intersects(PollFlags::ERR | PollFlags::HUP)
    };
    let mut server = Server::new(invocation, Arc::new(line_out));
    server.serve(std::io::stdin().lock())?;
    // A client that is gone has refused nothing: its requests are cancelled.
    if !client_is_gone() {
        server.requests.in_flight.end_answers();
    }
    server.requests.in_flight.finish(client_is_gone);
    Ok(Exit::Done)
}

/// One client.
struct Server {
    requests: Requests,
    hello: Hello,
    write: WriteLine,
}

impl Server {
    fn new(invocation: &Invocation, write: WriteLine) -> Self {
        Self {
            requests: Requests::new(invocation, invocation.global.clone()),
            hello: Hello::default(),
            write,
        }
    }

    /// Reads and starts requests until the input ends or the client is gone.
    fn serve(&mut self, mut input: impl BufRead) -> Result<(), Error> {
        loop {
            let line = next_line(&mut input)
                .map_err(|error| Error::internal(format!("stdin cannot be read: {error}")))?;
            let answer = match line {
                RawLine::End => return Ok(()),
                RawLine::TooLong => Some(error_line(&Value::Null, &too_long())),
                RawLine::Text(text) if text.trim_ascii().is_empty() => None,
                RawLine::Text(text) => match ClientMessage::read(&text) {
                    Ok((id, message)) => self.take(id, message),
                    Err(Refused { id, error }) => Some(error_line(&id, &error)),
                },
            };
            match answer.map(|answer| (self.write)(&answer.to_string())) {
                Some(Err(Error::BrokenPipe)) => return Ok(()),
                Some(Err(error)) => return Err(error),
                Some(Ok(())) | None => {}
            }
        }
    }

    /// Acts on a message; the answer, unless a request was started that gives it.
    fn take(&mut self, id: Value, message: ClientMessage) -> Option<Value> {
        let result = match message {
            ClientMessage::Hello(hello) if hello.protocol != PROTOCOL => Err(Error::usage(
                format!("protocol {} is not supported", hello.protocol),
                format!(
                    "this is aiex {} with protocol {PROTOCOL}; install compatible versions",
                    env!("CARGO_PKG_VERSION")
                ),
            )),
            ClientMessage::Hello(hello) => {
                self.hello = hello;
                Ok(json!({
                    "protocol": PROTOCOL, "version": env!("CARGO_PKG_VERSION"), "methods": methods::names(),
                    "requests_max": REQUESTS_MAX, "line_bytes_max": LINE_BYTES_MAX,
                }))
            }
            ClientMessage::Cancel { request } => {
                Ok(json!({"cancelled": self.requests.in_flight.cancel(&request)}))
            }
            ClientMessage::Answer { request, answer } => {
                Ok(json!({"taken": self.requests.in_flight.answer(&request, answer)}))
            }
            ClientMessage::Call(call) => match self.start(id.clone(), &call) {
                Ok(()) => return None,
                Err(error) => Err(error),
            },
        };
        Some(match result {
            Ok(result) => json!({"id": id, "result": result, "exit_code": Exit::Done.code()}),
            Err(error) => error_line(&id, &error),
        })
    }

    fn start(&self, id: Value, call: &MethodCall) -> Result<(), Error> {
        let cli = methods::parse(call)?;
        let run =
            |it: &Invocation| (it.dispatch)(it, cli.command).map_err(|error| it.with_cause(error));
        self.requests
            .start_with(id, cli.global, self.hello.manner(), self.write.clone(), run)
    }
}

pub(super) fn too_long() -> Error {
    Error::refused(
        ErrorCode::LimitReached,
        format!("a line is longer than {LINE_BYTES_MAX} bytes"),
        "name files instead of sending their text",
    )
}

#[cfg(test)]
mod tests;
