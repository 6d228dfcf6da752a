//! The blobs that were put last, so that an incremental backup need not list them all.
//!
//! In memory, and only from the first question on: a node without such backups keeps nothing.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};

use super::BlobHash;
use crate::GroupId;

/// Writes that a node remembers, of all groups together; 34 bytes each.
const KEPT_WRITES: usize = 65_536;

/// See the module's text.
#[derive(Default)]
pub(super) struct RecentWrites(Mutex<Option<NumberedWrites>>);

#[derive(Default)]
struct NumberedWrites {
    /// The number of the oldest that is kept.
    first: u64,
    kept: VecDeque<(GroupId, BlobHash)>,
}

impl RecentWrites {
    pub(super) fn note(&self, group: GroupId, hash: BlobHash) {
        if let Some(writes) = &mut *self.lock() {
            if writes.kept.len() == KEPT_WRITES {
                writes.kept.pop_front();
                writes.first += 1;
            }
            writes.kept.push_back((group, hash));
        }
    }

    /// Returns the number of the next write, and those of `group` from the number `since` on if all are kept.
    pub(super) fn since(&self, group: GroupId, since: Option<u64>) -> (u64, Option<Vec<BlobHash>>) {
        let mut writes = self.lock();
        let writes = writes.get_or_insert_default();
        let next = writes.first + writes.kept.len() as u64;
        let since = since.filter(|since| (writes.first..=next).contains(since));
        let hashes = since.map(|since| {
            let newer = writes.kept.range((since - writes.first) as usize..);
            let own = newer.filter(|(of, _)| *of == group);
            own.map(|(_, hash)| *hash).collect()
        });
        (next, hashes)
    }

    fn lock(&self) -> MutexGuard<'_, Option<NumberedWrites>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_since_a_mark_are_told_all_or_not_at_all() {
        let (writes, group, hash) = (RecentWrites::default(), GroupId(1), BlobHash([1; 32]));
        writes.note(group, hash);
        assert_eq!(writes.since(group, None), (0, None));
        writes.note(group, hash);
        for _ in 1..KEPT_WRITES {
            writes.note(GroupId(2), hash);
        }
        assert_eq!(writes.since(group, Some(0)).1, Some(vec![hash]));
        writes.note(GroupId(2), hash);
        assert_eq!(writes.since(group, Some(0)).1, None);
        assert_eq!(writes.since(group, Some(1)).1, Some(vec![]));
        assert_eq!(writes.since(group, Some(u64::MAX)).1, None);
    }
}
