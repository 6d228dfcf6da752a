//! The requests that run: how many may, and how a client reaches one of them.

use crate::error::Error;
use crate::interrupt::{Interrupt, StopRequest};
use crate::person::{ApprovalChoice, Person};
use aiex_proto::code::ErrorCode;
use serde_json::Value;
use std::collections::HashMap;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// Requests that may run at once.
pub(crate) const REQUESTS_MAX: usize = 8;

/// How often the end of the last requests is looked for.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// How long cancelled requests may take to end.
const FAREWELL: Duration = Duration::from_secs(12);

/// What is running, by the text of its id.
#[derive(Debug, Clone, Default)]
pub(crate) struct InFlight {
    shared: Arc<(Mutex<State>, Condvar)>,
}

#[derive(Debug, Default)]
struct State {
    lines: HashMap<String, RequestChannel>,
    /// Requests that have given up their place and still write their last line.
    leaving: usize,
}

/// The line to one request.
#[derive(Debug)]
struct RequestChannel {
    cancels: watch::Sender<StopRequest>,
    answers: Sender<ApprovalChoice>,
}

/// The place of one request; free again when dropped.
#[derive(Debug)]
pub(crate) struct Running {
    id: String,
    in_flight: InFlight,
    cancels: watch::Receiver<StopRequest>,
    answers: Arc<Mutex<Receiver<ApprovalChoice>>>,
}

impl InFlight {
    /// Takes a place.
    ///
    /// # Errors
    /// When all are taken, or the id is in use.
    pub(crate) fn begin(&self, id: &Value) -> Result<Running, Error> {
        let key = id.to_string();
        let lines = &mut self.state().lines;
        if lines.contains_key(&key) {
            return Err(Error::refused(
                ErrorCode::Conflict,
                format!("a request with the id {key} is still running"),
                "give every request a unique id",
            ));
        }
        if lines.len() >= REQUESTS_MAX {
            return Err(Error::refused(
                ErrorCode::LimitReached,
                format!("{REQUESTS_MAX} requests are running already"),
                "wait for one to finish, or cancel it",
            ));
        }
        let (cancels, cancelled) = watch::channel(StopRequest::Cancel);
        let (answers, answered) = channel();
        lines.insert(key.clone(), RequestChannel { cancels, answers });
        Ok(Running {
            id: key,
            in_flight: self.clone(),
            cancels: cancelled,
            answers: Arc::new(Mutex::new(answered)),
        })
    }

    /// Asks a request to stop; false when it is not running.
    pub(crate) fn cancel(&self, id: &Value) -> bool {
        let state = self.state();
        let line = state.lines.get(&id.to_string());
        line.inspect(|line| line.cancel()).is_some()
    }

    pub(crate) fn cancel_all(&self) {
        self.state().lines.values().for_each(RequestChannel::cancel);
    }

    /// Ends every request and no turn. A tool that runs is brought to its end first.
    pub(crate) fn detach_all(&self) {
        for line in self.state().lines.values() {
            line.cancels.send_replace(StopRequest::Detach);
        }
    }

    /// Hands an answer to a request; false when it is not running.
    pub(crate) fn answer(&self, id: &Value, answer: ApprovalChoice) -> bool {
        let state = self.state();
        let line = state.lines.get(&id.to_string());
        line.is_some_and(|line| line.answers.send(answer).is_ok())
    }

    /// No more answers will come: open and later questions get a no.
    pub(crate) fn end_answers(&self) {
        for line in self.state().lines.values_mut() {
            line.answers = channel().0;
        }
    }

    /// Waits for the requests that run. Once `is_hurried`, they are cancelled and get a little time to end.
    pub(crate) fn finish(&self, is_hurried: impl Fn() -> bool) {
        let mut deadline = None;
        while self.wait(LOOK_EVERY) > 0 {
            match deadline {
                None if is_hurried() => {
                    self.cancel_all();
                    deadline = Some(Instant::now() + FAREWELL);
                }
                Some(deadline) if Instant::now() >= deadline => return,
                None | Some(_) => {}
            }
        }
    }

    /// Waits until a request ends, at most for `limit`; how many run then.
    pub(crate) fn wait(&self, limit: Duration) -> usize {
        let mut state = self.state();
        if state.open() > 0 {
            (state, _) = self
                .shared
                .1
                .wait_timeout(state, limit)
                .unwrap_or_else(PoisonError::into_inner);
        }
        state.open()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // Nothing is done under the lock that could leave it half done.
        self.shared.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn open(&self) -> usize {
        self.lines.len() + self.leaving
    }
}

impl RequestChannel {
    fn cancel(&self) {
        self.cancels.send_replace(StopRequest::Cancel);
    }
}

impl Running {
    pub(crate) fn interrupt(&self) -> Interrupt {
        Interrupt::Client(self.cancels.clone())
    }

    /// Who is asked: the client, if it said that it answers questions.
    pub(crate) fn person(&self, answers_questions: bool) -> Person {
        if answers_questions {
            Person::Client(self.answers.clone())
        } else {
            Person::Nobody
        }
    }
}

impl Running {
    /// Frees the place, so that a client that hears of the end finds it; the program stays until the end is told.
    pub(crate) fn leave(self) -> Leaving {
        let in_flight = self.in_flight.clone();
        in_flight.state().leaving += 1;
        Leaving { in_flight }
    }
}

/// A request that writes its last line; over when dropped.
#[derive(Debug)]
pub(crate) struct Leaving {
    in_flight: InFlight,
}

impl Drop for Leaving {
    fn drop(&mut self) {
        self.in_flight.state().leaving -= 1;
        self.in_flight.shared.1.notify_all();
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.in_flight.state().lines.remove(&self.id);
        self.in_flight.shared.1.notify_all();
    }
}
