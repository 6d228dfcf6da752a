//! The store of workspaces: manifests, contents, and the indexes made from them.
//!
//! Everything here blocks on files and computation: call it from blocking threads. Tiers: indexes,
//! analyses and texts in memory; analyses on disk; contents compressed on disk.

use crate::analysis_cache::{Analyses, IndexedFile};
use crate::content_store::{self, ContentHash, Contents, FileSealer, HashFolder};
use crate::index_cache::IndexCache;
use crate::locks::{KeyedLocks, locked};
use crate::manifest::{Manifest, ManifestEntry};
use crate::manifest_store::Manifests;
use crate::metrics::{
    ANALYSES_TOTAL, DISK_BYTES, DISK_LIMIT_BYTES, HOT_BYTES, INDEX_SECONDS, TIER_HOT,
};
use crate::project_index::{ProjectFile, ProjectIndex};
use crate::text_cache::{TextRead, Texts};
use crate::{Error, worker_threads};
use metrics::{counter, gauge, histogram};
use retention::Retention;
use serde::Serialize;
use std::collections::HashSet;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;

mod config;
mod remote;
mod retention;

pub use config::Config;
pub use remote::{Elsewhere, WorkspaceFiles};

/// The answer to a sync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SyncResult {
    /// 64 hexadecimal digits; names exactly this set of paths and contents.
    pub workspace_id: String,
    /// Contents to upload, each once.
    pub missing: Vec<ContentHash>,
}

/// What the store takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct StoreSize {
    pub content_disk_bytes: u64,
    pub list_disk_bytes: u64,
    pub analysis_disk_bytes: u64,
    pub hot_index_bytes: u64,
    pub hot_analysis_bytes: u64,
    pub hot_text_bytes: u64,
}

/// The store. Share it behind an `Arc`.
pub struct WorkspaceStore {
    config: Config,
    manifests: Manifests,
    texts: Arc<Texts>,
    analyses: Analyses,
    indexes: Mutex<IndexCache>,
    /// Many sessions of one workspace ask at once; one of them builds its index, or brings it from elsewhere.
    building: KeyedLocks,
    retention: Retention,
    /// Other stores that may have what this one lacks.
    elsewhere: OnceLock<Arc<dyn Elsewhere>>,
}

impl WorkspaceStore {
    /// Opens or makes the store.
    pub fn open(config: Config) -> Result<Self, Error> {
        let contents = Contents::open(config.dir.join("contents"))?;
        Ok(Self {
            manifests: Manifests::open(config.dir.join("manifests"))?,
            texts: Arc::new(Texts::new(contents, config.text_memory_bytes_max)),
            analyses: Analyses::open(
                config.dir.join("analyses"),
                config.analysis_memory_bytes_max,
                config.analysis_threads,
            )?,
            indexes: Mutex::new(IndexCache::new(config.index_memory_bytes_max)),
            building: KeyedLocks::default(),
            retention: Retention::new(&config)?,
            elsewhere: OnceLock::new(),
            config,
        })
    }

    /// Seals contents, lists and analyses from now on. Only the first call counts. Does not block.
    pub fn seal_with(&self, sealer: &Arc<dyn FileSealer>) {
        for folder in self.folders() {
            folder.seal_with(sealer);
        }
    }

    /// Takes the time at which a workspace is used from `clock`, which must be the clock of [`Self::sweep`]. Only the first
    /// call counts.
    pub fn date_with(&self, clock: impl Fn() -> std::time::SystemTime + Send + Sync + 'static) {
        self.manifests.folder().date_with(Box::new(clock));
    }

    /// Seals what was stored before that, or under a key that is outdated.
    pub fn reseal(&self) -> Result<(), Error> {
        self.folders().into_iter().try_for_each(HashFolder::reseal)
    }

    fn folders(&self) -> [&HashFolder; 3] {
        [
            self.manifests.folder(),
            self.texts.contents().folder(),
            self.analyses.folder(),
        ]
    }

    /// Remembers a working tree's files and says which contents are not here yet.
    pub fn sync(&self, project: &str, files: &[ManifestEntry]) -> Result<SyncResult, Error> {
        self.sync_after("", project, files)
    }

    /// Does the same for a working tree that was the workspace `previous` until now.
    pub fn sync_after(
        &self,
        previous: &str,
        project: &str,
        files: &[ManifestEntry],
    ) -> Result<SyncResult, Error> {
        let manifest = Manifest::new(project, files.to_vec())?;
        let id = manifest.workspace_id();
        let previous = content_store::from_hex(previous).filter(|previous| *previous != id);
        if !self.manifests.folder().contains(&id) {
            self.make_room(0)?;
        }
        let in_use = self.retention.begin_use();
        in_use.spare(manifest.files.iter().map(|file| file.hash).chain([id]));
        self.manifests
            .put(id, &manifest, previous, |base| in_use.spare([base]))?;
        drop(in_use);
        if let Some(previous) = previous {
            locked(&self.indexes).supersede(&previous);
        }
        let mut seen = HashSet::new();
        let missing = manifest
            .files
            .iter()
            .filter(|file| seen.insert(file.hash) && !self.texts.contents().contains(&file.hash))
            .map(|file| file.hash)
            .collect();
        Ok(SyncResult {
            workspace_id: hex::encode(id),
            missing,
        })
    }

    /// Stores one content under its BLAKE3 hash, at most 4 MiB. A full store first drops the workspaces that were not used
    /// for longest.
    pub fn put(&self, hash: &ContentHash, bytes: &[u8]) -> Result<(), Error> {
        let size_bytes = bytes.len() as u64;
        if size_bytes <= content_store::FILE_BYTES_MAX && !self.texts.contents().contains(hash) {
            self.make_room(size_bytes)?;
        }
        self.texts.contents().put(hash, bytes)
    }

    /// Gives the index of a synced and uploaded workspace. Only files that no earlier workspace
    /// had are analysed. What is not here is first looked for elsewhere.
    pub fn index(&self, workspace_id: &str) -> Result<Arc<ProjectIndex>, Error> {
        let id = content_store::from_hex(workspace_id).ok_or_else(|| unknown(workspace_id))?;
        let cached = || locked(&self.indexes).get(&id);
        if let Some(index) = cached() {
            return Ok(index);
        }
        let _building = self.building.lock(id);
        // another caller may have built it while this one waited
        if let Some(index) = cached() {
            return Ok(index);
        }
        match self.index_here(id, workspace_id) {
            Err(lacking @ (Error::UnknownWorkspace { .. } | Error::ContentMissing { .. })) => {
                self.bring(workspace_id, lacking)?;
                self.index_here(id, workspace_id)
            }
            other => other,
        }
    }

    fn index_here(&self, id: ContentHash, workspace_id: &str) -> Result<Arc<ProjectIndex>, Error> {
        let started = Instant::now();
        let manifest = self
            .manifests
            .get(&id)?
            .ok_or_else(|| unknown(workspace_id))?;
        self.manifests.folder().touch(&id);
        let index = Arc::new(self.build(workspace_id, &manifest)?);
        let dropped = locked(&self.indexes).insert(id, manifest.project, Arc::clone(&index));
        drop(dropped);
        histogram!(INDEX_SECONDS).record(started.elapsed());
        self.report_usage();
        Ok(index)
    }

    /// Gives what the store takes in memory and on disk.
    pub fn usage(&self) -> StoreSize {
        StoreSize {
            content_disk_bytes: self.texts.contents().folder().used_bytes(),
            list_disk_bytes: self.manifests.folder().used_bytes(),
            analysis_disk_bytes: self.analyses.folder().used_bytes(),
            hot_index_bytes: locked(&self.indexes).used_bytes(),
            hot_analysis_bytes: self.analyses.hot_bytes(),
            hot_text_bytes: self.texts.hot_bytes(),
        }
    }

    fn build(&self, workspace_id: &str, manifest: &Manifest) -> Result<ProjectIndex, Error> {
        let threads = self.config.analysis_threads;
        let earlier = locked(&self.indexes).latest_of(&manifest.project);
        let load = |file: &ManifestEntry| self.load(file, earlier.as_deref());
        let loaded = worker_threads::map(&manifest.files, threads, load)?;
        let missing: Vec<&str> = manifest
            .files
            .iter()
            .zip(&loaded)
            .filter(|(_, loaded)| matches!(loaded, Loaded::Missing))
            .map(|(file, _)| file.path.as_str())
            .collect();
        if let Some(first) = missing.first() {
            return Err(Error::ContentMissing {
                count: missing.len(),
                first: (*first).to_owned(),
            });
        }
        let files = manifest
            .files
            .iter()
            .zip(loaded)
            .map(|(file, loaded)| ProjectFile {
                path: file.path.clone(),
                hash: file.hash,
                size_bytes: file.size_bytes,
                indexed: match loaded {
                    Loaded::Indexed(indexed) => Some(indexed),
                    Loaded::Plain | Loaded::Missing => None,
                },
            });
        Ok(ProjectIndex::new(
            workspace_id,
            files.collect(),
            Arc::clone(&self.texts),
            earlier.as_deref(),
        ))
    }

    fn load(&self, file: &ManifestEntry, earlier: Option<&ProjectIndex>) -> Result<Loaded, Error> {
        if !is_elixir(&file.path) {
            let here = self.texts.contents().contains(&file.hash);
            return Ok(if here { Loaded::Plain } else { Loaded::Missing });
        }
        // an index keeps its analyses, also those that their own cache has dropped
        let known = earlier.and_then(|index| index.file(&file.path));
        if let Some(kept) = known
            .filter(|it| it.hash == file.hash)
            .and_then(|it| it.indexed.clone())
        {
            counter!(ANALYSES_TOTAL, "tier" => TIER_HOT).increment(1);
            return Ok(Loaded::Indexed(kept));
        }
        if let Some(hot) = self.analyses.hot(&file.path, &file.hash) {
            return Ok(Loaded::Indexed(hot));
        }
        match self.texts.read(&file.hash)? {
            TextRead::Missing => Ok(Loaded::Missing),
            TextRead::Binary => Ok(Loaded::Plain),
            TextRead::Text(text) => {
                let has_room = self.has_room_for_analyses();
                let analysed =
                    guarded(|| self.analyses.load(&file.path, &file.hash, &text, has_room));
                analysed.map_or_else(
                    || {
                        tracing::error!(path = file.path, "a file could not be analysed");
                        Ok(Loaded::Plain)
                    },
                    |loaded| loaded.map(Loaded::Indexed),
                )
            }
        }
    }

    fn report_usage(&self) {
        let usage = self.usage();
        gauge!(HOT_BYTES, "kind" => "indexes").set(usage.hot_index_bytes as f64);
        gauge!(HOT_BYTES, "kind" => "files").set(usage.hot_analysis_bytes as f64);
        gauge!(HOT_BYTES, "kind" => "texts").set(usage.hot_text_bytes as f64);
        gauge!(DISK_BYTES, "kind" => "contents").set(usage.content_disk_bytes as f64);
        gauge!(DISK_LIMIT_BYTES).set(self.retention.limit_bytes() as f64);
        gauge!(DISK_BYTES, "kind" => "lists").set(usage.list_disk_bytes as f64);
        gauge!(DISK_BYTES, "kind" => "analyses").set(usage.analysis_disk_bytes as f64);
    }
}

enum Loaded {
    Indexed(Arc<IndexedFile>),
    /// Kept as a source, not searched.
    Plain,
    Missing,
}

/// A defect in the analysis of one file must not cost the whole project its index.
fn guarded<T>(work: impl FnOnce() -> T) -> Option<T> {
    // nothing is shared that a panic could leave half written: the caches insert whole values
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(work)).ok()
}

fn is_elixir(path: &str) -> bool {
    [".ex", ".exs", ".heex", ".eex", ".leex"]
        .iter()
        .any(|ending| path.ends_with(ending))
}

fn unknown(workspace_id: &str) -> Error {
    Error::UnknownWorkspace {
        workspace_id: workspace_id.chars().take(80).collect(),
    }
}

#[cfg(test)]
mod tests;
