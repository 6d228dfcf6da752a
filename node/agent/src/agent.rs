//! The agent: which sessions are at work on this node, and the door to each.

mod dependencies;

use crate::attachment::Attachment;
use crate::client_frames::{AttachmentNumbers, ExecutorInfo};
use crate::config::Config;
use crate::error::Error;
use crate::frame_queue::frame_queue;
use crate::session_actor::{
    ActorMessage, ActorParts, BackgroundMessage, MAILBOX_MAX, NewNote, Note, NoteAdded,
    SessionActor,
};
use crate::session_operations::{denied, participant};
use crate::tasks;
use aiex_contract::background::{BackgroundChange, BackgroundStatus};
use aiex_llm::Templates;
use aiex_security::{Marker, Permit, SessionArchive, SessionCreate, SessionWrite};
use aiex_session::{
    Actor, Append, Command, ExpectedSeq, Seq, SessionChange, SessionId, State, UNCLAIMED,
};
pub use dependencies::{Dependencies, ShardOf};
use std::collections::BTreeMap;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// Most sessions at work on one node at a time.
pub const SESSIONS_AT_WORK_MAX: usize = 10_000;

/// The cheap handle to the agent.
#[derive(Clone)]
pub struct Agent {
    inner: Arc<AgentState>,
}

struct AgentState {
    dependencies: Arc<Dependencies>,
    /// Mailboxes of the sessions at work. An entry ends with its actor.
    at_work: Mutex<BTreeMap<SessionId, mpsc::Sender<ActorMessage>>>,
    numbers: AttachmentNumbers,
    stopping: CancellationToken,
    tracker: TaskTracker,
}

impl Agent {
    /// The templates that prompts are made from; what is put there counts for the next one.
    pub fn templates(&self) -> &Templates {
        &self.inner.dependencies.templates
    }

    /// What was learnt of how the routes' models count tokens.
    pub fn token_ratios(&self) -> &crate::TokenRatios {
        &self.inner.dependencies.token_ratios
    }

    /// Makes an agent with nothing at work.
    pub fn new(dependencies: Dependencies) -> Self {
        Self {
            inner: Arc::new(AgentState {
                dependencies: Arc::new(dependencies),
                at_work: Mutex::new(BTreeMap::new()),
                numbers: AttachmentNumbers::default(),
                stopping: CancellationToken::new(),
                tracker: TaskTracker::new(),
            }),
        }
    }

    /// Opens a session; a repeat with the same id and fields changes nothing.
    ///
    /// # Errors
    /// The aggregate's refusal or the store's.
    pub async fn create(
        &self,
        permit: &Permit<SessionCreate>,
        session: SessionId,
        title: String,
        project: String,
    ) -> Result<Seq, Error> {
        let dependencies = &self.inner.dependencies;
        let owner = permit.principal().user.clone();
        let actor = Actor::User(owner.clone());
        let command = Command::CreateSession {
            title,
            project,
            owner,
            forked_from: None,
        };
        let events =
            aiex_session::decide(&State::default(), command, &actor).map_err(|refused| {
                Error::Rejected {
                    code: refused.code,
                    message: refused.message,
                    hint: refused.hint,
                }
            })?;
        let append = Append {
            session,
            owner_epoch: UNCLAIMED,
            expected: ExpectedSeq::Exact(0),
            request_id: format!("create-{session}"),
            actor: actor.to_string(),
            at_unix_ms: dependencies.clock.now_unix_ms(),
            events,
            origins: Vec::new(),
            decisions: Vec::new(),
        };
        Ok(dependencies.store.append(append).await?.last_seq)
    }

    /// Attaches a client to a session, starting the session's work here when it is not running.
    ///
    /// # Errors
    /// [`Error::SessionNotFound`], a refusal for somebody else's session, the store's, or a limit.
    pub async fn attach(
        &self,
        permit: &Permit<SessionWrite>,
        session: SessionId,
        last_seq: Seq,
        executor: Option<ExecutorInfo>,
    ) -> Result<Attachment, Error> {
        self.check_member(permit, session).await?;
        let person = participant(permit);
        let id = self.inner.numbers.next();
        let (frames, live) = frame_queue();
        let (actor, head) = self
            .ask(session, |reply| ActorMessage::Attach {
                attachment: id,
                person: person.clone(),
                executor: executor.clone(),
                frames: frames.clone(),
                reply,
            })
            .await?;
        if last_seq > head {
            self.check_not_behind(session, last_seq).await?;
        }
        Ok(Attachment {
            id,
            session,
            person,
            head,
            position: last_seq.min(head),
            caught_up: false,
            replayed: VecDeque::new(),
            live,
            actor,
            store: Arc::clone(&self.inner.dependencies.store),
        })
    }

    /// A client that has seen more than the session's actor comes from a later owner: this node has not heard of it yet.
    async fn check_not_behind(&self, session: SessionId, seen: Seq) -> Result<(), Error> {
        let head = self.inner.dependencies.store.head(session).await?;
        match head < seen {
            true => Ok(()),
            false => Err(Error::Elsewhere { owner: None }),
        }
    }

    /// Closes a session. A repeat changes nothing.
    ///
    /// # Errors
    /// A refusal for somebody else's session, the aggregate's (a running turn), the store's.
    pub async fn archive(
        &self,
        permit: &Permit<SessionArchive>,
        session: SessionId,
    ) -> Result<(), Error> {
        self.check_owner(permit, session).await?;
        self.archive_as(Actor::User(permit.principal().user.clone()), session)
            .await
    }

    /// Archives in somebody's name, or in the node's for a session that has been left alone for too long.
    ///
    /// # Errors
    /// The aggregate's refusal (a running turn), the store's.
    pub async fn archive_as(&self, actor: Actor, session: SessionId) -> Result<(), Error> {
        let message = |reply| ActorMessage::Archive {
            actor: actor.clone(),
            reply,
        };
        self.ask(session, message).await.map(drop)
    }

    /// The limits and defaults in force.
    pub fn config(&self) -> &Config {
        &self.inner.dependencies.config
    }

    /// Most tokens of a prompt for the route, as far as this node knows.
    pub fn prompt_tokens_max(&self, model: &str) -> u32 {
        self.inner.dependencies.limits_of(model).prompt_tokens_max
    }

    /// Leaves a note in a session, exactly once for its request id.
    ///
    /// # Errors
    /// A refusal for somebody else's session, the aggregate's, `conflict` when the session ends elsewhere than expected,
    /// the store's.
    pub async fn add_note(
        &self,
        permit: &Permit<SessionWrite>,
        session: SessionId,
        note: Note,
    ) -> Result<NoteAdded, Error> {
        let message = |reply| {
            ActorMessage::Note(NewNote {
                permit: permit.clone(),
                note: note.clone(),
                reply,
            })
        };
        self.ask(session, message).await.map(|(_, added)| added)
    }

    /// Changes a session in the caller's name; gives its last event afterwards.
    ///
    /// # Errors
    /// The aggregate's refusal, also for want of a role, or the store's.
    pub async fn update(
        &self,
        permit: &Permit<SessionWrite>,
        session: SessionId,
        change: SessionChange,
    ) -> Result<Seq, Error> {
        self.check_member(permit, session).await?;
        let message = |reply| ActorMessage::Change {
            person: participant(permit),
            change: change.clone(),
            reply,
        };
        self.ask(session, message).await.map(|(_, head)| head)
    }

    /// Makes a change about a session's worker for somebody whose access was checked, or for the node.
    ///
    /// # Errors
    /// The aggregate's refusal, or the store's.
    pub async fn background(
        &self,
        by: Option<aiex_session::Participant>,
        session: SessionId,
        change: BackgroundChange,
    ) -> Result<BackgroundStatus, Error> {
        let message = |reply| {
            ActorMessage::Background(Box::new(BackgroundMessage {
                by: by.clone(),
                change: change.clone(),
                reply,
            }))
        };
        self.ask(session, message).await.map(|(_, status)| status)
    }

    /// Refuses what the permit does not reach.
    pub(crate) async fn check_owner<A: Marker>(
        &self,
        permit: &Permit<A>,
        session: SessionId,
    ) -> Result<(), Error> {
        let owner = self.owner(session).await?;
        permit.covers(&owner).map_err(denied)
    }

    /// Stops all work and waits for it; what was committed goes on elsewhere or at the next start.
    pub async fn shutdown(&self) {
        self.inner.stopping.cancel();
        self.inner.tracker.close();
        self.inner.tracker.wait().await;
    }

    /// Asks the session's actor. An actor that ends in between is started once more.
    async fn ask<T>(
        &self,
        session: SessionId,
        message: impl Fn(oneshot::Sender<Result<T, Error>>) -> ActorMessage,
    ) -> Result<(mpsc::Sender<ActorMessage>, T), Error> {
        const ATTEMPTS: usize = 3;
        for _ in 0..ATTEMPTS {
            if self.inner.stopping.is_cancelled() {
                return Err(Error::ShuttingDown);
            }
            let actor = self.actor(session)?;
            let (reply, answer) = oneshot::channel();
            if actor.send(message(reply)).await.is_err() {
                continue;
            }
            if let Ok(answer) = answer.await {
                return Ok((actor, answer?));
            }
        }
        Err(Error::Unavailable(
            "the session's process on the node stops immediately after each start".to_owned(),
        ))
    }

    fn actor(&self, session: SessionId) -> Result<mpsc::Sender<ActorMessage>, Error> {
        let mut at_work = self
            .inner
            .at_work
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if let Some(actor) = at_work.get(&session)
            && !actor.is_closed()
        {
            return Ok(actor.clone());
        }
        if at_work.len() >= SESSIONS_AT_WORK_MAX {
            // what is left of actors that ended without a word must not keep others out
            at_work.retain(|_, actor| !actor.is_closed());
        }
        if at_work.len() >= SESSIONS_AT_WORK_MAX {
            return Err(Error::LimitReached {
                what: "the number of active sessions",
                hint: "try again when fewer sessions are active",
                actual: at_work.len(),
                limit: SESSIONS_AT_WORK_MAX,
            });
        }
        let (sender, receiver) = mpsc::channel(MAILBOX_MAX);
        at_work.insert(session, sender.clone());
        drop(at_work);
        let parts = ActorParts {
            dependencies: Arc::clone(&self.inner.dependencies),
            session,
            own_mailbox: sender.downgrade(),
            stopping: self.inner.stopping.clone(),
            tracker: self.inner.tracker.clone(),
        };
        start_actor(self.clone(), parts, (sender.clone(), receiver));
        Ok(sender)
    }

    /// Forgets an actor that ended, unless another has taken its place.
    pub(crate) fn forget(&self, session: SessionId, ended: &mpsc::Sender<ActorMessage>) {
        let mut at_work = self
            .inner
            .at_work
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if at_work
            .get(&session)
            .is_some_and(|actor| actor.same_channel(ended))
        {
            at_work.remove(&session);
        }
    }

    /// How many sessions are at work.
    #[cfg(test)]
    pub(crate) fn at_work(&self) -> usize {
        let at_work = self.inner.at_work.lock();
        at_work.unwrap_or_else(PoisonError::into_inner).len()
    }

    pub(crate) fn dependencies(&self) -> &Arc<Dependencies> {
        &self.inner.dependencies
    }

    pub(crate) fn tracker(&self) -> &TaskTracker {
        &self.inner.tracker
    }
}

/// Runs one session's actor. Owner: the agent's table. Ends: idle, refused by the log, or shutdown.
fn start_actor(
    agent: Agent,
    parts: ActorParts,
    mailbox: (mpsc::Sender<ActorMessage>, mpsc::Receiver<ActorMessage>),
) {
    let (sender, receiver) = mailbox;
    let session = parts.session;
    // a root: the session outlives the call that woke it
    let span = tracing::info_span!(parent: None, "session", session = %session, shard = tracing::field::Empty);
    if let Some(shard) = parts.dependencies.shard_of(session) {
        span.record("shard", shard);
    }
    let tracker = parts.tracker.clone();
    tasks::spawn(&tracker, span, async move {
        match SessionActor::load(parts, receiver).await {
            Ok(actor) => actor.run().await,
            Err(failed) => refuse_waiting(failed.mailbox, failed.error).await,
        }
        agent.forget(session, &sender);
    });
}

/// Tells everyone who was waiting for the session why it could not be loaded.
async fn refuse_waiting(mut mailbox: mpsc::Receiver<ActorMessage>, error: Error) {
    mailbox.close();
    while let Some(message) = mailbox.recv().await {
        match message {
            ActorMessage::Attach { reply, .. } | ActorMessage::Change { reply, .. } => {
                let _ = reply.send(Err(error.clone()));
            }
            ActorMessage::Archive { reply, .. } => {
                let _ = reply.send(Err(error.clone()));
            }
            ActorMessage::Background(message) => {
                let _ = message.reply.send(Err(error.clone()));
            }
            ActorMessage::Note(note) => {
                let _ = note.reply.send(Err(error.clone()));
            }
            _ => {}
        }
    }
}
