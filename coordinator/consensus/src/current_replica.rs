//! The group's current replica, which a snapshot from another node replaces as a whole.
//!
//! Both sides block: use a blocking thread.

use std::sync::{Arc, PoisonError, RwLock};

use aiex_storage::{Error, Replica};

/// Shared access to a group's current replica. Clones are the same replica.
#[derive(Clone)]
pub(crate) struct CurrentReplica(Arc<RwLock<Slot>>);

struct Slot {
    replica: Arc<dyn Replica>,
    /// The group has stopped: what it still had under way must not reach a state that is erased or opened anew.
    closed: bool,
}

impl Slot {
    fn check_open(&self) -> Result<(), Error> {
        match self.closed {
            false => Ok(()),
            true => Err(Error::LogClosed {
                reason: "the Raft group has stopped".to_owned(),
            }),
        }
    }
}

impl CurrentReplica {
    pub(crate) fn new(replica: Arc<dyn Replica>) -> Self {
        let closed = false;
        Self(Arc::new(RwLock::new(Slot { replica, closed })))
    }

    /// Runs `work` on the replica, which is not replaced before it has ended. Must not be nested.
    pub(crate) fn with<T>(&self, work: impl FnOnce(&dyn Replica) -> T) -> T {
        let slot = self.0.read().unwrap_or_else(PoisonError::into_inner);
        work(&*slot.replica)
    }

    /// As [`CurrentReplica::with`], for work that changes the replica: refused once it is closed.
    pub(crate) fn change<T>(
        &self,
        work: impl FnOnce(&dyn Replica) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let slot = self.0.read().unwrap_or_else(PoisonError::into_inner);
        slot.check_open()?;
        work(&*slot.replica)
    }

    /// Waits until nobody uses the replica, flushes it, and lets nobody change it any more.
    pub(crate) fn close(&self) -> Result<(), Error> {
        let mut slot = self.0.write().unwrap_or_else(PoisonError::into_inner);
        slot.closed = true;
        slot.replica.flush()
    }

    /// Returns the replica of this moment, which may be replaced at any time and then only answers errors.
    pub(crate) fn get(&self) -> Arc<dyn Replica> {
        Arc::clone(
            &self
                .0
                .read()
                .unwrap_or_else(PoisonError::into_inner)
                .replica,
        )
    }

    /// Waits until nobody uses the old replica, then lets `adopt` make `next` the one that counts. Refused once closed.
    pub(crate) fn replace(
        &self,
        next: Arc<dyn Replica>,
        adopt: impl FnOnce() -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut slot = self.0.write().unwrap_or_else(PoisonError::into_inner);
        slot.check_open()?;
        adopt()?;
        slot.replica = next;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use aiex_storage::{GroupId, StateStore, state::SimState};

    use super::*;

    #[test]
    fn what_is_under_way_when_a_group_stops_changes_nothing_afterwards() {
        let state = SimState::default();
        let replica = CurrentReplica::new(state.replica(GroupId(1), 0).unwrap());
        replica
            .change(|replica| replica.write(&[], b"before"))
            .unwrap();
        replica.close().unwrap();
        let late = replica.change(|replica| replica.write(&[], b"late"));
        assert!(matches!(late, Err(Error::LogClosed { .. })), "{late:?}");
        let next = state.replica(GroupId(1), 1).unwrap();
        let late = replica.replace(next, || state.adopt(GroupId(1), 1));
        assert!(matches!(late, Err(Error::LogClosed { .. })), "{late:?}");
        assert_eq!(state.current(GroupId(1)), 0);
        let applied_state = replica.with(|replica| replica.applied_state()).unwrap();
        assert_eq!(applied_state.as_deref(), Some(&b"before"[..]));
    }
}
