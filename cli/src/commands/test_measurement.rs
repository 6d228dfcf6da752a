//! Finds out what tests prove: reads the project and runs measuring test files in the sandbox, on this machine alone.

use super::analyze_code::Sources;
use crate::code_graph::graph_of;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::runtime::to_end;
use aiex_analysis::CodeGraph;
use aiex_analysis::measurement::{self, Measurement, MeasurementRequest};
use aiex_executor::tool_host::{Limits, ToolHost};
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::RunTests;
use aiex_tool_calls::{RunStatus, TestReport};
use std::collections::BTreeMap;
use std::path::Path;

/// Time for compiling the project and running its tests, beside that for mutants.
const START_MS: u64 = 120_000;
/// The part of it in which the lines that each test reaches are found out.
const COVERAGE_MS: u64 = 80_000;
/// Name of the measuring file in the copy of the project.
const MEASURING_FILE: &str = "test/aiex_measure_test.exs";

/// A project whose tests may be run, with its texts and its graph.
#[derive(Debug)]
pub(super) struct Tested {
    pub(super) workplace: Workplace,
    pub(super) texts: BTreeMap<String, String>,
    pub(super) graph: CodeGraph,
}

impl Tested {
    /// Reads the project that the user stands in.
    ///
    /// # Errors
    /// Where no tests can or may be run.
    pub(super) fn read(invocation: &Invocation) -> Result<Self, Error> {
        let workplace = invocation.workplace()?;
        workplace.project.check_mix()?;
        refuse_where_limited(&workplace)?;
        invocation.output.progress("reading");
        let sources = Sources::read(Path::new("."), &workplace.project.root)?;
        Ok(Self {
            graph: graph_of(&sources.files),
            texts: sources.files,
            workplace,
        })
    }
}

fn refuse_where_limited(workplace: &Workplace) -> Result<(), Error> {
    let limits = Limits {
        is_plan: false,
        dry_run: false,
        read_only: workplace.settings.read_only,
        denied_tools: workplace.settings.deny_tools.clone(),
    };
    limits.refusal(RunTests::NAME).map_or(Ok(()), |reason| {
        Err(Error::refused(
            ErrorCode::PermissionDenied,
            reason,
            "check read_only and deny_tools in .aiex.toml; to analyse without running tests: aiex analyze code",
        ))
    })
}

/// Runs one measuring test file for each of `runs`.
///
/// # Errors
/// When there is no way to run tests here.
pub(super) fn measure(
    invocation: &Invocation,
    workplace: &Workplace,
    runs: Vec<MeasurementRequest>,
    budget_ms: u64,
) -> Result<Vec<(MeasurementRequest, Measurement)>, Error> {
    let settings = invocation.settings(None)?;
    let starting = ToolHost::start(invocation.tools_place(workplace, &settings))?;
    to_end(async {
        let mut host = starting.ready().await?;
        let mut measured = Vec::new();
        for mut wanted in runs {
            wanted.budget_ms = budget_ms;
            wanted.coverage_ms = Some(COVERAGE_MS);
            let files = wanted.files.len() + usize::from(wanted.candidates.is_some());
            invocation.output.progress(&format!(
                "running {files} test files, then up to {} mutations, for {} s at most",
                wanted.mutants.len(),
                budget_ms / 1_000
            ));
            let found = understood(
                &wanted,
                run_tests(invocation, &mut host, &call(&wanted)).await?,
            );
            measured.push((wanted, found));
        }
        Ok(measured)
    })
}

/// Runs one test file, as it is, once for each seed.
///
/// # Errors
/// When there is no way to run tests here.
pub(super) fn run_with_seeds(
    invocation: &Invocation,
    workplace: &Workplace,
    path: &str,
    text: &str,
    seeds: &[u32],
) -> Result<TestReport, Error> {
    let settings = invocation.settings(None)?;
    let starting = ToolHost::start(invocation.tools_place(workplace, &settings))?;
    to_end(async {
        let mut host = starting.ready().await?;
        let progress = format!("running {path} with {} seeds", seeds.len());
        invocation.output.progress(&progress);
        let arguments = serde_json::json!({"path": path, "content": text, "seeds": seeds});
        run_tests(invocation, &mut host, &arguments).await
    })
}

fn call(wanted: &MeasurementRequest) -> serde_json::Value {
    let application = wanted
        .subjects
        .first()
        .map_or("", |subject| measurement::application(&subject.path));
    serde_json::json!({
        "path": format!("{application}{MEASURING_FILE}"),
        "content": measurement::script(wanted),
        "seeds": [0],
        "timeout_ms": wanted.budget_ms + START_MS,
    })
}

/// The report of a run; what was no run at all is an error.
async fn run_tests(
    invocation: &Invocation,
    host: &mut ToolHost,
    arguments: &serde_json::Value,
) -> Result<TestReport, Error> {
    let outcome =
        crate::single_calls::call(host, invocation, RunTests::NAME, arguments.to_string()).await?;
    if let Some(obstacle) = outcome.verdict.as_ref().and_then(|it| it.obstacle()) {
        return Err(Error::NotChecked(obstacle.clone()));
    }
    let answer = &outcome.output;
    serde_json::from_str(answer).map_err(|_| {
        Error::refused(
            ErrorCode::VerificationFailed,
            format!("the tests could not be run: {}", first_line(answer)),
            "aiex doctor shows whether Elixir and a sandbox are available",
        )
    })
}

fn understood(wanted: &MeasurementRequest, report: TestReport) -> Measurement {
    let mut found = measurement::read(wanted, &report.printed);
    if found.stopped.as_deref() == Some(measurement::CUT_SHORT)
        && let Some(cause) = why_cut_short(&report)
    {
        found.stopped = Some(cause);
    }
    found
}

/// Why the results of a measuring run lack their last line.
fn why_cut_short(report: &TestReport) -> Option<String> {
    let run = report.runs.first()?;
    if run.status == RunStatus::TimedOut {
        let seconds = run.duration_ms / 1_000;
        return Some(format!("the run reached its time limit, after {seconds} s"));
    }
    // the measuring file has one test
    let test = report.tests.first();
    let state = test.and_then(|test| test.states.first());
    let said = match state.map(String::as_str) {
        Some("passed") => "the results are longer than a run may print, and the rest is missing",
        Some("excluded" | "skipped") => {
            "the project's options for ExUnit exclude the measuring test"
        }
        Some("failed") => test?.message.as_deref()?,
        _ => report.diagnostics.as_str(),
    };
    let mut lines = said.lines().map(str::trim);
    let error = lines.find(|line| line.starts_with("** ("));
    let cause = error.unwrap_or_else(|| first_line(said));
    (!cause.is_empty()).then(|| cause.to_owned())
}

/// What a longer text begins with.
pub(super) fn first_line(text: &str) -> &str {
    text.lines()
        .map(str::trim)
        .find(|line| !line.is_empty())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_run_without_its_last_line_says_why() {
        for (status, state, expected) in [
            ("timed_out", "missing", "its time limit, after 120 s"),
            ("did_not_run", "missing", "** (Mix) no"),
            ("failed", "failed", "** (EXIT) killed"),
            ("passed", "excluded", "exclude the measuring test"),
            ("passed", "passed", "longer than a run may print"),
        ] {
            let report = json!({
                "path": "", "compiled": true, "truncated": false, "diagnostics": "Compiling 9 files\n** (Mix) no",
                "runs": [{"seed": 0, "status": status, "duration_ms": 120_000}],
                "tests": [{"module": "", "name": "", "line": 1, "states": [state], "message": "1) test\n  ** (EXIT) killed"}],
            });
            let report = serde_json::from_value(report).unwrap();
            let cause = understood(&MeasurementRequest::default(), report)
                .stopped
                .unwrap();
            assert!(cause.contains(expected), "{cause}");
        }
    }
}
