//! What the tests step says: how many files ran, why the others did not, and which changed functions no test ran.

use aiex_contract::StepStatus;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use aiex_contract::{TestFiles, TestStandings};
use aiex_verification::{
    blame::{Blame, too_few_pass},
    obstacles::Blocked,
    output_sanitizing::clip,
    selection::TestSelection,
    step,
    tally::{Tally, counted, files_of},
};

use super::red_tests::{self, NAMES_MAX};
use crate::{VerdictStep, WorkspacePath, clock::Stopwatch};

const DETAIL_BYTES_MAX: usize = 40 << 10;

/// The runs of one step so far.
pub(super) struct TestsSummary {
    pub(super) tests: TestStandings,
    /// Of the time limit; reruns do not count.
    pub(super) spent: Duration,
    /// Variables that the project read and did not get.
    pub(super) withheld: BTreeSet<String>,
    /// What a failed run asked of the machine in vain.
    pub(super) obstacle: Option<Blocked>,
    lacks_base: bool,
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
    pub(super) fn new(stopwatch: Stopwatch, lacks_base: bool) -> Self {
        Self {
            withheld: BTreeSet::new(),
            obstacle: None,
            lacks_base,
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

    pub(super) fn take_in(&mut self, blame: &Blame, ran: &Tally) {
        let TestStandings {
            newly_failing,
            new_and_failing,
            must_pass,
            failing_before,
            ..
        } = blame.tests.clone();
        self.tests.newly_failing.extend(newly_failing);
        self.tests.new_and_failing.extend(new_and_failing);
        self.tests.must_pass.extend(must_pass);
        self.tests.failing_before.extend(failing_before);
        let mut new = ran.failures();
        new.retain(|test| !blame.tests.failing_before.contains(&test.label()));
        let repeat = new.first().and_then(|test| test.seed).map(|seed| {
            let files = Vec::from_iter(files_of(&new).iter().map(|file| shell_word(file)));
            format!("to repeat: mix test {} --seed {seed}", files.join(" "))
        });
        let prefix = self.projects.last().map_or("", |project| &project.prefix);
        self.remarks.extend(
            blame
                .remark
                .iter()
                .chain(&repeat)
                .map(|remark| format!("{prefix}{remark}")),
        );
    }

    pub(super) fn too_few_pass(&self, other_files: usize) -> Option<Blocked> {
        too_few_pass(
            &self.projects.last()?.ran,
            other_files,
            self.obstacle.as_ref(),
        )
    }

    pub(super) fn leave_none_out(&mut self) {
        if let Some(project) = self.projects.last_mut() {
            project.files.unaffected = 0;
        }
    }

    fn withheld_line(&self) -> Option<String> {
        let first = self.withheld.first()?;
        let names = Vec::from_iter(self.withheld.iter().map(String::as_str)).join(", ");
        Some(format!(
            "read by the project, and not passed from your shell: {names} (aiex create grant variable {first})"
        ))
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
        told.extend(self.lacks_base.then(|| {
            "the tree before the change is not known, so every failure counts".to_owned()
        }));
        told.append(&mut self.remarks);
        told.extend(self.withheld_line());
        told.push(red_tests::details(ran, &self.tests, output));
        self.concluded(StepStatus::Failed, &told)
    }

    pub(super) fn holds(mut self, unmapped: &[String]) -> VerdictStep {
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
                StepStatus::Skipped,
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
        told.extend(red_tests::listed(
            "projects that did not run and have no test map; `aiex verify changes --all` runs them",
            unmapped,
        ));
        told.extend(self.withheld_line());
        let has_passed = self
            .projects
            .iter()
            .any(|project| project.ran.passed() + project.files.unaffected > 0);
        self.concluded(
            if has_passed {
                StepStatus::Passed
            } else {
                StepStatus::Skipped
            },
            &told,
        )
    }

    /// The names of tests are not cut as other details are.
    fn concluded(&mut self, status: StepStatus, lines: &[String]) -> VerdictStep {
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

fn shell_word(text: &str) -> String {
    if text
        .chars()
        .all(|letter| letter.is_alphanumeric() || "_-./".contains(letter))
    {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}
