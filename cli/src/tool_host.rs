//! The hands: one thread that owns the executor of this project and runs one call at a time.
//!
//! The thread ends when the host is dropped and its call is done. Whoever leaves earlier says so with
//! [`ToolHost::cancel`] and waits for the calls that run: their files are then put back, or their outcome is known.

mod checkpointing;
mod executor_location;
mod grant_offer;

use crate::error::Error;
use crate::invocation::{Invocation, to_end};
use crate::mcp_servers::Connections;
use crate::session_calls::request_id;
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::{Effect, effect_of, needs_approval};
use aiex_tools::{
    CheckupLine, Executor, FileChange, Restrictions, ToolCall, ToolOutcome, ToolStatus,
};
pub(crate) use executor_location::{ExecutorLocation, open};
pub(crate) use grant_offer::GrantOffer;
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::mpsc as blocking;
use tokio::sync::{mpsc, oneshot, watch};

/// Calls that may wait; the node sends the calls of one model reply together.
const CALLS_MAX: usize = 256;

/// What this run lets tools do, beyond what the sandbox allows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Limits {
    pub(crate) dry_run: bool,
    pub(crate) read_only: bool,
    pub(crate) denied_tools: Vec<String>,
}

impl Limits {
    /// Why a tool may not run at all; `None` when it may.
    pub(crate) fn refusal(&self, tool: &str) -> Option<String> {
        if self.denied_tools.iter().any(|denied| denied == tool) {
            return Some(format!("{tool} is denied by deny_tools in .aiex.toml"));
        }
        if self.read_only && effect_of(tool) != Some(Effect::Read) {
            return Some(format!("{tool} is denied by read_only in .aiex.toml"));
        }
        if self.dry_run && needs_approval(tool) {
            return Some("this is a dry run: nothing is changed".to_owned());
        }
        None
    }
}

/// True for the tools that are there to change files.
pub(crate) fn changes_files(tool: &str) -> bool {
    effect_of(tool) == Some(Effect::Write)
}

/// What the executor can do here.
#[derive(Debug, Clone)]
pub(crate) struct Capabilities {
    pub(crate) tools: Vec<String>,
    pub(crate) elixir_available: bool,
    pub(crate) sandbox_tier: String,
    /// Why the tier is not the best one; empty when it is.
    pub(crate) sandbox_note: String,
}

/// What the thread is asked for.
#[derive(Debug)]
enum HostRequest {
    Run(ToolCall, Restrictions),
    /// What became of a call of an earlier run.
    Recall(ToolCall, oneshot::Sender<Option<ToolOutcome>>),
    /// Files that an earlier run changed and did not come to verify.
    LeftUnverified(oneshot::Sender<Vec<String>>),
    Checkup(oneshot::Sender<Vec<CheckupLine>>),
}

/// What the thread has to say.
#[derive(Debug)]
pub(crate) enum HostEvent {
    Finished(Box<Finished>),
    /// The call that runs waits for the answer.
    Offer(GrantOffer),
}

/// A finished call.
#[derive(Debug)]
pub(crate) struct Finished {
    pub(crate) call_id: String,
    pub(crate) outcome: ToolOutcome,
    /// For the person, not the model.
    pub(crate) warning: Option<String>,
}

/// The handle on the thread.
pub(crate) struct ToolHost {
    calls: blocking::SyncSender<HostRequest>,
    finished: mpsc::Receiver<HostEvent>,
    /// Calls that were handed over and did not come back.
    running: usize,
    /// What the policy says of the calls that have not run yet.
    restrictions: HashMap<String, Restrictions>,
    executor: Arc<Executor>,
    /// What the running program said last.
    pub(crate) progress: watch::Receiver<String>,
    pub(crate) capabilities: Capabilities,
}

/// A host whose executor is still probing the machine.
pub(crate) struct Starting {
    progress: watch::Receiver<String>,
    calls: blocking::SyncSender<HostRequest>,
    finished: mpsc::Receiver<HostEvent>,
    ready: oneshot::Receiver<Result<(Capabilities, Arc<Executor>), Error>>,
}

impl ToolHost {
    /// Starts the thread; it probes the sandbox while others connect.
    ///
    /// # Errors
    /// When the thread cannot be made.
    pub(crate) fn start(place: ExecutorLocation) -> Result<Starting, Error> {
        let (calls, queue) = blocking::sync_channel::<HostRequest>(CALLS_MAX);
        let (answers, finished) = mpsc::channel(CALLS_MAX);
        let (tell_ready, ready) = oneshot::channel();
        let (tell_progress, progress) = watch::channel(String::new());
        let work = move || {
            let mut servers = Connections::new(place.servers.clone());
            let checkpoints = place.checkpoints.clone().map(|(config, retention)| {
                checkpointing::prune_in_background(config.clone(), retention);
                config
            });
            let tell = move |line: &str| drop(tell_progress.send_replace(line.to_owned()));
            let state = place.state.clone();
            let executor = match open(place) {
                Ok(executor) => {
                    let ask =
                        grant_offer::asking(answers.downgrade(), state, executor.cancellation());
                    Arc::new(executor.telling_progress(tell).offering_grants(ask))
                }
                Err(error) => {
                    let _nobody_waits = tell_ready.send(Err(error));
                    return;
                }
            };
            let known = (capabilities(&executor), Arc::clone(&executor));
            if tell_ready.send(Ok(known)).is_err() {
                return;
            }
            for wanted in queue {
                let finished = serve(&executor, &mut servers, checkpoints.as_ref(), wanted);
                let event = finished.map(|it| HostEvent::Finished(Box::new(it)));
                if event.is_some_and(|event| answers.blocking_send(event).is_err()) {
                    break;
                }
            }
            // a VM may still be starting
            executor.cancellation().cancel();
        };
        std::thread::Builder::new()
            .name("aiex-tool-host".to_owned())
            .spawn(work)
            .map_err(|error| {
                Error::internal(format!("the thread for tools does not start: {error}"))
            })?;
        Ok(Starting {
            progress,
            calls,
            finished,
            ready,
        })
    }

    /// Queues a call; its result comes from [`ToolHost::finished`].
    ///
    /// # Errors
    /// When more calls wait than a node may send, or the thread is gone.
    pub(crate) fn run(&mut self, call: ToolCall) -> Result<(), Error> {
        let restrictions = self.restrictions.remove(&call.call_id).unwrap_or_default();
        self.ask(HostRequest::Run(call, restrictions))?;
        self.running += 1;
        Ok(())
    }

    /// What became of a call that an earlier run of the program began; `None` when nothing is known here.
    pub(crate) async fn recall(&self, call: ToolCall) -> Result<Option<ToolOutcome>, Error> {
        let (answer, answered) = oneshot::channel();
        self.ask(HostRequest::Recall(call, answer))?;
        answered.await.map_err(|_| thread_ended())
    }

    /// Files that an earlier run changed and did not come to verify; each change is told once.
    pub(crate) async fn left_unverified(&self) -> Result<Vec<String>, Error> {
        let (answer, answered) = oneshot::channel();
        self.ask(HostRequest::LeftUnverified(answer))?;
        answered.await.map_err(|_| thread_ended())
    }

    /// Tries what a verdict needs; may ask the person for grants.
    pub(crate) async fn checkup(
        &mut self,
        invocation: &Invocation,
    ) -> Result<Vec<CheckupLine>, Error> {
        let (answer, mut answered) = oneshot::channel();
        self.ask(HostRequest::Checkup(answer))?;
        loop {
            tokio::select! {
                lines = &mut answered => return lines.map_err(|_| thread_ended()),
                Some(HostEvent::Offer(offer)) = self.next() => offer.ask(invocation).await?,
            }
        }
    }

    /// Keeps what came with a call. Rules that cannot be read are not ignored.
    pub(crate) fn restrict(&mut self, call_id: &str, json: &str) -> Result<(), Error> {
        if !json.is_empty() {
            let unknown = |_| {
                Error::refused(
                    ErrorCode::PermissionDenied,
                    "the policy has rules that this version cannot enforce",
                    "upgrade aiex",
                )
            };
            self.restrictions.insert(
                call_id.to_owned(),
                serde_json::from_str(json).map_err(unknown)?,
            );
        }
        Ok(())
    }

    /// What an edit would make of its files; nothing for other calls.
    pub(crate) fn preview(&self, call: &ToolCall) -> Vec<FileChange> {
        self.executor.preview(call).unwrap_or_default()
    }

    /// Runs a call that belongs to no turn and shows its progress. An interruption waits until it has ended.
    pub(crate) async fn call(
        &mut self,
        invocation: &Invocation,
        name: &str,
        arguments: String,
    ) -> Result<ToolOutcome, Error> {
        self.run(ToolCall {
            call_id: request_id(),
            name: name.to_owned(),
            arguments,
        })?;
        let (mut progress, mut interrupt) = (self.progress.clone(), invocation.interrupt.clone());
        let finished = loop {
            tokio::select! {
                event = self.next() => match event.ok_or_else(thread_ended)? {
                    HostEvent::Finished(finished) => break finished,
                    HostEvent::Offer(offer) => invocation.interrupt.or(offer.ask(invocation)).await?,
                },
                Ok(()) = progress.changed() => {
                    let line = progress.borrow().clone();
                    invocation.output.progress(&line);
                }
                () = interrupt.wanted() => if !interrupt.detaches() {
                    self.cancel();
                    self.idle().await;
                    return Err(Error::Interrupted);
                }
            }
        };
        invocation.output.rest();
        if let Some(warning) = &finished.warning {
            invocation.output.warn(warning);
        }
        Ok(finished.outcome)
    }

    /// True while a call has no outcome.
    pub(crate) const fn is_running(&self) -> bool {
        self.running > 0
    }

    /// Waits until no call runs.
    pub(crate) async fn idle(&mut self) {
        while self.is_running() && self.finished().await.is_some() {}
    }

    /// Has the calls end soon, each with its outcome. The host runs nothing afterwards.
    pub(crate) fn cancel(&self) {
        self.executor.cancellation().cancel();
    }

    fn ask(&self, wanted: HostRequest) -> Result<(), Error> {
        self.calls.try_send(wanted).map_err(|error| match error {
            blocking::TrySendError::Full(_) => {
                Error::internal(format!("more than {CALLS_MAX} tool calls wait"))
            }
            blocking::TrySendError::Disconnected(_) => thread_ended(),
        })
    }

    /// The next finished call; questions on the way stay unanswered. Cancel-safe.
    pub(crate) async fn finished(&mut self) -> Option<Finished> {
        loop {
            if let HostEvent::Finished(finished) = self.next().await? {
                return Some(*finished);
            }
        }
    }

    /// Cancel-safe.
    pub(crate) async fn next(&mut self) -> Option<HostEvent> {
        let event = self.finished.recv().await;
        if !matches!(event, Some(HostEvent::Offer(_))) {
            self.running = self.running.saturating_sub(1);
        }
        event
    }
}

impl Starting {
    /// Waits until the executor knows what it can do.
    ///
    /// # Errors
    /// When the executor cannot be opened.
    pub(crate) async fn ready(self) -> Result<ToolHost, Error> {
        let (capabilities, executor) = self.ready.await.map_err(|_| thread_ended())??;
        Ok(ToolHost {
            calls: self.calls,
            finished: self.finished,
            running: 0,
            restrictions: HashMap::new(),
            executor,
            progress: self.progress,
            capabilities,
        })
    }
}

/// Runs one call in the project, as far as its `.aiex.toml` allows. `programs` may run beside Mix and Elixir.
pub(crate) fn run_once(
    invocation: &Invocation,
    name: &str,
    arguments: String,
    programs: &[String],
) -> Result<ToolOutcome, Error> {
    let workplace = invocation.workplace()?;
    if let Some(reason) = workplace.limits().refusal(name) {
        return Ok(denied(&reason));
    }
    let place = invocation.working_tree(&workplace, &invocation.settings(None)?);
    let starting = ToolHost::start(ExecutorLocation {
        programs: programs.to_vec(),
        ..place
    })?;
    to_end(async {
        starting
            .ready()
            .await?
            .call(invocation, name, arguments)
            .await
    })
}

/// Does what the thread is asked for; gives back a finished call.
fn serve(
    executor: &Executor,
    servers: &mut Connections,
    checkpoints: Option<&aiex_checkpoints::Config>,
    wanted: HostRequest,
) -> Option<Finished> {
    // nobody may wait for the other answers any more
    match wanted {
        HostRequest::Recall(call, answer) => drop(answer.send(executor.recall(&call))),
        HostRequest::LeftUnverified(answer) => drop(answer.send(executor.left_unverified())),
        HostRequest::Checkup(answer) => drop(answer.send(executor.checkup())),
        HostRequest::Run(call, restrictions) => {
            let run = || {
                servers
                    .run(executor, &call)
                    .unwrap_or_else(|| executor.execute_restricted(&call, &restrictions))
            };
            let (outcome, warning) = checkpointing::around(checkpoints, &call, run);
            return Some(Finished {
                call_id: call.call_id,
                outcome,
                warning,
            });
        }
    }
    None
}

fn thread_ended() -> Error {
    Error::internal("the thread for tools ended")
}

fn capabilities(executor: &Executor) -> Capabilities {
    let found = executor.capabilities();
    Capabilities {
        tools: found
            .tools
            .iter()
            .map(|spec| spec.name.to_owned())
            .collect(),
        elixir_available: found.elixir_available,
        sandbox_tier: found.sandbox_tier.name().to_owned(),
        sandbox_note: found.sandbox_note,
    }
}

/// The outcome of a call that was not run because somebody or some rule said no.
pub(crate) fn denied(reason: &str) -> ToolOutcome {
    ToolOutcome {
        status: ToolStatus::Denied,
        output: reason.to_owned(),
        accesses: Vec::new(),
        changes: Vec::new(),
        verdict: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_only_take_away() {
        let none = Limits::default();
        for tool in ["read_file", "edit_file", "run_command", "run_tests"] {
            assert_eq!(none.refusal(tool), None);
        }
        let dry_run = Limits {
            dry_run: true,
            ..Limits::default()
        };
        assert!(
            dry_run.refusal("edit_files").is_some() && dry_run.refusal("run_command").is_some()
        );
        assert!(dry_run.refusal("run_tests").is_none() && dry_run.refusal("read_file").is_none());
        let read_only = Limits {
            read_only: true,
            ..Limits::default()
        };
        assert!(
            read_only.refusal("verify").is_some() && read_only.refusal("search_text").is_none()
        );
        let named = Limits {
            denied_tools: vec!["read_file".into()],
            ..Limits::default()
        };
        assert!(
            named
                .refusal("read_file")
                .is_some_and(|reason| reason.contains("deny_tools"))
        );
    }
}
