//! The tests of a verdict, compared with the session's beginning.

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
    /// They were seen failing, and pass now.
    pub repaired: Vec<String>,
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
