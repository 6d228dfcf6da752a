//! Simulated replicas: maps that fall back to their last flush when the power fails.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use super::{KeyValue, KeyValueReader, Replica, StateChange, StateStore, page_of};
use crate::{Error, GroupId};

/// The simulated state of a node. Clones are the same disk.
#[derive(Clone, Default)]
pub struct SimState {
    inner: Arc<Mutex<SimDisk>>,
    non_blocking: bool,
}

#[derive(Clone, Default)]
struct SimDisk {
    replicas: BTreeMap<(GroupId, u32), SimContent>,
    /// The generations that count; durable at once.
    current: BTreeMap<GroupId, u32>,
    full: bool,
}

impl SimDisk {
    fn current(&self, group: GroupId) -> u32 {
        self.current.get(&group).copied().unwrap_or(0)
    }
}

#[derive(Clone, Default)]
struct SimContent {
    live: ReplicaData,
    flushed: ReplicaData,
}

#[derive(Clone, Default)]
struct ReplicaData {
    pairs: BTreeMap<Vec<u8>, Vec<u8>>,
    applied_state: Option<Vec<u8>>,
}

impl SimState {
    /// Makes a disk that needs no blocking threads, so that a simulation has one thread only.
    pub fn non_blocking() -> Self {
        Self {
            non_blocking: true,
            ..Self::default()
        }
    }

    /// Loses power and starts again: every replica falls back to its last flush, and generations that do not count go.
    pub fn crash(&self) {
        let mut inner = self.lock();
        let current = inner.current.clone();
        inner
            .replicas
            .retain(|(group, generation), _| current.get(group).unwrap_or(&0) == generation);
        for content in inner.replicas.values_mut() {
            content.live = content.flushed.clone();
        }
    }

    /// Returns another disk with the same content, to see what would come of a crash now.
    pub fn deep_copy(&self) -> Self {
        Self {
            inner: Arc::new(Mutex::new(self.lock().clone())),
            non_blocking: self.non_blocking,
        }
    }

    /// Makes writes fail for want of space, or work again.
    pub fn set_full(&self, full: bool) {
        self.lock().full = full;
    }

    /// A replica that only answers errors when its generation is not there.
    fn handle(&self, group: GroupId, generation: u32) -> SimReplica {
        SimReplica {
            state: self.clone(),
            id: (group, generation),
        }
    }

    fn lock(&self) -> MutexGuard<'_, SimDisk> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl StateStore for SimState {
    fn never_blocks(&self) -> bool {
        self.non_blocking
    }

    fn current(&self, group: GroupId) -> u32 {
        self.lock().current(group)
    }

    fn contains(&self, group: GroupId) -> bool {
        let inner = self.lock();
        inner.replicas.contains_key(&(group, inner.current(group)))
    }

    fn adopt(&self, group: GroupId, generation: u32) -> Result<(), Error> {
        self.handle(group, generation).flush()?;
        let mut inner = self.lock();
        inner.current.insert(group, generation);
        inner
            .replicas
            .retain(|(of, other), _| *of != group || *other >= generation);
        Ok(())
    }

    fn replica(&self, group: GroupId, generation: u32) -> Result<Arc<dyn Replica>, Error> {
        self.lock().replicas.entry((group, generation)).or_default();
        Ok(Arc::new(self.handle(group, generation)))
    }

    fn remove(&self, group: GroupId, generation: u32) -> Result<(), Error> {
        self.lock().replicas.remove(&(group, generation));
        Ok(())
    }
}

struct SimReplica {
    state: SimState,
    id: (GroupId, u32),
}

impl SimReplica {
    fn with<T>(
        &self,
        use_content: impl FnOnce(&mut SimContent, bool) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let mut inner = self.state.lock();
        let full = inner.full;
        let content = inner.replicas.get_mut(&self.id);
        use_content(
            content.ok_or_else(|| Error::Io(format!("replica {} was removed", self.id.0)))?,
            full,
        )
    }
}

impl KeyValueReader for ReplicaData {
    fn applied_state(&self) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.applied_state.clone())
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.pairs.get(key).cloned())
    }

    fn scan(&self, prefix: &[u8], from: &[u8], limit: usize) -> Result<Vec<KeyValue>, Error> {
        let start = prefix.max(from).to_vec();
        let pairs = self
            .pairs
            .range(start..)
            .take_while(|(key, _)| key.starts_with(prefix))
            .take(limit);
        Ok(pairs.map(|(k, v)| (k.clone(), v.clone())).collect())
    }

    fn page(&self, from: &[u8], max_bytes: usize) -> Result<Vec<KeyValue>, Error> {
        let pairs = self.pairs.range(from.to_vec()..);
        page_of(pairs.map(|(k, v)| Ok((k.clone(), v.clone()))), max_bytes)
    }
}

impl KeyValueReader for SimReplica {
    fn applied_state(&self) -> Result<Option<Vec<u8>>, Error> {
        self.with(|content, _| Ok(content.live.applied_state.clone()))
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        self.with(|content, _| content.live.get(key))
    }

    fn scan(&self, prefix: &[u8], from: &[u8], limit: usize) -> Result<Vec<KeyValue>, Error> {
        self.with(|content, _| content.live.scan(prefix, from, limit))
    }

    fn page(&self, from: &[u8], max_bytes: usize) -> Result<Vec<KeyValue>, Error> {
        self.with(|content, _| content.live.page(from, max_bytes))
    }
}

impl Replica for SimReplica {
    fn write(&self, changes: &[StateChange], applied_state: &[u8]) -> Result<(), Error> {
        self.with(|content, full| {
            if full {
                return Err(Error::DiskFull);
            }
            for change in changes {
                match change {
                    StateChange::Put(key, value) => {
                        content.live.pairs.insert(key.clone(), value.clone())
                    }
                    StateChange::Delete(key) => content.live.pairs.remove(key),
                };
            }
            content.live.applied_state = Some(applied_state.to_vec());
            Ok(())
        })
    }

    fn fill(&self, pairs: &[KeyValue]) -> Result<(), Error> {
        self.with(|content, full| {
            if full {
                return Err(Error::DiskFull);
            }
            content.live.pairs.extend(pairs.iter().cloned());
            Ok(())
        })
    }

    fn flush(&self) -> Result<(), Error> {
        self.with(|content, full| {
            if full {
                return Err(Error::DiskFull);
            }
            content.flushed = content.live.clone();
            Ok(())
        })
    }

    fn view(&self) -> Box<dyn KeyValueReader + '_> {
        Box::new(
            self.with(|content, _| Ok(content.live.clone()))
                .unwrap_or_default(),
        )
    }
}
