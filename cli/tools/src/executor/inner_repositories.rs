//! A command can make a repository, and a fetch can write those in `deps`. No diff shows that, and the person's Git would
//! run their hooks and the programs in their settings. So a repository that gained any is put out of Git's reach.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use aiex_verification::obstacles::HostMachine as _;

use super::Executor;
use crate::{
    Root,
    git_setup::GitSetup,
    path::WorkspacePath,
    walk::{WalkFilter, walk},
};

pub(super) const NOT_SEARCHED: &str =
    "the project has too many files to search it for new Git hooks";
pub(super) const DISABLED: &str = ".git-disabled";

/// By each `.git`, the files that say what it runs, with their change times.
type Stamps = BTreeMap<PathBuf, BTreeSet<(PathBuf, i64, i64)>>;

/// The repositories of a project, as they were before its code ran.
pub(super) struct InnerRepositories {
    project: Root,
    top: PathBuf,
    variables: BTreeMap<String, String>,
    /// `None` when not all directories could be searched.
    before: Option<Stamps>,
}

impl InnerRepositories {
    /// `None` where the code runs with the person's rights anyway, or no person's Git is used.
    pub(super) fn of(tools: &Executor) -> Option<Self> {
        if tools.config.policy.worker.is_some() || tools.has_network() {
            return None;
        }
        let (project, top) = (tools.workspace.project(), &tools.config.project_root);
        Some(Self {
            before: stamps(project, top),
            project: project.clone(),
            top: top.clone(),
            variables: tools.config.variables.clone(),
        })
    }

    /// Gives a remark on each. The earlier repositories were read-only to the code, so their changes are the person's;
    /// of a new one, `may_have_written` gets the `.git` from the project's top.
    pub(super) fn disable_planted(
        &self,
        has_fetched: bool,
        mut may_have_written: impl FnMut(&Path) -> bool,
    ) -> Vec<String> {
        let Some((before, after)) = self.before.as_ref().zip(stamps(&self.project, &self.top))
        else {
            return vec![NOT_SEARCHED.to_owned()];
        };
        let mut remarks = Vec::new();
        for (git, stamps) in after {
            let shown = git.strip_prefix(&self.top).unwrap_or(&git);
            let is_written = match before.get(&git) {
                None => may_have_written(shown),
                Some(then) => has_fetched && shown.starts_with("deps") && *then != stamps,
            };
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
                shown.display()
            ));
        }
        remarks
    }

    fn programs_of(&self, git: &Path) -> Option<String> {
        let root = &self.top;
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
        let setup = GitSetup::read(root, &[git.to_owned()], &self.variables)?;
        let hooks = setup
            .hooks(&["any"])
            .into_iter()
            .filter(|it| it.1.starts_with(root))
            .map(|it| it.0);
        let programs = hooks
            .chain(setup.programs_of_repository())
            .chain(setup.redirections_of_repository());
        Some(Vec::from_iter(programs).join(", ")).filter(|it| !it.is_empty())
    }
}

fn stamps(project: &Root, top: &Path) -> Option<Stamps> {
    let filter = WalkFilter::AllBut(&["_build", "node_modules", ".git"]);
    let found = walk(project, &WorkspacePath::root(), filter)
        .ok()
        .filter(|found| !found.truncated)?;
    let repositories = found
        .protected
        .iter()
        .map(|path| top.join(path.as_str()))
        .filter(|path| path.ends_with(".git"));
    let with_stamps = repositories.map(|git| {
        let hooks = git.join("hooks").read_dir().into_iter().flatten().flatten();
        let settings = ["config", "config.worktree", "commondir"].map(|name| git.join(name));
        let files = hooks.map(|hook| hook.path()).chain(settings);
        let stamps = files.filter_map(|path| {
            let found = path.symlink_metadata().ok()?;
            Some((path, found.ctime(), found.ctime_nsec()))
        });
        let stamps = stamps.collect();
        (git, stamps)
    });
    Some(with_stamps.collect())
}
