//! What the tests step says: how many files ran, why the others did not, and which changed functions no test ran.

use std::collections::{BTreeMap, BTreeSet};

use aiex_contract::{StepStatus, TestFiles, TestStandings, VerdictStep};
use aiex_project::{WorkspacePath, clock::Stopwatch};
use aiex_sandbox::output_sanitizing::clip;

use crate::{
    VerdictRequest,
    blame::{Blame, too_few_pass},
    failure_report::{self, NAMES_MAX, listed},
    obstacles::Blocked,
    selection::TestSelection,
    step,
    suite_report::SuiteReport,
    tally::{Tally, counted, files_of},
};

const DETAIL_BYTES_MAX: usize = 40 << 10;
/// The command that repeats failed tests names at most this many files.
const REPEATED_FILES_MAX: usize = 20;

/// Collects the runs of one tests step, and turns them into the step's text.
pub(super) struct TestsSummary {
    standings: TestStandings,
    /// The variables that the project has read and did not get.
    withheld: BTreeSet<String>,
    /// What a failed run asked of the machine and did not get.
    obstacle: Option<Blocked>,
    /// A change is being judged, but the tree before it is not completely known.
    lacks_base: bool,
    /// The person has already seen ExUnit's output.
    was_echoed: bool,
    arguments: Vec<String>,
    stopwatch: Stopwatch,
    /// The last of these projects is the one that is being tested.
    projects: Vec<ProjectTests>,
    remarks: Vec<String>,
    /// For each changed function, whether a test has run it. This is `None` if that is not known.
    functions: Option<BTreeMap<String, bool>>,
}

struct ProjectTests {
    /// The project's name before each of its lines. It is empty for the project at the root.
    prefix: String,
    files: TestFiles,
    ran: Tally,
    /// The files that have run so far, relative to the project.
    ran_files: BTreeSet<String>,
    /// The paths and options that the person gave to `mix test`.
    words: Vec<String>,
    /// The number of files that Mix did not run.
    left_out: usize,
    why_all: Option<String>,
    /// The old failures of files that did not run again.
    old_failures: Vec<String>,
}

impl TestsSummary {
    pub(super) fn new(request: &VerdictRequest, old_failures: Vec<String>) -> Self {
        Self {
            standings: TestStandings {
                failing_before: old_failures,
                ..TestStandings::default()
            },
            withheld: BTreeSet::new(),
            obstacle: None,
            lacks_base: !request.base.is_whole && !request.purpose.counts_every_failure(),
            was_echoed: request.tests.echo.is_some(),
            arguments: request.tests.arguments.clone(),
            stopwatch: Stopwatch::start(),
            projects: Vec::new(),
            remarks: Vec::new(),
            functions: Some(BTreeMap::new()),
        }
    }

    /// Begins the next project, which has `total` test files.
    pub(super) fn begin(
        &mut self,
        project: &WorkspacePath,
        total: usize,
        selection: &TestSelection,
        words: Vec<String>,
    ) {
        let prefix = match project.as_str() {
            "" => String::new(),
            directory => format!("{directory}: "),
        };

        self.projects.push(ProjectTests {
            prefix,
            files: TestFiles {
                total,
                ran: 0,
                deferred: selection.deferred,
                unaffected: total - selection.files.len() - selection.deferred,
            },
            ran: Tally::default(),
            ran_files: BTreeSet::new(),
            words,
            left_out: 0,
            why_all: selection.why_all.clone(),
            old_failures: selection.old_failures.clone(),
        });
    }

    pub(super) const fn standings(&self) -> &TestStandings {
        &self.standings
    }

    pub(super) const fn has_obstacle(&self) -> bool {
        self.obstacle.is_some()
    }

    pub(super) fn add_run(
        &mut self,
        ran: &Tally,
        report: &SuiteReport,
        obstacle: Option<&Blocked>,
    ) {
        self.obstacle = obstacle.cloned().or(self.obstacle.take());
        if let Some(option) = &report.unrecorded_by {
            self.remarks.push(format!(
                "a run with {option} is not recorded, so it saves no time later"
            ));
        }

        let Some(project) = self.projects.last_mut() else {
            return;
        };
        project.ran.0.extend_from_slice(&ran.0);
        project.ran_files.extend(report.ran().cloned());
        project.left_out += report.left_out();
        project.files.ran += report.files.len() - report.left_out();

        // More files than were selected run for a coverage threshold, or when one file needs another.
        if project.files.ran >= project.files.total {
            project.files = TestFiles {
                total: project.files.ran,
                ran: project.files.ran,
                ..TestFiles::default()
            };
            project.old_failures.clear();
        }
    }

    pub(super) fn add_blame(&mut self, blame: &Blame, ran: &Tally) {
        let found = blame.tests.clone();
        self.standings.newly_failing.extend(found.newly_failing);
        self.standings.new_and_failing.extend(found.new_and_failing);
        self.standings.must_pass.extend(found.must_pass);
        self.standings.failing_before.extend(found.failing_before);

        let mut new = ran.failures();
        new.retain(|test| !blame.tests.failing_before.contains(&test.label()));
        let given = self
            .projects
            .last()
            .map_or(&[][..], |project| &project.words);
        let seed = new.first().and_then(|test| test.seed);
        let repeat =
            seed.map(|seed| command_to_repeat(&files_of(&new), given, &self.arguments, seed));

        let prefix = self.projects.last().map_or("", |project| &project.prefix);
        let remarks = blame.remark.iter().chain(&repeat);
        self.remarks
            .extend(remarks.map(|remark| format!("{prefix}{remark}")));
    }

    pub(super) fn add_repaired(&mut self, tests: Vec<String>) {
        self.standings.repaired.extend(tests);
    }

    pub(super) fn add_remarks(&mut self, remarks: impl Iterator<Item = String>) {
        self.remarks.extend(remarks);
    }

    pub(super) fn note_withheld(&mut self, variables: Vec<String>) {
        self.withheld.extend(variables);
    }

    /// Notes the files that have failed although their records said that they pass.
    pub(super) fn note_contradicted(&mut self, files: &[String]) {
        let heading = "failed although they had passed with the same inputs, so they will never be left out again";
        self.remarks.extend(listed(heading, files));
    }

    pub(super) fn note_needed_module(&mut self) {
        if let Some(project) = self.projects.last_mut() {
            let why = "a test file needs a module of another one, which was left out";
            project.why_all.get_or_insert_with(|| why.to_owned());
        }
    }

    /// Notes for each changed function of the project whether a test has run it, or `None` if that is not known.
    pub(super) fn note_functions(&mut self, functions: Option<Vec<(String, bool)>>) {
        let (Some(all), Some(of_project)) = (&mut self.functions, functions) else {
            self.functions = None;
            return;
        };

        for (name, has_run) in of_project {
            *all.entry(name).or_default() |= has_run;
        }
    }

    /// Returns an obstacle if too few of the project's tests pass for the run to prove anything.
    pub(super) fn too_few_pass(&self, other_files: usize) -> Option<Blocked> {
        too_few_pass(
            &self.projects.last()?.ran,
            other_files,
            self.obstacle.as_ref(),
        )
    }

    /// Notes that the files which the records left out are going to run after all.
    pub(super) fn leave_none_out(&mut self) {
        if let Some(project) = self.projects.last_mut() {
            project.files.unaffected = 0;
            project.old_failures.clear();
        }
    }

    /// Notes that these files of the project are going to run together, and forgets what is known about them so far.
    pub(super) fn run_again(&mut self, files: &BTreeSet<String>) {
        let Some(project) = self.projects.last_mut() else {
            return;
        };

        let is_elsewhere = |label: &String| {
            let file = label.split(": ").next();
            file.is_none_or(|file| !files.contains(file))
        };
        self.standings.failing_before.retain(is_elsewhere);
        project.old_failures.retain(is_elsewhere);
        project.ran.0.retain(|test| is_elsewhere(&test.label()));

        let repeated = files.intersection(&project.ran_files).count();
        let counts = &mut project.files;
        counts.ran -= repeated;
        counts.unaffected = counts.unaffected.saturating_sub(files.len() - repeated);

        self.remarks.push(format!(
            "{}a test that had failed passed without a change, so the {} of that run ran together again",
            project.prefix,
            counted(files.len(), "file")
        ));
    }

    /// Returns a step that fails before any test has run.
    pub(super) fn refuse(&mut self, reason: String) -> VerdictStep {
        self.conclude(StepStatus::Failed, &[reason])
    }

    /// Returns the step after a run whose failure counts.
    pub(super) fn fail(&mut self, ran: &Tally, output: &str) -> VerdictStep {
        let mut lines = Vec::from_iter(
            self.projects
                .last()
                .map(|project| project.heading_of_failure(ran)),
        );
        lines.extend(failure_report::common_error(ran, &self.standings));
        lines.extend(failure_report::names(&self.standings));
        if self.lacks_base {
            lines.push(
                "the tree before the change is not known, so every failure counts".to_owned(),
            );
        }

        lines.append(&mut self.remarks);
        lines.extend(self.withheld_line());
        lines.extend(self.projects.iter().flat_map(ProjectTests::remarks));

        if !self.was_echoed {
            lines.push(failure_report::details(ran, &self.standings, output));
            lines.extend(failure_report::printed(output));
        } else if ran.failures().is_empty() {
            lines.push("the output of mix test is above".to_owned());
        }
        self.conclude(StepStatus::Failed, &lines)
    }

    /// Returns the step when no failure counts. `left_out` are the projects with tests that did not run.
    pub(super) fn into_step(mut self, left_out: &[WorkspacePath]) -> VerdictStep {
        let with_tests = self
            .projects
            .iter()
            .filter(|project| project.files.total + project.ran.0.len() > 0);
        let counts = Vec::from_iter(with_tests.flat_map(ProjectTests::counts));
        if counts.is_empty() {
            let reason = "there is no test file to run";
            return step(
                "tests",
                StepStatus::Skipped,
                reason,
                self.stopwatch.elapsed_ms(),
            );
        }

        let functions = self.functions.take().into_iter().flatten();
        let untested = functions.filter(|(_name, has_run)| !has_run);
        self.standings.untested = untested.map(|(name, _has_run)| name).collect();

        let mut lines = vec![counts.join("; ")];
        lines.extend(self.projects.iter().flat_map(ProjectTests::remarks));
        lines.append(&mut self.remarks);
        lines.extend(failure_report::names(&self.standings));
        lines.extend(listed(
            "changed, and run by no passing test file",
            &self.standings.untested,
        ));
        lines.extend(listed(
            "other Mix projects whose tests did not run; `aiex test` in their directories runs them",
            &Vec::from_iter(left_out.iter().map(ToString::to_string)),
        ));
        lines.extend(self.withheld_line());

        let has_evidence =
            |project: &ProjectTests| project.ran.passed() + project.files.unaffected > 0;
        let status = match self.projects.iter().any(has_evidence) {
            true => StepStatus::Passed,
            false => StepStatus::Skipped,
        };
        self.conclude(status, &lines)
    }

    fn withheld_line(&self) -> Option<String> {
        let first = self.withheld.first()?;
        let names = Vec::from_iter(self.withheld.iter().map(String::as_str)).join(", ");

        Some(format!(
            "read by the project, and not passed from your shell: {names} (if a test needs it: aiex create grant variable {first})"
        ))
    }

    fn conclude(&mut self, status: StepStatus, lines: &[String]) -> VerdictStep {
        let mut standings = std::mem::take(&mut self.standings);

        for project in &self.projects {
            standings
                .failing_before
                .extend_from_slice(&project.old_failures);
            standings.files.total += project.files.total;
            standings.files.ran += project.files.ran;
            standings.files.unaffected += project.files.unaffected;
            standings.files.deferred += project.files.deferred;
        }

        let old_failures = standings.failing_before.len();
        standings.unnamed_old_failures = old_failures.saturating_sub(NAMES_MAX);
        for names in [
            &mut standings.newly_failing,
            &mut standings.new_and_failing,
            &mut standings.must_pass,
            &mut standings.failing_before,
            &mut standings.repaired,
            &mut standings.untested,
        ] {
            names.truncate(NAMES_MAX);
        }

        // This detail may be longer than that of other steps, so that the names of tests are not cut off.
        VerdictStep {
            detail: clip(lines.join("\n"), DETAIL_BYTES_MAX),
            tests: Some(standings.into()),
            ..step("tests", status, "", self.stopwatch.elapsed_ms())
        }
    }
}

impl ProjectTests {
    /// Returns the parts of the step's first line.
    fn counts(&self) -> Vec<String> {
        let TestFiles {
            unaffected,
            deferred,
            ..
        } = self.files;
        let mut parts = vec![self.what_ran()];

        if unaffected > 0 {
            parts.push(format!("{unaffected} passed earlier with the same code"));
        }
        if deferred > 0 {
            parts.push(format!("{deferred} more will run when the turn ends"));
        }
        parts
    }

    fn heading_of_failure(&self, last_run: &Tally) -> String {
        let TestFiles {
            total,
            ran,
            unaffected,
            ..
        } = self.files;

        if last_run.failures().is_empty() {
            return format!(
                "{}the run failed after {ran} of {}:",
                self.prefix,
                counted(total, "file")
            );
        }

        // After `--max-failures`, no file is known to have run to its end.
        if ran == 0 {
            return format!(
                "{}{}; the run was stopped:",
                self.prefix,
                self.ran.summary()
            );
        }

        match total.saturating_sub(ran + unaffected + self.left_out) {
            0 => format!("{}:", self.what_ran()),
            rest => format!("{}; {rest} more did not run:", self.what_ran()),
        }
    }

    fn what_ran(&self) -> String {
        let files = counted(self.files.total, "file");
        format!(
            "{}{} in {} of {files}",
            self.prefix,
            self.ran.summary(),
            self.files.ran
        )
    }

    fn remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();

        // An option such as `--failed` may have left out files that the records would have run.
        if let Some(why) = self.why_all.as_ref().filter(|_| self.left_out == 0) {
            let run = if self.files.deferred > 0 {
                "have to run"
            } else {
                "run"
            };
            remarks.push(format!("all files {run}: {why}"));
        }
        if !self.words.is_empty() {
            remarks.push(format!(
                "this verdict is only about: mix test {}",
                shell_words(&self.words)
            ));
        }
        if self.left_out > 0 {
            remarks.push(format!(
                "not the whole suite: mix test left out {}",
                counted(self.left_out, "file")
            ));
        }
        if !self.old_failures.is_empty() {
            let failures = counted(self.old_failures.len(), "old failure");
            remarks.push(format!("{failures} named earlier did not run again"));
        }

        remarks
            .iter()
            .map(|remark| format!("{}{remark}", self.prefix))
            .collect()
    }
}

/// Returns the command that repeats the failed files. A file keeps the lines with which it was `given`.
fn command_to_repeat(
    failed: &[String],
    given: &[String],
    arguments: &[String],
    seed: i64,
) -> String {
    let as_given = |file: &String| {
        let with_lines = given
            .iter()
            .find(|word| word.starts_with(&format!("{file}:")));
        with_lines.unwrap_or(file).clone()
    };

    let mut words = Vec::from_iter(failed.iter().take(REPEATED_FILES_MAX).map(as_given));
    words.extend_from_slice(arguments);
    if !arguments.iter().any(|word| word.starts_with("--seed")) {
        words.extend(["--seed".to_owned(), seed.to_string()]);
    }

    let part = match failed.len() > REPEATED_FILES_MAX {
        true => format!(" {REPEATED_FILES_MAX} of the {} failed files", failed.len()),
        false => String::new(),
    };
    format!("to repeat{part}: mix test {}", shell_words(&words))
}

fn shell_words(words: &[String]) -> String {
    let quote = |word: &String| {
        let is_plain = word
            .chars()
            .all(|letter| letter.is_alphanumeric() || "_-./:=".contains(letter));
        match is_plain {
            true => word.clone(),
            false => format!("'{}'", word.replace('\'', r"'\''")),
        }
    };
    Vec::from_iter(words.iter().map(quote)).join(" ")
}

#[test]
fn the_command_to_repeat_keeps_lines_and_has_one_seed() {
    let words = |text: &str| Vec::from_iter(text.split_whitespace().map(str::to_owned));
    let (failed, given) = (words("a_test.exs b_test.exs"), words("a_test.exs:3:9 ."));

    assert_eq!(
        command_to_repeat(&failed, &given, &[], 7),
        "to repeat: mix test a_test.exs:3:9 b_test.exs --seed 7"
    );
    assert_eq!(
        command_to_repeat(&failed[1..], &[], &words("--seed 7"), 7),
        "to repeat: mix test b_test.exs --seed 7"
    );
    assert_eq!(
        command_to_repeat(&words(&"a ".repeat(90)), &[], &[], 7),
        format!(
            "to repeat 20 of the 90 failed files: mix test {}--seed 7",
            "a ".repeat(20)
        )
    );
}
