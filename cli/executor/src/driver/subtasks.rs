//! Runs a subtask: one turn in a session of its own, with this run's person, limits and rules.
//!
//! The session and its request are named after the call, so a call that is handed over again finds its subtask and goes
//! on with it.

use super::{Beginning, Config, Driver, DriverEvent, Stop};
use crate::radar_link::RadarLink;
use crate::tool_host::{ToolHost, failed};
use crate::upload_sources::{WorkingTree, send_sources};
use crate::{Asking, Ending, Error, Frontend, Notice, PersonInput, PersonalPlaces, Progress};
use aiex_client::{SessionStream, StreamItem, event_of};
use aiex_contract::{AskOptions, Event, Task, TurnEnd};
use aiex_proto::v1::{CreateSessionRequest, GetSessionRequest, Prompt, SessionEvent};
use aiex_tool_calls::{RunSubtask, Tool};
use aiex_tools::{FileChange, OUTPUT_BYTES_MAX, ToolCall, ToolOutcome, ToolStatus};
use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;

/// The titles of subtasks begin so.
pub const SUBTASK_TITLE: &str = "subtask: ";
/// What may happen in a session while its subtask runs, before it is left unread.
const POSTPONED_MAX: usize = 4_096;

/// The working tree, whose sources are sent anew for each subtask.
#[derive(Debug, Clone)]
pub struct SubtaskTree {
    pub project: String,
    pub root: PathBuf,
    pub exclude: crate::ExcludedFiles,
    pub person: PersonalPlaces,
    /// The conflict radar may name this user and branch to colleagues.
    pub radar_names: bool,
}

/// The session that the output of a `run_subtask` call names.
pub fn subtask_session(output: &str) -> Option<&str> {
    output
        .lines()
        .next()?
        .strip_prefix(RunSubtask::SESSION_LINE)
}

/// Shows a subtask in its parent's frontend, and watches the parent's session meanwhile.
struct SubtaskFrontend<'p, F> {
    parent: &'p mut F,
    stream: &'p mut SessionStream,
    postponed: &'p mut VecDeque<DriverEvent>,
    is_watching: bool,
    /// Names the subtask.
    headline: String,
}

impl<F: Frontend> Driver<F> {
    /// Keeps a call of `run_subtask`, and gives any other back.
    pub(super) fn unless_subtask(&mut self, call: ToolCall) -> Option<ToolCall> {
        let can_run =
            self.config.tree.is_some() && self.config.limits.refusal(&call.name).is_none();
        if !can_run || !matches!(Tool::of(&call), Ok(Tool::RunSubtask(_))) {
            return Some(call);
        }
        if !self.answered.contains(&call.call_id) && !self.subtasks.contains(&call) {
            self.subtasks.push_back(call);
        }
        None
    }

    pub(super) fn is_subtask_due(&self) -> bool {
        let is_quiet =
            self.postponed.is_empty() && self.calls.is_empty() && !self.host.is_running();
        !self.subtasks.is_empty() && is_quiet && !self.is_leaving && self.progress.end().is_none()
    }

    pub(super) async fn run_subtask(&mut self) -> Result<Stop, F::Error> {
        let Some(call) = self.subtasks.pop_front() else {
            return Ok(Stop::InGoodOrder);
        };
        let (host, config, prompt) = match self.open_subtask(&call).await {
            Ok(opened) => opened,
            Err(error) => {
                self.answer_subtask(call, failed(&format!("the subtask did not start: {error}")));
                return Ok(Stop::InGoodOrder);
            }
        };
        let session_id = config.session_id.clone();
        let frontend = SubtaskFrontend {
            parent: &mut self.frontend,
            stream: &mut self.stream,
            postponed: &mut self.postponed,
            is_watching: true,
            headline: aiex_tool_calls::headline(&call.name, &call.arguments),
        };
        let mut child = Driver::attach(self.client.clone(), host, frontend, config).await?;
        // its parent's mark stands for it
        child.mark.remove();
        child.radar = RadarLink::open(
            &child.client,
            &child.host,
            &child.config,
            self.config.tree.as_ref(),
        );
        if let Some(prompt) = prompt {
            child.prompt(prompt).await;
        }
        let ended = child.drive().await;
        let stop = child.close(ended).await?;
        let (progress, instead) = (child.progress.clone(), child.calls.instead.take());
        drop(child);
        self.progress.replies.add(&progress.replies);
        if progress.end().is_some() {
            let events = self.events_of(&session_id).await?;
            let mut outcome = outcome(&session_id, &progress, &events);
            let tools = std::sync::Arc::clone(&self.host.executor);
            let look = move || {
                tools.ask_for_last_check(&mut outcome);
                outcome
            };
            let outcome = tokio::task::spawn_blocking(look)
                .await
                .map_err(|error| Error::internal(error.to_string()))?;
            if progress.ending() == Ending::Denied {
                self.progress.note_denied();
            }
            if outcome.status == ToolStatus::Denied {
                self.subtasks.clear();
                self.calls.instead = instead;
            }
            self.answer_subtask(call, outcome);
        }
        Ok(stop)
    }

    /// A subtask that has just ended refuses it; its parent reads the words in any case.
    pub(super) async fn steer(&self, text: String) {
        let change = aiex_contract::SessionChange::Steer {
            request_id: crate::request_id(),
            text,
        };
        let request = aiex_proto::v1::UpdateSessionRequest {
            session_id: self.config.session_id.clone(),
            change_json: serde_json::json!(change).to_string(),
        };
        self.client.for_running_turn().update(request).await.ok();
    }

    /// After what was postponed, so that a cancel reaches the session before the model is asked again.
    fn answer_subtask(&mut self, call: ToolCall, outcome: ToolOutcome) {
        self.answered.insert(call.call_id.clone());
        let finished = crate::tool_host::Finished {
            call_id: call.call_id,
            outcome,
            warning: None,
        };
        let event = crate::tool_host::HostEvent::Finished(Box::new(finished));
        self.postponed.push_back(DriverEvent::Tool(Some(event)));
    }

    /// Gives no prompt when its turn has begun before.
    async fn open_subtask(
        &self,
        call: &ToolCall,
    ) -> Result<(ToolHost, Config, Option<Prompt>), Error> {
        let (Some(tree), Ok(Tool::RunSubtask(RunSubtask { prompt: text }))) =
            (&self.config.tree, Tool::of(call))
        else {
            return Err(Error::internal(
                "internal error: the tool call is not a run_subtask call",
            ));
        };
        let (model, options) = self.progress.for_subtask().ok_or_else(unpriced)?;
        let host = ToolHost::start(self.host.location.clone())?;
        let subtask_of = Some(self.config.session_id.clone());
        let task = Task::Ask {
            text,
            options: AskOptions {
                subtask_of,
                ..options
            },
        };
        let request = CreateSessionRequest {
            request_id: format!("{}/{}", self.config.session_id, call.call_id),
            title: format!("{SUBTASK_TITLE}{}", task.headline()),
            project: tree.project.clone(),
        };
        let client = self.client.for_running_turn();
        let created = client.create(request).await?;
        let session_id = created.session_id;
        let place = WorkingTree {
            project: &tree.project,
            root: &tree.root,
            exclude: &tree.exclude,
            state: &self.config.state,
            person: &tree.person,
        };
        let (workspace_id, _) = send_sources(&client, place, &|_| {}).await?;
        let events = self.events_of(&session_id).await?;
        let has_begun = events.iter().any(|it| it.r#type == "turn_started");
        let prompt = (!has_begun).then(|| Prompt {
            request_id: call.call_id.clone(),
            task_json: serde_json::json!(task).to_string(),
            workspace_id: workspace_id.clone(),
            model,
        });
        let beginning = if has_begun {
            Beginning::Resume(events)
        } else {
            Beginning::Request {
                request_id: call.call_id.clone(),
                last_seq: 0,
            }
        };
        let config = Config {
            session_id,
            beginning,
            workspace_id,
            tree: None,
            began_unix_ms: Some(created.created_unix_ms),
            ..self.config.clone()
        };
        Ok((host.ready().await?, config, prompt))
    }

    pub(super) async fn events_of(&self, session_id: &str) -> Result<Vec<SessionEvent>, Error> {
        let request = GetSessionRequest {
            session_id: session_id.to_owned(),
            include_events: true,
            ..Default::default()
        };
        Ok(self.client.get(request).await?.events)
    }
}

fn unpriced() -> Error {
    Error::refused(
        aiex_contract::ErrorCode::LimitReached,
        "the turn has a cost limit, and the model has no price",
        "see: aiex create price --help",
    )
}

/// Its changes count as the call's, so that undo, rewind and review of the parent have them.
fn outcome(session_id: &str, progress: &Progress, events: &[SessionEvent]) -> ToolOutcome {
    let mut files: BTreeMap<String, FileChange> = BTreeMap::new();
    for event in events.iter().filter_map(event_of) {
        let Event::ToolCallFinished { changes, .. } = event else {
            continue;
        };
        for change in changes.iter().map(aiex_contract::FileChange::shown) {
            let after = change.after.clone();
            files.entry(change.path.clone()).or_insert(change).after = after;
        }
    }
    files.retain(|_, change| change.before != change.after);
    let (status, end) = match (progress.ending(), progress.end()) {
        // the node ends the parent's turn, too
        (Ending::Failed(aiex_contract::ErrorCode::ApprovalDenied), _) => (
            ToolStatus::Denied,
            "One of its calls was not approved.".to_owned(),
        ),
        (_, Some(TurnEnd::Failed { message, .. })) => {
            (ToolStatus::Failed, format!("It failed: {message}"))
        }
        (_, Some(TurnEnd::Cancelled { .. })) => {
            (ToolStatus::Failed, "It was cancelled.".to_owned())
        }
        (_, Some(TurnEnd::LimitReached { limit })) => (
            ToolStatus::Failed,
            format!("It reached its limit of {limit}."),
        ),
        (_, Some(TurnEnd::Completed) | None) => (ToolStatus::Ok, String::new()),
    };
    let changed = Vec::from_iter(files.keys().map(|path| format!("changed {path}"))).join("\n");
    let parts = [
        RunSubtask::heading(session_id, progress.spent_micro_usd),
        end,
        progress.report().text.clone(),
        changed,
    ];
    let mut output = Vec::from_iter(parts.into_iter().filter(|it| !it.is_empty())).join("\n");
    if output.len() > OUTPUT_BYTES_MAX {
        output.truncate(output.floor_char_boundary(OUTPUT_BYTES_MAX - 16));
        output.push_str("\n[cut]");
    }
    ToolOutcome {
        status,
        output,
        accesses: Vec::new(),
        verdict: progress
            .report()
            .verdict
            .clone()
            .filter(|_| !files.is_empty()),
        changes: files.into_values().collect(),
    }
}

impl<F: Frontend> Frontend for SubtaskFrontend<'_, F> {
    type Error = F::Error;

    fn show(&mut self, notice: Notice<'_>) -> Result<(), F::Error> {
        match notice {
            Notice::Event(event, progress) | Notice::OfSubtask(event, progress) => {
                self.parent.show(Notice::OfSubtask(event, progress))
            }
            Notice::Progress(_)
            | Notice::Output(_)
            | Notice::Warning(_)
            | Notice::Remark(_)
            | Notice::Decided { .. }
            | Notice::Refused { .. } => self.parent.show(notice),
            Notice::Waiting
            | Notice::Recorded(..)
            | Notice::Delta(_)
            | Notice::AnswerRestarted { .. }
            | Notice::Attached { .. }
            | Notice::Reconnecting { .. }
            | Notice::Cancelling => Ok(()),
        }
    }

    fn ask(&mut self, asking: &Asking) -> Result<(), F::Error> {
        self.parent
            .show(Notice::Remark(&format!("asked by {}", self.headline)))?;
        self.parent.ask(asking)
    }

    fn withdraw(&mut self) {
        self.parent.withdraw();
    }

    async fn next(&mut self) -> PersonInput {
        loop {
            let is_watching = self.is_watching && self.postponed.len() < POSTPONED_MAX;
            let item = tokio::select! {
                input = self.parent.next() => {
                    if !matches!(input, PersonInput::Answer(_)) {
                        self.is_watching = false;
                        self.postponed.push_back(DriverEvent::Input(input.clone()));
                    }
                    return input;
                }
                item = self.stream.next(), if is_watching => item,
            };
            let input = match &item {
                Ok(StreamItem::Event(event)) if event.r#type == "turn_finished" => {
                    Some(PersonInput::Cancel)
                }
                Ok(StreamItem::Event(event))
                    if event.r#type == "turn_steered"
                        && let Some(Event::TurnSteered { text, .. }) = event_of(event) =>
                {
                    Some(PersonInput::Steer(text))
                }
                Err(error) if error.retryable => Some(PersonInput::Detach),
                _ => None,
            };
            self.is_watching = matches!(input, None | Some(PersonInput::Steer(_))) && item.is_ok();
            self.postponed.push_back(DriverEvent::Item(item));
            if let Some(input) = input {
                return input;
            }
        }
    }

    async fn before_reconnecting(&mut self, client: &aiex_client::Client) {
        self.parent.before_reconnecting(client).await;
    }
}
