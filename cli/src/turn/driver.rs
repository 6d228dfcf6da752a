//! Drives one turn: shows what comes, runs tools, asks for approvals, cancels when interrupted.
//!
//! It does not leave a call half done: before it ends, calls that run are brought to an outcome, and the session has it.

use super::turn_state::Progress;
use super::view::View;
use crate::approval::{ApprovalPrompt, Approver, DRY_RUN, is_local_grant};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::grants;
use crate::hunks::DECLINED;
use crate::interrupt::Interrupt;
use crate::local_node::LocalNode;
use crate::output::printable;
use crate::project_state::Decision;
use crate::session_calls::request_id;
use crate::tool_host::{GrantOffer, HostEvent, Limits, ToolHost, denied};
use aiex_client::{Client, SessionStream, StreamItem};
use aiex_contract::Event;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{ApprovalAnswer, ApprovalRequest, Prompt, ToolResult};
use aiex_tool_calls::needs_approval;
use aiex_tools::{ToolCall, ToolOutcome};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::Instant;

/// How long a cancelled turn may take to end before this program leaves it to the cluster.
const CANCEL_WAIT: Duration = Duration::from_secs(10);

/// Everything a running turn needs. Ends with [`Driver::run`].
pub(crate) struct Driver<'a> {
    pub(super) client: Client,
    pub(super) stream: SessionStream,
    pub(super) host: ToolHost,
    pub(super) view: View<'a>,
    pub(super) approver: Approver<'a>,
    pub(super) progress: Progress,
    pub(super) limits: Limits,
    /// The open question about grants, by its id.
    pub(super) offer: Option<(String, GrantOffer)>,
    pub(super) approve_here: bool,
    /// Answers that may still be refused because somebody else's came first.
    pub(super) answers_in_doubt: usize,
    /// True from a detach on: nothing new is begun.
    pub(super) is_leaving: bool,
    pub(super) root: PathBuf,
    pub(super) interrupt: Interrupt,
    /// Calls whose outcome was sent, and those whose outcome the session has.
    pub(super) answered: BTreeSet<String>,
    pub(super) recorded: BTreeSet<String>,
    /// Set when the cluster is the private node.
    pub(super) local: Option<LocalNode>,
}

/// What happened next.
enum DriverEvent {
    Item(Result<StreamItem, aiex_client::Error>),
    Tool(Option<HostEvent>),
    Answer(Result<Box<(ApprovalPrompt, Decision)>, Error>),
    Progress,
    Interrupt,
    CancelTimeout,
}

impl Driver<'_> {
    /// Asks for the turn.
    pub(crate) fn prompt(&mut self, prompt: Prompt) {
        self.stream.prompt(prompt);
    }

    /// Says which files an earlier run left changed; `session` is the one that can put them back.
    ///
    /// # Errors
    /// When the thread for tools is gone.
    pub(crate) async fn tell_left_unverified(&self, session: Option<&str>) -> Result<(), Error> {
        let files = self.host.left_unverified().await?;
        if let (false, Some(session)) = (files.is_empty(), session) {
            self.view.left_unverified(&files, session);
        }
        Ok(())
    }

    /// Goes on until the turn has ended and the session knows what became of its calls.
    ///
    /// # Errors
    /// A refusal of the cluster, the loss of the session beyond the deadline, a second interruption.
    pub(crate) async fn run(&mut self) -> Result<Exit, Error> {
        let ended = self.drive().await;
        if let Err(error) = &ended
            && !matches!(error, Error::Interrupted)
        {
            // the session or the terminal is lost, the files are not
            self.host.cancel();
            let _too_slow = tokio::time::timeout(CANCEL_WAIT, self.host.idle()).await;
        }
        ended
    }

    async fn drive(&mut self) -> Result<Exit, Error> {
        let mut cancelled: Option<Instant> = None;
        if self.progress.end().is_none() {
            self.view.waiting();
        }
        let mut progress = self.host.progress.clone();
        while !self.is_over() {
            if self.progress.end().is_some() && cancelled.is_none() {
                // a limit, a denial or another client ended it while a call runs here
                cancelled = Some(Instant::now());
                self.host.cancel();
            }
            let cancel_deadline = cancelled.map(|since| since + CANCEL_WAIT);
            let next = tokio::select! {
                item = self.stream.next() => DriverEvent::Item(item),
                event = self.host.next() => DriverEvent::Tool(event),
                answer = self.approver.answered() => DriverEvent::Answer(answer.map(Box::new)),
                Ok(()) = progress.changed() => DriverEvent::Progress,
                () = self.interrupt.wanted() => DriverEvent::Interrupt,
                () = until(cancel_deadline) => DriverEvent::CancelTimeout,
            };
            match next {
                DriverEvent::Item(Err(refusal))
                    if self.answers_in_doubt > 0
                        && matches!(refusal.code, ErrorCode::Conflict | ErrorCode::NotFound) =>
                {
                    self.answers_in_doubt -= 1;
                }
                DriverEvent::Progress => {
                    let line = progress.borrow().clone();
                    self.view.output.progress(&line);
                }
                DriverEvent::Item(item) => self.item(item?).await?,
                DriverEvent::Tool(Some(event)) => self.host_event(event)?,
                DriverEvent::Tool(None) => {
                    return Err(Error::internal("the thread for tools ended"));
                }
                DriverEvent::Answer(answer) => {
                    let (question, decision) = *answer?;
                    self.view.note_previewed(&question.call_id);
                    self.decided(&question, &decision)?;
                }
                DriverEvent::Interrupt if self.interrupt.detaches() => {
                    self.is_leaving = cancelled.is_none();
                }
                DriverEvent::Interrupt if cancelled.is_none() => {
                    cancelled = Some(Instant::now());
                    self.view.cancelling();
                    self.stream.cancel_turn("interrupted by the person");
                    self.host.cancel();
                }
                DriverEvent::Interrupt | DriverEvent::CancelTimeout => {
                    return Err(Error::Interrupted);
                }
            }
        }
        self.view.ended(&self.progress)?;
        Ok(self.progress.exit())
    }

    fn host_event(&mut self, event: HostEvent) -> Result<(), Error> {
        // the call has gone on without an answer
        if let Some((id, _)) = self.offer.take() {
            self.approver.withdraw(&id);
            self.ask_next()?;
        }
        match event {
            HostEvent::Finished(finished) => {
                if let Some(warning) = &finished.warning {
                    self.view.output.warn(&printable(warning));
                }
                self.answer_call(&finished.call_id, finished.outcome)
            }
            HostEvent::Offer(offer) if self.approver.can_ask_for_grants() && !self.is_leaving => {
                let question = ApprovalPrompt {
                    call_id: request_id(),
                    tool: grants::QUESTION.to_owned(),
                    arguments: grants::preview(&offer.grants),
                    reason: String::new(),
                    call: None,
                    changes: Vec::new(),
                };
                self.offer = Some((question.call_id.clone(), offer));
                self.ask(question)
            }
            HostEvent::Offer(_) => Ok(()),
        }
    }

    fn is_over(&self) -> bool {
        (self.is_leaving || self.progress.end().is_some())
            && !self.host.is_running()
            && self.is_recorded()
    }

    /// True when the session has every outcome that was sent.
    pub(super) fn is_recorded(&self) -> bool {
        self.answered.is_subset(&self.recorded)
    }

    pub(super) async fn item(&mut self, item: StreamItem) -> Result<(), Error> {
        match item {
            StreamItem::Event(recorded) => {
                let payload = self.stream.take_payload(&recorded);
                let event = Event::received(&payload);
                let ours = event
                    .as_ref()
                    .is_some_and(|event| self.progress.apply(event));
                if let Some(Event::ToolCallFinished { call_id, .. }) = &event {
                    self.recorded.insert(call_id.clone());
                }
                self.view.recorded(&recorded, payload)?;
                if let Some(event) = event.filter(|_| ours) {
                    self.view.event(&event, &self.progress)?;
                    self.decided_elsewhere(event)?;
                }
            }
            StreamItem::ToolCall(_) | StreamItem::ApprovalRequest(_) if self.is_leaving => {}
            StreamItem::Delta(delta) => self.view.delta(&delta)?,
            StreamItem::ToolCall(call) => {
                self.host.restrict(&call.call_id, &call.restrictions_json)?;
                self.tool_called(ToolCall {
                    call_id: call.call_id,
                    name: call.name,
                    arguments: call.arguments_json,
                })?;
            }
            StreamItem::ApprovalRequest(request) => self.approval_asked(request)?,
            StreamItem::AnswerRestarted { turn } => self.view.answer_restarted(turn)?,
            StreamItem::Attached { node_id, again, .. } => self.view.attached(&node_id, again)?,
            StreamItem::CaughtUp { .. } => {}
            StreamItem::Reconnecting {
                attempt,
                waited_ms,
                reason,
            } => {
                self.view.reconnecting(attempt, waited_ms, &reason)?;
                self.revive().await;
            }
        }
        Ok(())
    }

    /// A private node that died is started again; the session goes on at its new address.
    async fn revive(&mut self) {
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
            self.client.replace_endpoints(endpoints).await;
        }
    }

    /// Lets the question of a dry run pass, unstored, so that the call comes here to be shown and refused.
    fn approval_asked(&mut self, request: ApprovalRequest) -> Result<(), Error> {
        let call = ToolCall {
            call_id: request.call_id,
            name: request.name,
            arguments: request.arguments_json,
        };
        if self.limits.dry_run && self.limits.refusal(&call.name).is_some() {
            // nobody else is kept from their work for it
            if self.progress.is_guarded(&call.call_id) {
                return self.tool_called(call);
            }
            self.stream.answer_approval(ApprovalAnswer {
                call_id: call.call_id,
                granted: true,
                reason: DRY_RUN.to_owned(),
            });
            return Ok(());
        }
        let changes = if self.approver.shows_changes() {
            self.host.preview(&call)
        } else {
            Vec::new()
        };
        self.ask(ApprovalPrompt {
            call_id: call.call_id,
            tool: call.name,
            arguments: call.arguments,
            reason: request.reason,
            call: None,
            changes,
        })
    }

    fn tool_called(&mut self, call: ToolCall) -> Result<(), Error> {
        if let Some(reason) = self.limits.refusal(&call.name) {
            self.view.refused(&call, &reason, &self.root);
            if self.limits.dry_run {
                self.progress.note_only_shown();
            }
            return self.answer_call(&call.call_id, denied(&reason));
        }
        if !needs_approval(&call.name) {
            return self.host.run(call);
        }
        self.ask(ApprovalPrompt {
            call_id: call.call_id.clone(),
            tool: call.name.clone(),
            arguments: call.arguments.clone(),
            reason: String::new(),
            changes: Vec::new(),
            call: Some(call),
        })
    }

    fn ask(&mut self, question: ApprovalPrompt) -> Result<(), Error> {
        if let Some((question, decision)) = self.approver.ask(question, &self.root)? {
            self.decided(&question, &decision)?;
        }
        Ok(())
    }

    /// Carries out an answer: about a call that waits here, or about a question of the cluster.
    fn decided(&mut self, question: &ApprovalPrompt, decision: &Decision) -> Result<(), Error> {
        if let Some((_, offer)) = self.offer.take_if(|(id, _)| *id == question.call_id) {
            offer.answer(decision.granted);
            return self.ask_next();
        }
        self.view.approval(&question.tool, decision)?;
        if !decision.granted {
            self.progress.note_denied();
        }
        match &question.call {
            Some(call) if decision.granted => self.host.run(self.as_approved(call.clone()))?,
            Some(call) => self.answer_call(&call.call_id, denied(&decision.reason))?,
            None => {
                self.answers_in_doubt += 1;
                self.stream.answer_approval(ApprovalAnswer {
                    call_id: question.call_id.clone(),
                    granted: decision.granted,
                    reason: decision.reason.clone(),
                });
            }
        }
        self.ask_next()
    }

    /// A question that is open here was answered at another terminal. Any other grant is asked about again when its call
    /// comes: it may have been meant for another machine.
    fn decided_elsewhere(&mut self, event: Event) -> Result<(), Error> {
        let Event::ApprovalDecided {
            call_id,
            granted,
            by,
            reason: why,
            ..
        } = event
        else {
            return Ok(());
        };
        if !self.approver.withdraw(&call_id) {
            return Ok(());
        }
        let reason = format!("answered by {}", printable(by.trim_start_matches("user:")));
        let decision = Decision {
            call_id,
            granted,
            reason,
            partial: None,
        };
        if !self.approve_here && !is_local_grant(&why) {
            self.approver.adopt(&decision)?;
        }
        let tool = self
            .progress
            .call(&decision.call_id)
            .map_or("", |used| &used.name);
        self.view.approval(tool, &decision)?;
        self.ask_next()
    }

    /// The call, or the part of it that the person agreed to.
    pub(super) fn as_approved(&self, call: ToolCall) -> ToolCall {
        match self
            .approver
            .decision(&call.call_id)
            .and_then(|it| it.partial)
        {
            Some(partial) => partial.call(call.call_id),
            None => call,
        }
    }

    fn ask_next(&mut self) -> Result<(), Error> {
        if let Some((question, decision)) = self.approver.next(&self.root)? {
            return self.decided(&question, &decision);
        }
        Ok(())
    }

    pub(super) fn answer_call(
        &mut self,
        call_id: &str,
        mut outcome: ToolOutcome,
    ) -> Result<(), Error> {
        if !outcome.changes.is_empty()
            && let Some(partial) = self.approver.decision(call_id).and_then(|it| it.partial)
        {
            outcome.output += &format!("\n{DECLINED} {}\n", partial.declined());
        }
        self.progress
            .note_verdict(call_id, outcome.verdict.as_ref());
        let outcome_json =
            serde_json::to_string(&outcome).map_err(|error| Error::internal(error.to_string()))?;
        self.stream.tool_result(ToolResult {
            call_id: call_id.to_owned(),
            outcome_json,
        });
        self.answered.insert(call_id.to_owned());
        Ok(())
    }
}

async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
