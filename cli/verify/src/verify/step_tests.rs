//! Tests the steps of a verdict against recorded answers of a VM: which requests they send, and what they conclude.

use aiex_checkpoints::BaseTree;
use aiex_contract::Verdict;
use serde_json::json;

use super::{
    recorded_runner::{Exchange, RecordedRunner},
    verify,
};
use crate::{FileChange, VerdictPurpose, VerdictRequest, describe, project_vm::VmStatus};

const TEST: &str = "test/shop_test.exs";
const RATES: &str = "priv/rates.csv";

fn project() -> RecordedRunner {
    RecordedRunner::with_files(&["mix.exs", "lib/shop.ex", TEST, RATES, "README.md"])
}

fn run(passes: bool) -> Exchange {
    Exchange::suite(&[(TEST, RATES, passes)])
}

/// Asks whether the suite is green, and checks that exactly these runs follow the compile.
fn is_suite_green(runner: &RecordedRunner, ignores_records: bool, runs: &[Exchange]) -> Verdict {
    let mut request = VerdictRequest::new(VerdictPurpose::Tests, BaseTree::default());
    request.paths = vec![".".to_owned()];
    request.tests.ignores_records = ignores_records;

    let exchanges = [&[Exchange::compile(&[]), Exchange::layout(&[TEST])], runs].concat();
    runner.replay(&exchanges, |runner| verify(&request, runner).verdict)
}

/// Changes a file, and asks what that has done. The formatter accepts the file, and then these exchanges follow.
fn verify_change(
    runner: &RecordedRunner,
    path: &str,
    is_whole: bool,
    exchanges: &[Exchange],
) -> Verdict {
    runner.write(path, "changed");
    let change = FileChange {
        path: path.to_owned(),
        before: Some(String::new()),
        after: Some("changed".to_owned()),
    };
    let base = BaseTree {
        is_whole,
        ..BaseTree::before(&[change])
    };

    let format = Exchange::new("mix format", &json!([{"formatted": "changed"}]));
    let request = VerdictRequest::new(VerdictPurpose::Request, base);
    runner.replay(&[&[format], exchanges].concat(), |runner| {
        verify(&request, runner).verdict
    })
}

#[track_caller]
fn check(verdict: &Verdict, headline: &str, wanted: &str) {
    let text = describe(verdict);

    assert_eq!(verdict.headline(), headline, "{text}");
    assert!(text.contains(wanted), "no `{wanted}` in:\n{text}");
}

#[test]
fn a_file_runs_until_it_has_a_record_and_again_when_an_input_changes() {
    let runner = project();
    check(
        &is_suite_green(&runner, false, &[run(true)]),
        "passed",
        "1 of 1 file",
    );

    runner.write("README.md", "No test reads this.");
    check(
        &is_suite_green(&runner, false, &[]),
        "passed",
        "1 passed earlier",
    );

    runner.write(RATES, "19");
    check(
        &is_suite_green(&runner, false, &[run(false)]),
        "failed",
        TEST,
    );
    check(
        &is_suite_green(&runner, false, &[run(false)]),
        "failed",
        TEST,
    );
}

#[test]
fn an_expired_record_leaves_no_file_out() {
    let mut runner = project();
    is_suite_green(&runner, false, &[run(true)]);

    runner.settings.today += 7;
    check(
        &is_suite_green(&runner, false, &[run(true)]),
        "passed",
        "1 of 1 file",
    );
    check(
        &is_suite_green(&runner, false, &[]),
        "passed",
        "1 passed earlier",
    );
}

#[test]
fn a_failure_in_spite_of_a_record_is_reported_and_ends_the_trust_in_that_file() {
    let runner = project();
    is_suite_green(&runner, false, &[run(true)]);

    check(
        &is_suite_green(&runner, true, &[run(false)]),
        "failed",
        "never be left out again",
    );
    for _ in 0..2 {
        check(
            &is_suite_green(&runner, false, &[run(true)]),
            "passed",
            "1 of 1 file",
        );
    }
}

#[test]
fn a_file_that_failed_among_others_does_not_turn_the_suite_green_by_passing_alone() {
    const OTHER: &str = "test/other_test.exs";
    let runner = RecordedRunner::with_files(&["mix.exs", OTHER, TEST, RATES, "README.md"]);
    let both = |passes| Exchange::suite(&[(OTHER, OTHER, true), (TEST, RATES, passes)]);

    let ask = |runs: &[Exchange]| {
        let mut request = VerdictRequest::new(VerdictPurpose::Tests, BaseTree::default());
        request.paths = vec![".".to_owned()];

        let start = [Exchange::compile(&[]), Exchange::layout(&[OTHER, TEST])];
        runner.replay(&[&start, runs].concat(), |runner| {
            verify(&request, runner).verdict
        })
    };
    check(&ask(&[both(false)]), "failed", TEST);

    runner.write("README.md", "No test reads this.");
    check(&ask(&[run(true), both(false)]), "failed", "together again");
    check(
        &ask(&[run(true), both(true)]),
        "passed",
        "2 tests, 0 failures in 2 of 2 files",
    );
    check(&ask(&[]), "passed", "2 passed earlier");

    // After a repair, the file's own run is enough.
    runner.write(OTHER, "edited");
    runner.write(TEST, "broken");
    check(&ask(&[both(false)]), "failed", TEST);
    runner.write(TEST, "repaired");
    check(&ask(&[run(true)]), "passed", "1 of 2 files");
}

#[test]
fn a_failure_is_old_only_if_a_complete_base_has_it() {
    let first_run = [
        Exchange::compile(&[]),
        Exchange::layout(&[TEST]),
        run(false),
    ];
    let after = |reruns: &[Exchange]| [&first_run, reruns].concat();

    let old = verify_change(&project(), RATES, true, &after(&[run(false).in_base()]));
    check(
        &old,
        "no new failures, with 1 old failure",
        "without the change too",
    );

    let new = verify_change(
        &project(),
        RATES,
        true,
        &after(&[run(true).in_base(), run(false)]),
    );
    check(&new, "failed", "newly failing");

    let unknown = verify_change(&project(), RATES, false, &first_run);
    check(&unknown, "failed", "every failure counts");
}

#[test]
fn an_answer_that_is_not_understood_never_passes() {
    for (known, unknown) in [
        (r#""version":1"#, r#""version":99"#),
        (r#""event":"finished""#, r#""event":"vanished""#),
        (r#""state":"passed""#, r#""state":"pending""#),
    ] {
        let verdict = is_suite_green(&project(), false, &[run(true).replacing(known, unknown)]);
        assert_ne!(
            verdict.headline(),
            "passed",
            "{unknown}: {}",
            describe(&verdict)
        );
    }
}

#[test]
fn a_new_warning_in_unknown_words_is_shown() {
    let exchanges = [
        Exchange::compile(&["the checker has found something new"]),
        Exchange::compile(&[]).in_base(),
        Exchange::layout(&[TEST]),
        run(true),
    ];

    check(
        &verify_change(&project(), RATES, true, &exchanges),
        "passed",
        "has found something new",
    );
}

#[test]
fn missing_dependencies_are_not_blamed_on_the_format() {
    let runner = project();
    runner.write("mix.exs", "changed");
    let change = FileChange {
        path: "mix.exs".to_owned(),
        before: None,
        after: Some("changed".to_owned()),
    };
    let request = VerdictRequest::new(VerdictPurpose::Request, BaseTree::before(&[change]));

    let exchanges = [
        Exchange::new(
            "mix format",
            &json!([{"unavailable": "Can't continue due to errors on dependencies"}]),
        ),
        Exchange::new("mix format", &json!([{"formatted": ""}])).in_base(),
        Exchange::compile(&[]).failing(
            VmStatus::Dependencies,
            "Unchecked dependencies for environment test:",
        ),
    ];
    let verdict = runner.replay(&exchanges, |runner| verify(&request, runner).verdict);

    check(&verdict, "not checked", "mix deps.get");
}

#[test]
fn an_unchanged_nested_project_that_needs_hex_is_left_out_and_named() {
    let runner = project();
    runner.write("bench/mix.exs", r#"defp deps, do: [{:shop, path: ".."}]"#);

    // A build that fails is tried once more, project by project.
    let needs_hex = Exchange::compile(&[]).failing(VmStatus::Dependencies, "Could not find Hex");
    let exchanges = [
        Exchange::compile(&[]),
        needs_hex.clone(),
        needs_hex,
        Exchange::layout(&[TEST]),
        run(true),
    ];

    let verdict = verify_change(&runner, RATES, true, &exchanges);
    check(&verdict, "passed", "bench was neither compiled nor tested");
}

#[test]
fn a_formatter_that_the_base_cannot_load_either_fails_no_change() {
    let runner = project();
    runner.write("mix.exs", "changed");
    let change = FileChange {
        path: "mix.exs".to_owned(),
        before: None,
        after: Some("changed".to_owned()),
    };
    let request = VerdictRequest::new(VerdictPurpose::Request, BaseTree::before(&[change]));

    let broken = Exchange::new("mix format", &json!([{"unavailable": "the plugin raises"}]));
    let exchanges = [
        broken.clone(),
        broken.in_base(),
        Exchange::compile(&[]),
        Exchange::layout(&[TEST]),
        run(true),
    ];
    let verdict = runner.replay(&exchanges, |runner| verify(&request, runner).verdict);

    check(&verdict, "passed", "format skipped: the plugin raises");
}
