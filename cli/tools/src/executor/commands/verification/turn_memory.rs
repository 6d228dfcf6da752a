//! What an executor has learnt in its life, which is one turn.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{MutexGuard, PoisonError},
};

use super::super::super::{Executor, session_record::SessionRecord};
use crate::{FileChange, path::WorkspacePath};
use aiex_verification::tally::TalliedTest;

/// Bytes of original texts; files past that count as having been what they were before their last change.
const ORIGINALS_BYTES_MAX: usize = 128 << 20;

#[derive(Debug, Default)]
pub(in crate::executor) struct TurnMemory {
    /// Every changed file as it was before its first change.
    originals: BTreeMap<String, Option<String>>,
    originals_bytes: usize,
    /// The tests of the project as it was: by whether that is before a refactoring, and the path of their file.
    pub(super) tests_before: BTreeMap<(bool, WorkspacePath), Vec<TalliedTest>>,
    pub(in crate::executor) session: Option<SessionRecord>,
    pub(in crate::executor) is_free_request: bool,
    /// Test files as the request names them.
    pub(in crate::executor) named_tests: BTreeSet<String>,
    /// Files that the model was given; rules among them are not given again.
    pub(in crate::executor) shown_rules: BTreeSet<String>,
    pub(in crate::executor) verified: super::verified_bytes::VerifiedBytes,
    /// Projects whose formatter does not load in the `test` environment.
    pub(super) formats_in_dev: BTreeSet<WorkspacePath>,
    /// Projects whose dependencies were never fetched, such as the examples of a library.
    pub(super) not_set_up: BTreeSet<WorkspacePath>,
}

impl TurnMemory {
    pub(in crate::executor) fn note(&mut self, changes: &[FileChange]) {
        for change in changes {
            if self.originals_bytes < ORIGINALS_BYTES_MAX
                && !self.originals.contains_key(&change.path)
            {
                self.originals_bytes += change.before.as_ref().map_or(0, String::len);
                self.originals
                    .insert(change.path.clone(), change.before.clone());
            }
        }
    }

    /// `None` for a file that was not changed; the inner one for a file that did not exist.
    #[allow(
        clippy::option_option,
        reason = "as a map of `FileChange::before` gives it"
    )]
    pub(super) fn original(&self, path: &str) -> Option<Option<String>> {
        self.originals.get(path).cloned()
    }

    /// The changes with all that came before them: what an earlier edit broke is not old.
    pub(super) fn since_start(&self, changes: &[FileChange]) -> Vec<FileChange> {
        let mut befores: BTreeMap<_, _> = changes.iter().map(|it| (&it.path, &it.before)).collect();
        befores.extend(&self.originals);
        let change = |(path, before): (&String, &Option<String>)| FileChange {
            path: path.clone(),
            before: before.clone(),
            after: None,
        };
        befores.into_iter().map(change).collect()
    }
}

impl Executor {
    pub(in crate::executor) fn memory(&self) -> MutexGuard<'_, TurnMemory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
