//! Tables of runs, and the ruling that each leads to.

use super::*;
use crate::tally::Tally;
use serde_json::json;

/// Words such as `a:ok`, `a:red` or `a:crash` for the one test of a file; or how the whole run ended.
fn run(words: &str) -> SuiteRun {
    let lines = words.split(' ').filter_map(|word| word.split_once(':')).map(|(file, how)| {
        let message = if how == "crash" { "** (File.Error) no".to_owned() } else { format!("code: {how}") };
        let state = if how == "ok" { "passed" } else { "failed" };
        let time_us = if how == "slow" { 26 } else { 25 };
        json!({"event": "test", "name": "test it", "file": file, "state": state, "message": message, "time_us": time_us, "async": how == "traced"}).to_string()
    });
    let (status, output) = match words {
        "broken" => (
            VmStatus::Failed,
            format!("{COMPILE_ERROR}a ==\n** (CompileError) no"),
        ),
        "dead" | "late" => (VmStatus::Ended, "** (Mix) no".to_owned()),
        // failures count whatever the VM says
        _ => (VmStatus::Ok, String::new()),
    };
    SuiteRun {
        status,
        timed_out: words == "late",
        output,
        was_slowed: words.contains("traced"),
        suite_failures: Vec::from_iter(words.contains("uncovered").then_some(
            SuiteFailure::CoverageThreshold {
                hundredths: Some(5_000),
            },
        )),
        leaks: Vec::new(),
        not_understood: words.contains("garbled").then(String::new),
        tally: Tally::read(&Vec::from_iter(lines).join("\n")),
    }
}

/// `runs` are the first run, and then exactly those that are asked for, each as `TREE=RUN`.
fn ruling(setting: &str, runs: &str) -> String {
    let mut runs = runs.split(", ");
    let files_if = |word| {
        BTreeSet::from_iter(
            ["a", "old"]
                .into_iter()
                .filter(|_| setting == word)
                .map(str::to_owned),
        )
    };
    let inquiry = Inquiry {
        purpose: if setting == "all" {
            VerdictPurpose::Suite
        } else {
            VerdictPurpose::LastCheck
        },
        run: &run(runs.next().unwrap()),
        files: &["b".to_owned(), "a".to_owned()],
        arguments: &[],
        trees: if setting == "switched" { 2 } else { 1 },
        sides: if setting == "merged" { 2 } else { 0 },
        is_base_whole: setting != "no base",
        changed: &files_if("changed"),
        required: &files_if("named"),
        obstacle: (setting == "no database").then(|| Blocked::new("", "")),
        is_warm: setting == "warm",
        failed_warm: &[],
        limit: Duration::from_micros(100),
    };
    let mut done = Vec::new();
    for (tree, words) in runs.map(|given| given.split_once('=').unwrap()) {
        match next(&inquiry, &done) {
            Err(Undecided::Needs(rerun)) if rerun.tree == tree.parse().ok() => {
                done.push((rerun, (words != "absent").then(|| run(words))));
            }
            other => return format!("{other:?} in place of a run in {tree}"),
        }
    }
    match next(&inquiry, &done) {
        Ok(Blame { counts, tests, .. }) => {
            let kinds = [
                (" newly", tests.newly_failing),
                (" added", tests.new_and_failing),
                (" required", tests.must_pass),
                (" old", tests.failing_before),
            ];
            let kinds = kinds
                .iter()
                .filter(|(_, tests)| !tests.is_empty())
                .map(|(kind, _)| *kind);
            [if counts { "fails" } else { "holds" }]
                .into_iter()
                .chain(kinds)
                .collect()
        }
        Err(Undecided::Blocked(_)) => "unchecked".to_owned(),
        Err(needs) => format!("{needs:?}"),
    }
}

#[test]
fn a_failure_counts_unless_the_base_has_it() {
    for (setting, runs, expected) in [
        ("", "a:ok", "holds"),
        ("", "a:ok garbled", "unchecked"),
        ("", "a:ok uncovered, 0=a:ok", "fails newly"),
        ("", "a:ok uncovered, 0=a:ok uncovered", "holds old"),
        ("", "a:red uncovered, 0=a:red, 0=a:red", "fails newly old"),
        ("all", "a:ok uncovered", "fails required"),
        ("", "a:red, 0=a:red", "holds old"),
        ("", "a:red, 0=a:ok, now=a:red", "fails newly"),
        ("", "a:red, 0=a:crash, now=a:red", "fails newly"),
        ("", "a:red, 0=absent, now=a:red", "fails added"),
        ("", "a:red, 0=dead, now=a:red", "fails required"),
        ("warm", "a:red, 0=a:ok", "fails newly"),
        ("no base", "a:red", "fails required"),
        ("named", "a:red", "fails required"),
        ("all", "a:red", "fails required"),
        ("changed", "a:red, 0=old:red", "holds old"),
        ("", "a:red, 0=old:red, now=a:red", "fails added"),
        (
            "switched",
            "a:red, 0=a:red, 1=a:ok, now=a:red",
            "fails newly",
        ),
        ("merged", "a:red, 0=a:red, 1=a:ok, 2=a:red", "holds old"),
        (
            "merged",
            "a:red, 0=a:red, 1=a:ok, 2=a:ok, now=a:red",
            "fails newly",
        ),
        ("merged", "a:red, 0=a:ok, now=a:red", "fails newly"),
        ("merged", "a:red, 0=dead, 1=a:red", "holds old"),
    ] {
        assert_eq!(ruling(setting, runs), expected, "{setting}: {runs}");
    }
}

#[test]
fn chance_order_and_the_machine_are_not_the_change() {
    for (setting, runs, expected) in [
        ("", "a:red, 0=a:ok, now=a:ok", "holds"),
        (
            "",
            "b:ok a:red, 0=a:ok, now=a:ok, now=b:ok a:red, 0=b:ok a:red",
            "holds old",
        ),
        (
            "",
            "b:ok a:red, 0=a:ok, now=a:ok, now=b:ok a:red, 0=b:ok a:ok",
            "fails newly",
        ),
        (
            "",
            "a:red b:red c:red, 0=a:ok b:ok c:ok, now=a:red",
            "fails newly",
        ),
        (
            "",
            "a:red b:red c:red, 0=a:ok b:ok c:ok, now=a:ok, now=a:ok b:red c:ok",
            "fails newly",
        ),
        ("all", "a:traced, now=a:ok", "holds"),
        ("all", "a:traced, now=a:red", "fails required"),
        ("", "a:red, 0=late", "unchecked"),
        ("", "a:red, 0=a:ok, now=late", "unchecked"),
        ("", "a:slow", "unchecked"),
        ("no database", "a:red, 0=a:red", "unchecked"),
        ("", "dead, 0=dead", "unchecked"),
        ("", "dead, 0=a:ok", "fails"),
        ("", "broken, 0=broken", "holds old"),
        ("changed", "broken", "fails"),
        ("merged", "broken, 0=broken, 1=a:ok, 2=absent", "fails"),
    ] {
        assert_eq!(ruling(setting, runs), expected, "{setting}: {runs}");
    }
}

#[test]
fn files_that_passed_earlier_count_against_crashes() {
    let ran = run("a:crash b:crash c:ok").tally;
    assert_eq!(
        [0, 1].map(|others| too_few_pass(&ran, others, None).is_some()),
        [true, false]
    );
}

/// Each test is `MODULE|NAME|PARAMETERS|RESULT`, and all are in the edited file `a`. A result is `ok`, the assertion that
/// failed, or `cleanup` for a test that passed in a module whose cleanup failed.
fn tally_of(tests: &[&str]) -> Tally {
    let mut lines = String::new();
    for test in tests {
        let [module, name, parameters, result] = Vec::from_iter(test.split('|'))[..] else {
            panic!("{test}");
        };
        let parameters = (!parameters.is_empty()).then_some(parameters);
        let (assertion, has_failed_cleanup) = match result.strip_suffix("cleanup") {
            Some(assertion) => (assertion, true),
            None => (result, false),
        };
        let state = if ["", "ok"].contains(&assertion) {
            "passed"
        } else {
            "failed"
        };

        let line = json!({"event": "test", "file": "a", "module": module, "name": name, "parameters": parameters, "state": state, "message": format!("code: {assertion}")});
        lines.extend([line.to_string(), "\n".to_owned()]);
        if has_failed_cleanup {
            let line = json!({"event": "module", "module": module, "parameters": parameters, "message": "** (RuntimeError) busy"});
            lines.extend([line.to_string(), "\n".to_owned()]);
        }
    }

    Tally::read(&lines)
}

fn count_new_failures(purpose: VerdictPurpose, before: &[&str], now: &[&str]) -> usize {
    let run = SuiteRun {
        tally: tally_of(now),
        ..run("")
    };
    let inquiry = Inquiry {
        purpose,
        run: &run,
        files: &[],
        arguments: &[],
        trees: 1,
        sides: 0,
        is_base_whole: true,
        changed: &BTreeSet::from(["a".to_owned()]),
        required: &BTreeSet::new(),
        obstacle: None,
        is_warm: false,
        failed_warm: &[],
        limit: Duration::MAX,
    };

    inquiry
        .failures_absent_from(&tally_of(before), &run.tally.failures())
        .len()
}

#[test]
fn repairing_one_test_does_not_excuse_breaking_a_similar_one() {
    for [one, other] in [
        ["A|test paid?/1 accepts|", "A|test sent?/1 accepts|"],
        ["A|test x|%{n: 1}", "A|test x|%{n: 2}"],
        ["A|test x|", "B|test x|"],
        ["A|doctest A.a/1 (1)|", "A|doctest A.b/1 (1)|"],
    ] {
        let before = [&*format!("{one}|red"), &*format!("{other}|ok")];
        let now = [&*format!("{one}|ok"), &*format!("{other}|red")];

        for purpose in [VerdictPurpose::LastCheck, VerdictPurpose::Refactoring] {
            assert_eq!(count_new_failures(purpose, &before, &now), 1, "{now:?}");
            assert_eq!(
                count_new_failures(purpose, &before, &before),
                0,
                "{before:?}"
            );
        }
    }
}

#[test]
fn a_failure_stays_old_only_through_a_real_rename() {
    for (before, now, expected) in [
        (
            &["A|test sum/1 adds||red"][..],
            &["A|test total/1 adds||red"][..],
            0,
        ),
        (&["A|test x||red"], &["B|test x||red"], 0),
        (
            &["A|doctest A.a/1 (1)||red"],
            &["A|doctest A.a/1 (2)||red"],
            0,
        ),
        (&["A|test x||red"], &["A|test y||red"], 1),
        (&["A|test x|1|red"], &["A|test x|2|red"], 1),
        (&["A|test x||red"], &["A|test x||ok", "B|test x||red"], 1),
        (&["A|test x||red", "B|test x||ok"], &["B|test x||red"], 1),
        (&["A|test x||red"], &["B|test x||red", "C|test x||red"], 1),
    ] {
        let new = count_new_failures(VerdictPurpose::LastCheck, before, now);

        assert_eq!(new, expected, "{before:?}, then {now:?}");
    }
}

#[test]
fn an_old_failure_does_not_hide_a_failed_cleanup() {
    for (before, now, expected) in [
        (
            ["A|test x||red", "B|test y||ok"],
            ["A|test x||red", "B|test y||cleanup"],
            1,
        ),
        (
            ["A|test x||red", "B|test y||ok"],
            ["A|test x||redcleanup", "B|test y||ok"],
            1,
        ),
        (
            ["A|test x||ok", "B|test y||cleanup"],
            ["A|test x||ok", "B|test y||cleanup"],
            0,
        ),
    ] {
        let new = count_new_failures(VerdictPurpose::LastCheck, &before, &now);

        assert_eq!(new, expected, "{before:?}, then {now:?}");
    }
}
