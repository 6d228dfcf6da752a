//! The checkpoint of a command that nobody was asked about. Such a command may only change what the checkpoint holds,
//! so this file tells what the checkpoint lacks.

use crate::error::Error;
use crate::history::{Checkpoints, Config};
use crate::ignored_copies::is_test_output;
use crate::ignored_files::{BegunCommand, fitting, list};
use crate::object_store::ObjectId;
use crate::scan::NEVER_KEPT;
use crate::tree::{self, TreeEntry};
use aiex_contract::Writers;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Above this many paths, whole ignored directories stand for the files in them. Each path costs the sandbox a mount.
const SINGLE_PATHS_MAX: usize = 64;

impl Checkpoints<'_> {
    /// Begins as [`Self::begin_command`] does. Undo will also remove the ignored files that this command creates.
    pub fn begin_unasked_command(
        &mut self,
        label: &str,
        call_id: &str,
    ) -> Result<BegunCommand, Error> {
        self.begin_with_ignored(label, call_id, true)
    }

    /// Returns the files and directories of which this checkpoint has no copy, such as `deps` or a large database.
    ///
    /// The stored tree says what was left out, so the answer also covers a file that could not be read.
    pub fn unheld_paths(&self, begun: &BegunCommand) -> Result<BTreeSet<PathBuf>, Error> {
        let mut left_out = Vec::new();
        self.collect_left_out(Path::new(""), begun.checkpoint.before, &mut left_out)?;

        let ignored = BTreeSet::from_iter(begun.directories.iter().map(PathBuf::as_path));
        let are_many = left_out.len() > SINGLE_PATHS_MAX;
        let mut paths = BTreeSet::new();
        for path in &left_out {
            let Ok(metadata) = self.config.root.join(path).symlink_metadata() else {
                continue;
            };
            let ignored_above = path.ancestors().filter(|above| ignored.contains(above));
            // A sandbox cannot protect a link by itself, but it can protect the directory that holds the link.
            match ignored_above.last() {
                Some(directory) if are_many || metadata.is_symlink() => {
                    paths.insert(directory.to_owned());
                }
                _ if metadata.is_file() || metadata.is_dir() => {
                    paths.insert(path.clone());
                }
                _ => {}
            }
        }

        let is_covered = |path: &Path| path.ancestors().skip(1).any(|above| paths.contains(above));
        Ok(paths
            .iter()
            .filter(|path| !is_covered(path))
            .cloned()
            .collect())
    }

    fn collect_left_out(
        &self,
        directory: &Path,
        id: ObjectId,
        found: &mut Vec<PathBuf>,
    ) -> Result<(), Error> {
        for (name, entry) in tree::read(&self.objects, Some(id))? {
            let path = directory.join(&name);
            match entry {
                TreeEntry::Directory { entries, .. } => {
                    self.collect_left_out(&path, entries, found)?;
                }
                TreeEntry::LeftOut => {
                    // The sandbox always protects Git's and Aiex's own files, and ExUnit empties its own folders.
                    let place = self.config.root.join(&path);
                    let is_own = NEVER_KEPT.iter().any(|never| name == *never)
                        || place == self.config.store
                        || self.config.hidden.contains(&place);
                    if !is_own && !is_test_output(&path) {
                        found.push(path);
                    }
                }
                TreeEntry::File { .. } | TreeEntry::Symlink { .. } => {}
            }
        }
        Ok(())
    }
}

impl BegunCommand {
    /// Returns the ignored files and empty directories that the command alone created, within the limits for copies.
    pub(crate) fn created_by(&self, writers: &Writers, config: &Config) -> Vec<PathBuf> {
        if writers.alone.is_empty() {
            return Vec::new();
        }

        let files_before = self.watched.iter().map(|(path, _)| path);
        let existed = BTreeSet::from_iter(files_before.chain(&self.directories));
        let is_created = |path: &PathBuf| {
            writers.alone.contains(path) && !existed.contains(path) && !is_test_output(path)
        };
        let is_empty = |directory: &PathBuf| {
            let entries = config.root.join(directory).read_dir();
            entries.is_ok_and(|mut entries| entries.next().is_none())
        };

        let (mut files, mut directories) = list(config);
        files.retain(|(path, _)| is_created(path));
        directories.retain(|directory| is_created(directory) && is_empty(directory));
        fitting(&mut files).into_iter().chain(directories).collect()
    }
}
