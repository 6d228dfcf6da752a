//! What the tests step says: how many files ran, why the others did not, and which changed functions no test ran.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use aiex_contract::{StepStatus, TestFiles, TestStandings};
use aiex_project::{WorkspacePath, clock::Stopwatch};
use aiex_sandbox::output_sanitizing::clip;
use aiex_verify::{
    blame::{Blame, too_few_pass},
    obstacles::Blocked,
    selection::TestSelection,
    step,
    suite_report::SuiteReport,
    tally::{Tally, counted, files_of},
};

use super::red_tests::{self, NAMES_MAX};
use crate::{TestOptions, VerdictStep};

const DETAIL_BYTES_MAX: usize = 40 << 10;
/// Failed files in the command that repeats them.
const REPEATED_FILES_MAX: usize = 20;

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
    options: TestOptions,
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
    /// What the person gave to `mix test`.
    words: Vec<String>,
    /// Files that Mix did not run.
    left_out: usize,
    why_all: Option<String>,
    /// Of files that did not run again.
    old_failures: Vec<String>,
}

impl TestsSummary {
    pub(super) fn new(stopwatch: Stopwatch, lacks_base: bool, options: TestOptions) -> Self {
        Self {
            options,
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
            words: self.options.words(project),
            left_out: 0,
            why_all: selection.why_all.clone(),
            old_failures: selection.old_failures.clone(),
        });
    }

    pub(super) fn add(&mut self, ran: &Tally, report: &SuiteReport) {
        self.remarks
            .extend(report.unrecorded_by.iter().map(|option| {
                format!("a run with {option} is not recorded, so no file is left out next time")
            }));
        if let Some(project) = self.projects.last_mut() {
            project.left_out += report.left_out();
            let files = &mut project.files;
            files.ran += report.files.len() - report.left_out();
            // a threshold, or a file that needs another one, has all of them run
            if files.ran >= files.total {
                *files = TestFiles {
                    total: files.ran,
                    ran: files.ran,
                    ..TestFiles::default()
                };
                project.old_failures.clear();
            }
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
            let given = self.projects.last().map_or(&[][..], |it| &it.words);
            to_repeat(&files_of(&new), given, &self.options.arguments, seed)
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
            project.old_failures.clear();
        }
    }

    pub(super) fn note_needed_module(&mut self) {
        if let Some(project) = self.projects.last_mut() {
            project.why_all.get_or_insert_with(|| {
                "a test file needs a module of another one, which was left out".to_owned()
            });
        }
    }

    fn withheld_line(&self) -> Option<String> {
        let first = self.withheld.first()?;
        let names = Vec::from_iter(self.withheld.iter().map(String::as_str)).join(", ");
        Some(format!(
            "read by the project, and not passed from your shell: {names} (if a test needs it: aiex create grant variable {first})"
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
            let rest = match total.saturating_sub(done + unaffected + project.left_out) {
                0 => String::new(),
                rest => format!("; {rest} more did not run"),
            };
            if ran.failures().is_empty() {
                format!(
                    "{}the run failed after {done} of {}:",
                    project.prefix,
                    counted(total, "file")
                )
            } else if done == 0 {
                // as by `--max-failures`, after which no file is known to be whole
                format!(
                    "{}{}; the run was stopped:",
                    project.prefix,
                    project.ran.summary()
                )
            } else {
                format!("{}{rest}:", project.line())
            }
        }));
        told.extend(red_tests::common_error(ran, &self.tests));
        told.extend(red_tests::names(&self.tests));
        told.extend(self.lacks_base.then(|| {
            "the tree before the change is not known, so every failure counts".to_owned()
        }));
        told.append(&mut self.remarks);
        told.extend(self.withheld_line());
        told.extend(self.projects.iter().flat_map(ProjectTests::remarks));
        if self.options.echo.is_none() {
            told.push(red_tests::details(ran, &self.tests, output));
            told.extend(red_tests::printed(output));
        } else if ran.failures().is_empty() {
            told.push("the output of mix test is above".to_owned());
        }
        self.concluded(StepStatus::Failed, &told)
    }

    pub(super) fn holds(mut self, unmapped: &[String], nested: &[String]) -> VerdictStep {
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
        told.extend(self.projects.iter().flat_map(ProjectTests::remarks));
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
        told.extend(red_tests::listed(
            "nested projects that did not run; name their `test` directories to run them",
            nested,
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
        tests.failing_before.extend(
            self.projects
                .iter()
                .flat_map(|project| project.old_failures.clone()),
        );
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
    fn remarks(&self) -> impl Iterator<Item = String> {
        let old = self.old_failures.len();
        let words = shell_words(&self.words);
        let left_out = counted(self.left_out, "file");
        let run = if self.files.deferred > 0 {
            "have to run"
        } else {
            "run"
        };
        let remarks = [
            self.why_all
                .as_ref()
                .map(|why| format!("all files {run}: {why}")),
            (!words.is_empty()).then(|| format!("this verdict is only about: mix test {words}")),
            (self.left_out > 0)
                .then(|| format!("not the whole suite: mix test left out {left_out}")),
            (old > 0).then(|| {
                format!(
                    "{} named earlier did not run again",
                    counted(old, "old failure")
                )
            }),
        ];
        remarks
            .into_iter()
            .flatten()
            .map(|remark| format!("{}{remark}", self.prefix))
    }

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

/// A failed file keeps the lines with which it was `given`.
fn to_repeat(failed: &[String], given: &[String], arguments: &[String], seed: i64) -> String {
    let mut words = Vec::from_iter(failed.iter().take(REPEATED_FILES_MAX).map(|file| {
        let has_lines = |word: &&String| word.starts_with(&format!("{file}:"));
        given.iter().find(has_lines).unwrap_or(file).clone()
    }));
    words.extend_from_slice(arguments);
    if !arguments.iter().any(|word| word.starts_with("--seed")) {
        words.extend(["--seed".to_owned(), seed.to_string()]);
    }
    let part = if failed.len() > REPEATED_FILES_MAX {
        format!(" {REPEATED_FILES_MAX} of the {} failed files", failed.len())
    } else {
        String::new()
    };
    format!("to repeat{part}: mix test {}", shell_words(&words))
}

fn shell_words(words: &[String]) -> String {
    Vec::from_iter(words.iter().map(|word| shell_word(word))).join(" ")
}

fn shell_word(text: &str) -> String {
    if text
        .chars()
        .all(|letter| letter.is_alphanumeric() || "_-./:=".contains(letter))
    {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

#[test]
fn the_command_to_repeat_keeps_lines_and_has_one_seed() {
    let words = |text: &str| Vec::from_iter(text.split_whitespace().map(str::to_owned));
    let (failed, given) = (words("a_test.exs b_test.exs"), words("a_test.exs:3:9 ."));
    assert_eq!(
        to_repeat(&failed, &given, &[], 7),
        "to repeat: mix test a_test.exs:3:9 b_test.exs --seed 7"
    );
    assert_eq!(
        to_repeat(&failed[1..], &[], &words("--seed 7"), 7),
        "to repeat: mix test b_test.exs --seed 7"
    );
    assert_eq!(
        to_repeat(&words(&"a ".repeat(90)), &[], &[], 7),
        format!(
            "to repeat 20 of the 90 failed files: mix test {}--seed 7",
            "a ".repeat(20)
        )
    );
}
