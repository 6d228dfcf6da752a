//! Verbs that run for a client instead of printing: each on its own thread, its lines handed on as they come. The client is
//! an editor at the other end of stdin, or the chat in this very process.

mod in_flight;
#[cfg(test)]
mod tests;

use crate::args::{Cli, Global};
use crate::environment::Environment;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Dispatch, Invocation};
use crate::output::Output;
use crate::output::served_reply::{Responder, WriteLine};
use aiex_tools::BackgroundCommands;
pub(crate) use in_flight::{InFlight, REQUESTS_MAX};
use serde_json::Value;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

/// How a client wants to be answered.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Manner {
    /// Also give results and notes as text for people.
    pub(crate) text: bool,
    /// Colour that text.
    pub(crate) color: bool,
    /// The client answers questions; without it the answer is no.
    pub(crate) questions: bool,
}

/// What every request starts from.
#[derive(Debug, Clone)]
pub(crate) struct Requests {
    environment: Environment,
    global: Global,
    dispatch: Dispatch,
    pub(crate) in_flight: InFlight,
    pub(crate) background: BackgroundCommands,
    pub(crate) links: aiex_executor::mcp_servers::ServerLinks,
    /// Only the chat has one mode for all its requests.
    pub(crate) mode: Option<aiex_executor::SharedMode>,
}

impl Requests {
    pub(crate) fn new(invocation: &Invocation, global: Global) -> Self {
        Self {
            environment: invocation.environment.clone(),
            dispatch: invocation.dispatch,
            global,
            in_flight: InFlight::default(),
            background: BackgroundCommands::default(),
            links: Default::default(),
            mode: None,
        }
    }

    /// Starts the thread of a request; `write` gets its lines, the last of which has the exit code.
    ///
    /// # Errors
    /// When too many run, or the id is in use.
    pub(crate) fn start(
        &self,
        id: Value,
        cli: Cli,
        manner: Manner,
        write: WriteLine,
    ) -> Result<(), Error> {
        let Cli { global, command } = cli;
        self.start_with(id, global, manner, write, |invocation| {
            (invocation.dispatch)(invocation, command)
        })
    }

    /// The same requests, for another working directory.
    pub(crate) fn at(&self, cwd: PathBuf) -> Self {
        let mut moved = self.clone();
        moved.environment.cwd = cwd;
        moved
    }

    /// As [`Requests::start`], for work that is no verb.
    pub(crate) fn start_with(
        &self,
        id: Value,
        global: Global,
        manner: Manner,
        write: WriteLine,
        run: impl FnOnce(&Invocation) -> Result<Exit, Error> + Send + 'static,
    ) -> Result<(), Error> {
        let running = self.in_flight.begin(&id)?;
        let global = Global {
            endpoint: global.endpoint.or_else(|| self.global.endpoint.clone()),
            session: global.session.or_else(|| self.global.session.clone()),
            ..global
        };
        let (environment, background) = (self.environment.clone(), self.background.clone());
        let (dispatch, links, mode) = (self.dispatch, self.links.clone(), self.mode.clone());
        let work = move || {
            let reply = Responder::new(id, write);
            let invocation = Invocation {
                named: std::sync::OnceLock::new(),
                dispatch,
                background,
                links,
                mode,
                environment,
                global,
                output: Output::served(reply, manner.text, manner.color),
                interrupt: running.interrupt(),
                person: running.person(manner.questions),
            };
            let ended = catch_unwind(AssertUnwindSafe(|| run(&invocation)))
                .unwrap_or_else(|_| Err(Error::internal("the request was interrupted")));
            let leaving = running.leave();
            let _client_may_be_gone = invocation.output.end(&ended);
            drop(leaving);
        };
        std::thread::Builder::new()
            .name("aiex-request".to_owned())
            .spawn(work)
            .map(|_| ())
            .map_err(|error| {
                Error::internal(format!("cannot start a thread for the request: {error}"))
            })
    }
}
