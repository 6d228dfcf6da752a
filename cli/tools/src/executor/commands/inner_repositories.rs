//! A command can make a repository, and a fetch can write those in `deps`. No diff shows that, and the person's Git would
//! run their hooks and the programs in their settings. So a repository that gained any is put out of Git's reach.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use super::super::Executor;
use crate::{
    git_setup::GitSetup,
    path::WorkspacePath,
    walk::{WalkFilter, walk},
};

const DISABLED: &str = ".git-disabled";

/// By each `.git`, the files that say what it runs, with their change times.
pub(super) struct InnerRepositories(BTreeMap<PathBuf, BTreeSet<(PathBuf, i64, i64)>>);

impl Executor {
    /// `None` when not all directories could be searched.
    pub(super) fn inner_repositories(&self) -> Option<InnerRepositories> {
        let found = walk(
            self.workspace.project(),
            &WorkspacePath::root(),
            WalkFilter::AllBut(&["_build", "node_modules", ".git"]),
        )
        .ok()
        .filter(|it| !it.truncated)?;
        let all = found
            .protected
            .iter()
            .map(|it| self.config.project_root.join(it.as_str()))
            .filter(|it| it.ends_with(".git"));
        Some(InnerRepositories(
            all.map(|git| {
                let hooks = git
                    .join("hooks")
                    .read_dir()
                    .into_iter()
                    .flatten()
                    .flatten()
                    .map(|it| it.path());
                let files =
                    hooks.chain(["config", "config.worktree", "commondir"].map(|it| git.join(it)));
                let stamps = files
                    .filter_map(|path| {
                        path.symlink_metadata()
                            .ok()
                            .map(|it| (path, it.ctime(), it.ctime_nsec()))
                    })
                    .collect();
                (git, stamps)
            })
            .collect(),
        ))
    }

    /// Other repositories were read-only to the command, so their changes are the person's. Gives a remark on each;
    /// `None` when not all directories could be searched.
    pub(super) fn disable_planted(
        &self,
        before: &InnerRepositories,
        has_fetched: bool,
    ) -> Option<Vec<String>> {
        let root = &self.config.project_root;
        let after = self.inner_repositories()?;
        let mut remarks = Vec::new();
        for (git, stamps) in after.0 {
            let is_written = before.0.get(&git).is_none_or(|then| {
                has_fetched && git.starts_with(root.join("deps")) && *then != stamps
            });
            let Some(programs) = is_written.then(|| self.programs_of(&git)).flatten() else {
                continue;
            };
            let name = (0..100)
                .map(|it| git.with_file_name(format!("{DISABLED}{}", "_".repeat(it))))
                .find(|it| it.symlink_metadata().is_err())
                .unwrap_or_default();
            let done = fs::rename(&git, name).map_or_else(
                |error| format!("do not run Git there; renaming it failed: {error}"),
                |()| format!("it was renamed to {DISABLED}"),
            );
            remarks.push(format!(
                "{} was written while this ran, and Git would run its {programs}; {done}",
                git.strip_prefix(root).unwrap_or(&git).display()
            ));
        }
        Some(remarks)
    }

    fn programs_of(&self, git: &Path) -> Option<String> {
        let root = &self.config.project_root;
        let directories = crate::git_directory::git_directories(git.parent()?, None);
        // a worktree or a submodule that the person has added meanwhile
        if !git.is_dir()
            && git != root.join(".git")
            && directories
                .iter()
                .any(|it| it.starts_with(root.join(".git")))
        {
            return None;
        }
        let setup = GitSetup::read(root, &[git.to_owned()], &self.config.variables)?;
        let hooks = setup
            .hooks(&["any"])
            .into_iter()
            .filter(|it| it.1.starts_with(root))
            .map(|it| it.0);
        Some(Vec::from_iter(hooks.chain(setup.programs_of_repository())).join(", "))
            .filter(|it| !it.is_empty())
    }
}
