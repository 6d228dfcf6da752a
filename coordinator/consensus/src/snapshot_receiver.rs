//! Receives a group's snapshot from another node, chunk by chunk, into a generation that is not the current one yet.
//!
//! A transfer that breaks off can go on where it stopped, until another one begins. Every call blocks.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use aiex_storage::{Error, GroupId, Replica, StateStore, state::decode_chunk};

/// Why a chunk of a snapshot is refused.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReceiveError {
    #[error("another snapshot transfer has started, so this Raft snapshot transfer was cancelled")]
    Replaced,
    #[error("the Raft group is stopping")]
    Closed,
    #[error("chunk {0} of the Raft snapshot was expected, but another arrived")]
    Gap(u64),
    #[error("the keys in the received Raft snapshot are out of order")]
    Disorder,
    #[error(transparent)]
    Storage(#[from] Error),
}

/// A snapshot that is complete and on disk, but not adopted yet.
pub(crate) struct ReceivedSnapshot {
    pub(crate) generation: u32,
    pub(crate) replica: Arc<dyn Replica>,
}

/// How much of a snapshot was received.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TransferProgress {
    /// Chunks taken.
    pub(crate) chunks: u64,
    /// The last key taken.
    pub(crate) last: Option<Vec<u8>>,
}

struct Transfer {
    id: u64,
    received: ReceivedSnapshot,
    progress: TransferProgress,
}

#[derive(Default)]
struct ReceiverState {
    /// The newest generation that was begun, so that none is used twice while one is being adopted.
    newest: u32,
    transfer: Option<Transfer>,
    closed: bool,
}

/// Receives snapshots for one group.
pub(crate) struct SnapshotReceiver {
    group: GroupId,
    state: Arc<dyn StateStore>,
    slot: Mutex<ReceiverState>,
}

impl SnapshotReceiver {
    pub(crate) fn new(group: GroupId, state: Arc<dyn StateStore>) -> Self {
        Self {
            group,
            state,
            slot: Mutex::default(),
        }
    }

    /// See [`StateStore::never_blocks`].
    pub(crate) fn never_blocks(&self) -> bool {
        self.state.never_blocks()
    }

    fn slot(&self) -> MutexGuard<'_, ReceiverState> {
        self.slot.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Begins transfer `id` of the state that `applied_state` describes, or goes on with it; says from where.
    pub(crate) fn begin(
        &self,
        id: u64,
        applied_state: &[u8],
    ) -> Result<TransferProgress, ReceiveError> {
        let mut slot = self.slot();
        if slot.closed {
            return Err(ReceiveError::Closed);
        }
        if let Some(transfer) = &slot.transfer
            && transfer.id == id
        {
            return Ok(transfer.progress.clone());
        }
        if let Some(given_up) = slot.transfer.take() {
            self.remove(given_up.received.generation);
        }
        let generation = slot.newest.max(self.state.current(self.group)) + 1;
        slot.newest = generation;
        // One of an earlier life may be there.
        self.state.remove(self.group, generation)?;
        let replica = self.state.replica(self.group, generation)?;
        replica.write(&[], applied_state)?;
        slot.transfer = Some(Transfer {
            id,
            received: ReceivedSnapshot {
                generation,
                replica,
            },
            progress: TransferProgress::default(),
        });
        Ok(TransferProgress::default())
    }

    /// Takes chunk `number` of transfer `id`.
    pub(crate) fn take(&self, id: u64, number: u64, packed: &[u8]) -> Result<(), ReceiveError> {
        let mut slot = self.slot();
        let transfer = slot.transfer.as_mut().filter(|t| t.id == id);
        let transfer = transfer.ok_or(ReceiveError::Replaced)?;
        if number != transfer.progress.chunks {
            return Err(ReceiveError::Gap(transfer.progress.chunks));
        }
        let pairs = decode_chunk(packed)?;
        let first = pairs.first().map(|(key, _)| key);
        let ascending = pairs.is_sorted_by(|(a, _), (b, _)| a < b);
        if !ascending || (number > 0 && first <= transfer.progress.last.as_ref()) {
            return Err(ReceiveError::Disorder);
        }
        let last = pairs.last().map(|(key, _)| key.clone());
        transfer.received.replica.fill(&pairs)?;
        transfer.progress = TransferProgress {
            chunks: number + 1,
            last,
        };
        Ok(())
    }

    /// Ends transfer `id`, which had `chunks` chunks, and makes it durable.
    pub(crate) fn finish(&self, id: u64, chunks: u64) -> Result<ReceivedSnapshot, ReceiveError> {
        let mut slot = self.slot();
        let progress = match &slot.transfer {
            Some(transfer) if transfer.id == id => transfer.progress.chunks,
            _ => return Err(ReceiveError::Replaced),
        };
        if progress != chunks {
            return Err(ReceiveError::Gap(progress));
        }
        let transfer = slot.transfer.take().ok_or(ReceiveError::Replaced)?;
        drop(slot);
        transfer.received.replica.flush()?;
        Ok(transfer.received)
    }

    /// Takes nothing any more. The group may be started again, with a receiver of its own that fills the same generations.
    pub(crate) fn close(&self) {
        let mut slot = self.slot();
        slot.closed = true;
        if let Some(given_up) = slot.transfer.take() {
            self.remove(given_up.received.generation);
        }
    }

    /// Returns how many chunks the transfer under way has brought.
    #[cfg(test)]
    pub(crate) fn chunks(&self) -> Option<u64> {
        let slot = self.slot();
        slot.transfer.as_ref().map(|t| t.progress.chunks)
    }

    /// Removes `generation`, which was received completely, unless it is the current one. Once closed it may be the next
    /// receiver's.
    pub(crate) fn discard(&self, generation: u32) {
        let slot = self.slot();
        if !slot.closed {
            self.remove(generation);
        }
    }

    /// What cannot be removed now is at the next start.
    fn remove(&self, generation: u32) {
        if self.state.current(self.group) != generation
            && let Err(error) = self.state.remove(self.group, generation)
        {
            tracing::warn!(group = %self.group, %error, "could not remove an incomplete Raft snapshot; the next start removes it");
        }
    }

    /// Makes `generation` the one that counts.
    pub(crate) fn adopt(&self, generation: u32) -> Result<(), Error> {
        self.state.adopt(self.group, generation)
    }
}

#[cfg(test)]
mod tests {
    use aiex_storage::state::{SimState, encode_chunk};

    use super::*;

    const G: GroupId = GroupId(1);

    fn chunk(keys: &[&str]) -> Vec<u8> {
        let pairs = keys.iter().map(|key| (key.as_bytes().to_vec(), vec![1]));
        encode_chunk(&pairs.collect::<Vec<_>>()).unwrap()
    }

    fn receiver() -> (SimState, SnapshotReceiver) {
        let state = SimState::default();
        (state.clone(), SnapshotReceiver::new(G, Arc::new(state)))
    }

    #[test]
    fn a_transfer_goes_on_where_it_broke_off() {
        let (state, receiver) = receiver();
        assert_eq!(
            receiver.begin(7, b"mark").unwrap(),
            TransferProgress::default()
        );
        receiver.take(7, 0, &chunk(&["", "a"])).unwrap();
        let progress = TransferProgress {
            chunks: 1,
            last: Some(b"a".to_vec()),
        };
        assert_eq!(receiver.begin(7, b"mark").unwrap(), progress);
        receiver.take(7, 1, &chunk(&["b"])).unwrap();
        let received = receiver.finish(7, 2).unwrap();
        assert_eq!(state.current(G), 0, "it counts before it is adopted");
        receiver.adopt(received.generation).unwrap();
        receiver.discard(received.generation);
        let replica = state.replica(G, state.current(G)).unwrap();
        assert_eq!(replica.scan(b"", b"", 9).unwrap().len(), 3);
        assert_eq!(replica.applied_state().unwrap(), Some(b"mark".to_vec()));
    }

    #[test]
    fn what_does_not_fit_is_refused_and_changes_nothing() {
        let (_, receiver) = receiver();
        receiver.begin(7, b"mark").unwrap();
        receiver.take(7, 0, &chunk(&["b"])).unwrap();
        let mut damaged = chunk(&["c"]);
        damaged[5] ^= 1;
        let refusals = [
            receiver.take(7, 1, &damaged).unwrap_err(),
            receiver.take(7, 2, &chunk(&["c"])).unwrap_err(),
            receiver.take(7, 1, &chunk(&["a"])).unwrap_err(),
            receiver.take(7, 1, &chunk(&["d", "c"])).unwrap_err(),
            receiver.take(8, 1, &chunk(&["c"])).unwrap_err(),
        ];
        let refusals = refusals.map(|refusal| refusal.to_string());
        let expected = [
            "damaged",
            "chunk 1",
            "order",
            "order",
            "another snapshot transfer",
        ];
        for (refusal, expected) in refusals.iter().zip(expected) {
            assert!(refusal.contains(expected), "{refusal}");
        }
        assert!(matches!(receiver.finish(7, 2), Err(ReceiveError::Gap(1))));
        receiver.take(7, 1, &chunk(&["c"])).unwrap();
        receiver.finish(7, 2).unwrap();
    }

    #[test]
    fn a_closed_intake_takes_nothing_that_was_under_way() {
        let (state, receiver) = receiver();
        receiver.begin(7, b"mark").unwrap();
        receiver.close();
        let next = SnapshotReceiver::new(G, Arc::new(state));
        next.begin(8, b"next").unwrap();
        receiver.discard(1);
        let late = receiver.take(7, 0, &chunk(&["a"]));
        assert!(matches!(late, Err(ReceiveError::Replaced)), "{late:?}");
        assert!(matches!(receiver.begin(9, b""), Err(ReceiveError::Closed)));
        let received = next.finish(8, 0).unwrap();
        assert_eq!(
            received.replica.applied_state().unwrap(),
            Some(b"next".to_vec())
        );
        assert_eq!(received.replica.scan(b"", b"", 9).unwrap(), []);
    }

    #[test]
    fn a_new_transfer_replaces_one_that_broke_off_but_not_one_that_is_whole() {
        let (state, receiver) = receiver();
        receiver.begin(7, b"old").unwrap();
        let ready = receiver.finish(7, 0).unwrap();
        receiver.begin(8, b"broken").unwrap();
        receiver.begin(9, b"new").unwrap();
        assert!(matches!(
            receiver.take(8, 0, b""),
            Err(ReceiveError::Replaced)
        ));
        assert_eq!(
            ready.replica.applied_state().unwrap(),
            Some(b"old".to_vec())
        );
        let next = receiver.finish(9, 0).unwrap();
        receiver.discard(ready.generation);
        assert!(ready.replica.applied_state().is_err(), "it was not removed");
        receiver.adopt(next.generation).unwrap();
        assert_eq!(state.current(G), next.generation);
    }
}
