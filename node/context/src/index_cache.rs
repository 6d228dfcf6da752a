//! The indexes in memory, weighed by bytes. What several of them share, such as the analysis of a file, counts once.

use crate::content_store::ContentHash;
use crate::project_index::ProjectIndex;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;

/// Most indexes, however small.
const INDEXES_MAX: usize = 1_024;
/// Most indexes whose working tree has changed since. A turn may still run on one, or a colleague have the same files.
const SUPERSEDED_MAX: usize = 8;

/// Drops the least recently used first, but never the last one.
pub(crate) struct IndexCache {
    limit_bytes: u64,
    used_bytes: u64,
    /// Counts uses; it stands for the time.
    uses: u64,
    indexes: HashMap<ContentHash, CachedIndex>,
    /// By the address of a part, how many of the indexes have it.
    holders: HashMap<usize, usize>,
}

struct CachedIndex {
    index: Arc<ProjectIndex>,
    project: String,
    last_use: u64,
    is_superseded: bool,
}

impl IndexCache {
    pub(crate) fn new(limit_bytes: u64) -> Self {
        Self {
            limit_bytes,
            used_bytes: 0,
            uses: 0,
            indexes: HashMap::new(),
            holders: HashMap::new(),
        }
    }

    pub(crate) fn used_bytes(&self) -> u64 {
        self.used_bytes
    }

    pub(crate) fn get(&mut self, id: &ContentHash) -> Option<Arc<ProjectIndex>> {
        let cached = self.indexes.get_mut(id)?;
        self.uses += 1;
        (cached.last_use, cached.is_superseded) = (self.uses, false);
        Some(Arc::clone(&cached.index))
    }

    /// Gives the index of a project that was used last: the next one is most like it.
    pub(crate) fn latest_of(&self, project: &str) -> Option<Arc<ProjectIndex>> {
        let own = self.indexes.values().filter(|it| it.project == project);
        let latest = own.max_by_key(|it| it.last_use)?;
        Some(Arc::clone(&latest.index))
    }

    /// Notes that a working tree has left this state.
    pub(crate) fn supersede(&mut self, id: &ContentHash) {
        if let Some(cached) = self.indexes.get_mut(id) {
            cached.is_superseded = true;
        }
    }

    /// Gives the indexes that made room, so that they are freed outside of the cache's lock.
    pub(crate) fn insert(
        &mut self,
        id: ContentHash,
        project: String,
        index: Arc<ProjectIndex>,
    ) -> Vec<Arc<ProjectIndex>> {
        let mut dropped = Vec::from_iter(self.remove(&id));
        for (address, bytes) in index.parts() {
            let holders = self.holders.entry(address).or_default();
            if *holders == 0 {
                self.used_bytes += bytes as u64;
            }
            *holders += 1;
        }
        self.uses += 1;
        let cached = CachedIndex {
            index,
            project,
            last_use: self.uses,
            is_superseded: false,
        };
        self.indexes.insert(id, cached);
        while let Some(id) = self.next_to_go() {
            dropped.extend(self.remove(&id));
        }
        dropped
    }

    pub(crate) fn remove(&mut self, id: &ContentHash) -> Option<Arc<ProjectIndex>> {
        let index = self.indexes.remove(id)?.index;
        for (address, bytes) in index.parts() {
            if let Entry::Occupied(mut holders) = self.holders.entry(address) {
                *holders.get_mut() -= 1;
                if *holders.get() == 0 {
                    holders.remove();
                    self.used_bytes -= bytes as u64;
                }
            }
        }
        Some(index)
    }

    fn next_to_go(&self) -> Option<ContentHash> {
        let superseded = self.indexes.values().filter(|it| it.is_superseded);
        let is_full = superseded.count() > SUPERSEDED_MAX
            || self.indexes.len() > INDEXES_MAX
            || (self.used_bytes > self.limit_bytes && self.indexes.len() > 1);
        let all = self.indexes.iter().filter(|_| is_full);
        let first = all.min_by_key(|(_, it)| (!it.is_superseded, it.last_use));
        first.map(|(id, _)| *id)
    }
}
