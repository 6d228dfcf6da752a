//! One session at work on this node: the only writer of its events, the hub of its clients.
//!
//! A loop over a mailbox. After each message it takes the steps that [`crate::turn`] decides until it has to wait.
//! It ends when nobody is attached and no turn can make progress, when another node owns the session, and by itself at
//! shutdown; the next use, here or there, starts it again from the log.

mod append_events;
mod background;
mod clients;
mod compactions;
mod joined_edits;
mod messages;
mod model_calls;
mod model_retries;
mod model_tasks;
mod notes;
mod questions;
mod rulings;
mod steps;
mod team;
mod tool_calls;
mod working_time;

use crate::agent::Dependencies;

use crate::client_frames::{AttachmentId, Incoming, Prompt};
use crate::error::Error;

use crate::metrics::{self, Counted};

use crate::session_memory::{SessionMemory, Unsaved};
use aiex_context::Earlier;
use aiex_policy::Ruling;
use aiex_session::{
    Actor, Command, OwnerEpoch, Participant, SessionChange, SessionId, SessionRole, State, Task,
    TurnEnd,
};
pub(crate) use background::BackgroundMessage;
pub use clients::ATTACHMENTS_PER_SESSION_MAX;
use clients::Client;
pub(crate) use messages::{ActorMessage, ModelFailure};
use model_calls::ModelCall;
pub(crate) use notes::NewNote;
pub use notes::{Note, NoteAdded};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
pub(crate) use steps::told;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tool_calls::Dispatched;
use tracing::{Instrument, Span};
use working_time::WorkingTime;

/// Messages that may wait for the actor.
pub(crate) const MAILBOX_MAX: usize = 256;
/// How often limits by the clock are looked at while nothing arrives.
const TICK: Duration = Duration::from_secs(2);

/// The place an actor works in: what it stands on, its own mailbox, and what ends it.
pub(crate) struct ActorParts {
    pub(crate) dependencies: Arc<Dependencies>,
    pub(crate) session: SessionId,
    pub(crate) own_mailbox: mpsc::WeakSender<ActorMessage>,
    pub(crate) stopping: CancellationToken,
    pub(crate) tracker: TaskTracker,
}

/// The actor's memory. Everything but `state` and `earlier` may be lost with the node.
pub(crate) struct SessionActor {
    dependencies: Arc<Dependencies>,
    session: SessionId,
    /// This node's claim to the session; every append carries it.
    epoch: OwnerEpoch,
    state: State,
    earlier: Arc<Earlier>,
    unsaved: Unsaved,
    mailbox: mpsc::Receiver<ActorMessage>,
    /// Taken from the mailbox too early; the next to be received.
    held_back: Option<ActorMessage>,
    own_mailbox: mpsc::WeakSender<ActorMessage>,
    clients: BTreeMap<AttachmentId, Client>,
    model_call: Option<ModelCall>,
    /// Which executor was handed a call of the running turn.
    dispatched: BTreeMap<String, Dispatched>,
    /// What the policy said last of each open call.
    rulings: BTreeMap<String, Ruling>,
    /// Which clients were asked about a call of the running turn.
    asked: BTreeSet<(String, AttachmentId)>,
    /// True when clients came or went, or an event was written, since presence was told.
    presence_is_stale: bool,
    working_time: Option<WorkingTime>,
    worker: background::WorkerWatch,
    /// The running turn, for logs and traces.
    turn_span: Option<Span>,
    stopping: CancellationToken,
    tracker: TaskTracker,
    _counted: Counted,
}

impl SessionActor {
    /// Claims the session and loads it from its log; in this order, so that nobody else writes behind what was read.
    ///
    /// # Errors
    /// [`LoadFailed`] with [`Error::SessionNotFound`], [`Error::Elsewhere`] or the store's error, and the mailbox to answer.
    pub(crate) async fn load(
        parts: ActorParts,
        mailbox: mpsc::Receiver<ActorMessage>,
    ) -> Result<Self, LoadFailed> {
        let ActorParts {
            dependencies,
            session,
            own_mailbox,
            stopping,
            tracker,
        } = parts;
        let (epoch, memory) = match claim_and_load(&dependencies, session).await {
            Ok(loaded) => loaded,
            Err(error) => return Err(LoadFailed { error, mailbox }),
        };
        let mut actor = Self {
            dependencies,
            session,
            epoch,
            state: memory.state,
            earlier: memory.earlier,
            unsaved: memory.unsaved,
            mailbox,
            held_back: None,
            own_mailbox,
            clients: BTreeMap::new(),
            model_call: None,
            dispatched: BTreeMap::new(),
            asked: BTreeSet::new(),
            rulings: BTreeMap::new(),
            presence_is_stale: false,
            working_time: None,
            worker: Default::default(),
            turn_span: None,
            stopping,
            tracker,
            _counted: Counted::one(metrics::SESSIONS_AT_WORK),
        };
        // a turn taken over has no caller any more
        actor.follow_turn(&Span::none());
        Ok(actor)
    }

    /// Runs until the session has nothing to do here, the log refuses, another node owns it, or this one stops.
    pub(crate) async fn run(mut self) {
        let dependencies = Arc::clone(&self.dependencies);
        let lost = dependencies.store.lost(self.session, self.epoch);
        let ended = tokio::select! {
            // whatever is under way: its outcome is in the log, for the next owner to read
            () = lost => Err(Error::Elsewhere { owner: None }),
            ended = self.serve() => ended,
        };
        match ended {
            Ok(()) => {}
            Err(error @ Error::Elsewhere { .. }) => {
                tracing::info!("another node owns the session now");
                self.refuse_all(&error);
            }
            Err(error) => {
                tracing::warn!(%error, "the session's process on this node stopped");
                self.refuse_all(&error);
            }
        }
        self.end_model_call();
    }

    async fn serve(&mut self) -> Result<(), Error> {
        let idle = Duration::from_millis(self.dependencies.config.idle_ms_max);
        let mut idle_for = Duration::ZERO;
        loop {
            // a message comes before the first step: who made this actor start hears of what the steps do
            let received = match self.held_back.take() {
                Some(message) => Ok(Some(message)),
                None => tokio::select! {
                    biased;
                    () = self.stopping.cancelled() => return Ok(()),
                    received = tokio::time::timeout(TICK, self.mailbox.recv()) => received,
                },
            };
            match received {
                Ok(Some(message)) => {
                    idle_for = Duration::ZERO;
                    let span = self.turn_span();
                    self.receive(message).instrument(span).await?;
                }
                Ok(None) => return Ok(()),
                Err(_tick) => {
                    self.look_after_clients();
                    idle_for += TICK;
                    if self.clients.is_empty() && self.model_call.is_none() && idle_for >= idle {
                        return Ok(());
                    }
                }
            }
            let span = self.turn_span();
            self.advance().instrument(span).await?;
            self.tell_presence();
            self.save_snapshot_if_due();
        }
    }

    async fn receive(&mut self, message: ActorMessage) -> Result<(), Error> {
        match message {
            ActorMessage::Attach {
                attachment,
                person,
                executor,
                frames,
                reply,
            } => {
                self.attach(attachment, person, executor, frames, reply);
                Ok(())
            }
            ActorMessage::Detach { attachment } => {
                self.forget_client(attachment);
                Ok(())
            }
            ActorMessage::FromClient {
                attachment,
                person,
                incoming,
                caller,
            } => {
                let outcome = self.obey(attachment, &person, incoming, &caller).await;
                self.refuse_or_fail(attachment, outcome)
            }
            ActorMessage::Archive { actor, reply } => self.archive(actor, reply).await,
            ActorMessage::Change {
                person,
                change,
                reply,
            } => self.change_and_reply(&person, change, reply).await,
            ActorMessage::Background(message) => Box::pin(self.background_message(*message)).await,
            ActorMessage::Note(note) => self.add_notes(note).await,
            ActorMessage::ModelPrepared { call_id, prepared } => {
                self.model_prepared(&call_id, prepared).await
            }
            ActorMessage::ModelSpoke { call_id, event } => {
                self.model_spoke(&call_id, event);
                Ok(())
            }
            ActorMessage::ModelReplied {
                call_id,
                reply,
                doubts,
            } => self.model_replied(&call_id, reply, &doubts).await,
            ActorMessage::ModelRetries { call_id, why } => {
                self.model_retries(&call_id, &why);
                Ok(())
            }
            ActorMessage::PromptTooLong { call_id } => {
                self.ask_again(&call_id);
                Ok(())
            }
            ActorMessage::ModelFailed { call_id, failure } => {
                self.model_failed(&call_id, failure).await
            }
        }
    }

    async fn obey(
        &mut self,
        attachment: AttachmentId,
        person: &Participant,
        incoming: Incoming,
        caller: &Span,
    ) -> Result<(), Error> {
        if !self.is_heard(attachment, person, &incoming)? {
            return Ok(());
        }
        let owns = person.user == self.state.owner;
        match incoming {
            Incoming::Prompt(prompt) => {
                self.need_role(person, SessionRole::Drive)?;
                self.start_turn(attachment, prompt, &person.user, caller)
                    .await
            }
            Incoming::FollowPresence => {
                self.follow_presence(attachment);
                Ok(())
            }
            Incoming::ToolResult { call_id, outcome } => {
                // who was handed a call answers it, also after a hand-over
                let holds = self
                    .dispatched
                    .get(&call_id)
                    .is_some_and(|call| call.holder == attachment);
                if !owns && !holds {
                    self.need_role(person, SessionRole::Drive)?;
                }
                self.tool_answered(&call_id, &outcome).await
            }
            Incoming::PlanOffer { call_id, plan } => {
                self.plan_offered(attachment, &call_id, plan).await
            }
            Incoming::PlanApproval {
                call_id,
                plan,
                reason,
            } => {
                self.answer_of(
                    attachment,
                    person,
                    SessionChange::ApprovePlan {
                        call_id,
                        plan,
                        reason,
                    },
                )
                .await
            }
            Incoming::ApprovalAnswer {
                call_id,
                granted,
                reason,
            } => {
                self.answer_of(
                    attachment,
                    person,
                    SessionChange::Decide {
                        call_id,
                        granted,
                        reason,
                    },
                )
                .await
            }
            Incoming::CancelTurn { reason } => {
                if !owns {
                    self.need_role(person, SessionRole::Drive)?;
                }
                self.cancel_turn(reason, &person.user).await
            }
        }
    }

    async fn start_turn(
        &mut self,
        attachment: AttachmentId,
        prompt: Prompt,
        user: &str,
        caller: &Span,
    ) -> Result<(), Error> {
        let executor_workspace = self
            .clients
            .get(&attachment)
            .and_then(|client| client.executor.as_ref())
            .map(|executor| executor.workspace_id.clone())
            .unwrap_or_default();
        let workspace_id = match prompt.workspace_id.as_str() {
            "" => executor_workspace,
            _ => prompt.workspace_id,
        };
        if let Some(enforcer) = &self.dependencies.enforcer {
            enforcer.open_workspace(user, &workspace_id).await?;
        }
        let model = self.dependencies.model_for(&prompt.task, &prompt.model)?;
        let command = Command::StartTurn {
            request_id: prompt.request_id,
            task: prompt.task,
            model,
            workspace_id,
        };
        self.command(command, &Actor::User(user.to_owned())).await?;
        self.follow_turn(caller);
        Ok(())
    }

    async fn cancel_turn(&mut self, reason: String, user: &str) -> Result<(), Error> {
        let end = TurnEnd::Cancelled { reason };
        let command = Command::FinishTurn { end };
        self.command(command, &Actor::User(user.to_owned())).await?;
        // only now: a cancel that is refused must not cost the answer
        self.end_model_call();
        Ok(())
    }

    fn task(&self) -> Option<&Task> {
        self.state.turn.as_ref().map(|turn| &turn.task)
    }

    /// The turn's span. That of the session is entered already, by its task.
    fn turn_span(&self) -> Span {
        self.turn_span.clone().unwrap_or_else(Span::none)
    }

    /// What lines about the present work stand in: the turn, or the session when none runs.
    fn span(&self) -> Span {
        self.turn_span.clone().unwrap_or_else(Span::current)
    }

    /// Gives a turn that runs and has no span one of its own, below `caller`.
    fn follow_turn(&mut self, caller: &Span) {
        let Some(turn) = &self.state.turn else { return };
        if self.turn_span.is_some() {
            return;
        }
        let span = tracing::info_span!(
            parent: caller,
            "turn",
            session = %self.session,
            shard = tracing::field::Empty,
            turn = turn.number,
            request = turn.request_id,
        );
        if let Some(shard) = self.dependencies.shard_of(self.session) {
            span.record("shard", shard);
        }
        self.turn_span = Some(span);
    }
}

/// Why an actor did not start, with the messages that were waiting for it.
pub(crate) struct LoadFailed {
    pub(crate) error: Error,
    pub(crate) mailbox: mpsc::Receiver<ActorMessage>,
}

async fn claim_and_load(
    dependencies: &Dependencies,
    session: SessionId,
) -> Result<(OwnerEpoch, SessionMemory), Error> {
    let epoch = dependencies.store.claim(session).await?;
    tracing::debug!(epoch, "the session was claimed");
    Ok((
        epoch,
        SessionMemory::load(&*dependencies.store, session).await?,
    ))
}
