//! What an executor has learnt in its life, which is one turn.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{MutexGuard, PoisonError},
};

use super::super::super::{
    Executor, built_directories::BuiltDirectories, session_record::SessionRecord,
};

#[derive(Debug, Default)]
pub(in crate::executor) struct TurnMemory {
    /// A worker's base, with its store.
    pub(in crate::executor) sent_tree:
        Option<(aiex_checkpoints::Config, aiex_checkpoints::ObjectId)>,
    pub(in crate::executor) session: Option<SessionRecord>,
    pub(in crate::executor) is_free_request: bool,
    /// True in a turn that restores the files of an earlier turn.
    pub(in crate::executor) is_undo: bool,
    /// Why auto mode could not run a command unasked, by the command's words.
    pub(in crate::executor) objections: BTreeMap<Vec<String>, Vec<String>>,
    /// For hooks.
    pub(in crate::executor) session_id: String,
    /// The notices about hooks so far; each is given once.
    pub(in crate::executor) said_of_hooks: BTreeSet<String>,
    /// For the person, with the next call's outcome.
    pub(in crate::executor) notices: Vec<String>,
    pub(in crate::executor) built_directories: BuiltDirectories,
    pub(in crate::executor) has_private_history: Option<bool>,
    /// Test files as the request names them.
    pub(in crate::executor) named_tests: BTreeSet<String>,
    /// Files that the model was given; rules among them are not given again.
    pub(in crate::executor) shown_rules: BTreeSet<String>,
    pub(in crate::executor) verified: super::verified_bytes::VerifiedBytes,
}

impl Executor {
    /// Forgets which tests have passed or failed. A command may change a database or an ignored file that they depend on.
    pub(in crate::executor) fn forget_runs(&self) {
        let mut memory = self.memory();
        memory.verified = Default::default();
        memory
            .has_private_history
            .take_if(|has_history| !*has_history);

        let mut of_verdicts = self
            .verdict_memory
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        of_verdicts.forget_runs();
    }

    pub(in crate::executor) fn memory(&self) -> MutexGuard<'_, TurnMemory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
