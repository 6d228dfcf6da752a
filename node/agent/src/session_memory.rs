//! All that is needed to go on with a session, loaded from its last snapshot and the events after it.

use crate::error::Error;
use crate::session_reads::read_page;
use crate::tasks;
use aiex_context::Earlier;
use aiex_session::{
    Event, EventStore, Recorded, Seq, SessionId, State, restore_snapshot, take_snapshot,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A snapshot is due when a replay of the events since the last one costs as much as reading this many bytes.
const REPLAY_COST_MAX: usize = 1 << 20;
/// What an event costs beside its texts, and a note: 128 of the first are enough, or some thousand notes.
const EVENT_COST: usize = 8 << 10;
const NOTE_COST: usize = 64;

/// A session's state, and what is kept of its compacted messages.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct SessionMemory {
    pub(crate) state: State,
    pub(crate) earlier: Arc<Earlier>,
    #[serde(skip)]
    pub(crate) unsaved: Unsaved,
}

/// What it would cost to replay the events since the last snapshot.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Unsaved(usize);

impl Unsaved {
    pub(crate) const fn is_due(self) -> bool {
        self.0 >= REPLAY_COST_MAX
    }
}

/// Takes one event into account.
pub(crate) fn evolve(
    state: &mut State,
    earlier: &mut Arc<Earlier>,
    unsaved: &mut Unsaved,
    recorded: &Recorded,
) {
    let event = &recorded.event;
    if let Event::ConversationCompacted(compaction) = event {
        *earlier = Arc::new(earlier.after(&state.conversation(), compaction));
    }
    state.evolve(recorded);
    unsaved.0 += event.text_bytes()
        + if event.is_note() {
            NOTE_COST
        } else {
            EVENT_COST
        };
}

impl SessionMemory {
    /// Loads a session as it is now.
    ///
    /// # Errors
    /// [`Error::SessionNotFound`] or the store's.
    pub(crate) async fn load(store: &dyn EventStore, session: SessionId) -> Result<Self, Error> {
        Self::load_until(store, session, Seq::MAX).await
    }

    /// Loads a session as it was after one of its events.
    pub(crate) async fn load_until(
        store: &dyn EventStore,
        session: SessionId,
        until: Seq,
    ) -> Result<Self, Error> {
        let mut memory = match store.snapshot(session, until).await? {
            Some(bytes) => tasks::computing(move || Ok(Self::restored(&bytes))).await?,
            None => Self::default(),
        };
        while memory.state.head < until {
            let page = read_page(store, session, memory.state.head, until).await?;
            if page.is_empty() {
                break;
            }
            memory = memory.with(page).await?.0;
        }
        Ok(memory)
    }

    /// That of a fork which shares all these events; see [`State::forked`].
    pub(crate) fn forked(self, header: &Recorded) -> Self {
        Self {
            state: self.state.forked(header),
            earlier: self.earlier,
            unsaved: Unsaved(REPLAY_COST_MAX),
        }
    }

    /// Takes a page of events into account, off the async workers, and gives it back.
    pub(crate) async fn with(
        mut self,
        page: Vec<Recorded>,
    ) -> Result<(Self, Vec<Recorded>), Error> {
        tasks::computing(move || {
            for recorded in &page {
                evolve(
                    &mut self.state,
                    &mut self.earlier,
                    &mut self.unsaved,
                    recorded,
                );
            }
            Ok((self, page))
        })
        .await
    }

    /// Saves a snapshot. Without it the next load only takes longer, so a failure is logged and no more.
    pub(crate) async fn save(self, store: &dyn EventStore, session: SessionId) {
        let head = self.state.head;
        let encode =
            move || take_snapshot(&self).map_err(|error| Error::Damaged(error.to_string()));
        let saved = async {
            Ok::<_, Error>(
                store
                    .save_snapshot(session, head, tasks::computing(encode).await?)
                    .await?,
            )
        };
        if let Err(error) = saved.await {
            tracing::warn!(%error, "could not save a snapshot of the session's state; its events are unaffected");
        }
    }

    fn restored(bytes: &[u8]) -> Self {
        let restored = restore_snapshot(bytes).inspect_err(|error| {
            tracing::warn!(%error, "the session's snapshot is damaged; its events are replayed");
        });
        restored.ok().flatten().unwrap_or_default()
    }
}
