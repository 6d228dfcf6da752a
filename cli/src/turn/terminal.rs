//! The executor's frontend for a terminal and for a served client: a view, questions, and Ctrl-C.

use super::view::View;
use crate::approval::Questioner;
use crate::error::Error;
use crate::interrupt::Interrupt;
use crate::invocation::Invocation;
use crate::local_node::LocalNode;
use crate::output::printable;
use crate::project::path_dependents;
use aiex_client::Client;
use aiex_contract::Event;
use aiex_executor::{Asking, Frontend, Notice, PersonInput, Progress};
use aiex_tool_calls::Refactor;
use std::path::{Path, PathBuf};

pub(super) struct TerminalFrontend<'a> {
    pub(super) view: View<'a>,
    pub(super) questioner: Questioner<'a>,
    interrupt: Interrupt,
    home: Option<&'a Path>,
    /// The project's root, until the projects beside it have been checked.
    unchecked_root: Option<PathBuf>,
    /// Set when the cluster is the private node.
    local: Option<LocalNode>,
}

impl<'a> TerminalFrontend<'a> {
    pub(super) fn new(invocation: &'a Invocation, root: PathBuf, local: Option<LocalNode>) -> Self {
        let mut view = View::new(&invocation.output);
        view.is_in_chat = invocation.mode.is_some();
        Self {
            view,
            questioner: Questioner::new(invocation),
            interrupt: invocation.interrupt.clone(),
            home: invocation.environment.home.as_deref(),
            unchecked_root: Some(root),
            local,
        }
    }

    /// After a model's refactoring that follows callers. Only the user is told: nothing of other projects is sent.
    fn warn_of_dependents(&mut self, event: &Event, progress: &Progress) {
        if let Event::ToolCallFinished {
            call_id, changes, ..
        } = event
            && !changes.is_empty()
            && let Some(call) = progress.call(call_id)
            && let Some(refactoring) = Refactor::of_call(&call.name, &call.arguments)
            && refactoring.description().operands.reach_callers()
            && let Some(root) = self.unchecked_root.take()
        {
            path_dependents::warn_of_dependents(&root, self.home, self.view.output);
        }
    }
}

impl Frontend for TerminalFrontend<'_> {
    type Error = Error;

    fn show(&mut self, notice: Notice<'_>) -> Result<(), Error> {
        let view = &mut self.view;
        match notice {
            Notice::Waiting => view.waiting(),
            Notice::Recorded(recorded, payload) => view.recorded(recorded, payload)?,
            Notice::Event(event, progress) => {
                view.event(event, progress)?;
                self.warn_of_dependents(event, progress);
            }
            Notice::OfSubtask(event, progress) => {
                view.of_subtask(event, progress);
                self.warn_of_dependents(event, progress);
            }
            Notice::Delta(delta) => view.delta(delta)?,
            Notice::AnswerRestarted { turn } => view.answer_restarted(turn)?,
            Notice::Attached { node_id, again } => view.attached(node_id, again)?,
            Notice::Reconnecting {
                attempt,
                waited_ms,
                reason,
            } => view.reconnecting(attempt, waited_ms, reason)?,
            Notice::Progress(line) => view.output.progress(line),
            Notice::Output(lines) => view.command_output(lines),
            Notice::Warning(text) => view.output.warn(&printable(text)),
            Notice::Remark(text) => view.output.note(&printable(text)),
            Notice::Decided { tool, decision } => view.approval(tool, decision)?,
            Notice::Refused { call, reason, plan } => view.refused(call, reason, plan),
            Notice::Cancelling => view.cancelling(),
        }
        Ok(())
    }

    fn ask(&mut self, asking: &Asking) -> Result<(), Error> {
        self.view.note_previewed(asking.id());
        self.questioner.ask(asking)
    }

    fn withdraw(&mut self) {
        self.questioner.withdraw();
    }

    async fn next(&mut self) -> PersonInput {
        tokio::select! {
            choice = self.questioner.answered() => PersonInput::Answer(choice),
            () = self.interrupt.wanted() => if self.interrupt.detaches() { PersonInput::Detach } else { PersonInput::Cancel },
        }
    }

    /// A private node that died is started again; the session goes on at its new address.
    async fn before_reconnecting(&mut self, client: &Client) {
        let Some(local) = self.local.clone() else {
            return;
        };
        let started = tokio::task::spawn_blocking(move || local.start()).await;
        // A start that fails shows in the reason of the next attempt; the deadline ends the wait.
        if let Ok(Ok(started)) = started
            && let Ok(endpoints) = LocalNode::endpoints(&started.record)
        {
            if started.fresh {
                self.view.revived();
            }
            client.replace_endpoints(endpoints).await;
        }
    }
}
