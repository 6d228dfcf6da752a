//! The base of the work in this tree, and whether a session's work still needs a verdict.

use aiex_checkpoints::{BaseTree, Checkpoints, ObjectId, Overlay};
use aiex_project::clock::today_ms;
use aiex_verify::inputs::tree_hash;

use super::{Executor, session_record::SessionRecord};
use crate::{FileChange, ToolOutcome, Verdict};

impl Executor {
    /// From now on, the session's work is all that differs from this tree: nobody else writes on a worker.
    pub fn compare_with(&self, store: aiex_checkpoints::Config, tree: ObjectId) {
        self.memory().sent_tree = Some((store, tree));
    }

    /// Without a session, it is Git's `HEAD`.
    pub fn base(&self) -> BaseTree {
        let of_commit = || self.git().base_since("HEAD").unwrap_or_default();
        let Some(record) = self.session_record() else {
            return of_commit();
        };
        let sent = self.memory().sent_tree.clone();
        let found = match (&sent, &self.checkpoints) {
            (Some((store, tree)), _) => Some(
                Checkpoints::open(store, today_ms())
                    .and_then(|store| store.temporary().base_at(*tree)),
            ),
            (None, Some(store)) => Some(
                Checkpoints::open(store, today_ms())
                    .and_then(|mut store| store.base_of_steps(&record.steps())),
            ),
            (None, None) => None,
        };
        let found = found.and_then(|found| {
            found
                .inspect_err(
                    |error| tracing::warn!(%error, "could not read the session's checkpoints"),
                )
                .ok()
        });
        match found {
            Some(base) => BaseTree {
                is_whole: base.is_whole && record.is_whole(),
                ..base
            },
            None => BaseTree {
                is_whole: false,
                ..of_commit()
            },
        }
    }

    /// Returns the files that the session is known to have changed, as they would be without its changes.
    pub(super) fn known_work(&self) -> Overlay {
        let (Some(record), Some(store)) = (self.session_record(), &self.checkpoints) else {
            return Overlay::new();
        };

        let base = Checkpoints::open(store, today_ms())
            .and_then(|mut store| store.base_of_steps(&record.steps()));
        match base {
            Ok(base) => base.without_work.into_iter().next().unwrap_or_default(),
            Err(error) => {
                tracing::warn!(%error, "could not read the session's checkpoints");
                Overlay::new()
            }
        }
    }

    /// None without a session.
    pub(super) fn session_changes(&self) -> Vec<FileChange> {
        self.session_record()
            .map(|_| aiex_verify::changed_texts(&self.workspace, &self.base(), &[]))
            .unwrap_or_default()
    }

    /// True when earlier turns of this session left work that has not passed whole. Starts no VM.
    pub fn has_unchecked_work_of(&self, session_id: &str) -> bool {
        let Ok(directory) = self.session_directory("sessions", session_id) else {
            return false;
        };
        let view = Self {
            memory: Default::default(),
            ..self.clone()
        };
        view.memory().session = Some(SessionRecord(directory));
        view.record_background_writes();
        view.has_unchecked_work()
    }

    /// The same for the session of the running turn.
    pub fn has_unchecked_work(&self) -> bool {
        let Some(record) = self.session_record().filter(SessionRecord::is_unchecked) else {
            return false;
        };
        let base = self.base();
        // what is not known of the work may be anywhere
        let paths = Vec::from_iter(
            base.paths()
                .cloned()
                .chain((!base.is_whole).then(|| ".".to_owned())),
        );
        !base.is_working_tree()
            && self.can_check(&paths)
            && !record
                .passed_trees()
                .contains(&tree_hash(&self.file_hashes_with(&base)))
    }

    /// Has the node end the turn with a check, if the work needs one after this call.
    pub fn ask_for_last_check(&self, outcome: &mut ToolOutcome) {
        let is_settled = outcome.verdict.as_ref().is_some_and(|verdict| {
            verdict.warm || verdict.has_failed() || verdict.obstacle().is_some()
        });
        let is_free_request = self.memory().is_free_request;
        let may_grow = self.background.writes().is_active() && self.can_check(&[".".to_owned()]);
        if is_free_request && !is_settled && (may_grow || self.has_unchecked_work()) {
            outcome.verdict.get_or_insert(Verdict::POSTPONED).warm = true;
        }
    }
}
