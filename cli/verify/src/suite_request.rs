//! One `mix test`, as `Aiex.Suite` is asked for it.

use std::time::Duration;

use serde::{Serialize, Serializer};

/// A run that may be killed writes its records so long before, or a fifth of its limit if that is less.
const REPORT_TIME_MAX: Duration = Duration::from_secs(10);

/// Paths are relative to the Mix project.
#[derive(Debug, Clone, Default, Serialize)]
pub struct SuiteRequest {
    /// Of the files that Mix would run, only these do; empty for all.
    pub files: Vec<String>,
    /// The names of tests that need not run. They are excluded in addition to what the project excludes.
    pub excluded_tests: Vec<String>,
    /// For `mix test`, as they are.
    pub arguments: Vec<String>,
    /// Unless the project or an argument sets another.
    pub seed: Option<u64>,
    /// The person's `MIX_TEST_PARTITION`.
    pub partition: Option<String>,
    /// Has the run recorded, and its compiled test files kept under this name.
    pub token: Option<String>,
    /// Files that need not be compiled, each with the token of the run that did.
    pub kept: Vec<(String, String)>,
    /// The files are loaded one by one, so that their modules start in that order.
    pub in_order: bool,
    /// The project's formatters are left out, so that their report stays that of the tests step.
    pub is_extra: bool,
    /// Prints [`crate::project_vm::PROGRESS`] lines.
    pub shows_progress: bool,
    #[serde(rename = "report_after_ms", serialize_with = "time_to_report")]
    pub limit: Duration,
}

impl SuiteRequest {
    /// Returns the command that this request stands for.
    pub(crate) fn command(&self) -> String {
        let words = self.arguments.iter().chain(&self.files).map(String::as_str);
        Vec::from_iter(["mix test"].into_iter().chain(words)).join(" ")
    }
}

fn time_to_report<S: Serializer>(limit: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    let report_after = limit.saturating_sub(REPORT_TIME_MAX.min(*limit / 5));
    serializer.serialize_u128(report_after.as_millis())
}
