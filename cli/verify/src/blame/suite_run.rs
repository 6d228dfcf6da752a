//! What one `mix test` came to.

use super::COMPILE_ERROR;
use crate::{EnvironmentLeak, SuiteFailure, project_vm::VmStatus, tally::Tally};

#[derive(Debug, Clone)]
pub struct SuiteRun {
    pub status: VmStatus,
    pub timed_out: bool,
    pub output: String,
    pub tally: Tally,
    pub leaks: Vec<EnvironmentLeak>,
    /// The failures that belong to no test.
    pub suite_failures: Vec<SuiteFailure>,
    /// Says which of the VM's results could not be read. Such a run proves nothing.
    pub not_understood: Option<String>,
    /// Recording has slowed a loop of an async test.
    pub was_slowed: bool,
}

impl SuiteRun {
    /// The one of its files that did not compile.
    pub fn broken_file<'f>(&self, files: &'f [String]) -> Option<&'f String> {
        // in an umbrella, the compiler's paths are relative to an application
        let named = self
            .output
            .split(COMPILE_ERROR)
            .nth(1)?
            .split(" ==")
            .next()?;
        let has_run = |file: &String| {
            self.tally
                .0
                .iter()
                .any(|test| test.id.file.as_ref() == Some(file))
        };
        files
            .iter()
            .find(|file| std::path::Path::new(file).ends_with(named) && !has_run(file))
    }

    /// Its tests have run, although a coverage threshold or a warning may have failed it afterwards.
    pub fn has_finished(&self) -> bool {
        self.status.goes_on()
            || self.status == VmStatus::Failed
                && self.output.contains("\nFinished in ")
                && !self.output.contains(COMPILE_ERROR)
    }

    /// Why it did not finish.
    pub fn trouble(&self) -> String {
        if self.timed_out {
            return "the time limit was reached".to_owned();
        }
        format!(
            "{:.200}",
            crate::telling_line(&self.output).unwrap_or_default()
        )
    }
}
