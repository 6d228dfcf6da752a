//! Writing: decide, append, and only then tell.
//!
//! Events that share an append are decided one on top of the other, so the state is ahead of the log until they are
//! committed. The actor does nothing else meanwhile, and loads its state again when they are refused.

use super::SessionActor;
use crate::client_frames::Outgoing;
use crate::error::Error;
use crate::session_memory::{SessionMemory, evolve};
use crate::{metrics, turn_logging};
use aiex_session::{
    Actor, Append, Appended, AuditRecord, Command, Event, ExpectedSeq, RETRY_WINDOW, Recorded,
    Rejection, Seq, StoreError, UNNAMED, decide,
};
use std::time::Duration;
use tokio::time::Instant;

/// Events of the node that the state has and the log has not yet.
pub(super) struct Staged {
    /// The last event that the log has.
    after: Seq,
    pub(super) events: Vec<Event>,
    pub(super) decisions: Vec<AuditRecord>,
    at_unix_ms: i64,
}

impl SessionActor {
    /// Decides one command and commits what it comes to.
    pub(super) async fn command(&mut self, command: Command, actor: &Actor) -> Result<(), Error> {
        let events = decide(&self.state, command, actor).map_err(rejected)?;
        self.commit(events, actor).await
    }

    /// Decides commands of the node one after the other and commits all their events in one append.
    pub(super) async fn commands(&mut self, commands: Vec<Command>) -> Result<(), Error> {
        self.together(|actor, staged| {
            commands
                .into_iter()
                .try_for_each(|it| actor.stage(staged, it))
        })
        .await
    }

    /// Commits all that `stage` stages in one append, or nothing of it.
    pub(super) async fn together(
        &mut self,
        stage: impl FnOnce(&mut Self, &mut Staged) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut staged = self.nothing_staged();
        let staging = stage(self, &mut staged);
        self.commit_staged(staged, staging).await
    }

    pub(super) fn nothing_staged(&self) -> Staged {
        Staged {
            after: self.state.head,
            events: Vec::new(),
            decisions: Vec::new(),
            at_unix_ms: self.dependencies.clock.now_unix_ms(),
        }
    }

    /// Commits what was staged, or takes it back because staging was refused.
    pub(super) async fn commit_staged(
        &mut self,
        staged: Staged,
        staging: Result<(), Error>,
    ) -> Result<(), Error> {
        let head = staged.after;
        let outcome = match staging {
            Ok(()) if staged.events.is_empty() => Ok(Vec::new()),
            Ok(()) => self.append(staged, &Actor::Node).await,
            Err(error) => Err(error),
        };
        // after any other error the actor ends
        if matches!(
            outcome,
            Err(Error::Rejected { .. } | Error::LimitReached { .. })
        ) && self.state.head != head
        {
            let memory = SessionMemory::load(&*self.dependencies.store, self.session).await?;
            (self.state, self.earlier, self.unsaved) =
                (memory.state, memory.earlier, memory.unsaved);
            self.rulings.clear();
        }
        outcome?
            .into_iter()
            .for_each(|recorded| self.tell(recorded));
        Ok(())
    }

    /// Decides a command of the node, and has the state take its events. A refusal leaves the state as it is.
    pub(super) fn stage(&mut self, staged: &mut Staged, command: Command) -> Result<(), Error> {
        let mut events = decide(&self.state, command, &Actor::Node).map_err(rejected)?;
        self.announce_plans(&mut events);
        events
            .into_iter()
            .for_each(|event| self.stage_event(staged, event));
        Ok(())
    }

    pub(super) fn stage_event(&mut self, staged: &mut Staged, event: Event) {
        let recorded = Recorded {
            seq: self.state.head.saturating_add(1),
            at_unix_ms: staged.at_unix_ms,
            actor: Actor::Node.to_string(),
            event,
        };
        evolve(
            &mut self.state,
            &mut self.earlier,
            &mut self.unsaved,
            &recorded,
        );
        staged.events.push(recorded.event);
    }

    /// Appends, then evolves and tells the clients: an event is shown only after it is committed.
    pub(super) async fn commit(
        &mut self,
        mut events: Vec<Event>,
        actor: &Actor,
    ) -> Result<(), Error> {
        if events.is_empty() {
            return Ok(());
        }
        self.announce_plans(&mut events);
        let staged = Staged {
            events,
            ..self.nothing_staged()
        };
        for recorded in self.append(staged, actor).await? {
            evolve(
                &mut self.state,
                &mut self.earlier,
                &mut self.unsaved,
                &recorded,
            );
            self.tell(recorded);
        }
        Ok(())
    }

    async fn append(&self, staged: Staged, actor: &Actor) -> Result<Vec<Recorded>, Error> {
        self.dependencies
            .check_feature_level(staged.events.iter())?;
        let append = Append {
            session: self.session,
            owner_epoch: self.epoch,
            expected: ExpectedSeq::Exact(staged.after),
            request_id: self.name_for(&staged.events),
            actor: actor.to_string(),
            at_unix_ms: staged.at_unix_ms,
            events: staged.events,
            origins: Vec::new(),
            decisions: staged.decisions,
        };
        self.append_with_retry(&append).await?;
        Ok(Recorded::sequence(
            staged.after,
            append.at_unix_ms,
            &append.actor,
            append.events,
        ))
    }

    /// Notes carry request ids of their own, so the store need not remember theirs. A lost answer then ends this actor
    /// instead of being asked for again, which a running turn should not pay for.
    fn name_for(&self, events: &[Event]) -> String {
        match self.state.turn.is_none() && events.iter().all(Event::is_note) {
            true => UNNAMED.to_owned(),
            false => uuid::Uuid::now_v7().to_string(),
        }
    }

    fn tell(&mut self, recorded: Recorded) {
        turn_logging::tell(&recorded.event, &recorded.actor);
        match &recorded.event {
            Event::TurnStarted { .. } => metrics::turn_started(),
            Event::ConversationCompacted(compaction) => metrics::compacted(compaction),
            Event::TurnFinished { end, .. } => {
                metrics::turn_finished(end);
                self.dispatched.clear();
                self.asked.clear();
                self.rulings.clear();
                self.turn_span = None;
                self.prepare_compaction();
            }
            _ => {}
        }
        self.broadcast(&Outgoing::Event(recorded));
        self.dismiss_strangers();
        self.presence_is_stale = true;
    }

    /// Repeats an append under its own id after a quick failure, such as a lost answer.
    async fn append_with_retry(&self, append: &Append) -> Result<Appended, Error> {
        const ATTEMPTS: u32 = 6;
        let deadline = Instant::now() + RETRY_WINDOW;
        let mut pause = Duration::from_millis(50);
        for _ in 1..ATTEMPTS {
            match self.dependencies.store.append(append.clone()).await {
                Err(StoreError::Unavailable(_)) if Instant::now() < deadline => {
                    tokio::time::sleep(pause).await;
                }
                other => return other.map_err(failed),
            }
            pause *= 2;
        }
        let last = self.dependencies.store.append(append.clone()).await;
        last.map_err(failed)
    }
}

/// Somebody else wrote: what this actor believes is old. It ends, and the next one reads the log anew.
fn failed(error: StoreError) -> Error {
    match error {
        StoreError::SeqConflict { .. } => Error::Unavailable(error.to_string()),
        other => other.into(),
    }
}

pub(super) fn rejected(rejection: Rejection) -> Error {
    Error::Rejected {
        code: rejection.code,
        message: rejection.message,
        hint: rejection.hint,
    }
}
