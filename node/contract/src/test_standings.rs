//! The tests of a verdict, compared with its base.

use serde::{Deserialize, Serialize};

/// Each test as `FILE: NAME`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TestStandings {
    /// They passed then, or failed in another way.
    pub newly_failing: Vec<String>,
    /// They did not exist then.
    pub new_and_failing: Vec<String>,
    /// They count whatever they did then, or that is not known.
    pub must_pass: Vec<String>,
    /// They do not count.
    pub failing_before: Vec<String>,
    /// The number of further old failures, for which the list has no room.
    #[serde(skip_serializing_if = "is_zero")]
    pub unnamed_old_failures: usize,
    /// They were seen failing, and pass now.
    pub repaired: Vec<String>,
    /// Changed functions that no passing test file runs, each as `Module.name/arity`.
    pub untested: Vec<String>,
    pub files: TestFiles,
}

/// Numbers of test files. After a failure they do not add up: the rest did not run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TestFiles {
    pub total: usize,
    pub ran: usize,
    /// They passed earlier, and nothing that they use has changed.
    pub unaffected: usize,
    /// Left for the last verdict of the turn.
    pub deferred: usize,
}

impl TestStandings {
    /// The failures that count against the change.
    pub fn counted(&self) -> impl Iterator<Item = &String> {
        self.newly_failing
            .iter()
            .chain(&self.new_and_failing)
            .chain(&self.must_pass)
    }
}

const fn is_zero(number: &usize) -> bool {
    *number == 0
}
