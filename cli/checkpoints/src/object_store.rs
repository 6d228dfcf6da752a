//! Bytes under their BLAKE3 hash, a file each. An object gets its name only when it is whole on the disk.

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
    /// Written and not yet committed.
    staged: HashSet<ObjectId>,
    /// Nothing reads the store after a crash, so objects get their names at once.
    pub(crate) is_temporary: bool,
}

impl Objects {
    pub(crate) fn new(dir: PathBuf) -> Self {
        Self {
            dir,
            staged: HashSet::new(),
            is_temporary: false,
        }
    }

    pub(crate) fn path(&self, id: ObjectId) -> PathBuf {
        self.dir.join(String::from(id))
    }

    pub(crate) fn put(&mut self, bytes: &[u8]) -> Result<ObjectId, Error> {
        let id = ObjectId::of(bytes);
        if !self.staged.contains(&id) && !self.path(id).exists() {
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
        let bytes = fs::read(&path).at(&path)?;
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
        Ok(())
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
