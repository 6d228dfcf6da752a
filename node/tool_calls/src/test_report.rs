//! What a run of tests in a copy of the project answers: every test with its state in every run.

use serde::{Deserialize, Serialize};

/// What `run_tests` answers, as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestReport {
    pub path: String,
    /// The test file and the project compiled in every run.
    pub compiled: bool,
    pub runs: Vec<TestRun>,
    pub tests: Vec<TestResult>,
    /// What the compiler or Mix said, when something did not end as it should.
    pub diagnostics: String,
    /// With one run: what it wrote to standard output, in whole lines. Of a long one, only a script's results or the beginning.
    #[serde(default)]
    pub printed: String,
    /// With a second run, made elsewhere: the same of that one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub printed_elsewhere: String,
    /// Messages or tests were left out to keep within bounds.
    pub truncated: bool,
    /// Why no run was made elsewhere, though that was asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nowhere_else: Option<String>,
}

impl TestReport {
    /// Whether no test could run, as the file or the project does not compile.
    pub fn did_not_compile(&self) -> bool {
        !self.compiled && self.tests.is_empty()
    }

    /// Says whether every run passed.
    pub fn passed(&self) -> bool {
        !self.runs.is_empty() && self.runs.iter().all(|run| run.status == RunStatus::Passed)
    }

    /// Says whether every run on this machine passed; what fails elsewhere was looked for.
    pub fn passed_here(&self) -> bool {
        let mut here = self.runs.iter().filter(|run| !run.elsewhere);
        !self.runs.is_empty() && here.all(|run| run.status == RunStatus::Passed)
    }
}

/// One run with one seed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestRun {
    pub seed: u32,
    pub status: RunStatus,
    pub duration_ms: u64,
    /// On what looks like another machine at another time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub elsewhere: bool,
}

/// How a run ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunStatus {
    Passed,
    Failed,
    /// No test ran to its end: the file or the project does not compile, or the VM died.
    DidNotRun,
    TimedOut,
}

/// One test over all runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TestResult {
    pub module: String,
    /// As ExUnit names it, with the leading `test `, and the `describe` text where there is one.
    pub name: String,
    pub describe: Option<String>,
    pub line: u32,
    /// By run: `passed`, `failed`, `skipped`, `excluded`, `invalid`, or `missing` when it did not run.
    pub states: Vec<String>,
    /// Of the first run that did not pass.
    pub message: Option<String>,
}
