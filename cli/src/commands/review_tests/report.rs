//! What is to be said about each test; `--json` prints it as it is.

use crate::commands::analyze_tests::{Survivor, survivor};
use aiex_analysis::CodeGraph;
use aiex_analysis::findings::{self, Finding};
use aiex_analysis::measurement::{Measurement, MeasurementRequest, TestWorth, worth_of_tests};
use aiex_tool_calls::{RunStatus, TestReport, TestResult};
use serde::Serialize;
use std::collections::BTreeMap;

/// See the module.
#[derive(Debug, Default, Serialize)]
pub(super) struct ReviewReport {
    pub(super) path: String,
    /// Files whose functions the tests run most.
    pub(super) subjects: Vec<CoveredFile>,
    /// Mistakes that were made in them, and those that these tests notice.
    pub(super) mutants: usize,
    pub(super) noticed: usize,
    /// Mistakes that the time did not suffice for.
    pub(super) left: usize,
    pub(super) tests: Vec<TestLine>,
    /// What is wrong with how they are written.
    pub(super) findings: Vec<Finding>,
    /// Mistakes that neither these nor other tests notice.
    pub(super) survivors: Vec<Survivor>,
    /// Why something is missing.
    pub(super) notes: Vec<String>,
    /// A run failed, perhaps in a test that its shortened report leaves out.
    #[serde(skip)]
    may_hide_failure: bool,
}

#[derive(Debug, Serialize)]
pub(super) struct CoveredFile {
    pub(super) path: String,
    pub(super) lines: usize,
    pub(super) reached: usize,
}

#[derive(Debug, Serialize)]
pub(super) struct TestLine {
    pub(super) name: String,
    /// 0 when the run did not tell.
    pub(super) line: u32,
    pub(super) verdict: TestRating,
    /// Lines it reaches, and those that no other test does.
    pub(super) lines: usize,
    pub(super) own_lines: usize,
    /// Mistakes it notices, and those that no other test does.
    pub(super) noticed: usize,
    pub(super) own_noticed: usize,
    /// Seeds with which it failed.
    pub(super) failed_seeds: Vec<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum TestRating {
    /// It proves something that no other test does.
    Needed,
    /// Other tests prove the same.
    Spare,
    /// It runs nothing of the files that were measured.
    Elsewhere,
    /// It fails with some seeds.
    Flaky,
    Fails,
    /// It was skipped, or the time did not suffice.
    NotMeasured,
}

impl ReviewReport {
    pub(super) fn new(
        graph: &CodeGraph,
        texts: &BTreeMap<String, String>,
        path: &str,
        runs: &TestReport,
        measured: &[(MeasurementRequest, Measurement)],
    ) -> Self {
        let mut report = Self {
            path: path.to_owned(),
            ..Self::default()
        };
        let mut worth = Vec::new();
        for (wanted, found) in measured {
            worth.extend(worth_of_tests(found));
            report.add(texts, found);
            report.notes.extend(wanted.limits_met());
        }
        if runs.truncated {
            report.notes.push(format!(
                "the results of the runs were too long and were shortened; if the file has more than {} tests, the others are not listed",
                runs.tests.len()
            ));
            report.may_hide_failure = runs.runs.iter().any(|run| run.status == RunStatus::Failed);
        }
        let tests = runs.tests.iter();
        report.tests = tests.map(|test| line(test, runs, &worth)).collect();
        if let (Some(file), Some(text)) = (graph.file(path), texts.get(path)) {
            let all = findings::of_file(graph, file, text).into_iter();
            report.findings = all.filter(Finding::is_about_tests).collect();
        }
        report
    }

    /// Whether a test fails, always or with one of the seeds.
    pub(super) fn has_failures(&self) -> bool {
        let mut verdicts = self.tests.iter().map(|test| test.verdict);
        self.may_hide_failure
            || verdicts.any(|verdict| matches!(verdict, TestRating::Fails | TestRating::Flaky))
    }

    fn add(&mut self, texts: &BTreeMap<String, String>, found: &Measurement) {
        self.subjects
            .extend(found.coverage.iter().map(|file| CoveredFile {
                path: file.path.clone(),
                lines: file.lines,
                reached: file.reached,
            }));
        let counted = found.mutants.iter().filter(|judged| judged.fate.counts());
        self.mutants += counted.clone().count();
        self.noticed += counted.filter(|it| !it.noticed_by.is_empty()).count();
        self.left += found.left;
        let survivors = found.survivors();
        self.survivors
            .extend(survivors.map(|judged| survivor(texts, judged)));
        self.notes.extend(found.stopped.clone());
        let unfit = found.unfit.iter();
        self.notes
            .extend(unfit.map(|(path, reason)| format!("{path}: {reason}")));
    }
}

fn line(test: &TestResult, runs: &TestReport, worth: &[TestWorth]) -> TestLine {
    let seeds = runs.runs.iter().map(|run| run.seed);
    let states = seeds.zip(&test.states);
    let failed = states.filter(|(_, state)| matches!(state.as_str(), "failed" | "invalid"));
    let failed_seeds: Vec<u32> = failed.map(|(seed, _)| seed).collect();
    let known = worth.iter().find(|worth| worth.name == test.name);
    let verdict = match known {
        _ if failed_seeds.len() == test.states.len() => TestRating::Fails,
        _ if !failed_seeds.is_empty() => TestRating::Flaky,
        None => TestRating::NotMeasured,
        Some(worth) if worth.lines + worth.mistakes == 0 => TestRating::Elsewhere,
        Some(worth) if worth.is_spare() => TestRating::Spare,
        Some(_) => TestRating::Needed,
    };
    let worth = known.cloned().unwrap_or_default();
    TestLine {
        name: test.name.clone(),
        line: test.line,
        verdict,
        lines: worth.lines,
        own_lines: worth.own_lines,
        noticed: worth.mistakes,
        own_noticed: worth.own_mistakes,
        failed_seeds,
    }
}
