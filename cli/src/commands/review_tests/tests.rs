//! Which file is meant, and the review of a small one; real runs are in the `session` suite.

use super::*;
use crate::theme::Theme;
use aiex_analysis::{analyze_file, measurement};
use aiex_tool_calls::TestReport;
use std::collections::BTreeMap;
use std::sync::Arc;

const CART: &str = "defmodule Shop.Cart do
  def add(a, b), do: a + b

  def total(items), do: Enum.sum(items)
end
";
const TEST: &str = "defmodule Shop.CartTest do
  use ExUnit.Case, async: true

  test \"adds\" do
    assert Shop.Cart.add(1, 2) == 3
  end

  test \"adds again\" do
    Shop.Cart.add(1, 2)
  end

  test \"by chance\" do
    assert Shop.Cart.total([:rand.uniform(2)]) == 1
  end
end
";
const PATH: &str = "test/shop/cart_test.exs";

fn project() -> (CodeGraph, BTreeMap<String, String>) {
    let files = [("lib/shop/cart.ex", CART), (PATH, TEST)];
    let texts: BTreeMap<String, String> = files
        .iter()
        .map(|(path, text)| ((*path).to_owned(), (*text).to_owned()))
        .collect();
    let analysed: Vec<_> = texts
        .iter()
        .map(|(path, text)| Arc::new(analyze_file(path, text)))
        .collect();
    (CodeGraph::build(&analysed), texts)
}

#[test]
fn the_tests_of_a_module_are_those_that_run_it() {
    let (graph, _) = project();
    for named in [
        PATH,
        "Shop.CartTest",
        "Shop.Cart",
        "Shop.Cart.add/2",
        "lib/shop/cart.ex",
    ] {
        assert_eq!(
            test_file(&graph, named).ok().as_deref(),
            Some(PATH),
            "{named}"
        );
    }
    assert!(test_file(&graph, "Shop.Card").is_err());
}

#[test]
fn each_test_is_told_by_what_it_alone_proves() {
    let (graph, texts) = project();
    let mut wanted = MeasurementRequest::of_tests(&graph, &texts, PATH, 10).expect("subjects");
    assert_eq!(wanted.subjects[0].path, "lib/shop/cart.ex");
    assert!(wanted.files.is_empty() && wanted.candidates.as_deref() == Some(TEST));
    wanted.mutants.truncate(2);
    let printed = r#"{"aiex_measure": "test", "name": "test adds", "hit": "0"}
{"aiex_measure": "test", "name": "test adds again", "hit": "0"}
{"aiex_measure": "test", "name": "test by itself", "hit": ""}
{"aiex_measure": "lines", "subject": 0, "lines": 2, "hit": 1, "functions": "wn", "missed": [4]}
{"aiex_measure": "before", "hit": ""}
{"aiex_mutant": 0, "end": "killed", "before": false, "by": "0"}
{"aiex_mutant": 1, "end": "survived"}
{"aiex_measure": "finished"}"#;
    let found = measurement::read(&wanted, printed);
    let test = |name: &str, line: u32, states: [&str; 2]| serde_json::json!({"module": "Shop.CartTest", "name": name, "describe": null, "line": line, "states": states, "message": null});
    let runs: TestReport = serde_json::from_value(serde_json::json!({
        "path": PATH, "compiled": true, "diagnostics": "", "truncated": false,
        "runs": [{"seed": 0, "status": "passed", "duration_ms": 1}, {"seed": 1, "status": "failed", "duration_ms": 1}],
        "tests": [
            test("test adds", 4, ["passed", "passed"]),
            test("test adds again", 8, ["passed", "passed"]),
            test("test by chance", 12, ["passed", "failed"]),
            test("test by itself", 16, ["passed", "passed"]),
        ],
    }))
    .expect("a report");
    let report = ReviewReport::new(&graph, &texts, PATH, &runs, &[(wanted, found)]);
    assert!(report.has_failures());
    insta::assert_snapshot!("review", text::whole(&report, Theme::default()));
}

#[test]
fn a_failure_among_tests_that_the_report_leaves_out_counts() {
    let (graph, texts) = project();
    let runs: TestReport = serde_json::from_value(serde_json::json!({
        "path": PATH, "compiled": true, "diagnostics": "", "truncated": true, "tests": [],
        "runs": [{"seed": 0, "status": "failed", "duration_ms": 1}],
    }))
    .expect("a report");
    let report = ReviewReport::new(&graph, &texts, PATH, &runs, &[]);
    assert!(report.has_failures());
    assert!(report.notes[0].contains("not listed"));
}
