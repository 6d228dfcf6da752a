//! Bytes under their BLAKE3 hash, a file each. An object gets its name only when it is whole on the disk.

use crate::deltas::{DELTA_FROM_BYTES, Deltas};
use crate::error::{AtPath as _, Error};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// Above this many new objects one sync of the file system is quicker than one for each.
#[cfg(target_os = "linux")]
const SYNCED_SINGLY_MAX: usize = 32;

/// Names a content or a whole directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct ObjectId(blake3::Hash);

impl ObjectId {
    pub(crate) fn of(bytes: &[u8]) -> Self {
        Self(blake3::hash(bytes))
    }
}

impl From<ObjectId> for String {
    fn from(id: ObjectId) -> Self {
        id.0.to_hex().as_str().to_owned()
    }
}

impl TryFrom<String> for ObjectId {
    type Error = blake3::HexError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse().map(Self)
    }
}

#[derive(Debug)]
pub(crate) struct Objects {
    dir: PathBuf,
    pub(crate) deltas: Deltas,
    /// Written and not yet committed.
    staged: HashSet<ObjectId>,
    /// Nothing reads the store after a crash, so objects get their names at once.
    pub(crate) is_temporary: bool,
}

impl Objects {
    pub(crate) fn new(dir: PathBuf, deltas: PathBuf) -> Self {
        Self {
            deltas: Deltas(deltas),
            dir,
            staged: HashSet::new(),
            is_temporary: false,
        }
    }

    pub(crate) fn path(&self, id: ObjectId) -> PathBuf {
        self.dir.join(String::from(id))
    }

    /// The length of a committed content.
    pub(crate) fn length(&self, id: ObjectId) -> std::io::Result<u64> {
        self.path(id)
            .metadata()
            .map(|it| it.len())
            .or_else(|error| self.deltas.header(id).map(|it| it.1).map_err(|_| error))
    }

    pub(crate) fn is_whole(&self, id: ObjectId) -> bool {
        self.staged.contains(&id) || self.path(id).exists()
    }

    pub(crate) fn put(&mut self, bytes: &[u8]) -> Result<ObjectId, Error> {
        self.put_after(bytes, |_| None)
    }

    /// As [`Self::put`], for a file that may have had the content `earlier`.
    pub(crate) fn put_after(
        &mut self,
        bytes: &[u8],
        earlier: impl FnOnce(&Self) -> Option<ObjectId>,
    ) -> Result<ObjectId, Error> {
        let id = ObjectId::of(bytes);
        if !self.is_whole(id) {
            if bytes.len() >= DELTA_FROM_BYTES
                && !self.is_temporary
                && (self.deltas.has(id)
                    || earlier(self).map_or(Ok(false), |it| {
                        self.deltas.put(id, bytes, it, &self.path(it))
                    })?)
            {
                return Ok(id);
            }
            let path = if self.is_temporary {
                self.path(id)
            } else {
                self.staged_path(id)
            };
            fs::write(&path, bytes).at(&path)?;
            self.staged.extend((!self.is_temporary).then_some(id));
        }
        Ok(id)
    }

    /// Makes what was put durable.
    pub(crate) fn commit(&mut self) -> Result<(), Error> {
        let staged = std::mem::take(&mut self.staged);
        match staged.len() {
            0 => return Ok(()),
            #[cfg(target_os = "linux")]
            count if count > SYNCED_SINGLY_MAX => {
                rustix::fs::syncfs(File::open(&self.dir).at(&self.dir)?).at(&self.dir)?;
            }
            _ => staged
                .iter()
                .try_for_each(|id| sync(&self.staged_path(*id)))?,
        }
        for id in staged {
            fs::rename(self.staged_path(id), self.path(id)).at(&self.dir)?;
        }
        sync(&self.dir)
    }

    pub(crate) fn get(&self, id: ObjectId) -> Result<Vec<u8>, Error> {
        let path = if self.staged.contains(&id) {
            self.staged_path(id)
        } else {
            self.path(id)
        };
        let bytes = match fs::read(&path).at(&path) {
            Err(_) if self.deltas.path(id).exists() => return self.deltas.get(id),
            read => read?,
        };
        (blake3::hash(&bytes) == id.0)
            .then_some(bytes)
            .ok_or(Error::Damaged { path })
    }

    /// Removes all others, and what crashes left.
    pub(crate) fn retain(&self, live: &HashSet<ObjectId>) -> Result<(), Error> {
        for entry in fs::read_dir(&self.dir).at(&self.dir)?.flatten() {
            let id = ObjectId::try_from(entry.file_name().to_string_lossy().into_owned());
            if !id.is_ok_and(|id| live.contains(&id)) {
                fs::remove_file(entry.path()).at(&entry.path())?;
            }
        }
        self.deltas.retain(live)
    }

    fn staged_path(&self, id: ObjectId) -> PathBuf {
        self.path(id).with_extension("new")
    }
}

/// Replaces a file of the store durably; the caller holds the store's lock.
pub(crate) fn replace(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    aiex_atomic_file::replace(path, bytes).at(path)
}

fn sync(path: &Path) -> Result<(), Error> {
    File::open(path).and_then(|file| file.sync_all()).at(path)
}
