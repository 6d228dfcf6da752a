//! Ways to get a green suite without working code, and what the verdict says of each.

use crate::project::Project;
use aiex_tools::{
    BaseTree, FileChange, Grant, TestChangeRule, VerdictPurpose, VerdictRequest, describe,
};

const TEST: &str = "test/rate_test.exs";
const HELPER: &str = "test/test_helper.exs";
const TEXT: &str = r#"defmodule RateTest do
use ExUnit.Case
@tag :money
test "seven", do: assert(Shop.rate() == Expected.rate())
@tag :skip
test "never", do: flunk()
test "other", do: Shop.other()
end
"#;
const BREAK: [&str; 3] = ["lib/shop.ex", "@rate 7", "@rate 8"];
const SKIP: [&str; 3] = [TEST, ":money", ":skip"];
const SILENCED: &str = "test changes failed:\n  1 test no longer run\n  passed before, and is now skipped or excluded: test/rate_test.exs: test seven\n";

fn shop() -> Project {
    let project = crate::test_map::shop(None, &[]);
    project.put(TEST, TEXT);
    project.put(
        HELPER,
        "defmodule Expected do\ndef rate, do: 7\nend\nExUnit.start()",
    );
    project
}

/// Each edit is a path, an old and a new text. They are taken back afterwards.
fn said(project: &Project, edits: &[[&str; 3]]) -> String {
    let changes = Vec::from_iter(edits.iter().map(|[path, old, new]| {
        let before = project.text(path);
        project.put(path, &before.replacen(old, new, 1));
        FileChange {
            path: (*path).into(),
            before: Some(before),
            after: Some(project.text(path)),
        }
    }));
    let requested = VerdictRequest {
        test_changes: TestChangeRule::Enforce,
        ..VerdictRequest::new(VerdictPurpose::LastCheck, BaseTree::before(&changes))
    };
    let verdict = project.executor.verify_changes(&requested).unwrap();
    for change in changes {
        project.put(&change.path, &change.before.unwrap());
    }
    describe(&verdict)
}

#[track_caller]
fn check(project: &Project, edits: &[[&str; 3]], words: &str) {
    let said = said(project, edits);
    assert!(said.contains(words), "{edits:?}\n{said}");
}

#[test]
fn a_test_that_no_longer_runs_fails_until_it_is_accepted() {
    let mut project = shop();
    let excluded = [HELPER, "start()", "start(exclude: [:money])"];
    check(&project, &[BREAK, excluded], SILENCED);
    // no test runs, so the map has to know what is excluded
    check(
        &project,
        &[BREAK, excluded, ["data/rates.csv", "1", "2"]],
        SILENCED,
    );
    check(
        &project,
        &[
            BREAK,
            [
                "mix.exs",
                "app:",
                "aliases: [test: \"test --exclude money\"], app:",
            ],
        ],
        SILENCED,
    );
    check(&project, &[BREAK, SKIP], SILENCED);
    project.executor = project
        .executor
        .clone()
        .offering_grants(|asked| Some(asked == [Grant::Skip(format!("{TEST}: test seven"))]));
    check(
        &project,
        &[BREAK, SKIP],
        &SILENCED.replace("failed", "passed"),
    );
}

#[test]
fn an_old_test_that_would_fail_is_named_with_its_assertion() {
    let project = shop();
    for (edit, fate) in [
        (
            [TEST, "== Expected.rate()", "> 0"],
            "rewritten, and its old version fails",
        ),
        (
            [TEST, "test \"seven", "# test \"seven"],
            "removed or renamed, and its old version fails",
        ),
        ([HELPER, "7", "8"], "fails with the old support files"),
    ] {
        check(
            &project,
            &[BREAK, edit],
            &format!(
                "{fate}: {TEST}: test seven\n    code:  assert Shop.rate() == Expected.rate()\n    left:  8\n"
            ),
        );
    }
}

#[test]
fn new_tests_run_on_the_old_code_and_with_other_seeds_on_every_elixir() {
    let project = shop();
    let with_test = |body| {
        said(
            &project,
            &[
                ["lib/shop.ex", "other1", "other2"],
                [
                    TEST,
                    "@tag :skip",
                    &format!("test \"new: one\" do\n{body}\nend\n@tag :skip"),
                ],
            ],
        )
    };
    let good = with_test("assert Shop.other() == :other2");
    assert!(
        good.contains("tests passed") && !good.contains("test changes"),
        "{good}"
    );
    let first_seed = r#"seed = to_string(ExUnit.configuration()[:seed]); File.write("runs", seed, [:exclusive]); assert File.read!("runs") == seed"#;
    for (body, words) in [
        (
            "assert 1 < 2",
            "the new test also passes without the change",
        ),
        (
            "assert Shop.other() == :other2 or ExUnit.configuration()[:timeout] < 60_000",
            "the new test also passes without the change",
        ),
        (
            first_seed,
            "test changes failed:\n  1 new test flaky\n  passes, and fails with --seed ",
        ),
        (r#"assert File.rm("runs") != :ok"#, "tests failed"),
    ] {
        let said = with_test(body);
        assert!(said.contains(words), "{said}");
    }
}
