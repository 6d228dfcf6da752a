//! Turns directories into commits. The same plan always gives the same commit id.

use crate::git::{ScratchGit, text};
use crate::tree::ListedTree;
use crate::{Error, ForgeRepository, ci_files, lfs};
use std::path::{Path, PathBuf};

const DEFAULT_NAME: &str = "Aiex";
const DEFAULT_EMAIL: &str = "noreply@aiex.invalid";

/// One state of the project.
#[derive(Debug, Clone)]
pub struct TreeCommit {
    /// All the project's files; `.gitignore` does not apply. Untrusted, but nothing may write to it meanwhile.
    pub directory: PathBuf,
    /// Relative files or directories that stay as in the parent commit, as submodules do.
    pub left_out: Vec<PathBuf>,
    pub message: String,
}

/// The commits of a branch.
#[derive(Debug, Clone)]
pub struct BranchPlan {
    pub base_commit: String,
    /// The project's place in the repository, or `""`.
    pub subdirectory: String,
    /// In order. One that changes nothing is skipped.
    pub commits: Vec<TreeCommit>,
    /// A name, an email address, or `Name <address>`.
    pub author: String,
    pub at_unix_s: i64,
    pub allows_ci_changes: bool,
}

impl ForgeRepository {
    /// Makes the plan's commits in `git_dir` and gives the last, or `None` if the last changes nothing.
    ///
    /// # Errors
    /// Needs approval if CI files differ from the base. Refuses if the last commit changes Git LFS files.
    pub fn commit(&self, git_dir: &Path, plan: &BranchPlan) -> Result<Option<String>, Error> {
        let git = ScratchGit::open(self, git_dir)?;
        let base = git.fetch(&plan.base_commit)?;
        let mut head = base.clone();
        let mut previous = None;
        let mut changed = false;
        for (index, wanted) in plan.commits.iter().enumerate() {
            let files = ListedTree::read(&git, &head, &plan.subdirectory, wanted)?;
            let (tree, lfs_paths) = files.write(&git)?;
            if index + 1 == plan.commits.len() {
                lfs::check_unchanged(&git, lfs_paths, &files, previous.as_ref())?;
            }
            changed = tree != text(&git.local(&["rev-parse", &format!("{head}^{{tree}}")])?);
            if changed {
                head = commit_tree(&git, plan, &tree, &head, &wanted.message)?;
            }
            previous = Some(files);
        }
        if changed && !plan.allows_ci_changes {
            ci_files::check_unchanged(&git, &base, &head)?;
        }
        Ok(changed.then_some(head))
    }
}

fn commit_tree(
    git: &ScratchGit,
    plan: &BranchPlan,
    tree: &str,
    parent: &str,
    message: &str,
) -> Result<String, Error> {
    let author = plan.author.replace(char::is_control, " ");
    let email = author
        .split([' ', '<', '>'])
        .rfind(|word| word.contains('@'));
    let name = author
        .split(['<', '@'])
        .next()
        .filter(|name| name.contains(char::is_alphanumeric));
    let date = format!("@{} +0000", plan.at_unix_s.max(0));
    let mut command = git.command(&["commit-tree", "-p", parent, tree]);
    command.envs([
        ("GIT_AUTHOR_NAME", name.unwrap_or(DEFAULT_NAME)),
        ("GIT_AUTHOR_EMAIL", email.unwrap_or(DEFAULT_EMAIL)),
        ("GIT_AUTHOR_DATE", &date),
        ("GIT_COMMITTER_NAME", DEFAULT_NAME),
        ("GIT_COMMITTER_EMAIL", DEFAULT_EMAIL),
        ("GIT_COMMITTER_DATE", &date),
    ]);
    let message = format!("{}\n", message.replace('\0', "").trim());
    Ok(text(&git.run(&mut command, message.as_bytes())?))
}
