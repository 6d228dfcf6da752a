//! A command can make a repository, and a fetch can write those in `deps`. No diff shows that, and the person's Git would
//! run their hooks and the programs in their settings. So a repository that gained any is put out of Git's reach.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

use aiex_project::{Root, Walk, WalkFilter, WorkspacePath, walk};
use aiex_verify::obstacles::HostMachine as _;

use super::{
    Executor,
    built_directories::{BuiltDirectories, DIRECTORIES_MAX},
    commands::is_in_tmp_dir,
};
use crate::git_setup::GitSetup;

pub(super) const NOT_SEARCHED: &str =
    "the project has too many files to search it for new Git hooks";
pub(super) const DISABLED: &str = ".git-disabled";
/// Code may write the repositories in these, also those that were there before.
const BUILT: [&str; 2] = ["_build", "node_modules"];

/// By each `.git`, the files that say what it runs, with their change times.
type Stamps = BTreeMap<PathBuf, BTreeSet<(PathBuf, i64, i64)>>;

/// The repositories of a project, as they were before its code ran.
pub(super) struct InnerRepositories {
    top: PathBuf,
    variables: BTreeMap<String, String>,
    built: BuiltDirectories,
    /// False under Landlock, which keeps only the project's own `.git` read-only.
    are_read_only: bool,
    /// `None` when not all directories could be searched.
    before: Option<SeenRepositories>,
}

struct SeenRepositories {
    stamps: Stamps,
    /// False when those in [`BUILT`] are missing.
    has_built: bool,
}

/// The one walk for repositories and for agents' settings. `None` when not all directories could be searched.
pub(super) fn search(project: &Root) -> Option<Walk> {
    let filter = WalkFilter::AllBut(&["_build", "node_modules", ".git"]);
    walk(project, &WorkspacePath::root(), filter)
        .ok()
        .filter(|found| !found.truncated)
}

impl InnerRepositories {
    /// `None` where the code runs with the person's rights anyway, or no person's Git is used.
    pub(super) fn of(tools: &Executor, found: Option<&Walk>) -> Option<Self> {
        if tools.config.policy.worker.is_some() || tools.has_network() {
            return None;
        }
        let top = &tools.config.project_root;
        let built = tools.memory().built_directories.clone();
        Some(Self {
            before: found.map(|found| repositories(top, found, &built)),
            built,
            are_read_only: tools.sandbox().can_cover_mounts(),
            top: top.clone(),
            variables: tools.config.variables.clone(),
        })
    }

    /// Gives a remark on each. The changes of a repository that was read-only to the code are the person's. Where either
    /// may have written one, `may_have_written` gets its `.git` from the project's top.
    pub(super) fn disable_planted(
        &self,
        found: Option<&Walk>,
        has_fetched: bool,
        mut may_have_written: impl FnMut(&Path) -> bool,
    ) -> Vec<String> {
        let Some((before, found)) = self.before.as_ref().zip(found) else {
            return vec![NOT_SEARCHED.to_owned()];
        };
        let after = repositories(&self.top, found, &self.built);
        let has_built = before.has_built && after.has_built;
        let mut remarks = Vec::new();
        if !has_built {
            remarks.push(format!(
                "_build and node_modules have more than {DIRECTORIES_MAX} directories, so they were not searched for new Git hooks"
            ));
        }
        for (git, stamps) in after.stamps {
            let shown = git.strip_prefix(&self.top).unwrap_or(&git);
            let is_built = shown
                .iter()
                .any(|name| BUILT.iter().any(|built| name == *built));
            let was_writable = is_built
                || is_in_tmp_dir(&self.top, &git)
                || has_fetched && shown.starts_with("deps");
            let is_written = match before.stamps.get(&git) {
                None => (has_built || !is_built) && may_have_written(shown),
                Some(then) if *then == stamps => false,
                Some(_) if was_writable => true,
                Some(_) => {
                    !self.are_read_only && shown != Path::new(".git") && may_have_written(shown)
                }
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
        let directories = aiex_project::git::git_directories(git.parent()?, None);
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

        // The sandbox lends the objects that the project's repository borrows, so its code must not choose them.
        let borrows = git == root.join(".git")
            && !aiex_project::git::borrowed_objects(&directories).is_empty();
        let programs = hooks
            .chain(borrows.then_some("objects/info/alternates"))
            .chain(setup.programs_of_repository())
            .chain(setup.redirections_of_repository());
        Some(Vec::from_iter(programs).join(", ")).filter(|it| !it.is_empty())
    }
}

fn repositories(top: &Path, found: &Walk, built: &BuiltDirectories) -> SeenRepositories {
    let (plain, tops): (Vec<_>, Vec<_>) = found
        .left_out
        .iter()
        .map(|path| top.join(path.as_str()))
        .partition(|path| path.ends_with(".git"));
    let in_built = built.repositories(tops);
    let has_built = in_built.is_some();
    let all = plain.into_iter().chain(in_built.into_iter().flatten());
    let with_stamps = all.map(|git| {
        let hooks = git.join("hooks").read_dir().into_iter().flatten().flatten();
        let settings = ["config", "config.worktree", "commondir"].map(|name| git.join(name));
        // a file or link in its place says where the repository is
        let is_directory = git.symlink_metadata().is_ok_and(|found| found.is_dir());
        let pointer = (!is_directory).then(|| git.clone());
        let files = hooks.map(|hook| hook.path()).chain(settings).chain(pointer);
        let stamps = files.filter_map(|path| {
            let found = path.symlink_metadata().ok()?;
            Some((path, found.ctime(), found.ctime_nsec()))
        });
        let stamps = stamps.collect();
        (git, stamps)
    });
    SeenRepositories {
        stamps: with_stamps.collect(),
        has_built,
    }
}
