//! Turns directories into commits. The same plan always gives the same commit id.

use crate::git::{ScratchGit, text};
use crate::{Error, ForgeRepository, ci_files, tree};
use aiex_contract::background::SenderCheckout;
use std::path::{Path, PathBuf};

const DEFAULT_NAME: &str = "Aiex";
const DEFAULT_EMAIL: &str = "noreply@aiex.invalid";

/// One state of the project.
#[derive(Debug, Clone)]
pub struct TreeCommit {
    /// All the project's files. Untrusted, but nothing may write to it meanwhile.
    pub directory: PathBuf,
    /// Relative files or directories that stay as in the parent commit.
    pub left_out: Vec<PathBuf>,
    pub message: String,
}

/// The commits of a branch.
#[derive(Debug, Clone)]
pub struct BranchPlan {
    pub base_commit: String,
    /// The project's place in the repository, or `""`.
    pub subdirectory: String,
    /// `None` from a sender before 0.4.0.
    pub checkout: Option<SenderCheckout>,
    /// The files before the task. They get a commit only if they hold uncommitted work.
    pub sent: TreeCommit,
    pub done: TreeCommit,
    /// A name, an email address, or `Name <address>`.
    pub author: String,
    pub committer: String,
    pub at_unix_s: i64,
    pub allows_ci_changes: bool,
}

/// What a plan came to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Committed {
    /// `None` if the task changed nothing.
    pub head: Option<String>,
    /// The commit of its files in any case.
    pub own: String,
    /// New files of the task that are in no commit, because Git ignores them.
    pub ignored: Vec<PathBuf>,
}

impl ForgeRepository {
    /// Fetches the base, and makes the plan's commits in `git_dir`.
    ///
    /// # Errors
    /// Needs approval if CI files differ from the base. Refuses a change that cannot be stored as the sender's Git would.
    pub fn commit(&self, git_dir: &Path, plan: &BranchPlan) -> Result<Committed, Error> {
        let base = ScratchGit::open(self, git_dir)?.fetch(&plan.base_commit)?;
        self.commit_on(git_dir, &base, plan)
    }

    /// The same on a base that `git_dir` has already.
    pub fn commit_on(
        &self,
        git_dir: &Path,
        base: &str,
        plan: &BranchPlan,
    ) -> Result<Committed, Error> {
        let git = ScratchGit::open(self, git_dir)?;
        let ([sent, done], ignored) = tree::write(&git, base, plan)?;

        let mut head = base.to_owned();
        if sent != git.tree_of(base)? {
            head = commit_tree(&git, plan, &sent, &[&head], &plan.sent.message)?;
        }
        if done == sent {
            return Ok(Committed {
                head: None,
                own: head,
                ignored,
            });
        }
        head = commit_tree(&git, plan, &done, &[&head], &plan.done.message)?;
        if !plan.allows_ci_changes {
            ci_files::check_unchanged(&git, base, &head)?;
        }
        Ok(Committed {
            head: Some(head.clone()),
            own: head,
            ignored,
        })
    }
}

pub(crate) fn commit_tree(
    git: &ScratchGit,
    plan: &BranchPlan,
    tree: &str,
    parents: &[&str],
    message: &str,
) -> Result<String, Error> {
    let ([name, email], [committer, committer_email]) =
        (identity(&plan.author), identity(&plan.committer));
    let date = format!("@{} +0000", plan.at_unix_s.max(0));
    let mut command = git.command(&["commit-tree", tree]);
    command.args(parents.iter().flat_map(|it| ["-p", *it]));
    command.envs([
        ("GIT_AUTHOR_NAME", &name),
        ("GIT_AUTHOR_EMAIL", &email),
        ("GIT_AUTHOR_DATE", &date),
        ("GIT_COMMITTER_NAME", &committer),
        ("GIT_COMMITTER_EMAIL", &committer_email),
        ("GIT_COMMITTER_DATE", &date),
    ]);
    let message = format!("{}\n", message.replace('\0', "").trim());
    Ok(text(&git.run(&mut command, message.as_bytes())?))
}

fn identity(given: &str) -> [String; 2] {
    let given = given.replace(char::is_control, " ");
    let email = given
        .split([' ', '<', '>'])
        .rfind(|word| word.contains('@'));
    let name = given
        .split(['<', '@'])
        .next()
        .filter(|name| name.contains(char::is_alphanumeric));
    [name.unwrap_or(DEFAULT_NAME), email.unwrap_or(DEFAULT_EMAIL)].map(str::to_owned)
}
