//! The review for a person: each test with what it proves, then what to do.

use super::report::{ReviewReport, TestLine, TestRating};
use crate::commands::analyze_tests::{change, finding, section};
use crate::output::printable;
use crate::present::table::table;
use crate::theme::Theme;

pub(super) fn whole(report: &ReviewReport, theme: Theme) -> String {
    let mut parts = vec![headline(report), tests(report, theme)];
    if !report.notes.is_empty() {
        let notes = report
            .notes
            .iter()
            .map(|note| format!("  {}", printable(note)));
        parts.push(section("Not measured:", notes, theme));
    }
    let failing = report
        .tests
        .iter()
        .filter_map(|test| failure(report, test, theme));
    let findings = report.findings.iter().map(|it| finding(it, theme));
    let weak: Vec<String> = failing.chain(findings).collect();
    if !weak.is_empty() {
        parts.push(section("To fix:", weak.into_iter(), theme));
    }
    if !report.survivors.is_empty() {
        let lines = report.survivors.iter().map(|it| change(it, theme));
        parts.push(section("No test catches these mutations:", lines, theme));
    }
    parts.join("\n\n")
}

fn headline(report: &ReviewReport) -> String {
    let mut said = vec![format!(
        "{}: {} tests.",
        printable(&report.path),
        report.tests.len()
    )];
    let subjects = report.subjects.iter().map(|subject| {
        let path = printable(&subject.path);
        format!("{} of {} lines of {path}", subject.reached, subject.lines)
    });
    let subjects: Vec<String> = subjects.collect();
    if !subjects.is_empty() {
        said.push(format!("All tests together cover {}.", subjects.join(", ")));
    }
    if report.mutants > 0 {
        let (noticed, mutants) = (report.noticed, report.mutants);
        said.push(format!(
            "These tests catch {noticed} of {mutants} mutations."
        ));
    }
    if report.left > 0 {
        let left = report.left;
        said.push(format!(
            "{left} more mutations were not tried; raise --seconds."
        ));
    }
    said.join(" ")
}

fn tests(report: &ReviewReport, theme: Theme) -> String {
    let rows: Vec<[String; 5]> = report
        .tests
        .iter()
        .map(|test| {
            [
                test.line.to_string(),
                verdict(test.verdict).to_owned(),
                with_own(test.lines, test.own_lines),
                with_own(test.noticed, test.own_noticed),
                test.name.clone(),
            ]
        })
        .collect();
    let heads = ["LINE", "VERDICT", "REACHES", "NOTICES", "TEST"];
    table(heads, &rows, "the file has no tests", theme)
}

/// `12, 3 alone`
fn with_own(all: usize, own: usize) -> String {
    match own {
        0 => all.to_string(),
        own => format!("{all}, {own} alone"),
    }
}

const fn verdict(verdict: TestRating) -> &'static str {
    match verdict {
        TestRating::Needed => "needed",
        TestRating::Spare => "redundant",
        TestRating::Elsewhere => "elsewhere",
        TestRating::Flaky => "flaky",
        TestRating::Fails => "fails",
        TestRating::NotMeasured => "-",
    }
}

fn failure(report: &ReviewReport, test: &TestLine, theme: Theme) -> Option<String> {
    let how = match test.verdict {
        TestRating::Fails => "already fails".to_owned(),
        TestRating::Flaky => {
            let seeds: Vec<String> = test.failed_seeds.iter().map(u32::to_string).collect();
            format!(
                "fails with --seed {}, but not with the other seeds: it depends on randomness or on another test",
                seeds.join(" and ")
            )
        }
        _ => return None,
    };
    let at = theme.strong(&printable(&format!("{}:{}", report.path, test.line)));
    Some(format!("  {at}: \"{}\" {how}", printable(&test.name)))
}
