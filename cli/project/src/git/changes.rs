//! Finds the files that differ between a commit and the work tree.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use aiex_checkpoints::Blob;
use aiex_contract::FileChange;

use super::ScriptRunner;
use crate::{ProjectError, Root, ScratchDirectory, WorkspacePath};

const STAGED: &str = r#"names() { git diff -z --name-only --no-renames --relative --ignore-submodules=all "$@"; }
names --cached >"$1/staged" && names >"$1/unstaged""#;

/// The changes to text files, and the paths of the changed files that are not text or whose text is the same.
pub type ChangedTexts = (Vec<FileChange<String>>, Vec<String>);

/// The part of the work tree in which changes are looked for.
#[derive(Debug, Clone)]
pub struct ChangeScope {
    pub directory: PathBuf,
    /// These paths are relative to the directory.
    left_out: Vec<String>,
    /// Files that are marked assume-unchanged or skip-worktree are compared, too.
    reads_marked_files: bool,
}

/// The commit that the work tree is compared with.
#[derive(Debug, Clone, Copy)]
pub enum BaseCommit<'c> {
    /// The commit at which `HEAD` parted from this revision.
    PartedFrom(&'c str),
    /// This commit, or no files at all if it is `empty`.
    Exactly(&'c str),
}

/// The results of `changes.sh` for one repository.
pub(super) struct Export {
    pub(super) results: ScratchDirectory,
    /// The path of the script's directory from the top of its repository.
    prefix: String,
}

impl ChangeScope {
    /// Returns the scope for a directory without the `left_out` places. All paths must be absolute and free of links.
    pub fn new(directory: &Path, left_out: impl Iterator<Item = PathBuf>) -> Self {
        let relative =
            |place: PathBuf| Some(place.strip_prefix(directory).ok()?.to_str()?.to_owned());

        Self {
            directory: directory.to_owned(),
            reads_marked_files: true,
            left_out: left_out
                .filter_map(relative)
                .filter(|path| !path.is_empty())
                .collect(),
        }
    }
}

impl Export {
    /// Runs the script in the scope's directory, or in one of its submodules if `submodule` is not empty.
    pub(super) fn run<R: ScriptRunner>(
        git: &R,
        scope: &ChangeScope,
        submodule: &str,
        base: BaseCommit<'_>,
    ) -> Result<Self, R::Error> {
        let (kind, revision) = match base {
            BaseCommit::PartedFrom(revision) => ("parted", revision),
            BaseCommit::Exactly(commit) => ("exact", commit),
        };
        let directory = scope.directory.display().to_string();
        let marked = if scope.reads_marked_files {
            "read-marked"
        } else {
            "trust-marks"
        };
        let mut words =
            Vec::from([&*directory, submodule, marked, kind, revision, "."].map(str::to_owned));

        let left_out = scope
            .left_out
            .iter()
            .filter_map(|path| path.strip_prefix(submodule));
        words.extend(left_out.map(|path| format!(":(exclude,literal){path}")));

        let results = git.run_script(include_str!("scripts/changes.sh"), words)?;
        let prefix = results.text("prefix").unwrap_or_default();
        Ok(Self {
            prefix: prefix.trim_end_matches('\n').to_owned(),
            results,
        })
    }

    /// Returns a changed file as the base has it.
    pub(super) fn old_version(&self, path: &str) -> Option<Blob> {
        self.results.blob(&self.old_name(path))
    }

    /// Returns the words after `git` that fetch the old versions, if a partial clone lacks some of them.
    pub(super) fn fetching_words(&self) -> Option<String> {
        Some(format!("diff --stat {}", self.results.text("lacking")?))
    }

    fn old_name(&self, path: &str) -> String {
        format!("before/{}{path}", self.prefix)
    }
}

/// Returns the project's changes since `HEAD` parted from `base`, including its untracked files.
///
/// Only the wanted paths are read.
pub fn changed_texts<R: ScriptRunner>(
    git: &R,
    project: &Root,
    base: &str,
    mut is_wanted: impl FnMut(&str) -> bool,
) -> Result<ChangedTexts, R::Error> {
    // People mark a file to keep their own settings in it, and these texts may be sent to a model.
    let scope = ChangeScope {
        reads_marked_files: false,
        ..ChangeScope::new(project.location(), project.hidden())
    };
    let export = Export::run(git, &scope, "", BaseCommit::PartedFrom(base))?;
    if let Some(words) = export.fetching_words() {
        let command = format!("git {words}");
        return Err(ProjectError::LackingObjects { command }.into());
    }

    let [new, old, removed] =
        ["new", "old", "removed"].map(|list| BTreeSet::from_iter(export.results.names(list)));

    let (mut changes, mut others) = (Vec::new(), Vec::new());
    for path in old.union(&new).filter(|path| is_wanted(path)).cloned() {
        let before = export.results.text(&export.old_name(&path));
        let is_text = before
            .as_ref()
            .map_or(!old.contains(&path), |text| !text.contains('\0'));

        let present = WorkspacePath::parse(&path).and_then(|path| project.read_text(&path));
        let after = match present {
            // A file that Git no longer tracks may still be there as an ignored one.
            _ if is_text && removed.contains(&path) && !new.contains(&path) => None,
            Ok(file) if is_text => Some(file.content),
            Err(ProjectError::Missing { .. }) if is_text => None,
            _ => {
                others.push(path);
                continue;
            }
        };

        if before != after {
            changes.push(FileChange {
                path,
                before,
                after,
            });
        } else if after.is_some() && !removed.contains(&path) {
            others.push(path);
        }
    }
    Ok((changes, others))
}

/// Returns the project's files whose staged change is not what the work tree has.
pub fn partly_staged<R: ScriptRunner>(git: &R) -> Result<Vec<String>, R::Error> {
    let results = git.run_script(STAGED, Vec::new())?;
    let [staged, unstaged] =
        ["staged", "unstaged"].map(|list| BTreeSet::from_iter(results.names(list)));

    Ok(staged.intersection(&unstaged).cloned().collect())
}
