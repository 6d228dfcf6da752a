//! Carries out the steps the turn decides, until it has to wait.

use super::SessionActor;
use super::append_events::Staged;
use crate::client_frames::Outgoing;
use crate::error::Error;
use crate::session_reads::read_back;
use crate::tasks;
use crate::turn::{Step, next_step};
use crate::undo::{self, UndoPlan};
use aiex_session::{
    APPEND_EVENTS_MAX, Actor, Command, Content, ErrorCode, Task, ToolCallOutcome, TurnEnd,
};

/// Steps taken without waiting; more means the decision goes in circles.
const STEPS_IN_A_ROW_MAX: usize = 4_096;

impl SessionActor {
    /// Takes steps until one has to wait for the model, an executor or a person.
    pub(super) async fn advance(&mut self) -> Result<(), Error> {
        self.take_steps().await?;
        self.note_working_time();
        Ok(())
    }

    async fn take_steps(&mut self) -> Result<(), Error> {
        for _ in 0..STEPS_IN_A_ROW_MAX {
            let undo = self.undo_plan().await?;
            let worked_ms = self.worked_ms();
            let limits = &self.dependencies.config;
            let Some(step) = next_step(&self.state, self.session, undo.as_ref(), limits, worked_ms)
            else {
                return Ok(());
            };
            match self.take(step).await {
                Ok(true) => {}
                Ok(false) => return Ok(()),
                Err(error) => self.end_impossible(error).await?,
            }
        }
        self.end_impossible(Error::Rejected {
            code: ErrorCode::Internal,
            message: "the turn exceeded its step limit".to_owned(),
            hint: "this is a bug; report it with the node's log".to_owned(),
        })
        .await
    }

    /// Has what follows from a reply share its append: the calls with their decisions, or the end of the turn.
    /// What is refused here is refused again, and dealt with, as a step of its own.
    pub(super) fn stage_next_step(&mut self, staged: &mut Staged) {
        let limits = &self.dependencies.config;
        let room = APPEND_EVENTS_MAX.saturating_sub(staged.events.len());
        let command = match next_step(&self.state, self.session, None, limits, self.worked_ms()) {
            Some(Step::IntendTools(calls)) if calls.len() <= room => {
                Command::IntendToolCalls { calls }
            }
            Some(Step::Finish(end)) if room > 0 => Command::FinishTurn { end },
            _ => return,
        };
        if self.stage(staged, command).is_ok() {
            self.stage_rulings(staged);
        }
    }

    /// A step the aggregate or a limit refuses would be refused for ever: it ends the turn, never the session.
    pub(super) async fn end_impossible(&mut self, error: Error) -> Result<(), Error> {
        let (code, message, hint) = match error {
            // the session's own hints are for the code that records a turn
            Error::Rejected {
                code: code @ ErrorCode::Conflict,
                message,
                ..
            } => (
                code,
                format!("the node could not record this step of the turn: {message}"),
                "ask again; if it fails again, report it as a bug".to_owned(),
            ),
            Error::Rejected {
                code,
                message,
                hint,
            } => (code, message, hint),
            Error::LimitReached { .. } => {
                let hint = "split the request into smaller steps".to_owned();
                (ErrorCode::LimitReached, error.to_string(), hint)
            }
            other => return Err(other),
        };
        self.end_model_call();
        let end = TurnEnd::Failed {
            code,
            message,
            hint,
        };
        self.command(Command::FinishTurn { end }, &Actor::Node)
            .await
    }

    /// True when the next step can be decided at once.
    async fn take(&mut self, step: Step) -> Result<bool, Error> {
        match step {
            Step::CallModel { .. } if self.awaits_worker() => Ok(false),
            Step::CallModel { call_id } => {
                if !self.calls_model(&call_id) {
                    self.begin_model_call(call_id);
                }
                Ok(false)
            }
            Step::RepeatModelCall { call_id } => {
                if !self.calls_model(&call_id) {
                    let turn = self.state.turn.as_ref().map_or(0, |turn| turn.number);
                    self.broadcast(&Outgoing::AnswerRestarted { turn });
                    self.begin_model_call(call_id);
                }
                Ok(false)
            }
            Step::IntendTools(calls) => {
                self.together(|actor, staged| {
                    actor.stage(staged, Command::IntendToolCalls { calls })?;
                    actor.stage_rulings(staged);
                    Ok(())
                })
                .await?;
                Ok(true)
            }
            Step::IntendEdits(calls) => self
                .together(|actor, staged| actor.stage_edits(staged, calls))
                .await
                .map(|()| true),
            Step::AnswerTools(answered) => {
                let calls = answered.iter().map(|(call, _)| call.clone()).collect();
                let told = answered
                    .into_iter()
                    .map(|(call, text)| told(call.call_id, text));
                let commands = std::iter::once(Command::IntendToolCalls { calls }).chain(told);
                self.commands(commands.collect()).await?;
                Ok(true)
            }
            Step::EndDenied { denied } => {
                self.end_denied(denied).await?;
                Ok(true)
            }
            Step::AwaitTools { dispatch, ask } => self.await_tools(dispatch, ask).await,
            Step::Finish(end) => {
                self.end_model_call();
                self.command(Command::FinishTurn { end }, &Actor::Node)
                    .await?;
                Ok(true)
            }
        }
    }

    async fn await_tools(
        &mut self,
        mut dispatch: Vec<String>,
        mut ask: Vec<String>,
    ) -> Result<bool, Error> {
        if self.apply_approval_policy().await? {
            return Ok(true);
        }
        if self.is_sent() {
            return Box::pin(self.advance_on_worker()).await;
        }
        // the policy may want approvals for a tool that otherwise needs none
        ask.extend(dispatch.extract_if(.., |call_id| {
            self.state.access.approvals.contains_key(call_id)
        }));
        if self.is_held() {
            let approved = self
                .open_calls(&dispatch)
                .into_iter()
                .filter(|call| call.approval.is_some());
            (dispatch, ask) = (approved.map(|call| call.call_id).collect(), Vec::new());
        }
        self.ask_for_approval(&ask);
        self.dispatch(&dispatch);
        Ok(false)
    }

    /// Records the denial as the outcome of the denied calls and ends the turn, in one append.
    async fn end_denied(&mut self, denied: Vec<String>) -> Result<(), Error> {
        let mut commands: Vec<Command> = denied
            .into_iter()
            .map(|call_id| not_run(call_id, "denied", "This call was not approved.".to_owned()))
            .collect();
        commands.push(Command::FinishTurn {
            end: TurnEnd::Failed {
                code: ErrorCode::ApprovalDenied,
                message: "a tool call of this turn was denied".to_owned(),
                hint: "ask again; to approve in advance, pass --yes, or allow one command with `aiex create rule`".to_owned(),
            },
        });
        self.commands(commands).await
    }

    /// Works an undo out from the end of the log, once per decision that needs it.
    async fn undo_plan(&self) -> Result<Option<UndoPlan>, Error> {
        let Some(Task::Undo { turn }) = self.task() else {
            return Ok(None);
        };
        let started = self
            .state
            .turn
            .as_ref()
            .is_some_and(|turn| turn.tool_calls > 0);
        if started {
            return Ok(None);
        }
        let wanted = *turn;
        let store = &*self.dependencies.store;
        let are_enough = |events: &[_]| undo::has_turn(events, wanted);
        let events = read_back(store, self.session, self.state.head, are_enough).await?;
        tasks::computing(move || Ok(Some(undo::plan(&events, wanted)))).await
    }
}

/// The outcome of a call that the agent answers by itself.
pub(crate) fn told(call_id: String, text: String) -> Command {
    not_run(call_id, "failed", text)
}

pub(crate) fn not_run(call_id: String, status: &str, text: String) -> Command {
    Command::FinishToolCall {
        call_id,
        outcome: ToolCallOutcome {
            status: status.to_owned(),
            output: Content::Inline(text),
            accesses: Vec::new(),
            changes: Vec::new(),
            verdict: None,
        },
    }
}
