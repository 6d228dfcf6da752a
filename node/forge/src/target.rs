//! Merges a pull request's target into a commit of its branch. The merge is made again at each step, until it is pushed.

use crate::git::{ScratchGit, filtered, terminated, text};
use crate::incoming::merge_commits;
use crate::tree::SUBMODULE_MODE;
use crate::{Error, ForgeRepository};
use std::path::{Path, PathBuf};

/// The name of the target's side in conflict markers.
pub(crate) const TARGET: &str = "target";
/// How many commits are fetched, until the two histories have met. Git takes the last for all.
const DEPTHS: [usize; 3] = [crate::history::COMMITS_MAX, 3_000, i32::MAX as usize];

/// The files on which a task's unpublished changes stand.
#[derive(Debug, Clone, Default)]
pub struct Footing {
    /// At the forge. The first parent of the next commit.
    pub commit: String,
    /// The target's commit that the files have.
    pub base: Option<String>,
    /// Git's tree of both, if `commit` does not contain `base`. That is then the second parent.
    pub merged_tree: Option<String>,
    /// A commit with these files.
    pub files: String,
    /// Relative to the repository.
    pub conflicts: Vec<PathBuf>,
    /// Those that no editor can resolve: submodules, and files with a filter.
    pub opaque_conflicts: Vec<PathBuf>,
}

impl Footing {
    pub fn at(commit: &str, base: Option<&str>) -> Self {
        Self {
            commit: commit.to_owned(),
            base: base.map(str::to_owned),
            files: commit.to_owned(),
            ..Self::default()
        }
    }
}

impl ForgeRepository {
    /// `None` if the two have no commit in common.
    pub fn merge_target(
        &self,
        git_dir: &Path,
        commit: &str,
        base: &str,
    ) -> Result<Option<Footing>, Error> {
        let git = ScratchGit::open(self, git_dir)?;
        if commit == base {
            return Ok(Some(Footing::at(commit, Some(base))));
        }
        for depth in DEPTHS {
            git.fetch_to(commit, depth)?;
            git.fetch_to(base, depth)?;
            if git.contains(commit, base) {
                return Ok(Some(Footing::at(commit, Some(base))));
            }
            if git.contains(base, commit) {
                return Ok(Some(Footing::at(base, Some(base))));
            }
            if !is_cut_between(&git, commit, base)? {
                break;
            }
        }
        common_commit(&git, base, &[commit])
            .map(|_| merge(&git, commit, base))
            .transpose()
    }

    /// The newest commit of `tip` that one of the others contains, among those that were fetched.
    pub fn common_commit(
        &self,
        git_dir: &Path,
        tip: &str,
        others: &[&str],
    ) -> Result<Option<String>, Error> {
        Ok(common_commit(
            &ScratchGit::open(self, git_dir)?,
            tip,
            others,
        ))
    }
}

fn common_commit(git: &ScratchGit, tip: &str, others: &[&str]) -> Option<String> {
    let arguments = [&["merge-base", "--end-of-options", tip], others].concat();
    git.local(&arguments).ok().map(|it| text(&it))
}

/// Git would then merge from an older common commit than the newest, or find none.
fn is_cut_between(git: &ScratchGit, one: &str, other: &str) -> Result<bool, Error> {
    let apart = text(&git.local(&["rev-list", "--max-parents=0", &format!("{one}...{other}")])?);
    let cuts = std::fs::read_to_string(git.directory.join("shallow")).unwrap_or_default();
    Ok(apart.lines().any(|it| cuts.contains(it)))
}

fn merge(git: &ScratchGit, commit: &str, base: &str) -> Result<Footing, Error> {
    let (tree, conflicts) = merge_commits(git, [commit, base], TARGET)?;
    // never pushed; with a fixed author and time, the same merge is the same commit
    let mut command = git.command(&["commit-tree", "-p", commit, "-p", base, &tree]);
    for who in ["AUTHOR", "COMMITTER"] {
        for (what, value) in [
            ("NAME", "Aiex"),
            ("EMAIL", "noreply@aiex.invalid"),
            ("DATE", "@0 +0000"),
        ] {
            command.env(format!("GIT_{who}_{what}"), value);
        }
    }
    let files = text(&git.run(&mut command, b"Merge\n")?);
    git.local(&["read-tree", &tree])?;
    let mut opaque_conflicts = Vec::from_iter(filtered(&git.run(
        &mut git.command(&["check-attr", "--cached", "-z", "--stdin", "filter"]),
        &terminated(&conflicts),
    )?));
    for path in &conflicts {
        let entry = git.local(&[
            "--literal-pathspecs",
            "ls-tree",
            commit,
            "--",
            &path.to_string_lossy(),
        ])?;
        if entry.starts_with(SUBMODULE_MODE.as_bytes()) {
            opaque_conflicts.push(path.clone());
        }
    }
    Ok(Footing {
        merged_tree: Some(tree),
        files,
        conflicts,
        opaque_conflicts,
        ..Footing::at(commit, Some(base))
    })
}
