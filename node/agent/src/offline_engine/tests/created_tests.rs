//! Turns that create tests: each run of tests is answered here as the sandbox would.

use super::*;
use aiex_tool_calls::{RunTests, WriteFile};

fn create_tests() -> Turn {
    Turn::of(Task::CreateTests {
        doctests: false,
        target: "Shop.Cart".to_owned(),
        dry_run: false,
        proposed: String::new(),
    })
}

fn report(compiled: bool, diagnostics: &str) -> String {
    json!({
        "path": "test/shop/cart_test.exs", "compiled": compiled, "runs": [], "tests": [],
        "diagnostics": diagnostics, "printed": "", "truncated": false,
    })
    .to_string()
}

/// What the probe would print when every call gives 3 and every doctest compiles.
fn observed(probe: &Value) -> String {
    let script = probe["content"].as_str().unwrap();
    let rows = script.lines().filter(|line| line.starts_with("      {\""));
    let lines = rows.flat_map(|row| {
        let id = row.split('"').nth(1).unwrap();
        // A function that is searched stands there with its name as an atom.
        if !row.contains("\", :") {
            let outcome = if row.contains("\"only: ") { "compiled" } else { "value" };
            return vec![json!({ "aiex_probe": id, "outcome": outcome }).to_string()];
        }
        let arity: usize = id.rsplit_once('/').unwrap().1.parse().unwrap();
        let found = (1..=2).map(|number| {
            json!({
                "aiex_probe": format!("{id} call {number}"), "call": vec![number.to_string(); arity],
                "outcome": "value", "text": "3", "stable": true, "readable": true,
            })
        });
        found.map(|line| line.to_string()).collect()
    });
    lines.collect::<Vec<String>>().join("\n")
}

fn report_of_probe(printed: &str) -> String {
    let mut report: Value = serde_json::from_str(&report(true, "")).unwrap();
    report["printed"] = json!(printed);
    report.to_string()
}

/// The heading and the full name of every test of a file.
fn tests_in(content: &Value) -> Vec<(Option<String>, String)> {
    let mut describe = None;
    let mut tests = Vec::new();
    for line in content.as_str().unwrap().lines() {
        let named = |kind: &str| {
            let name = line.trim_start().strip_prefix(kind)?.strip_prefix(" \"")?;
            Some(name.rsplit_once('"')?.0.to_owned())
        };
        if let Some(name) = named("describe") {
            describe = Some(name);
        } else if let Some(name) = named("test") {
            let full = describe
                .iter()
                .fold("test".to_owned(), |all, part| format!("{all} {part}"));
            tests.push((describe.clone(), format!("{full} {name}")));
        }
    }
    assert!(tests.len() > 1, "{content}");
    tests
}

/// As ExUnit calls the example in the documentation of the module.
const DOCTEST: &str = "doctest Shop.Cart.add/2 (1)";

/// A report in which every test of the file has these states.
fn report_of_trial(trial: &Value, states: [&str; 3]) -> String {
    let tests = tests_in(&trial["content"])
        .into_iter()
        .chain([(None, DOCTEST.to_owned())])
        .map(|(describe, name)| {
            json!({
                "module": "Shop.CartTest", "name": name, "describe": describe,
                "line": 1, "states": states, "message": null,
            })
        });
    let mut report: Value = serde_json::from_str(&report(true, "")).unwrap();
    report["tests"] = tests.collect();
    report.to_string()
}

/// What the measuring run prints when each test reaches the line that `line` gives for its place.
fn measured(trial: &Value, line: fn(usize) -> usize) -> String {
    let tests = tests_in(&trial["content"]).into_iter().enumerate();
    let mut lines: Vec<String> = tests
        .map(|(place, (_, name))| {
            json!({ "aiex_measure": "test", "name": name, "hit": line(place).to_string() })
                .to_string()
        })
        .collect();
    lines.push(
        json!({ "aiex_measure": "test", "name": DOCTEST, "hit": line(99).to_string() }).to_string(),
    );
    let mutant = json!({ "aiex_mutant": 0, "end": "survived" });
    lines.extend([
        mutant.to_string(),
        "{\"aiex_measure\": \"finished\"}".to_owned(),
    ]);
    report_of_probe(&lines.join("\n"))
}

#[test]
fn tests_are_probed_tried_with_three_seeds_and_written() {
    let turn = create_tests();
    let (tool, probe) = turn.call();
    assert_eq!(
        (tool.as_str(), &probe["seeds"]),
        (RunTests::NAME, &json!([0]))
    );
    let turn = turn.answered(&report_of_probe(&observed(&probe)), false);
    let (tool, trial) = turn.call();
    assert_eq!(
        (tool.as_str(), &trial["seeds"]),
        (RunTests::NAME, &json!([1, 2, 3]))
    );
    assert_eq!(trial["path"], probe["path"]);
    let turn = turn.answered(&report_of_trial(&trial, ["passed"; 3]), false);
    let (tool, measuring) = turn.call();
    assert_eq!(
        (tool.as_str(), &measuring["seeds"]),
        (RunTests::NAME, &json!([0]))
    );
    let turn = turn.answered(&measured(&trial, |place| place), false);
    let (tool, written) = turn.call();
    assert_eq!(
        (tool.as_str(), &written["path"]),
        (WriteFile::NAME, &trial["path"])
    );
    assert_eq!(written["content"], trial["content"], "each adds a line");
    let answer = turn.answered("tests passed", false).answer();
    assert!(
        answer.contains("Kept ") && answer.contains("Score "),
        "{answer}"
    );
}

#[test]
fn what_holds_only_here_is_left_out_and_counted() {
    let turn = create_tests();
    let (_, probe) = turn.call();
    let turn = turn.answered(&report_of_probe(&observed(&probe)), false);
    let (_, trial) = turn.call();
    assert_eq!(trial["elsewhere"], true);
    let states = ["passed", "passed", "failed"];
    let mut report: Value = serde_json::from_str(&report_of_trial(&trial, states)).unwrap();
    let run = |elsewhere| json!({ "seed": 1, "status": "passed", "duration_ms": 1, "elsewhere": elsewhere });
    report["runs"] = json!([run(false), run(true), run(true)]);
    report["nowhere_else"] = json!("** (RuntimeError) not my folder");
    let answer = turn.answered(&report.to_string(), true).answer();
    for says in [
        "nothing was written",
        "as they depend on this machine or the current time",
        "returns a different result with another directory",
        "not my folder",
    ] {
        assert!(answer.contains(says), "{answer}");
    }
}

#[test]
fn an_older_executor_is_asked_in_its_own_words() {
    let refusal = "run_tests: unknown field `elsewhere`, expected one of `path`, `content`";
    let turn = create_tests();
    let (_, probe) = turn.call();
    let turn = turn.answered(refusal, true);
    let (tool, again) = turn.call();
    assert_eq!(
        (tool.as_str(), &again["content"]),
        (RunTests::NAME, &probe["content"])
    );
    assert_eq!(again.get("elsewhere"), None);
    let turn = turn.answered(&report_of_probe(&observed(&probe)), false);
    let (_, trial) = turn.call();
    assert_eq!(
        (&trial["seeds"], trial.get("elsewhere")),
        (&json!([1, 2, 3]), None)
    );
}

fn measuring() -> (Turn, Value) {
    let turn = create_tests();
    let (_, probe) = turn.call();
    let turn = turn.answered(&report_of_probe(&observed(&probe)), false);
    let (_, trial) = turn.call();
    let turn = turn.answered(&report_of_trial(&trial, ["passed"; 3]), false);
    (turn, trial)
}

#[test]
fn nothing_is_written_where_the_tests_that_are_there_do_as_much() {
    let (turn, trial) = measuring();
    let run: Value = serde_json::from_str(&measured(&trial, |_| 7)).unwrap();
    let before = json!({ "aiex_measure": "before", "hit": "7" }).to_string();
    let printed = [&before, run["printed"].as_str().unwrap()].map(str::to_owned);
    let answer = turn
        .answered(&report_of_probe(&printed.join("\n")), false)
        .answer();
    for says in [
        "nothing was written",
        "The existing tests leave 1 mutant unnoticed.",
    ] {
        assert!(answer.contains(says), "{answer}");
    }
}

#[test]
fn a_test_that_adds_nothing_is_not_written() {
    let (turn, trial) = measuring();
    let turn = turn.answered(&measured(&trial, |_| 1), false);
    let (_, written) = turn.call();
    let content = written["content"].as_str().unwrap();
    assert!(
        content.contains("doctest Shop.Cart") && !content.contains(" test \""),
        "{content}"
    );
    let answer = turn.answered("tests passed", false).answer();
    assert!(answer.contains("kills no extra mutant"), "{answer}");
}

#[test]
fn tests_that_cannot_be_measured_are_written_and_that_is_said() {
    let (turn, trial) = measuring();
    let turn = turn.answered("stopped at the time limit", true);
    assert_eq!(turn.call().1["content"], trial["content"]);
    let answer = turn.answered("tests passed", false).answer();
    assert!(
        answer.contains("not measured: the tests could not be run"),
        "{answer}"
    );
}

const PROPOSED: &str = r#"defmodule Shop.CartTest do
  use ExUnit.Case
  test "waits" do
    Process.sleep(10)
    assert true
  end
  test "adds" do
    assert Shop.Cart.add(1, 2) == 3
  end
end
"#;

#[test]
fn tests_of_a_model_are_tried_and_measured_like_the_engines_own() {
    let turn = Turn::of(Task::CreateTests {
        doctests: false,
        target: "Shop.Cart".to_owned(),
        dry_run: false,
        proposed: PROPOSED.to_owned(),
    });
    let (_, trial) = turn.call();
    assert_eq!(trial["seeds"], json!([1, 2, 3]));
    let turn = turn.answered(&report_of_trial(&trial, ["passed"; 3]), false);
    let turn = turn.answered(&measured(&trial, |place| place), false);
    let (tool, written) = turn.call();
    let content = written["content"].as_str().unwrap();
    assert!(tool == WriteFile::NAME && content.contains("\"adds\"") && !content.contains("sleep"));
    let answer = turn.answered("tests passed", false).answer();
    for says in ["Kept 1 of 2", "Score ", "- waits: asserts nothing"] {
        assert!(answer.contains(says), "{answer}");
    }
}

#[test]
fn the_engines_own_tests_take_the_place_of_a_models_that_do_not_compile() {
    let turn = Turn::of(Task::CreateTests {
        doctests: false,
        target: "Shop.Cart".to_owned(),
        dry_run: false,
        proposed: PROPOSED.to_owned(),
    });
    assert_eq!(turn.call().1["seeds"], json!([1, 2, 3]));
    let turn = turn.answered(&report(false, "** (CompileError) adds"), true);
    let (_, probe) = turn.call();
    assert_eq!(probe["seeds"], json!([0]));
    let turn = turn.answered(&report_of_probe(&observed(&probe)), false);
    let (_, trial) = turn.call();
    let turn = turn.answered(&report_of_trial(&trial, ["passed"; 3]), false);
    let turn = turn.answered(&measured(&trial, |place| place), false);
    assert_eq!(turn.call().0, WriteFile::NAME);
    let answer = turn.answered("tests passed", false).answer();
    let remark = "The tests that the model proposed were left out: they do not compile: ** (CompileError) adds";
    assert!(answer.starts_with(remark), "{answer}");
}

#[test]
fn a_test_that_fails_once_is_not_written() {
    let turn = create_tests();
    let (_, probe) = turn.call();
    let turn = turn.answered(&report_of_probe(&observed(&probe)), false);
    let (_, trial) = turn.call();
    let turn = turn.answered(
        &report_of_trial(&trial, ["passed", "failed", "passed"]),
        true,
    );
    assert!(turn.answer().contains("nothing was written"));
}

#[test]
fn a_project_that_does_not_compile_is_said_to_be_so() {
    let turn = create_tests().answered(&report(false, "** (SyntaxError) lib/shop/cart.ex"), true);
    let refusal = turn.refusal();
    assert!(refusal.message.contains("SyntaxError"), "{refusal}");
    assert!(refusal.hint.contains("mix test"), "{refusal:?}");
}

#[test]
fn a_sandbox_that_cannot_run_tests_is_said_to_be_so() {
    let turn = create_tests().answered("no sandbox tier passed its probe", true);
    let refusal = turn.refusal();
    assert!(refusal.message.contains("no sandbox tier"), "{refusal}");
}

#[test]
fn an_update_that_could_not_be_checked_elsewhere_says_so() {
    let recorded = "defmodule Shop.CartTest do
  describe \"twice/1\" do
    @tag :characterisation
    test \"gives 2\" do
      assert Shop.Cart.twice(1) == 2
    end
  end
end
";
    let task = Task::Refactor {
        operation: Operation::UpdateTests,
        target: "Shop.Cart".to_owned(),
        name: "all".to_owned(),
        mentions: false,
        dry_run: true,
    };
    let seen =
        r#"{"aiex_probe": "0", "outcome": "value", "text": "3", "stable": true, "readable": true}"#;
    let mut repeated: Value = serde_json::from_str(&report(true, "")).unwrap();
    repeated["nowhere_else"] = json!("no space left");
    let answer = Turn::beside(task, &[("test/shop/cart_test.exs", recorded)])
        .answered(&report_of_probe(seen), false)
        .answered(&repeated.to_string(), false)
        .answer();
    assert!(answer.contains("failed (no space left)"), "{answer}");
}
