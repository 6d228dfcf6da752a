//! What the tests step says: how many files ran, why the others did not, and which changed functions no test ran.

use std::{collections::BTreeMap, time::Duration};

use aiex_contract::{TestFiles, TestStandings};
use aiex_verification::{
    output_sanitizing::clip,
    selection::TestSelection,
    step,
    tally::{Tally, counted},
};

use super::red_tests::{self, NAMES_MAX};
use crate::{VerdictStep, WorkspacePath, clock::Stopwatch};

const DETAIL_BYTES_MAX: usize = 40 << 10;

/// The runs of one step so far.
pub(super) struct TestsSummary {
    pub(super) tests: TestStandings,
    /// Of the time limit; reruns do not count.
    pub(super) spent: Duration,
    stopwatch: Stopwatch,
    /// The last one is being tested.
    projects: Vec<ProjectTests>,
    remarks: Vec<String>,
    /// Whether a test ran each changed function; `None` when that is not known.
    functions: Option<BTreeMap<String, bool>>,
}

struct ProjectTests {
    prefix: String,
    files: TestFiles,
    ran: Tally,
}

impl TestsSummary {
    pub(super) fn new(stopwatch: Stopwatch) -> Self {
        Self {
            tests: TestStandings::default(),
            spent: Duration::ZERO,
            stopwatch,
            projects: Vec::new(),
            remarks: Vec::new(),
            functions: Some(BTreeMap::new()),
        }
    }

    pub(super) fn begin(
        &mut self,
        project: &WorkspacePath,
        total: usize,
        selection: &TestSelection,
    ) {
        let prefix = if project.as_str().is_empty() {
            String::new()
        } else {
            format!("{project}: ")
        };
        let files = TestFiles {
            total,
            ran: 0,
            deferred: selection.deferred,
            unaffected: total - selection.files.len() - selection.deferred,
        };
        self.projects.push(ProjectTests {
            prefix,
            files,
            ran: Tally::default(),
        });
    }

    pub(super) fn add(&mut self, ran: &Tally, files: usize) {
        if let Some(project) = self.projects.last_mut() {
            project.files.ran += files;
            project.ran.0.extend_from_slice(&ran.0);
        }
    }

    pub(super) fn remark(&mut self, remark: Option<String>) {
        self.remarks.extend(
            self.projects
                .last()
                .zip(remark)
                .map(|(project, it)| format!("{}{it}", project.prefix)),
        );
    }

    pub(super) fn end(&mut self, functions: Option<Vec<(String, bool)>>) {
        self.functions = self.functions.take().zip(functions).map(|(mut all, more)| {
            for (name, has_run) in more {
                *all.entry(name).or_default() |= has_run;
            }
            all
        });
    }

    pub(super) fn fails(&mut self, ran: &Tally, output: &str) -> VerdictStep {
        let mut told = Vec::from_iter(self.projects.last().map(|project| {
            let TestFiles {
                total,
                ran: done,
                unaffected,
                ..
            } = project.files;
            let rest = match total - done - unaffected {
                0 => String::new(),
                rest => format!("; stopped with {rest} left to run"),
            };
            if ran.failures().is_empty() {
                format!(
                    "{}the run failed after {done} of {}:",
                    project.prefix,
                    counted(total, "file")
                )
            } else {
                format!("{}{rest}:", project.line())
            }
        }));
        told.extend(red_tests::names(&self.tests));
        told.push(red_tests::details(ran, &self.tests, output));
        self.concluded("failed", &told)
    }

    pub(super) fn holds(mut self) -> VerdictStep {
        let mut parts = Vec::new();
        for project in self.projects.iter().filter(|it| it.files.total > 0) {
            let TestFiles {
                unaffected,
                deferred,
                ..
            } = project.files;
            parts.push(project.line());
            parts.extend(
                (unaffected > 0).then(|| format!("{unaffected} passed earlier with the same code")),
            );
            parts.extend(
                (deferred > 0).then(|| format!("{deferred} more will run when the turn ends")),
            );
        }
        if parts.is_empty() {
            return step(
                "tests",
                "skipped",
                "there is no test file to run",
                self.stopwatch.elapsed_ms(),
            );
        }
        self.tests.untested = self
            .functions
            .take()
            .into_iter()
            .flatten()
            .filter(|it| !it.1)
            .map(|it| it.0)
            .collect();
        let mut told = vec![parts.join("; ")];
        told.append(&mut self.remarks);
        told.extend(red_tests::names(&self.tests));
        told.extend(red_tests::listed(
            "changed, and run by no passing test file",
            &self.tests.untested,
        ));
        let has_passed = self.projects.iter().any(|it| {
            it.ran.passed() > 0 || it.files.total > 0 && it.files.unaffected == it.files.total
        });
        self.concluded(if has_passed { "passed" } else { "skipped" }, &told)
    }

    /// The names of tests are not cut as other details are.
    fn concluded(&mut self, status: &str, lines: &[String]) -> VerdictStep {
        let mut tests = std::mem::take(&mut self.tests);
        let TestStandings {
            newly_failing,
            new_and_failing,
            must_pass,
            failing_before,
            repaired,
            untested,
            files,
        } = &mut tests;
        for names in [
            newly_failing,
            new_and_failing,
            must_pass,
            failing_before,
            repaired,
            untested,
        ] {
            names.truncate(NAMES_MAX);
        }
        for it in self.projects.iter().map(|it| it.files) {
            files.total += it.total;
            files.ran += it.ran;
            files.unaffected += it.unaffected;
            files.deferred += it.deferred;
        }
        VerdictStep {
            detail: clip(lines.join("\n"), DETAIL_BYTES_MAX),
            tests: Some(tests.into()),
            ..step("tests", status, "", self.stopwatch.elapsed_ms())
        }
    }
}

impl ProjectTests {
    fn line(&self) -> String {
        format!(
            "{}{} in {} of {}",
            self.prefix,
            self.ran.summary(),
            self.files.ran,
            counted(self.files.total, "file")
        )
    }
}
