//! Keeps the dependencies that a command replaces, under the lock of the base. Without them the base could not run.

use std::{collections::BTreeMap, fs, path::PathBuf};

use aiex_checkpoints::{Blob, Overlay};
use aiex_project::{WorkspacePath, digest::parts_hash, file_copy::copy_tree, listing::names};

use super::super::{Executor, create_private};
use crate::{Error, Result, build_seed::fetched_versions};

/// Copies of `deps` that are kept; the oldest goes first.
const COPIES_MAX: usize = 3;

/// In the state directory.
pub(super) struct ReplacedDependencies<'r> {
    pub(super) tools: &'r Executor,
}

/// A copy from before a command that fetches.
pub(super) struct DependenciesBefore {
    copy: PathBuf,
    original: PathBuf,
    versions: BTreeMap<String, String>,
    project: WorkspacePath,
}

impl ReplacedDependencies<'_> {
    /// A failure costs only the base, which the verdict then says.
    pub(super) fn keep<'p>(
        &self,
        projects: impl Iterator<Item = &'p WorkspacePath>,
    ) -> Vec<DependenciesBefore> {
        let base = self.tools.base();
        let keep_one = |project: &WorkspacePath| {
            let of_base = base
                .without_work
                .first()
                .and_then(|tree| self.place_for(project, tree));
            let copy = of_base
                .or_else(|| self.present_place(project))
                .filter(|copy| !copy.exists())?;
            let place = self
                .tools
                .dependencies(project)
                .filter(|place| *place == project.child("deps"))?;
            self.copy(&place, &copy)
                .inspect_err(
                    |error| tracing::warn!(%error, "could not keep the present dependencies"),
                )
                .ok()?;
            let original = self.tools.config.project_root.join(place.as_str());
            Some(DependenciesBefore {
                versions: fetched_versions(&original),
                copy,
                original,
                project: project.clone(),
            })
        };
        projects.filter_map(keep_one).collect()
    }

    /// After the command: drops the copies that no base needs.
    pub(super) fn settle(&self, kept: Vec<DependenciesBefore>) {
        for before in kept {
            let now = fetched_versions(&before.original);
            let is_none_replaced = before
                .versions
                .iter()
                .all(|(name, version)| now.get(name) == Some(version));
            if is_none_replaced
                || self.present_place(&before.project).as_ref() == Some(&before.copy)
            {
                fs::remove_dir_all(before.copy).ok();
            }
        }
        let mut copies = Vec::from_iter(
            names(&self.directory())
                .iter()
                .map(|name| self.directory().join(name)),
        );
        copies.sort_by_key(|copy| copy.metadata().and_then(|found| found.modified()).ok());
        for copy in copies.iter().rev().skip(COPIES_MAX) {
            fs::remove_dir_all(copy).ok();
        }
    }

    /// The projects that have another lock in this tree, each with the dependencies that were kept for it.
    pub(super) fn of_tree(&self, tree: &Overlay) -> Vec<(WorkspacePath, PathBuf)> {
        let kept = |path: &String| {
            let (project, _) = WorkspacePath::parse(path)
                .ok()?
                .split_last()
                .filter(|(_, name)| *name == "mix.lock")?;
            let copy = self
                .place_for(&project, tree)
                .filter(|copy| copy.is_dir())?;
            Some((project, copy))
        };
        tree.keys().filter_map(kept).collect()
    }

    fn copy(&self, place: &WorkspacePath, copy: &std::path::Path) -> Result<()> {
        let failed = |error| Error::io("copying the dependencies", error);
        create_private(&self.directory())?;
        let staging = tempfile::tempdir_in(self.directory()).map_err(failed)?;
        let staged = staging.path().join("deps");
        copy_tree(
            self.tools.workspace.project(),
            place,
            &staged,
            &|_, link| link,
            &mut 0,
        )?;
        fs::rename(staged, copy).map_err(failed)
    }

    fn place_for(&self, project: &WorkspacePath, tree: &Overlay) -> Option<PathBuf> {
        let lock = tree
            .get(project.child("mix.lock").as_str())?
            .as_ref()
            .and_then(Blob::text)?;
        Some(self.place(project, lock))
    }

    fn present_place(&self, project: &WorkspacePath) -> Option<PathBuf> {
        let lock = self
            .tools
            .workspace
            .project()
            .read_text(&project.child("mix.lock"))
            .ok()?;
        Some(self.place(project, &lock.content))
    }

    fn place(&self, project: &WorkspacePath, lock: &str) -> PathBuf {
        self.directory().join(parts_hash(&[project.as_str(), lock]))
    }

    fn directory(&self) -> PathBuf {
        self.tools.config.state_dir.join("replaced-dependencies")
    }
}
