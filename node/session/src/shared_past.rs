//! A fork that reads its first events from its parent instead of copying them.
//!
//! Readers cannot tell the difference: the events are those of [`crate::fork`], under the same numbers.

use crate::event_store::{Append, StoreFuture};
use crate::projections::SessionSummary;
use aiex_contract::{Seq, SessionId};
use serde::{Deserialize, Serialize};

/// The first event that a fork can share; the one before it is its own header.
pub const FIRST_SHARED: Seq = 2;

/// Which events of a fork are its parent's.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedPast {
    pub parent: SessionId,
    /// The last of them, by its number in the fork.
    pub last: Seq,
    /// The parent's events after its first that the fork does not have, by their numbers there, ascending.
    pub left_out: Vec<Seq>,
    /// How many sessions a read may have to pass to reach an event.
    pub depth: u32,
}

impl SharedPast {
    /// The number that a shared event has in the parent, and how many from there on follow each other in both.
    pub fn in_parent(&self, seq: Seq) -> (Seq, u64) {
        let (mut there, remaining) = (seq, (self.last + 1).saturating_sub(seq));
        for &left_out in &self.left_out {
            if left_out > there {
                return (there, remaining.min(left_out - there));
            }
            there += 1;
        }
        (there, remaining)
    }
}

/// A store whose forks can share events. Before it erases a session, it copies them into that session's forks.
pub trait SharingStore: Send + Sync {
    /// An id that follows from `wanted` and is always stored beside `parent`.
    fn id_beside(&self, parent: SessionId, wanted: SessionId) -> SessionId;

    /// `None` for a session that has all its events itself.
    fn shared_past(&self, session: SessionId) -> StoreFuture<'_, Option<SharedPast>>;

    /// Begins a fork with `header` and the shared events, at once. `summary` is that of all of them.
    ///
    /// # Errors
    /// [`crate::StoreError::SeqConflict`] when the fork exists; `Unavailable` when the parent was erased meanwhile.
    fn begin_fork(
        &self,
        header: Append,
        past: SharedPast,
        summary: SessionSummary,
    ) -> StoreFuture<'_, ()>;
}
