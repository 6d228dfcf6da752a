//! What a command did to the project's sources: texts before and after, so that it can be shown and undone.
//!
//! Ignored files, build output and dependencies are left to the checkpoints, which stay on this machine.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use aiex_contract::{BY_COMMAND_ALONE, DURING_COMMAND, Writers};
use aiex_project::{Root, WalkFilter, WorkspacePath, digest::content_hash, walk};

use super::super::{agent_settings::is_put_aside, inner_repositories::DISABLED};
use crate::{FileChange, access_log::AccessLog};

/// Files and bytes of one snapshot; what is beyond is not compared, and the answer says so.
const FILES_MAX: usize = 20_000;
const BYTES_MAX: usize = 64 << 20;
/// Bytes of changed text in one answer.
const CHANGED_BYTES_MAX: usize = 2 << 20;
/// Files of others that one answer names.
const OF_OTHERS_MAX: usize = 20;

/// Ignored files whose copies are recognised, and the size of each.
const PRIVATE_FILES_MAX: usize = 1_000;
const PRIVATE_BYTES_MAX: u64 = 64 << 10;

/// The sources at one moment.
pub(super) struct Sources {
    texts: BTreeMap<WorkspacePath, String>,
    ignored: BTreeSet<PathBuf>,
    /// Hashes of the ignored files that lie beside sources, such as `.env`.
    private: BTreeSet<String>,
    complete: bool,
    has_git: bool,
}

/// The difference of two moments.
pub(super) struct Effects {
    pub(super) changes: Vec<FileChange>,
    /// For each of the changes: nobody else wrote that file.
    is_alone: Vec<bool>,
    /// Changed meanwhile, and not by the command.
    of_others: Vec<String>,
    /// Copies of ignored files: named, without their text.
    copies: Vec<FileChange>,
    /// Files that the model may not read. They are named, and their text stays on this machine.
    denied: Vec<FileChange>,
    left_out: usize,
    complete: bool,
    made_git: bool,
}

impl Sources {
    /// Reads all sources that are text.
    pub(super) fn take(root: &Root) -> Self {
        let mut snapshot = Self {
            texts: BTreeMap::new(),

            ignored: BTreeSet::new(),
            private: BTreeSet::new(),
            complete: false,
            has_git: root.kind(&WorkspacePath::root().child(".git")).is_ok(),
        };
        let Ok(found) = walk(root, &WorkspacePath::root(), WalkFilter::Sources) else {
            return snapshot;
        };
        snapshot.ignored = found.ignored.iter().map(|it| it.as_str().into()).collect();
        let is_small = |path: &&WorkspacePath| {
            let file = root.location().join(path.as_str()).symlink_metadata();
            file.is_ok_and(|it| it.is_file() && (2..=PRIVATE_BYTES_MAX).contains(&it.len()))
        };
        let small = found
            .ignored
            .iter()
            .filter(is_small)
            .take(PRIVATE_FILES_MAX);
        snapshot.private = small
            .filter_map(|it| Some(root.read_text(it).ok()?.hash))
            .collect();
        let mut bytes = 0;
        for path in &found.files {
            if snapshot.texts.len() >= FILES_MAX || bytes > BYTES_MAX {
                return snapshot;
            }
            // binary, over-large and unreadable files are not what text tools can undo
            if let Ok(file) = root.read_text(path) {
                bytes += file.content.len();
                snapshot.texts.insert(path.clone(), file.content);
            }
        }
        snapshot.complete = !found.truncated;
        snapshot
    }

    /// Compares with the present.
    pub(super) fn compare(mut self, root: &Root) -> Effects {
        let after = Self::take(root);
        let mut effects = Effects {
            changes: Vec::new(),
            is_alone: Vec::new(),
            of_others: Vec::new(),
            copies: Vec::new(),
            denied: Vec::new(),
            left_out: 0,
            complete: self.complete && after.complete,
            made_git: after.has_git && !self.has_git,
        };
        if !effects.complete {
            // a file missing from a cut snapshot was not created or deleted
            return effects;
        }
        let changed = &mut effects.changes;
        for (path, text) in after.texts {
            match self.texts.remove(&path) {
                Some(before) if before == text => {}
                before => changed.push(FileChange {
                    path: path.to_string(),
                    before,
                    after: Some(text),
                }),
            }
        }
        changed.extend(self.texts.into_iter().map(|(path, text)| FileChange {
            path: path.to_string(),
            before: Some(text),
            after: None,
        }));
        // a changed rule neither creates nor deletes a file
        let is_ignored = |path: &Path| self.ignored.contains(path) || after.ignored.contains(path);
        changed.retain(|it| !Path::new(&it.path).ancestors().any(is_ignored));
        let is_copy = |it: &mut FileChange| match (&it.before, &it.after) {
            // verification has to know of code
            _ if [".ex", ".exs", "eex"]
                .iter()
                .any(|end| it.path.ends_with(end)) =>
            {
                false
            }
            (None, Some(text)) | (Some(text), None) => {
                let hash = content_hash(text);
                self.private.contains(&hash) || after.private.contains(&hash)
            }
            _ => false,
        };
        effects.copies = changed.extract_if(.., is_copy).collect();
        effects
    }
}

impl Effects {
    /// Keeps the text of some files out of the session's log. The checkpoint still has them, so undo restores them.
    pub(super) fn withhold(&mut self, is_denied: impl Fn(&str) -> bool) {
        let denied = self
            .changes
            .extract_if(.., |change| is_denied(&change.path));
        self.denied.extend(denied);
    }

    /// Keeps the changes that are the command's or may be, as far as they fit into an answer.
    pub(super) fn attribute(&mut self, writers: Option<&Writers>) {
        for named in [&mut self.copies, &mut self.denied] {
            named.retain(|file| {
                writers.is_none_or(|writers| writers.may_have_written(Path::new(&file.path)))
            });
        }
        let mut bytes = 0;
        for change in std::mem::take(&mut self.changes) {
            let path = Path::new(&change.path);
            if writers.is_some_and(|it| !it.may_have_written(path)) {
                // Aiex renamed it after the command, and a remark says so
                let is_disabled = |name: &str| is_put_aside(name) || name.starts_with(DISABLED);
                if change.before.is_some() || !change.path.split('/').any(is_disabled) {
                    self.of_others.push(change.path);
                }
                continue;
            }
            let size = |text: &Option<String>| text.as_ref().map_or(0, String::len);
            bytes += size(&change.before) + size(&change.after);
            if bytes > CHANGED_BYTES_MAX {
                self.left_out += 1;
            } else {
                self.is_alone
                    .push(writers.is_some_and(|it| it.alone.contains(path)));
                self.changes.push(change);
            }
        }
    }

    /// Those that are known to be the command's alone.
    pub(super) fn own_changes(&self) -> impl Iterator<Item = &FileChange> {
        self.changes
            .iter()
            .zip(&self.is_alone)
            .filter(|it| *it.1)
            .map(|it| it.0)
    }

    /// One access record per changed file.
    pub(super) fn record(&self, trail: &mut AccessLog) {
        for file in self.copies.iter().chain(&self.denied) {
            trail.allowed_with(operation(file), &file.path, DURING_COMMAND.into(), 0);
        }
        for (change, is_alone) in self.changes.iter().zip(&self.is_alone) {
            let reason = if *is_alone {
                BY_COMMAND_ALONE
            } else {
                DURING_COMMAND
            };
            let bytes = change.after.as_ref().map_or(0, String::len) as u64;
            trail.allowed_with(operation(change), &change.path, reason.into(), bytes);
        }
    }

    /// Lines for the answer; empty when nothing changed.
    pub(super) fn summary(&self) -> String {
        let mut lines: String = self
            .changes
            .iter()
            .chain(&self.denied)
            .map(|change| format!("[{} {}]\n", operation(change), change.path))
            .collect();
        for copy in &self.copies {
            lines.push_str(&format!(
                "[{} {}: a copy of an ignored file; Git does not ignore this name]\n",
                operation(copy),
                copy.path
            ));
        }
        for path in self.of_others.iter().take(OF_OTHERS_MAX) {
            lines.push_str(&format!("[somebody else changed {path} meanwhile]\n"));
        }
        if self.left_out > 0 {
            lines.push_str(&format!(
                "[{} more changed files are too large to record]\n",
                self.left_out
            ));
        }
        if !self.complete {
            lines.push_str("[the project is too large to see what the command changed]\n");
        }
        if self.made_git {
            lines.push_str("[the command created a .git; inspect it before running git here]\n");
        }
        lines
    }
}

fn operation(change: &FileChange) -> &'static str {
    match (&change.before, &change.after) {
        (None, _) => "create",
        (Some(_), None) => "delete",
        _ => "write",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_aiex_disabled_is_not_blamed_on_others() {
        let project = tempfile::tempdir().unwrap();
        let root = Root::open(project.path(), true).unwrap();
        let before = Sources::take(&root);
        std::fs::create_dir_all(project.path().join("in/.git-disabled")).unwrap();
        for path in ["in/.git-disabled/config", ".mcp.json.disabled", "a.txt"] {
            std::fs::write(project.path().join(path), "a").unwrap();
        }
        let mut effects = before.compare(&root);
        effects.attribute(Some(&Writers::default()));
        assert_eq!(effects.of_others, ["a.txt"]);
    }

    #[test]
    fn no_text_of_an_ignored_file_is_recorded() {
        for (script, told) in [
            ("cp .env .env.bak", "[create .env.bak: a copy"),
            ("mv .env .env.old", "[create .env.old: a copy"),
            ("echo a.txt > .gitignore", "[write .gitignore]"),
        ] {
            let project = tempfile::tempdir().unwrap();
            let sh = |script| {
                let mut shell = std::process::Command::new("sh");
                assert!(
                    shell
                        .args(["-ec", script])
                        .current_dir(&project)
                        .status()
                        .unwrap()
                        .success()
                );
            };
            sh("echo .env > .gitignore; echo private > .env; echo a > a.txt");
            let root = Root::open(project.path(), true).unwrap();
            let before = Sources::take(&root);
            sh(script);
            let effects = before.compare(&root);
            assert!(effects.summary().starts_with(told), "{}", effects.summary());
            assert!(effects.changes.iter().all(|it| it.path == ".gitignore"));
        }
    }
}
