//! The tests step: the test files that a change can have broken, nearest first, as far as the time goes.

use std::{collections::BTreeMap, time::Duration};

use aiex_contract::TestStandings;

use super::{
    super::{
        super::Executor,
        mix::{MixAnswer, MixRequest},
        project_copy::Copy,
    },
    Taken,
    affected_projects::{AffectedProject, Build},
    compile::{COMPILE_LIMIT, Pass},
    red_tests,
};
use crate::{
    VerdictStep,
    access_log::AccessLog,
    clock::Stopwatch,
    error::Result,
    output_sanitizing::clip,
    path::WorkspacePath,
    project_vm::{Verb, VmStatus},
    verification_plan::{
        is_elixir,
        obstacles::Blocked,
        references::References,
        selection::{TestSelection, select},
        step,
        tally::{Tally, counted},
        telling_line,
        test_text::TestText,
    },
    walk::{WalkFilter, walk},
};

const DETAIL_BYTES_MAX: usize = 40 << 10;
/// Time for all tests of one change.
const TESTS_LIMIT: Duration = Duration::from_secs(180);
/// Test files of one project that run first, together.
const FIRST_FILES_MAX: usize = 20;

/// One run of test files.
pub(super) struct Round<'r> {
    pub(super) member: &'r AffectedProject,
    pub(super) selection: &'r TestSelection,
    pub(super) files: &'r [String],
    pub(super) pass: &'r Pass<'r>,
    /// Runs since the step began.
    stopwatch: Stopwatch,
}

/// What a run comes to, where it could be judged.
pub(super) enum RoundEnd {
    /// Nothing speaks against the change; with what does not count, and why.
    Holds(Option<String>),
    Fails,
}

impl Executor {
    pub(super) fn tests_step(
        &self,
        builds: &[Build],
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> Taken {
        let (stopwatch, mut so_far) = (Stopwatch::start(), RoundsSoFar::default());
        let members = || builds.iter().flat_map(|build| &build.members);
        if members().all(|it| self.owner(&it.project) == WorkspacePath::root())
            && self.has_suite_passed()
        {
            return Ok(step(
                "tests",
                "passed",
                "the whole suite has passed on these files",
                0,
            ));
        }
        for member in members() {
            let selection = self.select_tests(member, pass, trail)?;
            let (first, more) = selection
                .files
                .split_at(selection.files.len().min(FIRST_FILES_MAX));
            for (number, files) in [first, more]
                .into_iter()
                .filter(|it| !it.is_empty())
                .enumerate()
            {
                let round = Round {
                    member,
                    selection: &selection,
                    files,
                    pass,
                    stopwatch,
                };
                if let Some(failed) = self.take_round(&round, number == 0, &mut so_far, trail)? {
                    return Ok(failed);
                }
            }
        }
        let RoundsSoFar {
            summaries,
            mut remarks,
            tests,
        } = so_far;
        remarks.extend(red_tests::names(&tests));
        let (status, mut told) = match (summaries.is_empty(), remarks.is_empty()) {
            (false, _) => ("passed", vec![summaries.join("; ")]),
            (true, false) => ("skipped", Vec::new()),
            (true, true) => ("skipped", vec!["there is no test file to run".to_owned()]),
        };
        told.extend(remarks);
        Ok(concluded(status, &told, tests, stopwatch))
    }

    /// Gives the step if it fails here.
    fn take_round(
        &self,
        round: &Round<'_>,
        is_first: bool,
        so_far: &mut RoundsSoFar,
        trail: &mut AccessLog,
    ) -> std::result::Result<Option<VerdictStep>, Blocked> {
        let place = match round.member.project.as_str() {
            "" => String::new(),
            project => format!("{project}: "),
        };
        if !is_first && !round.pass.is_warm() {
            self.end_warm_vms();
        }
        let (files, answer) = self.run_loadable(round, &mut so_far.tests, trail)?;
        let round = &Round {
            files: &files,
            ..*round
        };
        let (tally, ran) = (tally(&answer), counted(round.files.len(), "file"));
        let RoundsSoFar {
            summaries,
            remarks,
            tests,
        } = so_far;
        if answer.finished.timed_out && tally.failures().is_empty() {
            let late = Blocked::out_of_time("the tests", round.stopwatch.elapsed().as_secs());
            if is_first {
                return Err(late);
            }
            remarks.push(format!(
                "{place}only {} ran from another {ran}: {}",
                counted(tally.passed(), "test"),
                late.obstacle.cause
            ));
            return Ok(None);
        }
        let end = self.judge_round(round, &answer, tests, trail)?;
        // a failure in a warm VM is tried again, and that of a refactoring is put back
        if !(round.pass.terms.put_back || round.pass.is_warm() && matches!(end, RoundEnd::Fails)) {
            let repaired = self.note_run(&round.member.project, &tally, tests);
            tests.repaired.extend(repaired);
        }
        let RoundEnd::Holds(remark) = end else {
            let summary = if tally.failures().is_empty() {
                "the run failed".to_owned()
            } else {
                tally.summary()
            };
            let mut told = vec![format!("{place}{summary} in {ran}:")];
            told.extend(red_tests::names(tests));
            told.push(red_tests::details(
                &tally,
                tests,
                &answer.finished.combined(),
            ));
            return Ok(Some(concluded(
                "failed",
                &told,
                std::mem::take(tests),
                round.stopwatch,
            )));
        };
        let summary = format!("{place}{} in {ran}", tally.summary());
        match (tally.passed(), &remark) {
            (0, None) => remarks.push(summary),
            (0, Some(_)) => {}
            _ => summaries.push(summary),
        }
        remarks.extend(remark.map(|remark| format!("{place}{remark}")));
        Ok(None)
    }

    /// ExUnit runs nothing if one file does not compile. Leaves out those that did not before the session either.
    fn run_loadable(
        &self,
        round: &Round<'_>,
        tests: &mut TestStandings,
        trail: &mut AccessLog,
    ) -> Result<(Vec<String>, MixAnswer)> {
        let mut files = round.files.to_vec();
        loop {
            let answer = self.run_files(round, &files, None, trail)?;
            let output = answer.finished.combined();
            let broken = files.iter().position(|it| {
                files.len() > 1
                    && answer.status != VmStatus::Ok
                    && self.has_old_compile_error(round, it, &output, trail)
            });
            let Some(broken) = broken else {
                return Ok((files, answer));
            };
            tests.failing_before.push(format!(
                "{}: does not compile ({})",
                files.remove(broken),
                telling_line(&output).unwrap_or_default()
            ));
        }
    }

    pub(super) fn run_files(
        &self,
        round: &Round<'_>,
        files: &[String],
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> Result<MixAnswer> {
        let request = MixRequest {
            project: &round.member.project,
            environment: "test",
            verb: Verb::Test,
            fields: files.to_vec(),
            limit: TESTS_LIMIT.saturating_sub(round.stopwatch.elapsed()),
        };
        self.run_mix(&request, copy, trail)
    }

    fn select_tests(
        &self,
        member: &AffectedProject,
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> std::result::Result<TestSelection, Blocked> {
        let (root, project) = (self.workspace.project(), &member.project);
        let request = MixRequest {
            project,
            environment: "test",
            verb: Verb::References,
            fields: Vec::new(),
            limit: COMPILE_LIMIT,
        };
        let answer = self.run_mix(&request, None, trail)?;
        // without them nothing is found, and all tests run
        let lines = answer
            .text("references")
            .filter(|_| answer.status == VmStatus::Ok)
            .unwrap_or_default();
        let references = References::read(&lines);
        let mut directories = references.test_directories.clone();
        directories.extend(directories.is_empty().then_some("test"));
        let mut texts = BTreeMap::new();
        for directory in directories.into_iter().flat_map(WorkspacePath::parse) {
            let found = walk(
                root,
                &project.child(directory.as_str()),
                WalkFilter::Sources,
            );
            for path in found.map(|found| found.files).unwrap_or_default() {
                if is_elixir(path.as_str())
                    && self
                        .rules
                        .check_read(&root.location().join(path.as_str()))
                        .is_ok()
                {
                    let text = root
                        .read_text(&path)
                        .map(|file| file.content)
                        .unwrap_or_default();
                    texts.insert(path.relative_to(project).to_owned(), TestText::read(&text));
                }
            }
        }
        let paths = pass
            .changes
            .iter()
            .flat_map(|change| WorkspacePath::parse(&change.path));
        let paths: Vec<_> = paths
            .filter(|path| self.mix_project(path).as_ref() == Some(project))
            .collect();
        let mut changed: Vec<&str> = paths.iter().map(|path| path.relative_to(project)).collect();
        // no module is compiled from it
        changed.extend(member.is_umbrella_changed.then_some("mix.exs"));
        let named: Vec<&str> = member.modules.iter().map(String::as_str).collect();
        let mut selection = select(&changed, &named, &references, &texts);
        // what the session broke or the request names runs whatever the change is
        let red = self
            .session_record()
            .map(|it| it.red_tests())
            .unwrap_or_default();
        let is_due = |file: &WorkspacePath| {
            self.is_named_in_request(file) || red.get(file.as_str()).is_some_and(|it| it.counts)
        };
        let due = Vec::from_iter(
            texts
                .into_keys()
                .filter(|it| !pass.terms.put_back && is_due(&project.child(it))),
        );
        selection.files.retain(|it| !due.contains(it));
        selection.files.splice(..0, due);
        Ok(selection)
    }
}

pub(super) fn tally(answer: &MixAnswer) -> Tally {
    Tally::read(&answer.text("tests").unwrap_or_default())
}

/// The names of tests are not cut as other details are.
fn concluded(
    status: &str,
    lines: &[String],
    mut tests: TestStandings,
    stopwatch: Stopwatch,
) -> VerdictStep {
    let TestStandings {
        newly_failing,
        new_and_failing,
        must_pass,
        failing_before,
        repaired,
    } = &mut tests;
    for names in [
        newly_failing,
        new_and_failing,
        must_pass,
        failing_before,
        repaired,
    ] {
        names.truncate(red_tests::NAMES_MAX);
    }
    VerdictStep {
        detail: clip(lines.join("\n"), DETAIL_BYTES_MAX),
        tests: (tests != TestStandings::default()).then(|| tests.into()),
        ..step("tests", status, "", stopwatch.elapsed_ms())
    }
}

/// What the rounds of one step have come to.
#[derive(Default)]
struct RoundsSoFar {
    summaries: Vec<String>,
    remarks: Vec<String>,
    tests: TestStandings,
}
