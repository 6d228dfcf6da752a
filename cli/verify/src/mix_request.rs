//! One request to the VM that runs Mix, and its answer.

use std::{sync::Arc, time::Duration};

use aiex_project::WorkspacePath;
use aiex_sandbox::Finished;

use crate::{
    blame::SuiteRun,
    project_vm::{PROGRESS, Verb, VmStatus},
    suite_report::SuiteReport,
    suite_request::SuiteRequest,
    tally::Tally,
};

/// The time for compiling all the projects of one change.
pub const COMPILE_LIMIT: Duration = Duration::from_secs(300);

/// One request to Mix.
#[derive(Debug)]
pub struct MixRequest<'r> {
    /// The directory in which Mix runs.
    pub project: &'r WorkspacePath,
    pub environment: &'r str,
    pub verb: Verb,
    pub fields: Vec<String>,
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
    pub(crate) const fn new(project: &'r WorkspacePath, verb: Verb, fields: Vec<String>) -> Self {
        Self {
            project,
            environment: "test",
            verb,
            fields,
            limit: COMPILE_LIMIT,
        }
    }

    /// Returns the request for one run of `mix test`.
    pub fn suite(project: &'r WorkspacePath, request: &SuiteRequest) -> Self {
        Self {
            limit: request.limit,
            ..Self::new(project, Verb::Suite, request.fields())
        }
    }
}

impl MixAnswer {
    /// Returns the text of one result file.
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

    /// Returns what became of each test file in a run of `mix test`.
    pub(crate) fn suite_report(&self) -> SuiteReport {
        SuiteReport::read(&self.text("files").unwrap_or_default())
    }

    /// Returns the outcome of a run of `mix test`.
    pub fn suite_run(&self) -> SuiteRun {
        let mut tally = self.tally();

        // It is chance which tests finish before a run breaks off, so only whole files may decide a verdict.
        if !self.status.goes_on() && !self.finished.timed_out {
            let finished_files = self.suite_report().files;
            tally.0.retain(|test| {
                let file = test.id.file.as_ref();
                file.is_some_and(|file| finished_files.contains_key(file))
            });
        }

        let printed = self.finished.combined();
        let lines = printed.lines().filter(|line| !line.starts_with(PROGRESS));

        SuiteRun {
            status: self.status,
            timed_out: self.finished.timed_out,
            output: Vec::from_iter(lines).join("\n"),
            was_slowed: self.text("slowed").is_some(),
            tally,
        }
    }
}
