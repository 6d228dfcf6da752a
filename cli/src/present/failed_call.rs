//! What a call that did not succeed says to a person: its answer is written for models and for the cluster.

use crate::output::printable;
use aiex_contract::Verdict;
use aiex_tool_calls::RunTests;
use aiex_tool_calls::TestReport;
use aiex_tool_calls::Verify;
use aiex_tools::PutBack;

/// Failed tests that are named.
const TESTS_SHOWN: usize = 5;

/// How it ended in a word or two, and the text that explains it.
pub(crate) fn explained(tool: &str, output: &str, verdict: Option<&Verdict>) -> (String, String) {
    let told_below = verdict.is_some_and(|verdict| verdict.has_failed());
    match PutBack::read(output) {
        Some(PutBack::Done(_)) if told_below => return ("put back".to_owned(), String::new()),
        Some(PutBack::Done(reason)) => {
            return (format!("put back, {}", printable(reason)), String::new());
        }
        Some(PutBack::Failed(_)) | None => {}
    }
    let report: Option<TestReport> = match tool {
        RunTests::NAME => serde_json::from_str(output).ok(),
        _ => None,
    };
    let text = match report {
        Some(report) => tests(&report),
        None if told_below && tool == Verify::NAME => String::new(),
        None => output.to_owned(),
    };
    ("failed".to_owned(), text)
}

fn tests(report: &TestReport) -> String {
    let has_failed = |state: &String| matches!(state.as_str(), "failed" | "invalid");
    let failed = report
        .tests
        .iter()
        .filter(|test| test.states.iter().any(has_failed));
    let failed: Vec<_> = failed.collect();
    if failed.is_empty() {
        return report.diagnostics.clone();
    }
    let mut lines = vec![format!(
        "{} of {} tests failed",
        failed.len(),
        report.tests.len()
    )];
    lines.extend(failed.iter().take(TESTS_SHOWN).map(|test| {
        let message = test.message.as_deref().unwrap_or_default().trim();
        // ExUnit begins with the test's name and its place
        let mut lines = message.lines().map(str::trim);
        let first = lines.next().unwrap_or_default();
        let message = lines
            .nth(1)
            .filter(|_| first.contains(&test.name))
            .unwrap_or(first);
        format!("{}: {message}", test.name)
    }));
    let more = failed.len().saturating_sub(TESTS_SHOWN);
    lines.extend((more > 0).then(|| format!("and {more} more")));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_contract::VerdictStep;
    use serde_json::json;

    #[test]
    fn no_answer_is_shown_as_json() {
        let report = |tests: serde_json::Value, diagnostics: &str| {
            json!({"path": "test/a_test.exs", "compiled": diagnostics.is_empty(), "runs": [], "tests": tests,
                   "diagnostics": diagnostics, "truncated": false})
            .to_string()
        };
        let test = |name: &str, state: &str| json!({"module": "ATest", "name": name, "describe": null, "line": 1, "states": [state], "message": "no\nmore"});
        for (output, expected) in [
            (
                report(
                    json!([test("test a", "failed"), test("test b", "passed")]),
                    "",
                ),
                "1 of 2 tests failed\ntest a: no",
            ),
            (
                report(json!([]), "** (CompileError) lib/a.ex:1"),
                "** (CompileError) lib/a.ex:1",
            ),
            (
                "no sandbox\nhint: install it".to_owned(),
                "no sandbox\nhint: install it",
            ),
        ] {
            assert_eq!(
                explained("run_tests", &output, None),
                ("failed".to_owned(), expected.to_owned())
            );
        }
    }

    #[test]
    fn what_was_put_back_is_explained_once() {
        let verdict = |status| Verdict {
            warm: false,
            steps: vec![VerdictStep {
                obstacle: None,
                tests: None,
                name: "compile".into(),
                status,
                detail: String::new(),
                duration_ms: 1,
            }],
        };
        let output = "put back: the verification failed at compile: no\nparse passed\n";
        let told = explained(
            "edit_files",
            output,
            Some(&verdict(aiex_contract::StepStatus::Failed)),
        );
        assert_eq!(told, ("put back".to_owned(), String::new()));
        let told = explained(
            "edit_files",
            "put back: it was cancelled\n",
            Some(&verdict(aiex_contract::StepStatus::Skipped)),
        );
        assert_eq!(told.0, "put back, it was cancelled");
    }
}
