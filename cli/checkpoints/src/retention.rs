//! Which checkpoints stay: the newest that fit an age, a count and a size, and all that have a tag.

use crate::error::Error;
use crate::history::Checkpoint;
use crate::object_store::{ObjectId, Objects};
use crate::tree::{self, TreeEntry};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

const DAY_MS: i64 = 24 * 60 * 60 * 1_000;

/// How much is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Retention {
    pub days_max: u32,
    pub count_max: usize,
    /// Beyond the newest checkpoint, which always stays.
    pub mib_max: u32,
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            days_max: 30,
            count_max: 1_000,
            mib_max: 512,
        }
    }
}

impl Retention {
    /// Gives the numbers of the checkpoints that go, and the objects that the others need.
    pub(crate) fn apply(
        self,
        objects: &Objects,
        oldest_first: &[Checkpoint],
        now_unix_ms: i64,
    ) -> Result<(Vec<u64>, HashSet<ObjectId>), Error> {
        let mut reachable = ReachableObjects {
            objects,
            live: HashSet::new(),
            entered: HashSet::new(),
            bytes: 0,
        };
        let now_unix_ms = confirmed_time(oldest_first, now_unix_ms);

        let mut dropped = Vec::new();
        for (newer, checkpoint) in oldest_first.iter().rev().enumerate() {
            let fits = newer < self.count_max
                && reachable.bytes < u64::from(self.mib_max) << 20
                && now_unix_ms - checkpoint.at_unix_ms <= i64::from(self.days_max) * DAY_MS;
            if newer > 0 && !fits && checkpoint.tags.is_empty() {
                dropped.push(checkpoint.number);
                continue;
            }
            reachable.directory(checkpoint.before)?;
            reachable.directory(checkpoint.tree())?;
            let moved = checkpoint.moves.iter().flat_map(crate::GitMove::trees);
            moved
                .filter(|tree| objects.is_whole(*tree))
                .try_for_each(|tree| reachable.directory(tree))?;
            if newer == 0 {
                reachable.bytes = 0;
            }
        }
        Ok((dropped, reachable.live))
    }
}

/// Returns the time from which ages are measured: one day after the newest checkpoint that is at least a day old.
///
/// In daily use, that is about now. After the clock has jumped ahead, it stays near the last checkpoint before the
/// jump until the new time has held for a day. A clock that is wrong for a while therefore deletes nothing.
fn confirmed_time(checkpoints: &[Checkpoint], now_unix_ms: i64) -> i64 {
    checkpoints
        .iter()
        .map(|checkpoint| checkpoint.at_unix_ms.saturating_add(DAY_MS))
        .filter(|day_after| *day_after <= now_unix_ms)
        .max()
        .unwrap_or(now_unix_ms)
}

struct ReachableObjects<'a> {
    objects: &'a Objects,
    live: HashSet<ObjectId>,
    /// Apart from `live`: a file may have the very bytes of a directory.
    entered: HashSet<ObjectId>,
    bytes: u64,
}

impl ReachableObjects<'_> {
    fn directory(&mut self, id: ObjectId) -> Result<(), Error> {
        if !self.entered.insert(id) {
            return Ok(());
        }
        self.object(id);
        for entry in tree::read(self.objects, Some(id))?.into_values() {
            match entry {
                TreeEntry::File { content, .. } => self.object(content),
                TreeEntry::Directory { entries, .. } => self.directory(entries)?,
                TreeEntry::Symlink { .. } | TreeEntry::LeftOut => {}
            }
        }
        Ok(())
    }

    fn object(&mut self, id: ObjectId) {
        if !self.live.insert(id) {
            return;
        }
        let (objects, deltas) = (self.objects, &self.objects.deltas);
        let size = |path: std::path::PathBuf| path.metadata().map(|it| it.len());
        if let Ok(bytes) = size(objects.path(id)) {
            self.bytes += bytes;
        } else if let Ok((base, _)) = deltas.header(id) {
            self.bytes += size(deltas.path(id)).unwrap_or(0);
            self.object(base);
        }
    }
}
