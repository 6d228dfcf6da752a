//! What the thread for tools does with each request. Blocking.

use super::{Finished, HostEvent};
use crate::mcp_servers::Connections;
use aiex_tools::{
    CheckupLine, Executor, PreparedCall, Restrictions, ToolCall, ToolOutcome, Verdict,
};
use std::sync::Arc;
use tokio::sync::oneshot;

/// What the thread is asked for.
#[derive(Debug)]
pub(crate) enum HostRequest {
    /// The last field is true if auto mode may answer the call.
    Prepare(ToolCall, Restrictions, bool),
    Run(ToolCall, Restrictions, Option<Arc<PreparedCall>>),
    /// What became of a call of an earlier run.
    Recall(ToolCall, oneshot::Sender<Option<ToolOutcome>>),
    /// Files that an earlier run changed and did not come to verify.
    LeftUnverified(oneshot::Sender<Vec<String>>),
    Checkup(oneshot::Sender<Vec<CheckupLine>>),
    Rehearse(oneshot::Sender<Result<aiex_tools::Rehearsal, aiex_tools::Obstacle>>),
    /// The verdict on changes that are in the tree already.
    Verify(
        aiex_tools::VerdictRequest,
        oneshot::Sender<aiex_tools::Result<Verdict>>,
    ),
    /// The same under the restrictions of the cluster's policy, and with the accesses for its audit log.
    VerifyRestricted(
        aiex_tools::VerdictRequest,
        Restrictions,
        oneshot::Sender<ToolOutcome>,
    ),
}

/// What a call would come to.
#[derive(Debug)]
pub enum Preparation {
    Ready(Arc<PreparedCall>),
    /// It would be refused, or fail.
    Refused(Box<ToolOutcome>),
    /// An earlier run began it.
    Started,
}

/// The tools of one project, with its MCP servers.
pub(crate) struct Workbench {
    executor: Arc<Executor>,
    servers: Connections,
    /// The records and warnings that came with an outdated call, such as on background commands. The next call has them.
    untold: (Vec<aiex_contract::FileAccess>, Vec<String>),
}

impl Workbench {
    pub(crate) fn new(executor: Arc<Executor>, servers: Connections) -> Self {
        Self {
            executor,
            servers,
            untold: Default::default(),
        }
    }

    /// `None` for a request that has its own way back.
    pub(crate) fn serve(&mut self, wanted: HostRequest) -> Option<HostEvent> {
        let executor = &*self.executor;
        // nobody may wait for the other answers any more
        match wanted {
            HostRequest::Recall(call, answer) => drop(answer.send(executor.recall(&call))),
            HostRequest::LeftUnverified(answer) => drop(answer.send(executor.left_unverified())),
            HostRequest::Rehearse(answer) => drop(answer.send(executor.rehearse_history())),
            HostRequest::Checkup(answer) => drop(answer.send(executor.checkup())),
            HostRequest::Verify(requested, answer) => {
                drop(answer.send(executor.verify_changes(&requested)));
            }
            HostRequest::VerifyRestricted(request, restrictions, answer) => {
                drop(answer.send(executor.verify_restricted(&request, &restrictions)));
            }
            HostRequest::Prepare(call, ..) if executor.has_started(&call) => {
                return Some(HostEvent::Prepared(call.call_id, Preparation::Started));
            }
            HostRequest::Prepare(call, restrictions, is_auto_mode) => {
                let prepared = if is_auto_mode {
                    executor.prepare_for_auto_mode(&call, &restrictions)
                } else {
                    executor.prepare(&call, &restrictions)
                };
                let preparation = prepared
                    .map(Arc::new)
                    .map_or_else(Preparation::Refused, Preparation::Ready);
                return Some(HostEvent::Prepared(call.call_id, preparation));
            }
            HostRequest::Run(call, restrictions, prepared) => {
                return Some(self.run(call, &restrictions, prepared));
            }
        }
        None
    }

    fn run(
        &mut self,
        call: ToolCall,
        restrictions: &Restrictions,
        prepared: Option<Arc<PreparedCall>>,
    ) -> HostEvent {
        let (executor, mut is_outdated) = (&*self.executor, false);
        let run = || {
            let outcome =
                self.servers.run(executor, &call, restrictions).or_else(|| {
                    match prepared.clone() {
                        Some(prepared) => executor.run_prepared(&call, restrictions, prepared),
                        None => Some(executor.execute_restricted(&call, restrictions)),
                    }
                });
            is_outdated = outcome.is_none();
            outcome.unwrap_or_else(|| super::failed("nothing was changed"))
        };
        let (mut outcome, warning) = executor.with_checkpoint(&call, prepared.as_deref(), run);
        let call_id = call.call_id;
        let (accesses, warnings) = &mut self.untold;
        warnings.extend(warning);
        if is_outdated || prepared.is_some_and(|prepared| prepared.was_reverted()) {
            accesses.append(&mut outcome.accesses);
            return HostEvent::Outdated(call_id);
        }
        outcome.accesses.append(accesses);
        let warning = (!warnings.is_empty()).then(|| std::mem::take(warnings).join("; "));
        HostEvent::Finished(Box::new(Finished {
            call_id,
            outcome,
            warning,
        }))
    }
}
