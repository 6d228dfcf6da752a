//! Pushes a branch, never by force.

use crate::git::{ScratchGit, check_object_id, listed};
use crate::{Error, ForgeFailure, ForgeRepository};
use std::path::Path;

impl ForgeRepository {
    /// Points `branch` at a commit that was made in the same `git_dir`.
    ///
    /// # Errors
    /// [`ForgeFailure::Moved`] if the branch has a commit that this one lacks.
    pub fn push(&self, git_dir: &Path, commit: &str, branch: &str) -> Result<(), Error> {
        self.push_as(git_dir, commit, branch, "--no-dry-run")
    }

    /// Asks whether the token may push. The forge applies its rules about branches only to a real push.
    pub fn check_push(&self, git_dir: &Path, commit: &str, branch: &str) -> Result<(), Error> {
        self.push_as(git_dir, commit, branch, "--dry-run")
    }

    fn push_as(&self, git_dir: &Path, commit: &str, branch: &str, how: &str) -> Result<(), Error> {
        check_object_id(commit)?;
        let (git, name) = (
            ScratchGit::open(self, git_dir)?,
            format!("refs/heads/{branch}"),
        );
        git.local(&["check-ref-format", "--branch", branch])
            .map_err(|_| Error::refused(format!("{branch:?} is not a valid branch name")))?;
        let Err(error) = git.remote(
            &format!("push {branch} to"),
            &["push", "--quiet", how],
            &[&format!("{commit}:{name}")],
        ) else {
            return Ok(());
        };
        let listing = git
            .remote("read", &["ls-remote", "--heads"], &[&name])
            .unwrap_or_default();
        let has_moved = listed(&listing, &name).is_some_and(|now| !git.contains(commit, now));
        Err(if has_moved {
            Error {
                kind: ForgeFailure::Moved,
                ..error
            }
        } else {
            error
        })
    }
}
