//! The report of `run_tests`: every test with its state in every run, from the lines our formatter wrote.

use std::collections::BTreeMap;

use aiex_sandbox::output_sanitizing::{clip, floor_boundary, without_controls};
use aiex_tool_calls::{RunStatus, TestReport, TestResult, TestRun};
use serde::Deserialize;

/// The ExUnit formatter that a run loads beside the project, `Aiex.ResultLines`.
pub(crate) const FORMATTER_MODULE: &str = "Aiex.ResultLines";
/// Tests in one report; more make it incomplete, and it says so.
pub(crate) const TESTS_MAX: usize = 400;
/// Longest failure message and longest diagnostics, in bytes.
const MESSAGE_BYTES_MAX: usize = 1_500;
const DIAGNOSTICS_BYTES_MAX: usize = 8_000;
/// Most bytes of what the tests of a single run printed.
const PRINTED_BYTES_MAX: usize = 40 << 10;
/// Begins each result that a script for generating or measuring tests prints.
const RESULT_MARK: &str = "{\"aiex_";
/// Bytes of the whole report; below what a tool may answer.
const REPORT_BYTES_MAX: usize = 60 << 10;

/// One line of the formatter.
#[derive(Debug, Deserialize)]
struct EventLine {
    event: String,
    #[serde(default)]
    module: String,
    #[serde(default)]
    name: String,
    #[serde(default)]
    describe: Option<String>,
    #[serde(default)]
    state: String,
    #[serde(default)]
    message: Option<String>,
    #[serde(default)]
    line: u32,
}

/// What is known of one run before the runs are joined.
pub(crate) struct RawRun {
    pub(crate) seed: u32,
    pub(crate) lines: String,
    pub(crate) output: String,
    pub(crate) printed: String,
    /// What it asked of the machine, and the services that it used.
    pub(crate) needs: String,
    pub(crate) accesses: Vec<crate::FileAccess>,
    pub(crate) succeeded: bool,
    pub(crate) timed_out: bool,
    pub(crate) duration_ms: u64,
    pub(crate) elsewhere: bool,
}

impl RawRun {
    /// Whether it came to an end with results: otherwise nothing could be compiled or started, or the time was over.
    pub(crate) fn is_usable(&self) -> bool {
        !self.timed_out && (self.succeeded || has_results(&self.lines))
    }
}

/// Returns true if the formatter has reported anything. Its first line only has the version, and comes before any test is loaded.
pub(crate) fn has_results(lines: &str) -> bool {
    lines.lines().nth(1).is_some()
}

/// Joins the runs.
pub(crate) fn joined(path: &str, runs: &[RawRun]) -> TestReport {
    let mut report = TestReport {
        path: path.to_owned(),
        compiled: true,
        runs: Vec::new(),
        tests: Vec::new(),
        diagnostics: String::new(),
        printed: match runs {
            [only] => whole_lines(&only.printed, PRINTED_BYTES_MAX),
            _ => String::new(),
        },
        printed_elsewhere: match runs {
            [_, away] if away.elsewhere => whole_lines(&away.printed, PRINTED_BYTES_MAX),
            _ => String::new(),
        },
        truncated: false,
        nowhere_else: None,
    };
    let mut tests: BTreeMap<(String, u32, String), TestResult> = BTreeMap::new();
    for (index, run) in runs.iter().enumerate() {
        // a line cut by a dying VM is no event
        let events: Vec<EventLine> = run
            .lines
            .lines()
            .filter_map(|line| serde_json::from_str(line).ok())
            .collect();
        let finished = events.iter().any(|event| event.event == "finished");
        let is_understood = !events.iter().any(|event| event.event == "unknown");
        let status = match (run.timed_out, finished, run.succeeded && is_understood) {
            (true, _, _) => RunStatus::TimedOut,
            (false, false, _) => RunStatus::DidNotRun,
            (false, true, true) => RunStatus::Passed,
            (false, true, false) => RunStatus::Failed,
        };
        report.compiled &= status != RunStatus::DidNotRun;
        let broken = events
            .iter()
            .find(|event| event.event == "module")
            .and_then(|event| event.message.clone());
        let explained = broken.or_else(|| {
            matches!(status, RunStatus::DidNotRun | RunStatus::TimedOut).then(|| run.output.clone())
        });
        if let Some(text) = explained.filter(|_| report.diagnostics.is_empty()) {
            report.diagnostics = clip(without_controls(&text), DIAGNOSTICS_BYTES_MAX);
        }
        report.runs.push(TestRun {
            seed: run.seed,
            status,
            duration_ms: run.duration_ms,
            elsewhere: run.elsewhere,
        });
        for event in events.into_iter().filter(|event| event.event == "test") {
            add(&mut tests, event, index, runs.len());
        }
    }
    report.truncated = tests.len() > TESTS_MAX;
    report.tests = tests.into_values().take(TESTS_MAX).collect();
    report
}

/// The report as JSON within the bounds of a tool's answer: messages give way first, then output and tests.
pub(crate) fn into_json(mut report: TestReport) -> String {
    for limit in [MESSAGE_BYTES_MAX, 300, 80, 0] {
        for test in &mut report.tests {
            let short = test.message.take().map(|text| clip(text, limit.max(70)));
            test.message = short.filter(|_| limit > 0);
        }
        let text = serde_json::to_string(&report).unwrap_or_default();
        if text.len() <= REPORT_BYTES_MAX {
            return text;
        }
        report.truncated = true;
    }
    loop {
        let printed = [&mut report.printed, &mut report.printed_elsewhere];
        match printed.into_iter().find(|text| !text.is_empty()) {
            Some(text) => *text = whole_lines(text, text.len() / 2),
            None => report.tests.truncate(report.tests.len() / 2),
        }
        let text = serde_json::to_string(&report).unwrap_or_default();
        let printed = report.printed.len() + report.printed_elsewhere.len();
        if text.len() <= REPORT_BYTES_MAX || (report.tests.is_empty() && printed == 0) {
            return text;
        }
    }
}

/// The beginning of a text, cut after a line. The project's own output, such as its logs, gives way to a script's results.
fn whole_lines(text: &str, limit: usize) -> String {
    if text.len() <= limit {
        return text.to_owned();
    }
    let lines = text.split_inclusive('\n');
    let results =
        String::from_iter(lines.filter_map(|line| Some(&line[line.find(RESULT_MARK)?..])));
    let text = if results.is_empty() { text } else { &results };
    let head = &text[..floor_boundary(text, limit.min(text.len()))];
    head[..head.rfind('\n').map_or(0, |at| at + 1)].to_owned()
}

fn add(
    tests: &mut BTreeMap<(String, u32, String), TestResult>,
    event: EventLine,
    run: usize,
    runs: usize,
) {
    let key = (event.module.clone(), event.line, event.name.clone());
    let test = tests.entry(key).or_insert_with(|| TestResult {
        module: event.module,
        name: event.name,
        describe: event.describe,
        line: event.line,
        states: vec!["missing".into(); runs],
        message: None,
    });
    if event.state != "passed" && test.message.is_none() {
        test.message = event.message.map(|text| without_controls(&text));
    }
    test.states[run] = event.state;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(seed: u32, lines: &str, succeeded: bool) -> RawRun {
        RawRun {
            seed,
            lines: lines.into(),
            output: "** (CompileError)".into(),
            printed: format!("{}tail", "line\n".repeat(20_000)),
            needs: String::new(),
            accesses: Vec::new(),
            succeeded,
            timed_out: false,
            duration_ms: 5,
            elsewhere: false,
        }
    }

    #[test]
    fn joins_runs_by_test() {
        let one = "{\"event\":\"test\",\"module\":\"A\",\"name\":\"test x\",\"describe\":null,\"state\":\"passed\",\"message\":null,\"line\":3}\n{\"event\":\"finished\"}\n";
        let two = one.replace(
            "\"passed\",\"message\":null",
            "\"failed\",\"message\":\"boom\"",
        );
        let report = joined(
            "test/a_test.exs",
            &[
                run(1, one, true),
                run(2, &two, false),
                run(3, "{\"event\":\"te", false),
            ],
        );
        assert_eq!(report.tests[0].states, ["passed", "failed", "missing"]);
        assert_eq!(report.tests[0].message.as_deref(), Some("boom"));
        let statuses: Vec<_> = report.runs.iter().map(|run| run.status).collect();
        assert_eq!(
            statuses,
            [RunStatus::Passed, RunStatus::Failed, RunStatus::DidNotRun]
        );
        assert!(
            !report.compiled && !report.passed() && report.diagnostics.contains("CompileError")
        );
    }

    #[test]
    fn logs_do_not_push_out_a_scripts_results() {
        let result = "{\"aiex_probe\":1}\n";
        let printed = "[debug] compiling\n".repeat(9_000) + "." + result;
        assert_eq!(whole_lines(&printed, PRINTED_BYTES_MAX), result);
    }

    #[test]
    fn stays_json_within_bounds() {
        let line = |n: usize| {
            format!(
                "{{\"event\":\"test\",\"module\":\"A\",\"name\":\"test {n} {}\",\"state\":\"failed\",\"message\":\"{}\",\"line\":{n}}}\n",
                "n".repeat(100),
                "m".repeat(4_000)
            )
        };
        let lines: String = (0..1_000).map(line).collect();
        let text = into_json(joined("t", &[run(1, &lines, false)]));
        assert!(text.len() <= REPORT_BYTES_MAX);
        let report: TestReport = serde_json::from_str(&text).unwrap();
        assert!(report.truncated && report.tests.len() > 100);
        let quiet = into_json(joined("t", &[run(1, "{\"event\":\"finished\"}\n", true)]));
        let report: TestReport = serde_json::from_str(&quiet).unwrap();
        assert!(report.printed.len() > 20_000 && report.printed.ends_with("line\n"));
    }
}
