//! The state machine's storage of each replica: an ordered key-value map and the position up to which the log was applied.
//!
//! Writes are not synced. The applied position is in the same batch, so whatever prefix a crash leaves is consistent, and
//! the log is replayed from there. A flush makes everything before it durable, and is all a snapshot needs.

mod generations;
mod rocks;
mod sim;
mod snapshot_chunk;

use std::sync::Arc;

use crate::{Error, FailureListener, GroupId};

pub use rocks::RocksState;
pub use sim::SimState;
pub use snapshot_chunk::{decode_chunk, encode_chunk};

/// A key and its value.
pub type KeyValue = (Vec<u8>, Vec<u8>);

/// One change of a replica's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StateChange {
    /// Sets a key.
    Put(Vec<u8>, Vec<u8>),
    /// Removes a key.
    Delete(Vec<u8>),
}

/// The log entries behind index `after`, up to and with `upto`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntrySpan {
    pub after: u64,
    pub upto: u64,
}

/// Reads of a replica's state, or of a view that does not change.
pub trait KeyValueReader: Send + Sync {
    /// Returns the value of `key`.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails.
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error>;

    /// Returns at most `limit` pairs whose keys begin with `prefix` and are not below `from`, in key order.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails.
    fn scan(&self, prefix: &[u8], from: &[u8], limit: usize) -> Result<Vec<KeyValue>, Error>;

    /// Returns the pairs from `from` on, in key order: as many as fit `max_bytes` of keys and values, but at least one if
    /// there is one.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails.
    fn page(&self, from: &[u8], max_bytes: usize) -> Result<Vec<KeyValue>, Error>;

    /// Returns the `applied_state` written last.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails.
    fn applied_state(&self) -> Result<Option<Vec<u8>>, Error>;

    /// Returns, in order, at least the keys that `entries` set or removed; these must end with the entry applied last.
    /// `None` when that is no longer known, or never was: a replica that was copied knows nothing of the time before.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails.
    fn changed_keys(&self, _entries: EntrySpan) -> Result<Option<Vec<Vec<u8>>>, Error> {
        Ok(None)
    }
}

/// The state of one group on this node. Every call may touch the disk: use a blocking thread.
pub trait Replica: KeyValueReader {
    /// Writes `changes` and the encoded `applied_state` in one batch; readable on return, durable after [`Replica::flush`].
    ///
    /// # Errors
    /// [`Error::DiskFull`] or [`Error::Io`].
    fn write(&self, changes: &[StateChange], applied_state: &[u8]) -> Result<(), Error>;

    /// As [`Replica::write`] for what `entries` changed, and remembers it for [`KeyValueReader::changed_keys`].
    ///
    /// # Errors
    /// [`Error::DiskFull`] or [`Error::Io`].
    fn apply(
        &self,
        _entries: EntrySpan,
        changes: &[StateChange],
        applied_state: &[u8],
    ) -> Result<(), Error> {
        self.write(changes, applied_state)
    }

    /// Adds `pairs` to a state that is being filled in key order, and leaves its `applied_state` alone. Otherwise as
    /// [`Replica::write`].
    ///
    /// # Errors
    /// [`Error::DiskFull`] or [`Error::Io`].
    fn fill(&self, pairs: &[KeyValue]) -> Result<(), Error>;

    /// Makes everything written before the call durable.
    ///
    /// # Errors
    /// [`Error::DiskFull`] or [`Error::Io`].
    fn flush(&self) -> Result<(), Error>;

    /// Returns a view of this moment, untouched by later writes.
    fn view(&self) -> Box<dyn KeyValueReader + '_>;
}

/// Takes `pairs` until the next one would not fit `max_bytes`; always the first.
fn page_of(
    pairs: impl Iterator<Item = Result<KeyValue, Error>>,
    max_bytes: usize,
) -> Result<Vec<KeyValue>, Error> {
    let (mut page, mut bytes) = (Vec::new(), 0);
    for pair in pairs {
        let (key, value) = pair?;
        bytes += key.len() + value.len();
        if bytes > max_bytes && !page.is_empty() {
            break;
        }
        page.push((key, value));
    }
    Ok(page)
}

/// The state of all replicas of a node.
///
/// A replica is replaced as a whole by filling another generation and adopting it. A generation that was not adopted
/// counts for nothing and is gone after the next start.
pub trait StateStore: Send + Sync + 'static {
    /// Returns the generation of `group` that counts: the one adopted last, 0 before any.
    fn current(&self, group: GroupId) -> u32;

    /// Makes `generation` the one that counts, durably and with all that was written to it, and then drops those before
    /// it; a later one may still be arriving. A crash leaves either the old one or the new one, each whole.
    ///
    /// # Errors
    /// [`Error::DiskFull`] or [`Error::Io`], also when `generation` is not there: the old one still counts.
    fn adopt(&self, group: GroupId, generation: u32) -> Result<(), Error>;

    /// Returns true if the generation of `group` that counts is there, without making it.
    fn contains(&self, group: GroupId) -> bool;

    /// Opens a generation of `group`, making it when it is not there.
    ///
    /// # Errors
    /// [`Error::Quarantined`] when its files are damaged, [`Error::Io`] when the disk fails.
    fn replica(&self, group: GroupId, generation: u32) -> Result<Arc<dyn Replica>, Error>;

    /// Removes a generation and its data; nothing happens when it is not there.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails.
    fn remove(&self, group: GroupId, generation: u32) -> Result<(), Error>;

    /// Sets the listener for the first data that cannot be read back ([`Error::Quarantined`]); it is called at once if that
    /// has happened already. Replaces an earlier listener. Runs on the reader's thread and must not block.
    fn on_damage(&self, listener: FailureListener) {
        drop(listener);
    }

    /// Returns true if no call ever waits for a disk, so that any thread may make it.
    fn never_blocks(&self) -> bool {
        false
    }
}
