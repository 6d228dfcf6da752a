//! Tables of runs and what is said about them.

use super::*;

/// Each test as `FILE:TITLE:STATE`, or as `FILE:TITLE:STATE:MODULE`.
fn tally(tests: &str) -> Tally {
    let line = |test: &str| {
        let fields = Vec::from_iter(test.split(':'));
        format!(
            "{}\n",
            serde_json::json!({"event": "test", "file": fields[0], "name": fields[1], "state": fields[2], "module": fields.get(3).unwrap_or(&"")})
        )
    };
    Tally::read(&String::from_iter(tests.split_whitespace().map(line)))
}

#[test]
fn only_a_test_that_passed_at_the_base_is_named() {
    for (base, old_tests, now, said) in [
        (
            "a:x:passed",
            "a:x:failed",
            "a:x:skipped",
            "passed before, and is now skipped or excluded: a: x",
        ),
        (
            "a:x:passed",
            "a:x:passed",
            "b:x:excluded",
            "passed before, and is now skipped or excluded: b: x",
        ),
        (
            "",
            "a:x:failed",
            "a:x:skipped",
            "passed before, and is now skipped or excluded: a: x",
        ),
        (
            "a:x:passed",
            "a:x:failed",
            "a:x:passed",
            "rewritten, and its old version fails: a: x",
        ),
        (
            "a:x:passed",
            "a:x:failed",
            "",
            "removed or renamed, and its old version fails: a: x",
        ),
        (
            "c:x:passed",
            "c:x:failed",
            "",
            "fails with the old support files: c: x",
        ),
        ("a:x:passed", "", "", "not compared: a: x was removed"),
        ("a:x:failed", "a:x:failed", "a:x:skipped", ""),
        ("a:x:failed", "a:x:failed", "a:x:passed", ""),
        ("", "a:x:skipped", "a:x:skipped a:y:skipped", ""),
        ("", "a:x:passed", "a:x:passed b:x:skipped", ""),
        ("", "a:x:skipped:A", "a:x:skipped:B", ""),
        (
            "",
            "a:x:passed:A a:x:skipped:B",
            "a:x:skipped:A a:x:passed:B",
            "passed before, and is now skipped or excluded: a: x",
        ),
    ] {
        let runs = TestRuns {
            untouched: Vec::new(),
            edited: vec!["a".into(), "b".into()],
            base: tally(base),
            old_tests: tally(old_tests),
            now: tally(now),
            unloaded: Vec::new(),
        };
        let step = runs.compared().step(&[], 0);
        assert_eq!(
            step.as_ref()
                .and_then(VerdictStep::findings)
                .unwrap_or_default(),
            said,
            "{runs:?}"
        );
    }
}

#[test]
fn a_passing_test_that_is_gone_is_named_unless_another_has_come() {
    for (now, removed) in [
        ("", &["a: x"][..]),
        ("a:y:passed", &[]),
        ("b:x:passed", &[]),
    ] {
        let runs = TestRuns {
            edited: vec!["a".into(), "b".into()],
            old_tests: tally("a:x:passed"),
            now: tally(now),
            ..TestRuns::default()
        };

        assert_eq!(runs.compared().removed, removed, "{now}");
    }
}

#[test]
fn new_tests_are_judged_together() {
    let added = tally("a:x:passed a:y:passed");
    assert!(without_change(&added.0, &added).is_some());
    assert_eq!(
        without_change(&added.0, &tally("a:x:passed a:y:failed")),
        None
    );
    assert_eq!(without_change(&added.0, &tally("a:x:passed")), None);
}

#[test]
fn an_example_is_changed_by_its_value_and_not_by_its_neighbours() {
    let change = crate::FileChange {
        path: "lib/a.ex".into(),
        before: Some("  iex> a()\n  1\n  iex> b()\n  2\n\"\"\"\ndef a".into()),
        after: Some("iex> a()\r\n1\r\n\r\nText\r\niex> b()\r\n3\r\n".into()),
    };
    assert_eq!(changed_examples(&change), ["iex> b() 2"]);
}
