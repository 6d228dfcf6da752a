//! One request to the VM that runs Mix, and its answer.

use std::{sync::Arc, time::Duration};

use aiex_project::WorkspacePath;
use aiex_sandbox::Finished;
use serde::de::DeserializeOwned;

use crate::{
    VmRequest,
    blame::SuiteRun,
    outside_files::OutsideRead,
    project_vm::{PROGRESS, VmStatus},
    suite_failure,
    suite_report::SuiteReport,
    suite_request::SuiteRequest,
    tally::{self, Tally},
    vm_message,
};

/// The time for compiling all the projects of one change.
pub const COMPILE_LIMIT: Duration = Duration::from_secs(300);

/// The file in which `Aiex.Message` leaves the answer.
const ANSWER_FILE: &str = "answer.json";

/// One request to Mix.
#[derive(Debug)]
pub struct MixRequest<'r> {
    /// The directory in which Mix runs.
    pub project: &'r WorkspacePath,
    pub environment: &'r str,
    pub body: VmRequest,
    pub limit: Duration,
}

/// What the VM did for one request.
pub struct MixAnswer {
    pub status: VmStatus,
    /// What the VM printed meanwhile, and how long it took.
    pub finished: Finished,
    /// The VM had already compiled the project before this request.
    pub is_warm: bool,
    /// The VM was started for this request.
    pub is_first: bool,
    pub results: Arc<dyn ResultFiles>,
}

/// The files in which a VM leaves the results of one request. They last until its next request.
pub trait ResultFiles: Send + Sync {
    fn text(&self, name: &str) -> Option<String>;

    /// Returns the BEAM file of a module that the VM has compiled outside of Mix's build.
    fn edited_module(&self, atom: &str) -> Option<Vec<u8>>;

    /// Returns what the VM has asked of the machine since it started.
    fn needs(&self) -> String;
}

impl<'r> MixRequest<'r> {
    /// Returns a request in the `test` environment that has the time to compile the project.
    pub(crate) const fn new(project: &'r WorkspacePath, body: VmRequest) -> Self {
        Self {
            project,
            environment: "test",
            body,
            limit: COMPILE_LIMIT,
        }
    }

    /// Returns the request for one run of `mix test`.
    pub fn suite(project: &'r WorkspacePath, request: &SuiteRequest) -> Self {
        Self {
            limit: request.limit,
            ..Self::new(project, VmRequest::Suite(request.clone()))
        }
    }
}

impl MixAnswer {
    /// Returns the typed answer of a request that has succeeded.
    ///
    /// # Errors
    /// Returns a text that tells what went wrong: the VM's output, and why its answer cannot be read.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, String> {
        if self.status != VmStatus::Ok {
            return Err(self.finished.combined());
        }
        self.read_whatever_the_status()
    }

    /// Returns the typed answer, which some requests also give when they fail.
    ///
    /// # Errors
    /// As [`Self::read`].
    pub fn read_whatever_the_status<T: DeserializeOwned>(&self) -> Result<T, String> {
        let Some(text) = self.text(ANSWER_FILE) else {
            return Err(self.finished.combined());
        };

        vm_message::decode(&text)
            .map_err(|why| format!("** (Aiex) the VM's answer cannot be read: {why}"))
    }

    /// Returns the text of one of the results that are written line by line, so that they survive a killed VM.
    pub fn text(&self, name: &str) -> Option<String> {
        self.results.text(name)
    }

    /// Returns what the VM has asked of the machine since it started.
    pub fn needs(&self) -> String {
        self.results.needs()
    }

    /// Returns every test that a run of `mix test` has reported.
    pub fn tally(&self) -> Tally {
        Tally::read(&self.text("tests").unwrap_or_default())
    }

    /// Returns what a run of `mix test` has looked at outside of the project.
    pub(crate) fn outside_reads(&self) -> Vec<OutsideRead> {
        let lines = self.text("outside_reads").unwrap_or_default();

        // Only a VM that was killed leaves half a line, and such a run does not pass anyway.
        lines.lines().flat_map(vm_message::decode).collect()
    }

    /// Returns what became of each test file in a run of `mix test`. No file has finished in a run that is not understood.
    pub(crate) fn suite_report(&self) -> SuiteReport {
        self.understood_report().unwrap_or_default()
    }

    /// Returns the outcome of a run of `mix test`.
    pub fn suite_run(&self) -> SuiteRun {
        let (report, status, not_understood) = match self.understood_report() {
            Ok(report) => (report, self.status, None),
            Err(why) => (SuiteReport::default(), VmStatus::Ended, Some(why)),
        };

        // It is chance which tests finish before a run breaks off, so only whole files may decide a verdict.
        let mut tally = self.tally();
        if !status.goes_on() && !self.finished.timed_out {
            tally.0.retain(|test| {
                let file = test.id.file.as_ref();
                file.is_some_and(|file| report.files.contains_key(file))
            });
        }

        let printed = self.finished.combined();
        let lines = printed.lines().filter(|line| !line.starts_with(PROGRESS));
        let output = Vec::from_iter(lines).join("\n");

        SuiteRun {
            status,
            timed_out: self.finished.timed_out,
            suite_failures: suite_failure::with_printed_details(report.failures, &output),
            not_understood,
            leaks: report.leaks,
            output,
            was_slowed: report.was_slowed,
            tally,
        }
    }

    fn understood_report(&self) -> Result<SuiteReport, String> {
        tally::check_lines(&self.text("tests").unwrap_or_default())?;

        match self.text(ANSWER_FILE) {
            Some(text) => vm_message::decode(&text)
                .map_err(|why| format!("the VM's answer cannot be read: {why}")),
            None if self.status.goes_on() => Err("the VM has given no answer".to_owned()),
            // The run broke off, and its status says so.
            None => Ok(SuiteReport::default()),
        }
    }
}
