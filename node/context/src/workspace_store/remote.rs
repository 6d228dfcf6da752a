//! Workspaces that this store lacks but another one has: how they are read there and brought here.

use super::{WorkspaceStore, content_store};
use crate::Error;
use crate::content_store::ContentHash;
use crate::manifest::{Manifest, ManifestEntry};
use aiex_session::{RULE_FILES_PATH, RuleFile, RuleFiles};
use std::sync::Arc;

/// The files of a workspace by name, as another store can take them over.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkspaceFiles {
    pub project: String,
    pub files: Vec<ManifestEntry>,
}

/// Where else a workspace may be. Called on blocking threads and may wait, but not for ever.
pub trait Elsewhere: Send + Sync {
    /// Gives the file list of a workspace, if somebody has it.
    fn files(&self, workspace_id: &str) -> Option<WorkspaceFiles>;

    /// Looks for contents and hands each one found to `found`.
    fn contents(&self, wanted: &[ContentHash], found: &mut dyn FnMut(ContentHash, &[u8]));
}

impl WorkspaceStore {
    /// Says where to look for what is not here. Counts once.
    pub fn look_elsewhere(&self, elsewhere: Arc<dyn Elsewhere>) {
        let _ = self.elsewhere.set(elsewhere);
    }

    /// Gives the file list of a workspace that is here.
    ///
    /// # Errors
    /// The disk's.
    pub fn files(&self, workspace_id: &str) -> Result<Option<WorkspaceFiles>, Error> {
        let Some(id) = content_store::from_hex(workspace_id) else {
            return Ok(None);
        };
        let manifest = self.manifests.get(&id)?;
        Ok(manifest.map(|Manifest { project, files }| WorkspaceFiles { project, files }))
    }

    /// Gives the file list of a workspace that is here or elsewhere.
    ///
    /// # Errors
    /// The disk's.
    pub fn files_anywhere(&self, workspace_id: &str) -> Result<Option<WorkspaceFiles>, Error> {
        Ok(self
            .files(workspace_id)?
            .or_else(|| self.elsewhere.get()?.files(workspace_id)))
    }

    /// Gives one content that is here.
    ///
    /// # Errors
    /// The disk's.
    pub fn content(&self, hash: &ContentHash) -> Result<Option<Vec<u8>>, Error> {
        self.texts.contents().get(hash)
    }

    /// Gives the rule files that a workspace lists. Builds its index only if the list is elsewhere.
    ///
    /// # Errors
    /// The disk's, and those of [`Self::index`].
    pub fn rule_files(&self, workspace_id: &str) -> Result<Vec<RuleFile>, Error> {
        let files = self.files_anywhere(workspace_id)?.into_iter();
        let mut entries = files.flat_map(|list| list.files);
        let Some(entry) = entries.find(|entry| entry.path == RULE_FILES_PATH) else {
            return Ok(Vec::new());
        };
        let list: RuleFiles = match self.content(&entry.hash)? {
            Some(json) => serde_json::from_slice(&json).unwrap_or_default(),
            None => self.index(workspace_id)?.rule_files().clone(),
        };
        Ok(list.files)
    }

    /// Gives the paths of the project's rule files whose text is in the list of rules, and in no file of the workspace.
    ///
    /// # Errors
    /// Those of [`Self::rule_files`].
    pub fn rules_kept_as_text(&self, workspace_id: &str) -> Result<Vec<String>, Error> {
        let files = self.rule_files(workspace_id)?;
        let paths = files.iter().filter_map(RuleFile::kept_path);
        Ok(paths.map(str::to_owned).collect())
    }

    /// Brings here what a workspace lacks. `lacking` is why its index could not be built.
    pub(super) fn bring(&self, workspace_id: &str, lacking: Error) -> Result<(), Error> {
        let Some(elsewhere) = self.elsewhere.get() else {
            return Err(lacking);
        };
        let Some(list) = self.files_anywhere(workspace_id)? else {
            return Err(lacking);
        };
        let synced = self.sync(&list.project, &list.files)?;
        let mut brought = 0;
        let mut refused = None;
        elsewhere.contents(
            &synced.missing,
            &mut |hash, bytes| match self.put(&hash, bytes) {
                Ok(()) => brought += 1,
                Err(error) => refused = Some(error),
            },
        );
        tracing::info!(
            workspace = workspace_id,
            brought,
            "fetched a project's files from another node"
        );
        refused.map_or(Ok(()), Err)
    }
}
