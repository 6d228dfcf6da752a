//! The state machine that a group drives, and what it sees of its state.

use aiex_storage::KeyValue;

/// Turns agreed entries into state. The same on every replica: no clock, no randomness, no files, no hash-map order.
///
/// It must not panic: an entry that panics would do so again at every restart, and stop its group.
pub trait StateMachine: Send + Sync + 'static {
    /// Applies one proposal and returns the bytes its proposer gets.
    ///
    /// `index` is the position of the Raft entry; proposals that were batched together share it and are applied in
    /// order. `tx` shows the effects of everything applied before. Runs on a blocking thread.
    fn apply(&self, tx: &mut dyn StateTx, index: u64, entry: &[u8]) -> Vec<u8>;

    /// Says whether `entry` could be applied now, for a machine that makes something else depend on it.
    fn accepts(&self, _state: &dyn StateTx, _entry: &[u8]) -> bool {
        true
    }
}

/// The disk or the other node failed. The operation that lent the reader fails with the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a replica could not be read")]
pub struct ReadFailed;

/// Reads of a group's state, here or on another node.
#[allow(clippy::missing_errors_doc, reason = "each fails with `ReadFailed`")]
pub trait StateReader {
    /// Returns the value of `key`.
    fn try_get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, ReadFailed>;

    /// Returns at most `limit` pairs whose keys begin with `prefix` and are not below `start`, in key order.
    ///
    /// `start` is a whole key; an empty one means the first. To go on after a page, pass its last key with a zero byte
    /// added.
    fn try_scan(
        &self,
        prefix: &[u8],
        start: &[u8],
        limit: usize,
    ) -> Result<Vec<KeyValue>, ReadFailed>;

    /// Returns the value of each of `keys`; one round trip where the state is on another node.
    fn get_many(&self, keys: &[Vec<u8>]) -> Result<Vec<Option<Vec<u8>>>, ReadFailed> {
        keys.iter().map(|key| self.try_get(key)).collect()
    }

    /// Returns where this state stands, and what has changed since it stood at `after`. For backups: replicas remember
    /// different amounts, so a machine must not decide by it.
    fn changed_keys(&self, _after: Option<u64>) -> Result<ChangedKeys, ReadFailed> {
        Ok(ChangedKeys::default())
    }
}

/// What has changed in a state since an earlier position.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangedKeys {
    /// The index of the entry applied last.
    pub applied: u64,
    /// At least the keys that were set or removed, in order; `None` when the replica does not know.
    pub keys: Option<Vec<Vec<u8>>>,
}

/// State as an entry being applied sees and changes it. All changes of an entry take effect together.
///
/// Only here may a failed read count as "nothing there": it discards all changes and answers, and stops the group.
pub trait StateTx: StateReader {
    /// See [`StateReader::try_get`].
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.try_get(key).unwrap_or_default()
    }

    /// See [`StateReader::try_scan`].
    fn scan_prefix(&self, prefix: &[u8], start: &[u8], limit: usize) -> Vec<KeyValue> {
        self.try_scan(prefix, start, limit).unwrap_or_default()
    }

    /// Sets `key`.
    fn put(&mut self, key: &[u8], value: &[u8]);

    /// Removes `key`.
    fn delete(&mut self, key: &[u8]);
}
