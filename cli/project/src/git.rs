//! The door to Git: its directories, its state, the changes in a work tree, and the bases of verdicts.
//!
//! Everything here only reads. The questions are shell scripts, and the caller's [`ScriptRunner`] decides where they run.
//! The program runs them in the sandbox, and tests run them with plain Git.

mod changes;
mod commit_base;
mod directories;
mod events;
mod lfs;
pub mod query;
#[cfg(test)]
mod tests;
mod tips;
mod unmerged_commits;
mod watch;

pub use changes::{BaseCommit, ChangeScope, ChangedTexts, changed_texts, partly_staged};
pub use commit_base::{CommitBase, base_of_commit};
pub use directories::{borrowed_objects, git_directories, main_checkout, other_worktrees};
pub use events::GitState;
pub use tips::GitTips;
pub use unmerged_commits::UnmergedCommits;
pub use watch::GitWatch;

use crate::{ProjectError, ScratchDirectory};

/// Runs the scripts that ask Git about one repository.
pub trait ScriptRunner {
    type Error: From<ProjectError>;

    /// Runs a script with `sh` in the project's root, and with the environment of [`query::variables`].
    ///
    /// The script's first argument is a new directory for its results, which is returned. The `arguments` follow it.
    ///
    /// # Errors
    /// Fails if the script cannot be started or does not succeed.
    fn run_script(
        &self,
        script: &str,
        arguments: Vec<String>,
    ) -> Result<ScratchDirectory, Self::Error>;
}
