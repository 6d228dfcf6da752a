//! What differs between a commit and the working tree, with whole texts: for a review.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use aiex_checkpoints::Blob;
use aiex_project::{ProjectError, WorkspacePath};
use aiex_sandbox::{Access, Mount};

use super::{
    exchange::Exchange,
    read_git::{ProjectGit, output_of},
};
use crate::{FileChange, UnmergedCommits, error::Result};

const SCRIPT: &str = include_str!("git_changes.sh");
const STAGED: &str = r#"names() { git diff -z --name-only --no-renames --relative --ignore-submodules=all "$@"; }
names --cached >"$1/staged" && names >"$1/unstaged""#;

const VERSIONS_MAX: usize = 400;

/// The part of the work tree in which changes are looked for.
pub(super) struct ChangeScope {
    pub(super) directory: PathBuf,
    /// These paths are relative to the directory.
    pub(super) left_out: Vec<String>,
}

/// The commit that the work tree is compared with.
#[derive(Clone, Copy)]
pub(super) enum BaseCommit<'c> {
    /// The commit at which `HEAD` parted from this revision.
    PartedFrom(&'c str),
    Exactly(&'c str),
}

impl ProjectGit<'_> {
    /// # Errors
    /// Without a repository or a sandbox.
    pub fn unmerged_commits(&self) -> Result<UnmergedCommits> {
        let (finished, exchange) = self.run_git_script(
            self.git_job()?,
            include_str!("git_branch.sh"),
            vec![VERSIONS_MAX.to_string()],
        )?;
        output_of(finished)?;
        let [base, open, versions] =
            ["base", "open", "versions"].map(|it| exchange.text(it).unwrap_or_default());
        let (base, branch) = base
            .split_once(' ')
            .map(|it| (it.0.to_owned(), it.1.to_owned()))
            .unzip();
        let mut all = UnmergedCommits {
            base,
            branch: branch.unwrap_or_default(),
            open_branches: open.lines().map(str::to_owned).collect(),
            ..Default::default()
        };
        // Git counts bytes, and a version need not be UTF-8
        let texts = match exchange.blob("texts") {
            Some(Blob::File { bytes, .. }) => bytes,
            Some(Blob::Link(_)) | None => Vec::new(),
        };
        let mut rest = texts.as_slice();
        for (_, path) in versions.lines().filter_map(|it| it.split_once('\t')) {
            let Some((text, more)) = first_object(rest) else {
                all.lacking_versions.insert(path.to_owned());
                continue;
            };
            all.versions
                .entry(path.to_owned())
                .or_default()
                .push(String::from_utf8_lossy(text).into_owned());
            rest = more;
        }
        Ok(all)
    }

    /// Gives the changes since `HEAD` parted from `base`, untracked files included, and the paths of those that are no text
    /// or have the same text. Reads only the paths that are wanted.
    ///
    /// # Errors
    /// Without a repository or a sandbox, and what Git says of `base`.
    pub fn changes_since(
        &self,
        base: &str,
        mut is_wanted: impl FnMut(&str) -> bool,
    ) -> Result<(Vec<FileChange>, Vec<String>)> {
        let exchange = self.export_changed(
            &self.scope_of(&self.tools.config.project_root),
            "",
            BaseCommit::PartedFrom(base),
        )?;
        let lists = ["new", "old", "removed"].map(|it| exchange.text(it).unwrap_or_default());
        let [new, old, removed] = lists
            .each_ref()
            .map(|it| BTreeSet::from_iter(it.split_terminator('\0')));
        let prefix = exchange.text("prefix").unwrap_or_default();
        let (mut changes, mut others) = (Vec::new(), Vec::new());
        for path in old.union(&new).copied().filter(|it| is_wanted(it)) {
            let before = exchange.text(&format!("before/{}{path}", prefix.trim_end_matches('\n')));
            let is_text = before
                .as_ref()
                .map_or(!old.contains(path), |it| !it.contains('\0'));
            let after = WorkspacePath::parse(path)
                .and_then(|it| self.tools.workspace.project().read_text(&it));
            let after = match after {
                // it may still be there, ignored
                _ if is_text && removed.contains(path) && !new.contains(path) => None,
                Ok(file) if is_text => Some(file.content),
                Err(ProjectError::Missing { .. }) if is_text => None,
                _ => {
                    others.push(path.to_owned());
                    continue;
                }
            };
            let path = path.to_owned();
            if before == after {
                others.extend((after.is_some() && !removed.contains(&*path)).then_some(path));
            } else {
                changes.push(FileChange {
                    path,
                    before,
                    after,
                });
            }
        }
        Ok((changes, others))
    }

    /// Runs `git_changes.sh` in the scope's directory, or in one of its submodules if `submodule` is not empty.
    pub(super) fn export_changed(
        &self,
        scope: &ChangeScope,
        submodule: &str,
        base: BaseCommit<'_>,
    ) -> Result<Exchange> {
        let (kind, revision) = match base {
            BaseCommit::PartedFrom(revision) => ("parted", revision),
            BaseCommit::Exactly(commit) => ("exact", commit),
        };
        let directory = scope.directory.display().to_string();
        let mut words = Vec::from([&*directory, submodule, kind, revision, "."].map(str::to_owned));

        let left_out = scope
            .left_out
            .iter()
            .filter_map(|path| path.strip_prefix(submodule));
        words.extend(left_out.map(|path| format!(":(exclude,literal){path}")));

        // Only our own script runs in this job, and it reports nothing about ignored files.
        let mut job = self.personal_git()?.job;
        job.mounts
            .insert(0, Mount::same(&scope.directory, Access::Read));

        let (finished, exchange) = self.run_git_script(job, SCRIPT, words)?;
        output_of(finished)?;
        Ok(exchange)
    }

    /// Returns the scope for all that lies in a directory, except for Aiex's own files.
    pub(super) fn scope_of(&self, directory: &Path) -> ChangeScope {
        let own = self
            .tools
            .config
            .policy
            .hidden
            .iter()
            .flat_map(std::fs::canonicalize);
        let inside =
            own.filter_map(|own| Some(own.strip_prefix(directory).ok()?.to_str()?.to_owned()));

        ChangeScope {
            directory: directory.to_owned(),
            left_out: inside.filter(|path| !path.is_empty()).collect(),
        }
    }

    /// The files whose staged change is not what the working tree has.
    ///
    /// # Errors
    /// Without a repository or a sandbox.
    pub fn partly_staged(&self) -> Result<Vec<String>> {
        let (finished, exchange) =
            self.run_git_script(self.personal_git()?.job, STAGED, Vec::new())?;
        output_of(finished)?;
        let lists = ["staged", "unstaged"].map(|it| exchange.text(it).unwrap_or_default());
        let [staged, unstaged] = lists
            .each_ref()
            .map(|it| BTreeSet::from_iter(it.split_terminator('\0')));
        Ok(staged
            .intersection(&unstaged)
            .map(|it| (*it).to_owned())
            .collect())
    }
}

/// Splits the output of `git cat-file --batch='%(objectsize)'` after its first object, if that is whole.
fn first_object(batch: &[u8]) -> Option<(&[u8], &[u8])> {
    let batch = batch.trim_ascii_start();
    let line_end = batch.iter().position(|byte| *byte == b'\n')?;
    let size: usize = str::from_utf8(&batch[..line_end]).ok()?.parse().ok()?;
    batch[line_end + 1..].split_at_checked(size)
}
