//! Which content a file had when its inode last looked like this, so that an unchanged file is not read again.

use crate::error::{AtPath as _, Error};
use crate::object_store::{ObjectId, replace};
use std::collections::{HashMap, HashSet};
use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// A younger file may change again within the same tick of its file system's clock.
const SETTLED_AFTER_S: i64 = 3;
/// Reading this much again costs less than writing the cache; a file counts as at least a page.
const REREAD_BYTES_MAX: u64 = 256 << 10;

/// Device, inode, size, and the times of the last write and change.
type Stamp = ([u64; 3], [i64; 4]);

#[derive(Debug)]
pub(crate) struct StatCache {
    known: HashMap<Stamp, ObjectId>,
    seen: Vec<(Stamp, ObjectId)>,
    learnt_bytes: u64,
    now_unix_ms: i64,
}

impl StatCache {
    /// A missing or damaged file only costs time.
    pub(crate) fn load(path: &Path, now_unix_ms: i64) -> Self {
        let stored: Vec<_> =
            postcard::from_bytes(&fs::read(path).unwrap_or_default()).unwrap_or_default();
        Self {
            known: stored.into_iter().collect(),
            seen: Vec::new(),
            learnt_bytes: 0,
            now_unix_ms,
        }
    }

    pub(crate) fn get(&mut self, file: &Metadata) -> Option<ObjectId> {
        let id = *self.known.get(&stamp(file))?;
        self.seen.push((stamp(file), id));
        Some(id)
    }

    pub(crate) fn insert(&mut self, file: &Metadata, id: ObjectId) {
        if file.ctime() + SETTLED_AFTER_S <= self.now_unix_ms / 1_000 {
            self.seen.push((stamp(file), id));
            self.learnt_bytes += file.len().max(4_096);
        }
    }

    /// To be called when the objects are committed.
    pub(crate) fn save(&self, path: &Path) -> Result<(), Error> {
        if self.learnt_bytes <= REREAD_BYTES_MAX {
            return Ok(());
        }
        write(path, &self.seen)
    }

    /// Forgets contents that are about to be removed.
    pub(crate) fn retain(path: &Path, live: &HashSet<ObjectId>) -> Result<(), Error> {
        let known = Self::load(path, 0).known.into_iter();
        write(
            path,
            &Vec::from_iter(known.filter(|(_, id)| live.contains(id))),
        )
    }
}

fn write(path: &Path, files: &[(Stamp, ObjectId)]) -> Result<(), Error> {
    replace(
        path,
        &postcard::to_stdvec(files)
            .map_err(std::io::Error::other)
            .at(path)?,
    )
}

fn stamp(file: &Metadata) -> Stamp {
    (
        [file.dev(), file.ino(), file.len()],
        [
            file.mtime(),
            file.mtime_nsec(),
            file.ctime(),
            file.ctime_nsec(),
        ],
    )
}
