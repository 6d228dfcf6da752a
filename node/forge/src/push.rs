//! Pushes a branch without overwriting anyone else's commits.

use crate::git::{ScratchGit, check_object_id, listed};
use crate::{Error, ForgeRepository};
use std::path::Path;

impl ForgeRepository {
    /// Points `branch` at a commit that [`Self::commit`] made in the same `git_dir`.
    ///
    /// # Errors
    /// Refuses if the branch is at another commit that is not in `replaceable`.
    pub fn push(
        &self,
        git_dir: &Path,
        commit: &str,
        branch: &str,
        replaceable: &[String],
    ) -> Result<(), Error> {
        check_object_id(commit)?;
        let git = ScratchGit::open(self, git_dir)?;
        let name = format!("refs/heads/{branch}");
        git.local(&["check-ref-format", "--branch", branch])
            .map_err(|_| Error::refused(format!("{branch:?} is not a valid branch name")))?;
        let remote_commit = || {
            let listing = git.remote("read", &["ls-remote", "--heads"], &[&name])?;
            Ok::<_, Error>(listed(&listing, &name).unwrap_or_default().to_owned())
        };
        let current = remote_commit()?;
        if current == commit {
            return Ok(());
        }
        if !current.is_empty() && !replaceable.contains(&current) {
            let message = format!(
                "branch {branch} of {} is at commit {current}, which this session did not push",
                self.url
            );
            return Err(Error::refused(message).with_remedy("rename or delete that branch"));
        }
        let lease = format!("--force-with-lease={name}:{current}");
        match git.remote(
            &format!("push {branch} to"),
            &["push", "--quiet", &lease],
            &[&format!("{commit}:{name}")],
        ) {
            // The response may be lost, or an earlier attempt may have finished meanwhile.
            Err(error) if !remote_commit().is_ok_and(|now| now == commit) => Err(error),
            _ => Ok(()),
        }
    }
}
