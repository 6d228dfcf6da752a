//! Small values that a state machine reads for nearly every entry, such as heads and counters, kept in memory.
//!
//! It belongs to the one writer of a replica, and holds nothing that the replica does not.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
};

use aiex_storage::{Error, KeyValue, KeyValueReader, StateChange};

/// Bytes of a key and its value that are kept, at most.
const PAIR_BYTES_MAX: usize = 96;
/// With more, all are forgotten: about 1 MiB for a group.
const PAIRS_MAX: usize = 8192;

/// The values of keys that were read lately.
#[derive(Debug, Default)]
pub(crate) struct HotValues(Mutex<HashMap<Vec<u8>, Vec<u8>>>);

/// Reads a replica through its [`HotValues`].
pub(crate) struct HotReader<'a> {
    pub(crate) hot: &'a HotValues,
    pub(crate) replica: &'a dyn KeyValueReader,
}

impl HotValues {
    /// Follows changes that the replica has taken.
    pub(crate) fn follow(&mut self, changes: Vec<StateChange>) {
        let values = self.0.get_mut().unwrap_or_else(PoisonError::into_inner);
        for change in changes {
            match change {
                StateChange::Put(key, value) if fits(&key, &value) => {
                    if let Some(known) = values.get_mut(&key) {
                        *known = value;
                    }
                }
                StateChange::Put(key, _) | StateChange::Delete(key) => drop(values.remove(&key)),
            }
        }
    }
}

const fn fits(key: &[u8], value: &[u8]) -> bool {
    key.len() + value.len() <= PAIR_BYTES_MAX
}

impl KeyValueReader for HotReader<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        let mut values = self.hot.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(value) = values.get(key) {
            return Ok(Some(value.clone()));
        }
        let found = self.replica.get(key)?;
        if let Some(value) = found.as_ref().filter(|value| fits(key, value)) {
            if values.len() >= PAIRS_MAX {
                values.clear();
            }
            values.insert(key.to_vec(), value.clone());
        }
        Ok(found)
    }

    fn applied_state(&self) -> Result<Option<Vec<u8>>, Error> {
        self.replica.applied_state()
    }

    fn scan(&self, prefix: &[u8], from: &[u8], limit: usize) -> Result<Vec<KeyValue>, Error> {
        self.replica.scan(prefix, from, limit)
    }

    fn page(&self, from: &[u8], max_bytes: usize) -> Result<Vec<KeyValue>, Error> {
        self.replica.page(from, max_bytes)
    }
}

#[cfg(test)]
mod tests {
    use aiex_storage::{GroupId, StateStore, state::SimState};
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_read_gives_what_the_replica_has(
            steps in prop::collection::vec((0..3u8, prop::option::of((any::<u8>(), 94..98usize)), 0..3u8), 0..40),
        ) {
            let replica = SimState::default().replica(GroupId(1), 0).unwrap();
            let mut hot = HotValues::default();
            for (written, value, read) in steps {
                let changes = vec![match value {
                    Some((byte, length)) => StateChange::Put(vec![written], vec![byte; length]),
                    None => StateChange::Delete(vec![written]),
                }];
                replica.write(&changes, b"m").unwrap();
                hot.follow(changes);
                let reader = HotReader { hot: &hot, replica: &*replica };
                prop_assert_eq!(reader.get(&[read]).unwrap(), replica.get(&[read]).unwrap());
            }
        }
    }
}
