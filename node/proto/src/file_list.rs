//! A list of files on the wire as its difference from an earlier one: how both sides write and read it.

use crate::v1::{FileEntry, SyncChangesRequest, SyncRequest};
use std::collections::{BTreeMap, HashMap};

/// Not that of a workspace's id: who knows only an id cannot declare its files as those of another project.
const DIGEST_CONTEXT: &str = "aiex 2026 file list digest v1";

impl SyncChangesRequest {
    /// Tells `wanted` as its difference from the workspace `base_id`, whose paths and hashes are `base`.
    pub fn between<'b>(
        base_id: &str,
        base: impl IntoIterator<Item = (&'b str, &'b [u8])>,
        wanted: &SyncRequest,
    ) -> Self {
        let mut rest: HashMap<&str, &[u8]> = base.into_iter().collect();
        let files = wanted.files.iter();
        let changed = files.filter(|file| rest.remove(file.path.as_str()) != Some(&file.hash));
        let changed = changed.cloned().collect();
        Self {
            project: wanted.project.clone(),
            base_workspace_id: base_id.to_owned(),
            changed,
            removed_paths: rest.into_keys().map(str::to_owned).collect(),
            list_digest: digest(&wanted.files).to_vec().into(),
        }
    }

    /// Gives the whole list; `None` when `base` is not what the sender took it for.
    pub fn applied_to(&self, base: &[FileEntry]) -> Option<SyncRequest> {
        let files = base.iter().chain(&self.changed);
        let mut by_path: BTreeMap<_, _> = files.map(|file| (&file.path, file)).collect();
        for path in &self.removed_paths {
            by_path.remove(path);
        }
        let files: Vec<FileEntry> = by_path.into_values().cloned().collect();
        (self.list_digest == digest(&files)[..]).then(|| SyncRequest {
            project: self.project.clone(),
            files,
        })
    }
}

fn digest(files: &[FileEntry]) -> [u8; 32] {
    let mut files: Vec<&FileEntry> = files.iter().collect();
    files.sort_by_key(|file| &file.path);
    let mut hasher = blake3::Hasher::new_derive_key(DIGEST_CONTEXT);
    for file in files {
        hasher.update(&(file.path.len() as u64).to_le_bytes());
        hasher.update(file.path.as_bytes());
        hasher.update(&file.hash);
    }
    *hasher.finalize().as_bytes()
}
