//! The hands: one thread that owns the executor of this project. Calls that only read run side by side, others alone.
//!
//! The thread ends when the host is dropped and its call is done. Whoever leaves earlier says so with
//! [`ToolHost::cancel`] and waits for the calls that run: their files are then put back, or their outcome is known.

mod executor_location;
mod grant_offer;
mod parallel_reads;
mod workbench;

use crate::error::Error;
use aiex_tool_calls::{Effect, also_counts_as, effect_of, needs_approval};
use aiex_tools::{
    CheckupLine, Executor, PreparedCall, Restrictions, ToolCall, ToolOutcome, ToolStatus,
};
pub use executor_location::{ExecutorLocation, Variables, open};
pub use grant_offer::GrantOffer;
use std::sync::Arc;
use std::sync::mpsc as blocking;
use tokio::sync::{mpsc, oneshot, watch};
pub use workbench::Preparation;
pub(crate) use workbench::{HostRequest, Workbench};

/// Calls that may wait; the node sends the calls of one model reply together.
const CALLS_MAX: usize = 256;

/// What this run lets tools do, beyond what the sandbox allows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Limits {
    pub dry_run: bool,
    /// The dry run is plan mode, in which read-only commands run.
    pub is_plan: bool,
    pub read_only: bool,
    pub denied_tools: Vec<String>,
}

impl Limits {
    /// Why a tool may not run at all; `None` when it may.
    pub fn refusal(&self, tool: &str) -> Option<String> {
        self.refusal_of(tool, false)
    }

    /// The same for a call whose plan is known.
    pub(crate) fn refusal_of(&self, tool: &str, is_read_only: bool) -> Option<String> {
        let covers = |denied: &String| denied == tool || also_counts_as(tool).contains(&&**denied);
        if self.denied_tools.iter().any(covers) {
            return Some(format!("{tool} is denied by deny_tools in .aiex.toml"));
        }
        if self.read_only && effect_of(tool) != Some(Effect::Read) {
            return Some(format!("{tool} is denied by read_only in .aiex.toml"));
        }
        if self.dry_run && needs_approval(tool) && !(self.is_plan && is_read_only) {
            return Some("this is a dry run: nothing is changed".to_owned());
        }
        None
    }
}

/// True for the tools that are there to change files.
pub fn changes_files(tool: &str) -> bool {
    effect_of(tool) == Some(Effect::Write)
}

/// What the executor can do here.
#[derive(Debug, Clone)]
pub struct Capabilities {
    pub tools: Vec<String>,
    pub elixir_available: bool,
    pub sandbox_tier: String,
    /// Why the tier is not the best one; empty when it is.
    pub sandbox_note: String,
    pub sandbox_remedy: &'static str,
}

/// What the thread has to say.
#[derive(Debug)]
pub enum HostEvent {
    Finished(Box<Finished>),
    Prepared(String, Preparation),
    /// The call was not carried out: a file is no longer as it was prepared for, or the call needs a yes after all.
    Outdated(String),
    /// The call that runs waits for the answer.
    Offer(GrantOffer),
}

/// A finished call.
#[derive(Debug)]
pub struct Finished {
    pub call_id: String,
    pub outcome: ToolOutcome,
    /// For the person, not the model.
    pub warning: Option<String>,
}

/// The handle on the thread.
pub struct ToolHost {
    calls: blocking::SyncSender<HostRequest>,
    finished: mpsc::Receiver<HostEvent>,
    /// Calls that were handed over and did not come back.
    running: usize,
    pub executor: Arc<Executor>,
    /// What the running program said last.
    pub progress: watch::Receiver<String>,
    /// The last lines of the running command.
    pub(crate) output: watch::Receiver<String>,
    pub capabilities: Capabilities,
    pub(crate) location: ExecutorLocation,
}

/// A host whose executor is still probing the machine.
pub struct Starting {
    location: ExecutorLocation,
    progress: watch::Receiver<String>,
    output: watch::Receiver<String>,
    calls: blocking::SyncSender<HostRequest>,
    finished: mpsc::Receiver<HostEvent>,
    ready: oneshot::Receiver<Result<(Capabilities, Arc<Executor>), Error>>,
}

impl ToolHost {
    /// Starts the thread; it probes the sandbox while others connect.
    ///
    /// # Errors
    /// When the thread cannot be made.
    pub fn start(place: ExecutorLocation) -> Result<Starting, Error> {
        let (calls, queue) = blocking::sync_channel::<HostRequest>(CALLS_MAX);
        let (answers, finished) = mpsc::channel(CALLS_MAX);
        let (tell_ready, ready) = oneshot::channel();
        let (tell_progress, progress) = watch::channel(String::new());
        let (tell_output, output) = watch::channel(String::new());
        let location = place.clone();
        let work = move || {
            let (servers, warms_up) = (crate::mcp_servers::Connections::of(&place), place.warms_up);
            if let Some((store, retention)) = place.checkpoints.clone() {
                // it ends by itself, or with the program
                std::thread::spawn(move || {
                    aiex_checkpoints::Checkpoints::open(&store, crate::now_unix_ms())?
                        .prune(retention)
                });
            }
            let tell = move |line: &str| drop(tell_progress.send_replace(line.to_owned()));
            let state = place.state.clone();
            let keeps_vms = place.keeps_vms;
            let executor = match open(place) {
                Ok(executor) => {
                    let ask =
                        grant_offer::asking(answers.downgrade(), state, executor.cancellation());
                    let tell_lines =
                        move |lines: &str| drop(tell_output.send_replace(lines.to_owned()));
                    Arc::new(
                        executor
                            .telling_progress(tell)
                            .telling_output(tell_lines)
                            .offering_grants(ask),
                    )
                }
                Err(error) => {
                    let _nobody_waits = tell_ready.send(Err(error));
                    return;
                }
            };
            if keeps_vms {
                executor.take_kept_vms();
            }
            let known = (capabilities(&executor), Arc::clone(&executor));
            if tell_ready.send(Ok(known)).is_err() {
                return;
            }
            if warms_up {
                servers.start_early(&executor);
            }
            let mut workbench = Workbench::new(Arc::clone(&executor), servers);
            serve(&queue, &mut workbench, &executor, &answers);
            // a VM may still be starting
            executor.cancellation().cancel();
            if keeps_vms {
                executor.keep_vms();
            }
        };
        std::thread::Builder::new()
            .name("aiex-tool-host".to_owned())
            .spawn(work)
            .map_err(|error| Error::internal(format!("cannot start the tool thread: {error}")))?;
        Ok(Starting {
            location,
            progress,
            output,
            calls,
            finished,
            ready,
        })
    }

    /// Queues a call; its result comes from [`ToolHost::finished`].
    ///
    /// # Errors
    /// When more calls wait than a node may send, or the thread is gone.
    pub fn run(&mut self, call: ToolCall) -> Result<(), Error> {
        self.run_under(call, Restrictions::default(), None)
    }

    /// The same under what the policy says of the call; with `prepared`, exactly so or not at all.
    ///
    /// # Errors
    /// As [`ToolHost::run`].
    pub fn run_under(
        &mut self,
        call: ToolCall,
        restrictions: Restrictions,
        prepared: Option<Arc<PreparedCall>>,
    ) -> Result<(), Error> {
        self.ask(HostRequest::Run(call, restrictions, prepared))?;
        self.running += 1;
        Ok(())
    }

    pub(crate) fn prepare(
        &mut self,
        call: ToolCall,
        restrictions: Restrictions,
        is_auto_mode: bool,
    ) -> Result<(), Error> {
        self.ask(HostRequest::Prepare(call, restrictions, is_auto_mode))?;
        self.running += 1;
        Ok(())
    }

    /// What became of a call that an earlier run of the program began; `None` when nothing is known here.
    pub async fn recall(&self, call: ToolCall) -> Result<Option<ToolOutcome>, Error> {
        let (answer, answered) = oneshot::channel();
        self.ask(HostRequest::Recall(call, answer))?;
        answered.await.map_err(|_| thread_ended())
    }

    /// Files that an earlier run changed and did not come to verify; each change is told once.
    pub async fn left_unverified(&self) -> Result<Vec<String>, Error> {
        let (answer, answered) = oneshot::channel();
        self.ask(HostRequest::LeftUnverified(answer))?;
        answered.await.map_err(|_| thread_ended())
    }

    /// Tries what a verdict needs; offers of grants come from [`ToolHost::next`] meanwhile.
    pub fn checkup(&self) -> Result<oneshot::Receiver<Vec<CheckupLine>>, Error> {
        let (answer, answered) = oneshot::channel();
        self.ask(HostRequest::Checkup(answer)).map(|()| answered)
    }

    /// Verifies changes that are in the tree already; offers come as for [`ToolHost::checkup`].
    pub fn verify(
        &self,

        requested: aiex_tools::VerdictRequest,
    ) -> Result<oneshot::Receiver<aiex_tools::Result<aiex_tools::Verdict>>, Error> {
        let (answer, answered) = oneshot::channel();
        self.ask(HostRequest::Verify(requested, answer))
            .map(|()| answered)
    }

    /// Does the same as [`ToolHost::verify`] under the restrictions of the cluster's policy.
    pub fn verify_restricted(
        &self,
        request: aiex_tools::VerdictRequest,
        restrictions: Restrictions,
    ) -> Result<oneshot::Receiver<ToolOutcome>, Error> {
        let (answer, answered) = oneshot::channel();
        self.ask(HostRequest::VerifyRestricted(request, restrictions, answer))?;
        Ok(answered)
    }

    /// Rehearses all migrations; offers come as for [`ToolHost::checkup`].
    pub fn rehearse_history(
        &self,
    ) -> Result<oneshot::Receiver<Result<aiex_tools::Rehearsal, aiex_tools::Obstacle>>, Error> {
        let (answer, answered) = oneshot::channel();
        self.ask(HostRequest::Rehearse(answer)).map(|()| answered)
    }

    /// True while a call has no outcome.
    pub const fn is_running(&self) -> bool {
        self.running > 0
    }

    /// Waits until no call runs.
    pub async fn idle(&mut self) {
        while self.is_running() && self.next().await.is_some() {}
    }

    /// Has the calls end soon, each with its outcome. The host runs nothing afterwards.
    pub fn cancel(&self) {
        self.executor.cancellation().cancel();
    }

    fn ask(&self, wanted: HostRequest) -> Result<(), Error> {
        self.calls.try_send(wanted).map_err(|error| match error {
            blocking::TrySendError::Full(_) => {
                Error::internal(format!("more than {CALLS_MAX} tool calls are queued"))
            }
            blocking::TrySendError::Disconnected(_) => thread_ended(),
        })
    }

    /// The next finished call; questions on the way stay unanswered. Cancel-safe.
    pub async fn finished(&mut self) -> Option<Finished> {
        loop {
            if let HostEvent::Finished(finished) = self.next().await? {
                return Some(*finished);
            }
        }
    }

    /// Cancel-safe.
    pub async fn next(&mut self) -> Option<HostEvent> {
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
    pub async fn ready(self) -> Result<ToolHost, Error> {
        let (capabilities, executor) = self.ready.await.map_err(|_| thread_ended())??;
        Ok(ToolHost {
            calls: self.calls,
            finished: self.finished,
            running: 0,
            executor,
            progress: self.progress,
            output: self.output,
            capabilities,
            location: self.location,
        })
    }
}

fn serve(
    queue: &blocking::Receiver<HostRequest>,
    workbench: &mut Workbench,
    executor: &Arc<Executor>,
    answers: &mpsc::Sender<HostEvent>,
) {
    let mut reads = parallel_reads::ParallelReads::default();
    for wanted in queue {
        match wanted {
            HostRequest::Run(call, restrictions, None)
                if effect_of(&call.name) == Some(Effect::Read) && !executor.may_ask(&call) =>
            {
                reads.start(executor, call, restrictions, answers);
            }
            wanted => {
                reads.finish();
                let event = workbench.serve(wanted);
                if event.is_some_and(|event| answers.blocking_send(event).is_err()) {
                    break;
                }
            }
        }
    }
}

/// The error for a thread that is gone.
pub fn thread_ended() -> Error {
    Error::internal("the thread that runs tool calls exited unexpectedly")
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
        sandbox_remedy: found.sandbox_remedy,
    }
}

/// The outcome of a call that was not run because somebody or some rule said no.
pub fn denied(reason: &str) -> ToolOutcome {
    ToolOutcome {
        status: ToolStatus::Denied,
        output: reason.to_owned(),
        accesses: Vec::new(),
        changes: Vec::new(),
        verdict: None,
    }
}

/// The outcome of a call that was given up before it ran.
pub(crate) fn failed(reason: &str) -> ToolOutcome {
    ToolOutcome {
        status: ToolStatus::Failed,
        ..denied(reason)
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
