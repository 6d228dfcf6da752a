//! The tests step: the test files that a change can have broken, nearest first, as far as the time goes.

use std::{collections::BTreeMap, time::Duration};

use super::{
    super::{
        super::Executor,
        mix::{MixAnswer, MixRequest},
        project_copy::Copy,
    },
    Taken,
    affected_projects::{AffectedProject, Build},
    compile::{COMPILE_LIMIT, Pass},
};
use crate::{
    access_log::AccessLog,
    clock::Stopwatch,
    error::Result,
    path::WorkspacePath,
    project_vm::{Verb, VmStatus},
    verification_plan::{
        is_elixir,
        obstacles::Blocked,
        references::References,
        selection::{TestSelection, select},
        step,
        tally::{Tally, counted},
        test_text::TestText,
    },
    walk::{WalkFilter, walk},
};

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
        let stopwatch = Stopwatch::start();
        let (mut summaries, mut remarks) = (Vec::new(), Vec::new());
        for member in builds.iter().flat_map(|build| &build.members) {
            let place = match member.project.as_str() {
                "" => String::new(),
                project => format!("{project}: "),
            };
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
                if number > 0 && !pass.is_warm() {
                    self.end_warm_vms();
                }
                let answer = self.run_files(&round, files, None, trail)?;
                let (tally, ran) = (tally(&answer), counted(files.len(), "file"));
                if answer.finished.timed_out && tally.failures().is_empty() {
                    let late = Blocked::out_of_time("the tests", stopwatch.elapsed().as_secs());
                    if number == 0 {
                        return Err(late);
                    }
                    let finished = counted(tally.passed(), "test");
                    remarks.push(format!(
                        "{place}only {finished} ran from another {ran}: {}",
                        late.obstacle.cause
                    ));
                    continue;
                }
                let RoundEnd::Holds(remark) = self.judge_round(&round, &answer, trail)? else {
                    let told = format!(
                        "{place}{}",
                        failure(&tally, &ran, &answer.finished.combined())
                    );
                    return Ok(step("tests", "failed", told, stopwatch.elapsed_ms()));
                };
                let summary = format!("{place}{} in {ran}", tally.summary());
                match (tally.passed(), &remark) {
                    (0, None) => remarks.push(summary),
                    (0, Some(_)) => {}
                    _ => summaries.push(summary),
                }
                remarks.extend(remark.map(|remark| format!("{place}{remark}")));
            }
        }
        let (status, mut told) = match (summaries.is_empty(), remarks.is_empty()) {
            (false, _) => ("passed", vec![summaries.join("; ")]),
            (true, false) => ("skipped", Vec::new()),
            (true, true) => ("skipped", vec!["there is no test file to run".to_owned()]),
        };
        told.extend(remarks);
        Ok(step(
            "tests",
            status,
            told.join("\n"),
            stopwatch.elapsed_ms(),
        ))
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
        Ok(select(&changed, &named, &references, &texts))
    }
}

pub(super) fn tally(answer: &MixAnswer) -> Tally {
    Tally::read(&answer.text("tests").unwrap_or_default())
}

/// From the first failed test on: warnings and logs come before it, and a step's detail is short.
fn failure(tally: &Tally, files: &str, output: &str) -> String {
    let summary = if tally.failures().is_empty() {
        "the run failed".to_owned()
    } else {
        tally.summary()
    };
    let begins = ["\n  1) ", "\n  0) "]
        .iter()
        .filter_map(|it| output.find(it))
        .min();
    let output = output[begins.unwrap_or(0)..].trim_matches('\n');
    format!("{summary} in {files}:\n{output}")
}
