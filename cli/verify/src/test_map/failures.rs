//! Remembers the test files that have failed in a run together with other files.
//!
//! A file that has failed has no record, so it runs again, and often alone. If it then passes although none of its
//! inputs has changed, another file may have made it fail, and `mix test` would still be red. Such a pass counts only
//! when the other files run, too.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{PassedFile, TestMap, VALID_DAYS};
use crate::inputs::Inputs;

/// At most this many failed runs are remembered. The oldest one is forgotten first.
const FAILED_RUNS_MAX: usize = 8;

/// This describes one run of several test files, in which some of them have failed.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct FailedRun {
    /// All the files of the run.
    files: BTreeSet<String>,
    /// Each failed file, with the positions of the inputs that it has used.
    pub(super) failed: Vec<(String, Vec<u32>)>,
    /// The number of days since 1970 when the files ran.
    day: u32,
}

impl TestMap {
    /// Remembers that the `failed` files have failed in a run of these `files`.
    pub(crate) fn note_failures(
        &mut self,
        failed: &[&PassedFile],
        files: &BTreeSet<String>,
        now: &Inputs,
    ) {
        self.forget_failures(|path| failed.iter().any(|file| file.path == path));

        // No other file can be the cause of a failure in a run of one file.
        if files.len() > 1 && !failed.is_empty() {
            let mut positions = self.present_positions(&self.compared(now));
            let failed = failed.iter().map(|file| {
                let inputs = file.own.iter().chain(&file.shared).cloned();
                (file.path.clone(), self.store(inputs, &mut positions, now))
            });

            let run = FailedRun {
                files: files.clone(),
                failed: failed.collect(),
                day: now.today,
            };
            self.failed_runs.insert(0, run);
            self.failed_runs.truncate(FAILED_RUNS_MAX);
        }

        self.drop_unused();
    }

    /// Returns the files of the run in which `path` has failed with its present inputs, if there is such a run.
    pub(crate) fn failed_among(&self, path: &str, now: &Inputs) -> Option<&BTreeSet<String>> {
        let is_same = |position: &u32| {
            let (input, hash) = &self.inputs[*position as usize];
            now.hash(input) == *hash
        };
        let has_failed = |run: &&FailedRun| {
            let mut failed = run.failed.iter();
            now.today.saturating_sub(run.day) < VALID_DAYS
                && failed.any(|(file, inputs)| file == path && inputs.iter().all(is_same))
        };

        self.failed_runs
            .iter()
            .find(has_failed)
            .map(|run| &run.files)
    }

    pub(super) fn forget_failures(&mut self, is_forgotten: impl Fn(&str) -> bool) {
        for run in &mut self.failed_runs {
            run.failed.retain(|(path, _inputs)| !is_forgotten(path));
        }
        self.failed_runs.retain(|run| !run.failed.is_empty());
    }
}
