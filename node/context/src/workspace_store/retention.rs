//! The end of what the store keeps: workspaces go when they were not used for long, or to make room, and with them the
//! contents and analyses that no other one names. A client sends again what it needs.
//!
//! Syncs go on during a sweep; what they rely on is spared.

use super::{Config, WorkspaceStore};
use crate::Error;
use crate::content_store::{ContentHash, FILE_OVERHEAD_BYTES, HashFolder, failed, from_hex};
use crate::locks::locked;
use crate::manifest::ManifestEntry;
use crate::manifest_store::StoredManifest;
use std::collections::hash_map::Entry;
use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError, RwLock, RwLockReadGuard};
use std::time::SystemTime;

/// The store's share of its disk, unless a limit is set.
const DISK_SHARE: u64 = 4;
/// The limit on a disk of unknown size.
const UNKNOWN_DISK_LIMIT_BYTES: u64 = 8 << 30;
/// The newest workspaces never make room: their uploads may be under way.
const WORKSPACES_KEPT_MIN: usize = 8;

/// The limit on disk, and what keeps syncs and sweeps apart.
pub(super) struct Retention {
    limit_bytes: AtomicU64,
    /// One sweep at a time.
    sweeping: Mutex<()>,
    /// Read-locked by each sync: a sweep begins between syncs.
    syncing: RwLock<()>,
    /// During a sweep, the lists and contents of the syncs since it began.
    spared: Mutex<Option<HashSet<ContentHash>>>,
}

/// A sync under way.
pub(super) struct StoreUse<'r> {
    retention: &'r Retention,
    _syncing: RwLockReadGuard<'r, ()>,
}

/// What a sweep keeps.
#[derive(Default)]
struct KeptFiles {
    workspaces: HashSet<ContentHash>,
    /// By whole list, its files that no kept workspace has yet.
    bases: HashMap<ContentHash, Vec<ManifestEntry>>,
    contents: HashSet<ContentHash>,
    analyses: HashSet<ContentHash>,
    occupied_bytes: u64,
}

impl Retention {
    pub(super) fn new(config: &Config) -> Result<Self, Error> {
        Ok(Self {
            limit_bytes: AtomicU64::new(limit_bytes(config)?),
            sweeping: Mutex::default(),
            syncing: RwLock::default(),
            spared: Mutex::default(),
        })
    }

    pub(super) fn limit_bytes(&self) -> u64 {
        self.limit_bytes.load(Ordering::Relaxed)
    }

    pub(super) fn begin_use(&self) -> StoreUse<'_> {
        StoreUse {
            retention: self,
            _syncing: self.syncing.read().unwrap_or_else(PoisonError::into_inner),
        }
    }
}

impl StoreUse<'_> {
    /// Keeps a running sweep from dropping these lists or contents from now on.
    pub(super) fn spare(&self, names: impl IntoIterator<Item = ContentHash>) {
        if let Some(spared) = &mut *locked(&self.retention.spared) {
            spared.extend(names);
        }
    }
}

impl WorkspaceStore {
    /// Drops the workspaces that at `now` were not used for `retain_days`. Gives the number of files dropped.
    ///
    /// # Errors
    /// The disk's.
    pub fn sweep(&self, now: SystemTime) -> Result<usize, Error> {
        let _sweeping = locked(&self.retention.sweeping);
        self.follow_disk()?;
        let oldest = self
            .config
            .retained_for()
            .and_then(|time| now.checked_sub(time));
        self.keep_newest(|used, _| oldest.is_none_or(|oldest| used >= oldest))
    }

    /// Sees to it that a file of this size fits. A full store is emptied to three quarters, so that sweeps are rare.
    pub(super) fn make_room(&self, size_bytes: u64) -> Result<(), Error> {
        let needed = size_bytes + FILE_OVERHEAD_BYTES;
        let fits = || self.occupied_bytes() + needed <= self.retention.limit_bytes();
        if fits() {
            return Ok(());
        }
        let _sweeping = locked(&self.retention.sweeping);
        let limit_bytes = self.follow_disk()?;
        if fits() {
            return Ok(());
        }
        let wanted = (limit_bytes / 4 * 3).saturating_sub(needed);
        self.keep_newest(|_, kept| {
            kept.workspaces.len() < WORKSPACES_KEPT_MIN || kept.occupied_bytes < wanted
        })?;
        if !fits() {
            // they can be made again; contents cannot
            self.drop_from(self.analyses.folder(), |_| false)?;
        }
        // A list is always taken: it is what pushes the older ones out.
        if fits() || size_bytes == 0 {
            return Ok(());
        }
        Err(Error::Full {
            used_bytes: self.occupied_bytes(),
            limit_bytes,
        })
    }

    /// Analyses never fill the store: they are only written while an eighth of it is free.
    pub(super) fn has_room_for_analyses(&self) -> bool {
        self.occupied_bytes() < self.retention.limit_bytes() / 8 * 7
    }

    fn occupied_bytes(&self) -> u64 {
        self.folders().map(HashFolder::occupied_bytes).iter().sum()
    }

    /// A disk can grow under a running node.
    fn follow_disk(&self) -> Result<u64, Error> {
        let bytes = limit_bytes(&self.config)?;
        self.retention.limit_bytes.store(bytes, Ordering::Relaxed);
        Ok(bytes)
    }

    /// Keeps workspaces, the last used first, as long as `goes_on` says so of the next one's time of use; drops all else.
    fn keep_newest(
        &self,
        goes_on: impl Fn(SystemTime, &KeptFiles) -> bool,
    ) -> Result<usize, Error> {
        let between_syncs = self.retention.syncing.write();
        *locked(&self.retention.spared) = Some(HashSet::new());
        drop(between_syncs);
        let dropped = self.by_last_use().and_then(|workspaces| {
            let mut kept = KeptFiles::default();
            for (used, id) in workspaces {
                if goes_on(used, &kept) {
                    self.keep(id, &mut kept)?;
                } else {
                    let _freed_after_the_lock = locked(&self.indexes).remove(&id);
                }
            }
            let is_needed = |id: &_| kept.workspaces.contains(id) || kept.bases.contains_key(id);
            let contents = self.texts.contents().folder();
            Ok(self.drop_from(self.manifests.folder(), is_needed)?
                + self.drop_from(contents, |hash| kept.contents.contains(hash))?
                + self.drop_from(self.analyses.folder(), |key| kept.analyses.contains(key))?)
        });
        *locked(&self.retention.spared) = None;
        self.report_usage();
        dropped
    }

    fn by_last_use(&self) -> Result<Vec<(SystemTime, ContentHash)>, Error> {
        let mut workspaces = Vec::new();
        self.manifests.folder().for_each_file(|path, _| {
            let used = path.metadata().and_then(|meta| meta.modified());
            let id = path.file_name().and_then(|name| from_hex(name.to_str()?));
            workspaces.extend(used.ok().zip(id));
        })?;
        workspaces.sort_unstable_by(|a, b| b.cmp(a));
        Ok(workspaces)
    }

    /// Adds a workspace to what is kept. A whole list is read once, however many differences refer to it.
    fn keep(&self, id: ContentHash, kept: &mut KeptFiles) -> Result<(), Error> {
        let lists = self.manifests.folder();
        let files = match self.manifests.stored(&id)? {
            None => return Ok(()),
            Some(StoredManifest::Whole(whole)) => {
                kept.bases.insert(id, Vec::new()).unwrap_or_else(|| {
                    kept.occupied_bytes += lists.occupied_by(&id);
                    whole.files
                })
            }
            Some(StoredManifest::Difference(difference)) => {
                let rest = match kept.bases.entry(difference.base) {
                    Entry::Occupied(known) => known.into_mut(),
                    Entry::Vacant(unread) => {
                        kept.occupied_bytes += lists.occupied_by(&difference.base);
                        let base = self.manifests.whole(&difference.base)?;
                        unread.insert(base.map(|base| base.files).unwrap_or_default())
                    }
                };
                let mut files: Vec<_> =
                    rest.extract_if(.., |file| difference.keeps(file)).collect();
                rest.shrink_to_fit();
                files.extend(difference.added);
                kept.occupied_bytes += lists.occupied_by(&id);
                files
            }
        };
        kept.workspaces.insert(id);
        for file in files {
            let key = self.analyses.key(&file.path, &file.hash);
            if kept.analyses.insert(key) {
                kept.occupied_bytes += self.analyses.folder().occupied_by(&key);
            }
            if kept.contents.insert(file.hash) {
                kept.occupied_bytes += self.texts.contents().folder().occupied_by(&file.hash);
            }
        }
        Ok(())
    }

    fn drop_from(
        &self,
        folder: &HashFolder,
        is_kept: impl Fn(&ContentHash) -> bool,
    ) -> Result<usize, Error> {
        let mut dropped = 0;
        folder.for_each_file(|path, _| {
            let name = path.file_name().and_then(|name| from_hex(name.to_str()?));
            let Some(name) = name.filter(|name| !is_kept(name)) else {
                return;
            };
            // locked until the file is gone: a sync either spares it, or finds it missing
            let spared = locked(&self.retention.spared);
            if !spared.as_ref().is_some_and(|spared| spared.contains(&name)) {
                folder.remove(&name);
                dropped += 1;
            }
        })?;
        Ok(dropped)
    }
}

fn limit_bytes(config: &Config) -> Result<u64, Error> {
    if let Some(bytes) = config.disk_bytes_max {
        return Ok(bytes);
    }
    let disk = rustix::fs::statvfs(&config.dir)
        .map_err(|errno| failed("measure the disk of", &config.dir)(errno.into()))?;
    Ok(match disk.f_blocks.saturating_mul(disk.f_frsize) {
        0 => UNKNOWN_DISK_LIMIT_BYTES,
        size => size / DISK_SHARE,
    })
}

#[cfg(test)]
mod tests;
