//! The file lists of workspaces on disk. Most are stored as their difference from a whole list, so an edit leaves little.
//!
//! A difference refers to a whole list, never to another difference. A file's time of change is the last use of its workspace.

use crate::Error;
use crate::content_store::{ContentHash, HashFolder};
use crate::locks::KeyedLocks;
use crate::manifest::{Manifest, ManifestEntry};
use moka::policy::EvictionPolicy;
use moka::sync::Cache;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::path::PathBuf;

/// The largest stored manifest: all paths at their longest do not occur.
const MANIFEST_BYTES_MAX: u64 = 64 << 20;
/// How a difference begins. No whole list does; a release before 0.3.0 takes it for damaged, and is sent the list again.
const DIFFERENCE_MAGIC: &[u8] = b"\xff\xff\xff\xffdiff";
/// Whole lists of a project that a new one is compared with.
const BASES_MAX: usize = 4;
/// Projects whose whole lists are remembered for that.
const PROJECTS_MAX: u64 = 1_024;

/// A list as it is on disk.
pub(crate) enum StoredManifest {
    Whole(Manifest),
    Difference(ManifestDifference),
}

/// What makes a list out of the whole list `base`.
#[derive(Serialize, Deserialize)]
pub(crate) struct ManifestDifference {
    project: String,
    pub(crate) base: ContentHash,
    /// Paths of the base that are gone or have another content, in order.
    removed: Vec<String>,
    pub(crate) added: Vec<ManifestEntry>,
}

impl ManifestDifference {
    fn between(base_id: ContentHash, base: &Manifest, manifest: &Manifest) -> Self {
        let by_path = base.files.iter().map(|file| (file.path.as_str(), file));
        let mut rest: HashMap<&str, &ManifestEntry> = by_path.collect();
        let mut added = Vec::new();
        for file in &manifest.files {
            if rest.get(file.path.as_str()) == Some(&file) {
                rest.remove(file.path.as_str());
            } else {
                added.push(file.clone());
            }
        }
        let mut removed: Vec<String> = rest.into_keys().map(str::to_owned).collect();
        removed.sort_unstable();
        Self {
            project: manifest.project.clone(),
            base: base_id,
            removed,
            added,
        }
    }

    /// Whether a file of the base is in the list too.
    pub(crate) fn keeps(&self, file: &ManifestEntry) -> bool {
        self.removed.binary_search(&file.path).is_err()
    }

    /// Differences grow with each further file that is edited, until a whole list is the new base. At the root of twice its
    /// length, both together take least.
    fn is_worth_it(&self, files: usize) -> bool {
        self.added.len().max(self.removed.len()) <= (2 * files).isqrt()
    }

    fn applied_to(self, mut files: Vec<ManifestEntry>) -> Manifest {
        files.retain(|file| self.keeps(file));
        files.extend(self.added);
        files.sort_by(|a, b| a.path.cmp(&b.path));
        Manifest {
            project: self.project,
            files,
        }
    }
}

/// All lists, by the id of their workspace.
pub(crate) struct Manifests {
    folder: HashFolder,
    /// So that a whole list, once another refers to it, is not replaced by a difference.
    writing: KeyedLocks,
    /// By project, the whole lists that were of use last, newest first.
    bases: Cache<String, Vec<ContentHash>>,
}

impl Manifests {
    pub(crate) fn open(root: PathBuf) -> Result<Self, Error> {
        Ok(Self {
            folder: HashFolder::open(root)?,
            writing: KeyedLocks::default(),
            bases: Cache::builder()
                .max_capacity(PROJECTS_MAX)
                .eviction_policy(EvictionPolicy::lru())
                .build(),
        })
    }

    pub(crate) fn folder(&self) -> &HashFolder {
        &self.folder
    }

    /// Reads a list and checks it; one that is damaged, or whose base is gone, is dropped and reads as missing.
    pub(crate) fn get(&self, id: &ContentHash) -> Result<Option<Manifest>, Error> {
        match self.stored(id)? {
            None => Ok(None),
            Some(StoredManifest::Whole(manifest)) => Ok(Some(manifest)),
            Some(StoredManifest::Difference(difference)) => {
                let base = self.whole(&difference.base)?;
                let manifest = base.map(|base| difference.applied_to(base.files));
                let manifest = manifest.filter(|it| it.workspace_id() == *id);
                if manifest.is_none() {
                    self.folder.remove(id);
                }
                Ok(manifest)
            }
        }
    }

    pub(crate) fn stored(&self, id: &ContentHash) -> Result<Option<StoredManifest>, Error> {
        let Some(bytes) = self.folder.get(id, MANIFEST_BYTES_MAX)? else {
            return Ok(None);
        };
        let stored = match bytes.strip_prefix(DIFFERENCE_MAGIC) {
            Some(bytes) => postcard::from_bytes(bytes)
                .ok()
                .map(StoredManifest::Difference),
            None => postcard::from_bytes(&bytes)
                .ok()
                .filter(|manifest: &Manifest| manifest.workspace_id() == *id)
                .map(StoredManifest::Whole),
        };
        if stored.is_none() {
            self.folder.remove(id);
        }
        Ok(stored)
    }

    pub(crate) fn whole(&self, id: &ContentHash) -> Result<Option<Manifest>, Error> {
        Ok(match self.stored(id)? {
            Some(StoredManifest::Whole(manifest)) => Some(manifest),
            Some(StoredManifest::Difference(_)) | None => None,
        })
    }

    /// Stores the list `id`, or notes its use. `previous` is a list that it is probably like. `relies_on` is told of each
    /// other list before that is read, and must see to it that it stays.
    pub(crate) fn put(
        &self,
        id: ContentHash,
        manifest: &Manifest,
        previous: Option<ContentHash>,
        relies_on: impl Fn(ContentHash),
    ) -> Result<(), Error> {
        let _writing = self.writing.lock(id);
        match self.stored(&id)? {
            Some(StoredManifest::Whole(known)) => {
                self.remember_base(&manifest.project, id);
                if known == *manifest && self.folder.touch(&id) {
                    return Ok(());
                }
                return self.write(&id, &[], manifest);
            }
            Some(StoredManifest::Difference(known)) => {
                relies_on(known.base);
                self.remember_base(&manifest.project, known.base);
                if self.get(&id)?.as_ref() == Some(manifest) && self.folder.touch(&id) {
                    return Ok(());
                }
            }
            None => {}
        }
        for base_id in self.bases_for(&manifest.project, previous)? {
            relies_on(base_id);
            let Some(base) = self.whole(&base_id)? else {
                continue;
            };
            let difference = ManifestDifference::between(base_id, &base, manifest);
            if difference.is_worth_it(manifest.files.len()) {
                self.remember_base(&manifest.project, base_id);
                return self.write(&id, DIFFERENCE_MAGIC, &difference);
            }
        }
        self.remember_base(&manifest.project, id);
        self.write(&id, &[], manifest)
    }

    /// The lists to compare a new one with, the most likely first.
    fn bases_for(
        &self,
        project: &str,
        previous: Option<ContentHash>,
    ) -> Result<Vec<ContentHash>, Error> {
        let mut bases = self.bases.get(project).unwrap_or_default();
        if let Some(previous) = previous {
            let first = match self.stored(&previous)? {
                Some(StoredManifest::Difference(difference)) => difference.base,
                Some(StoredManifest::Whole(_)) | None => previous,
            };
            bases.retain(|other| *other != first);
            bases.insert(0, first);
        }
        Ok(bases)
    }

    fn remember_base(&self, project: &str, id: ContentHash) {
        let others = self.bases.get(project).into_iter().flatten();
        let bases = std::iter::once(id).chain(others.filter(|other| *other != id));
        let bases = bases.take(BASES_MAX).collect();
        self.bases.insert(project.to_owned(), bases);
    }

    fn write(&self, id: &ContentHash, magic: &[u8], list: &impl Serialize) -> Result<(), Error> {
        let bytes = postcard::to_extend(list, magic.to_vec()).map_err(|error| Error::Indexing {
            reason: error.to_string(),
        })?;
        self.folder.replace(id, &bytes)
    }
}
