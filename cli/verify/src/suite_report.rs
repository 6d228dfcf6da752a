//! What became of the test files of one `mix test`: the answer of `Aiex.Suite`.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::{EnvironmentLeak, SuiteFailure};

/// A file that did not finish has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum FileOutcome {
    Passed {
        duration_ms: u64,
    },
    Failed {
        duration_ms: u64,
    },
    /// To its end, but it gets no record.
    Ran,
    /// By Mix: an alias, a partition or an argument.
    LeftOut,
}

#[derive(Debug, Default, Deserialize)]
pub struct SuiteReport {
    /// Relative to the Mix project.
    pub files: BTreeMap<String, FileOutcome>,
    /// The option of `mix test` with which nothing is recorded.
    pub unrecorded_by: Option<String>,
    pub(crate) leaks: Vec<EnvironmentLeak>,
    pub(crate) failures: Vec<SuiteFailure>,
    /// Recording has slowed a loop of an async test.
    pub(crate) was_slowed: bool,
}

impl SuiteReport {
    /// Returns the files that Mix has run.
    pub(crate) fn ran(&self) -> impl Iterator<Item = &String> {
        let files = self.files.iter();
        files.filter_map(|(file, outcome)| (*outcome != FileOutcome::LeftOut).then_some(file))
    }

    pub fn left_out(&self) -> usize {
        self.files
            .values()
            .filter(|outcome| **outcome == FileOutcome::LeftOut)
            .count()
    }
}
