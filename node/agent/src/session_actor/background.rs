//! A session on a worker: who is heard, which calls are approved in advance, and outcomes together with their trees.

use super::SessionActor;
use super::append_events::rejected;
use crate::client_frames::{AttachmentId, ExecutorInfo, Incoming};
use crate::error::Error;
use aiex_contract::background::{
    BackgroundChange, BackgroundEvent, BackgroundStatus, StandingApproval, WorkerNews,
};
use aiex_contract::{RuleFile, SERVICES_TERM};
use aiex_policy::{Deed, PolicyDecision};
use aiex_session::{
    Actor, Command, ErrorCode, Event, Participant, Restrictions, check_assigned, check_not_sent,
    decide_background,
};
use aiex_tool_calls::{Evaluate, RunCommand, needs_approval};
use std::sync::Arc;
use tokio::sync::oneshot;

const UNATTENDED: &str = "This runs unattended, on a worker. Aiex commits and publishes your changes, so do not use Git to write. `commit` and `run_subtask` are unavailable here. All tests and project checks run when you end. Your last message is the summary that reviewers read. If you cannot go on without a decision, change nothing and end your message with the question.";
const HOLD_MS: i64 = 30_000;
const IN_ADVANCE: &str = "approved in advance, when the session was sent to a background worker";

pub(crate) struct BackgroundMessage {
    /// `None` is the node.
    pub(crate) by: Option<Participant>,
    pub(crate) change: BackgroundChange,
    pub(crate) reply: oneshot::Sender<Result<BackgroundStatus, Error>>,
}

/// What is in no log.
#[derive(Default)]
pub(super) struct WorkerWatch {
    held_until_unix_ms: i64,
    /// A new owner of the session counts from its first look.
    heard_unix_ms: Option<i64>,
}

impl SessionActor {
    pub(super) async fn background_message(
        &mut self,
        message: BackgroundMessage,
    ) -> Result<(), Error> {
        let changed = self
            .change_background(message.by.as_ref(), message.change)
            .await;
        let fatal = changed
            .as_ref()
            .err()
            .filter(|it| !matches!(it, Error::Rejected { .. } | Error::LimitReached { .. }))
            .cloned();
        let _ = message.reply.send(changed);
        fatal.map_or(Ok(()), Err)
    }

    async fn change_background(
        &mut self,
        by: Option<&Participant>,
        mut change: BackgroundChange,
    ) -> Result<BackgroundStatus, Error> {
        self.complete(&mut change).await?;
        let rule_files = match change {
            BackgroundChange::Claim { .. } => self.rule_files().await,
            _ => Vec::new(),
        };
        let now = self.dependencies.clock.now_unix_ms();
        let holds = matches!(
            change,
            BackgroundChange::Hold { .. } | BackgroundChange::StorePack { .. }
        );
        let is_ready = matches!(
            change,
            BackgroundChange::News {
                news: WorkerNews::Ready,
                ..
            }
        );
        let is_heard = by.is_some_and(Participant::is_worker) && change != BackgroundChange::Look;
        let events = decide_background(&self.state, change, by).map_err(rejected)?;
        let starts_turn = events
            .iter()
            .any(|it| matches!(it, Event::TurnStarted { .. }));
        let actor = by
            .filter(|it| starts_turn || !it.is_worker())
            .map_or(Actor::Node, |it| Actor::User(it.user.clone()));
        self.commit(events, &actor).await?;
        self.follow_turn(&tracing::Span::none());
        if self.state.turn.is_none() {
            self.end_model_call();
        }
        if holds || self.is_sent() {
            self.worker.held_until_unix_ms = if holds { now + HOLD_MS } else { 0 };
        }
        self.dismiss_replaced_workers();
        let heard = self
            .worker
            .heard_unix_ms
            .filter(|_| !is_heard)
            .unwrap_or(now);
        self.worker.heard_unix_ms = Some(heard);
        let since = |then: i64| u64::try_from(now - then).unwrap_or(0);
        Ok(BackgroundStatus {
            silent_ms: since(heard),
            idle_ms: since(self.state.updated_at_unix_ms),
            is_call_running: self.is_call_running(),
            follows_senders_git: true,
            check_refusal: self.check_refusal(),
            answer_so_far: self
                .model_call
                .as_ref()
                .filter(|_| by.is_some_and(|it| !it.is_worker()))
                .and_then(super::ModelCall::said_so_far)
                .unwrap_or_default()
                .to_owned(),
            restrictions: self.worker_restrictions(),
            rule_files,
            open_turn: if is_ready {
                self.state.open_turn()
            } else {
                Vec::new()
            },
            ..self
                .state
                .background_status(self.attached_worker().is_some())
        })
    }

    /// A lost workspace must not stop a worker, which can make a new one. The next turn then says that the rules changed.
    async fn rule_files(&self) -> Vec<RuleFile> {
        let Some(work) = &self.state.background.work else {
            return Vec::new();
        };
        let workspaces = Arc::clone(&self.dependencies.workspaces);
        let id = work.request.workspace_id.clone();
        let read = crate::tasks::computing(move || {
            let files = workspaces.rule_files(&id);
            files.map_err(|error| Error::Unavailable(error.to_string()))
        });
        read.await.unwrap_or_else(|error| {
            tracing::warn!(%error, "could not read a task's rule files");
            Vec::new()
        })
    }

    /// Checks and fills in what the aggregate cannot know.
    async fn complete(&self, change: &mut BackgroundChange) -> Result<(), Error> {
        let (prompt, workspace_id) = match change {
            BackgroundChange::Send { .. } if !self.is_sent() && self.is_call_running() => {
                return Err(Error::Rejected {
                    code: ErrorCode::Conflict,
                    message: "a tool call is still running".to_owned(),
                    hint: aiex_contract::background::SEND_AGAIN.to_owned(),
                });
            }
            BackgroundChange::Send { request, .. } => {
                (request.prompt.as_mut(), Some(&request.workspace_id))
            }
            BackgroundChange::Ask { prompt } => (
                Some(prompt),
                self.state
                    .background
                    .work
                    .as_ref()
                    .map(|it| &it.request.workspace_id),
            ),
            BackgroundChange::News {
                news:
                    WorkerNews::Fetched { workspace_id, .. } | WorkerNews::Followed { workspace_id, .. },
                ..
            } => (None, Some(&*workspace_id)),
            _ => return Ok(()),
        };
        if let Some(prompt) = prompt {
            if let aiex_contract::Task::Ask { options, .. } = &mut prompt.task {
                UNATTENDED.clone_into(&mut options.situation);
                if let Some(work) = self
                    .state
                    .background
                    .work
                    .as_ref()
                    .filter(|_| options.must_pass.is_empty())
                {
                    options.must_pass.clone_from(&work.request.terms.must_pass);
                }
            }
            if prompt.model.is_empty() && self.is_sent() {
                prompt.model.clone_from(&self.state.last_model);
            }
            prompt.model = self.dependencies.model_for(&prompt.task, &prompt.model)?;
        }
        if let Some((enforcer, id)) = self
            .dependencies
            .enforcer
            .as_ref()
            .zip(workspace_id.filter(|it| !it.is_empty()))
        {
            enforcer
                .open_workspace(self.state.access.driver(&self.state.owner), id)
                .await?;
        }
        Ok(())
    }

    /// No model is paid before the forge has accepted the token and a worker has loaded the project.
    pub(super) fn awaits_worker(&self) -> bool {
        self.state.background.work.as_ref().is_some_and(|work| {
            work.request.terms.has_result
                && self
                    .state
                    .turn
                    .as_ref()
                    .is_some_and(|it| it.model_calls == 0)
                && (work.is_follow_due || self.attached_worker().is_none())
        })
    }

    fn check_refusal(&self) -> Option<String> {
        let work = self
            .state
            .background
            .work
            .as_ref()
            .filter(|it| it.is_check_due)?;
        let arguments = serde_json::json!({"paths": [], "must_pass": work.request.terms.must_pass});
        let ruling = self.dependencies.enforcer.as_ref()?.decide(
            self.state.access.driver(&self.state.owner),
            &self.state.project,
            Deed::of_call(aiex_tool_calls::Verify::NAME, &arguments.to_string()),
        );
        (!matches!(ruling.decision, PolicyDecision::Allow)).then(|| {
            format!(
                "the policy does not let the checks run unattended: {}",
                ruling.explanation()
            )
        })
    }

    pub(super) const fn is_sent(&self) -> bool {
        self.state.background.work.is_some()
    }

    /// True while the driver's files are read for a worker.
    pub(super) fn is_held(&self) -> bool {
        self.worker.held_until_unix_ms > 0
            && self.dependencies.clock.now_unix_ms() < self.worker.held_until_unix_ms
    }

    fn is_call_running(&self) -> bool {
        self.state
            .turn
            .iter()
            .flat_map(|turn| &turn.open_tool_calls)
            .any(|call| self.dispatched.contains_key(&call.call_id))
    }

    pub(super) fn attached_worker(&self) -> Option<AttachmentId> {
        let mut newest_first = self.clients.iter().rev();
        let found = newest_first.find(|(_, it)| {
            it.person.is_worker()
                && self
                    .check_executor(&it.person, it.executor.as_ref())
                    .is_ok()
        });
        found.map(|(attachment, _)| *attachment)
    }

    /// Refuses tools that are not where the session's tree is.
    pub(super) fn check_executor(
        &self,
        person: &Participant,
        executor: Option<&ExecutorInfo>,
    ) -> Result<(), Error> {
        match executor {
            _ if person.is_worker() => {
                check_assigned(&self.state, executor.map_or("", |it| &it.executor_id))
            }
            Some(_) => check_not_sent(&self.state),
            None => Ok(()),
        }
        .map_err(rejected)
    }

    /// False for a frame that was on its way when the session moved. A worker can neither prompt nor approve.
    pub(super) fn is_heard(
        &self,
        from: AttachmentId,
        person: &Participant,
        incoming: &Incoming,
    ) -> Result<bool, Error> {
        match incoming {
            Incoming::ToolResult { .. } | Incoming::PlanOffer { .. }
                if self.is_sent() || person.is_worker() =>
            {
                Ok(self.attached_worker() == Some(from))
            }
            _ if person.is_worker() => Err(Error::Rejected {
                code: ErrorCode::PermissionDenied,
                message:
                    "a background worker's token may only report plans and results of tool calls"
                        .to_owned(),
                hint: "use a user's token, not a background worker's".to_owned(),
            }),
            _ => Ok(true),
        }
    }

    /// Also the earlier attachment of a worker that has attached again, which would keep its call.
    fn dismiss_replaced_workers(&mut self) {
        let present = self.attached_worker();
        let replaced = self
            .clients
            .iter()
            .filter(|(id, it)| it.person.is_worker() && Some(**id) != present);
        for attachment in Vec::from_iter(replaced.map(|(id, _)| *id)) {
            self.forget_client(attachment);
        }
    }

    /// The project's tests are made to run again; the model's own commands and code are not.
    fn may_write_to_service(&self, tool: &str) -> bool {
        let worker = self.attached_worker().and_then(|it| self.clients.get(&it));
        let executor = worker.and_then(|it| it.executor.as_ref());
        [RunCommand::NAME, Evaluate::NAME].contains(&tool)
            && executor.is_some_and(|it| it.terms.iter().any(|term| term == SERVICES_TERM))
    }

    /// Takes the first open call one step further; true when that wrote an event.
    pub(super) async fn advance_on_worker(&mut self) -> Result<bool, Error> {
        let (Some(work), Some(call)) = (&self.state.background.work, self.state.first_open_call())
        else {
            return Ok(false);
        };
        let call_id = call.call_id.clone();
        let is_online = self
            .rulings
            .get(&call_id)
            .is_some_and(|it| !it.restrictions.hosts.is_empty());
        let has_terms = self.state.access.approvals.contains_key(&call_id);
        if call.approval.is_some() || !(has_terms || needs_approval(&call.name)) {
            if (is_online || self.may_write_to_service(&call.name))
                && work.started_call.as_ref() != Some(&call_id)
                && self.attached_worker().is_some()
            {
                let started = Event::Background(BackgroundEvent::ToolCallStarted { call_id });
                return self
                    .commit(vec![started], &Actor::Node)
                    .await
                    .map(|()| true);
            }
            self.dispatch(&[call_id]);
            return Ok(false);
        }
        let is_covered = match work.request.approval {
            StandingApproval::Nothing => false,
            StandingApproval::WithoutNetwork => !is_online,
            StandingApproval::Everything => true,
        };
        if is_covered && !has_terms && call.is_planned_by_worker() {
            let sender = Actor::User(self.state.access.driver(&self.state.owner).to_owned());
            let yes = Command::DecideApproval {
                call_id,
                granted: true,
                reason: IN_ADVANCE.to_owned(),
            };
            return self.command(yes, &sender).await.map(|()| true);
        }
        self.ask_for_approval(&[call_id]);
        Ok(false)
    }

    /// The event that goes with a worker's outcome.
    pub(super) fn tree_of(&self, outcome: &str) -> Option<Event> {
        #[derive(serde::Deserialize)]
        struct WithTree {
            tree: String,
        }
        let work = self.state.background.work.as_ref()?;
        let WithTree { tree } = serde_json::from_str(outcome).ok()?;
        (tree != work.tree && blake3::Hash::from_hex(&tree).is_ok())
            .then_some(Event::Background(BackgroundEvent::TreeSaved { tree }))
    }

    /// Until a worker attaches, it may reach what `mix deps.get` may; then what its running call may.
    fn worker_restrictions(&self) -> Restrictions {
        let Some(enforcer) = &self.dependencies.enforcer else {
            return Restrictions::default();
        };
        let deed = Deed::of_call(RunCommand::NAME, r#"{"argv": ["mix", "deps.get"]}"#);
        let mut ruling = enforcer.decide(
            self.state.access.driver(&self.state.owner),
            &self.state.project,
            deed,
        );
        let started = self
            .state
            .background
            .work
            .as_ref()
            .and_then(|it| self.rulings.get(it.started_call.as_ref()?));
        if started.is_some()
            || self.attached_worker().is_some()
            || !matches!(ruling.decision, PolicyDecision::Allow)
        {
            ruling.restrictions.hosts = started
                .map(|it| it.restrictions.hosts.clone())
                .unwrap_or_default();
        }
        ruling.restrictions
    }
}
