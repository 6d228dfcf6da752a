//! Indexes of a project's sources, made as a node makes them.

use aiex_context::{Config, ManifestEntry, ProjectIndex, WorkspaceStore};
use anyhow::Result;
use std::collections::HashSet;
use std::sync::Arc;
use tempfile::TempDir;

/// One Elixir file.
#[derive(Debug, Clone)]
pub struct SourceFile {
    /// Relative to the project.
    pub path: String,
    pub text: Arc<str>,
}

impl SourceFile {
    pub fn new(path: &str, text: impl Into<Arc<str>>) -> Self {
        Self {
            path: path.to_owned(),
            text: text.into(),
        }
    }

    /// How a manifest names this content.
    pub fn manifest_entry(&self) -> ManifestEntry {
        ManifestEntry {
            path: self.path.clone(),
            hash: *blake3::hash(self.text.as_bytes()).as_bytes(),
            size_bytes: self.text.len() as u64,
        }
    }
}

/// A store in a folder that goes with it. What files have in common is analysed once.
pub struct Workbench {
    store: WorkspaceStore,
    _folder: TempDir,
}

impl Workbench {
    /// # Errors
    /// When there is no place for temporary files.
    pub fn new() -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let store = WorkspaceStore::open(Config {
            dir: folder.path().to_owned(),
            index_memory_bytes_max: 0,
            ..Config::default()
        })?;
        Ok(Self {
            store,
            _folder: folder,
        })
    }

    /// Gives the index of files.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn index<'f>(
        &self,
        files: impl Iterator<Item = &'f SourceFile>,
    ) -> Result<Arc<ProjectIndex>> {
        let workspace_id = upload(&self.store, files)?;
        Ok(self.store.index(&workspace_id)?)
    }
}

/// Tells a store of the files and gives it what it lacks, as a client does; returns the name of the workspace.
///
/// # Errors
/// When the disk fails.
pub fn upload<'f>(
    store: &WorkspaceStore,
    files: impl Iterator<Item = &'f SourceFile>,
) -> Result<String> {
    let files: Vec<&SourceFile> = files.collect();
    let entries: Vec<ManifestEntry> = files.iter().map(|file| file.manifest_entry()).collect();
    let synced = store.sync("measured", &entries)?;
    let missing: HashSet<_> = synced.missing.into_iter().collect();
    for (file, entry) in files.iter().zip(&entries) {
        if missing.contains(&entry.hash) {
            store.put(&entry.hash, file.text.as_bytes())?;
        }
    }
    Ok(synced.workspace_id)
}

/// Whether a file is of the product: no test, no script, no dependency.
pub fn is_product(path: &str) -> bool {
    let other = |folder: &str| matches!(folder, "test" | "deps" | "priv" | "bench" | "examples");
    !path.ends_with(".exs") && !path.split('/').any(other)
}

/// Drops documentation attributes, heredocs included; all other lines stay.
pub fn without_docs(text: &str) -> String {
    const ATTRIBUTES: [&str; 3] = ["@doc ", "@moduledoc ", "@typedoc "];
    const HEREDOCS: [&str; 2] = ["\"\"\"", "'''"];
    let mut kept = String::with_capacity(text.len());
    let mut inside: Option<&str> = None;
    for line in text.lines() {
        let trimmed = line.trim();
        if let Some(end) = inside {
            inside = (!trimmed.starts_with(end)).then_some(end);
        } else if ATTRIBUTES.iter().any(|name| trimmed.starts_with(name)) {
            inside = HEREDOCS.into_iter().find(|mark| trimmed.ends_with(mark));
        } else {
            kept.push_str(line);
            kept.push('\n');
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn docs_are_dropped_and_tests_are_told_apart() {
        let source = "defmodule A do\n  @moduledoc false\n  @doc \"\"\"\n  Adds.\n\n  More.\n  \"\"\"\n  def add(a, b), do: a + b\nend\n";
        let bare = "defmodule A do\n  def add(a, b), do: a + b\nend\n";
        assert_eq!(without_docs(source), bare);
        assert!(is_product("apps/a/lib/a.ex") && is_product("lib/a/show.html.heex"));
        assert!(!is_product("lib/a/test/a.ex") && !is_product("mix.exs"));
    }
}
