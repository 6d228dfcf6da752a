//! What verdicts remember for as long as one program runs. Records that outlive the program are in `suite.rs`.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use aiex_project::WorkspacePath;

use crate::{blame::SuiteRun, tally::TalliedTest};

/// When this many runs of the base are remembered, all of them are forgotten.
const BASE_RUNS_MAX: usize = 200;
/// When this many texts are remembered as formatted or not, all of them are forgotten.
const FORMATTED_TEXTS_MAX: usize = 10_000;

/// Answers that are costly to get, and that later verdicts can use again.
#[derive(Debug, Default)]
pub struct VerdictMemory {
    /// Runs in the trees of a base, each under a hash of its tree and of everything else that it ran with.
    base_runs: BTreeMap<String, SuiteRun>,
    /// Whether a text is formatted, by the hash of its path and content.
    formatted_texts: HashMap<String, bool>,
    /// The failures that the base was seen to have under `--watch`.
    pub(crate) old_failures: Vec<TalliedTest>,
    /// The hash of the base that has those failures.
    pub(crate) watched_base: u64,
    /// The projects whose formatter does not load in the `test` environment.
    pub(crate) formats_in_dev: BTreeSet<WorkspacePath>,
    /// The projects whose dependencies were never fetched, such as the examples of a library.
    pub(crate) not_set_up: BTreeSet<WorkspacePath>,
}

impl VerdictMemory {
    /// Forgets the runs of the base. Call this before a command, which may change a database or an ignored file.
    pub fn forget_runs(&mut self) {
        self.base_runs.clear();
    }

    pub(crate) fn base_run(&self, key: &str) -> Option<SuiteRun> {
        self.base_runs.get(key).cloned()
    }

    pub(crate) fn keep_base_run(&mut self, key: String, run: SuiteRun) {
        if self.base_runs.len() >= BASE_RUNS_MAX {
            self.base_runs.clear();
        }
        self.base_runs.insert(key, run);
    }

    pub(crate) fn is_formatted(&self, text_hash: &str) -> Option<bool> {
        self.formatted_texts.get(text_hash).copied()
    }

    pub(crate) fn keep_format(&mut self, text_hash: String, is_formatted: bool) {
        if self.formatted_texts.len() >= FORMATTED_TEXTS_MAX {
            self.formatted_texts.clear();
        }
        self.formatted_texts.insert(text_hash, is_formatted);
    }
}
