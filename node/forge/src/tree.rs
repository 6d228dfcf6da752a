//! Makes a Git tree from a parent commit and an untrusted directory. Symbolic links are never followed.

use crate::error::list;
use crate::git::{ScratchGit, path_from, records, text};
use crate::{Error, TreeCommit, lfs};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

/// The project's files before and after a commit, by their paths in the repository.
#[derive(Default)]
pub(crate) struct ListedTree {
    /// Blob ids in the parent.
    pub(crate) tracked: BTreeMap<PathBuf, String>,
    /// Where each new file is on disk.
    pub(crate) sources: BTreeMap<PathBuf, PathBuf>,
    /// Submodules and what was left out. Nothing at or below them is in the other fields.
    kept: BTreeSet<PathBuf>,
}

impl ListedTree {
    /// Lists both sides, and loads `parent` into the index.
    pub(crate) fn read(
        git: &ScratchGit,
        parent: &str,
        subdirectory: &str,
        wanted: &TreeCommit,
    ) -> Result<Self, Error> {
        let root = relative(Path::new(subdirectory))?;
        let mut tree = Self::default();
        for path in &wanted.left_out {
            tree.kept.insert(root.join(relative(path)?));
        }
        git.local(&["read-tree", parent])?;
        for record in records(&git.local(&["ls-files", "--stage", "-z"])?) {
            let mut halves = record.splitn(2, |byte| *byte == b'\t');
            let entry = text(halves.next().unwrap_or_default());
            let path = path_from(halves.next().unwrap_or_default());
            if root.starts_with(&path) {
                return Err(Error::refused(format!(
                    "the project is in {path:?}, which is a submodule, link or file in the base commit"
                )));
            }
            if entry.starts_with("160000") {
                tree.kept.insert(path);
            } else if path.starts_with(&root) && !tree.keeps(&path) {
                tree.tracked
                    .insert(path, entry.split(' ').nth(1).unwrap_or_default().to_owned());
            }
        }
        tree.walk(&wanted.directory, root)?;
        Ok(tree)
    }

    pub(crate) fn keeps(&self, path: &Path) -> bool {
        path.ancestors().any(|above| self.kept.contains(above))
    }

    /// Gives the new tree's id, and the Git LFS paths, which stay as in the parent.
    pub(crate) fn write(&self, git: &ScratchGit) -> Result<(String, BTreeSet<PathBuf>), Error> {
        // Files must be at their place in the repository for its line ending attributes to apply.
        let staging = tempfile::tempdir_in(&git.directory).map_err(Error::file(&git.directory))?;
        let work = staging.path();
        for (path, source) in &self.sources {
            link_or_copy(source, &work.join(path)).map_err(Error::file(path))?;
        }
        let lfs_paths = lfs::paths(git, work, self)?;
        let is_ordinary = |path: &&PathBuf| !lfs_paths.contains(*path);
        let removed = self
            .tracked
            .keys()
            .filter(|path| !self.sources.contains_key(*path));
        git.in_tree(
            work,
            &["update-index", "--force-remove", "-z", "--stdin"],
            removed.filter(is_ordinary),
        )?;
        let added = self.sources.keys().filter(is_ordinary);
        git.in_tree(
            work,
            &["update-index", "--add", "-z", "--stdin"],
            added.clone(),
        )?;
        // `update-index` skips an unsafe name and still succeeds.
        let indexed: BTreeSet<_> = records(&git.local(&["ls-files", "-z"])?)
            .map(path_from)
            .collect();
        let skipped: Vec<_> = added
            .filter(|path| !indexed.contains(*path))
            .cloned()
            .collect();
        if !skipped.is_empty() {
            return Err(Error::refused(format!(
                "Git does not allow these paths: {}",
                list(&skipped)
            ))
            .with_remedy("rename or remove them"));
        }
        Ok((text(&git.local(&["write-tree"])?), lfs_paths))
    }

    fn walk(&mut self, directory: &Path, root: PathBuf) -> Result<(), Error> {
        let mut pending = vec![(directory.to_owned(), root)];
        while let Some((directory, place)) = pending.pop() {
            let failed = Error::file(&directory);
            for entry in fs::read_dir(&directory).map_err(&failed)? {
                let entry = entry.map_err(&failed)?;
                let path = place.join(entry.file_name());
                if entry.file_name() == ".git" || self.keeps(&path) {
                    continue;
                }
                let kind = entry.file_type().map_err(&failed)?;
                if kind.is_dir() {
                    pending.push((entry.path(), path));
                } else if kind.is_file() || kind.is_symlink() {
                    self.sources.insert(path, entry.path());
                }
            }
        }
        Ok(())
    }
}

fn relative(path: &Path) -> Result<PathBuf, Error> {
    path.components()
        .filter(|part| *part != Component::CurDir)
        .map(|part| match part {
            Component::Normal(name) => Ok(name),
            _ => Err(Error::refused(format!(
                "{path:?} is not a relative path inside the repository"
            ))),
        })
        .collect()
}

fn link_or_copy(source: &Path, target: &Path) -> io::Result<()> {
    if let Some(directory) = target.parent() {
        fs::create_dir_all(directory)?;
    }
    if source.is_symlink() {
        return std::os::unix::fs::symlink(fs::read_link(source)?, target);
    }
    match fs::hard_link(source, target) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            fs::copy(source, target).map(drop)
        }
        linked => linked,
    }
}
