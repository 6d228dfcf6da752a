//! The report for a person: what is proved, then the places where nothing is.

use super::report::{CoverageReport, Place, Survivor, Totals};
use crate::output::printable;
use crate::present::table::table;
use crate::theme::Theme;
use aiex_analysis::findings::Finding;

/// Entries of one list; `--json` has all.
const SHOWN_MAX: usize = 20;

pub(super) fn whole(report: &CoverageReport, theme: Theme) -> String {
    let mut parts = vec![totals(&report.totals), files(report, theme)];
    let notes = [&report.failing, &report.notes];
    if notes.iter().any(|notes| !notes.is_empty()) {
        let failing = report
            .failing
            .iter()
            .map(|test| format!("already fails: {test}"));
        let lines = failing.chain(report.notes.iter().cloned());
        parts.push(section(
            "Not measured:",
            lines.map(|line| printable(&line).into_owned()),
            theme,
        ));
    }
    if !report.unreached.is_empty() {
        let lines = report
            .unreached
            .iter()
            .map(|place| format!("  {}", named(place, theme)));
        parts.push(section(
            "No test runs these public functions:",
            lines,
            theme,
        ));
    }
    if !report.survivors.is_empty() {
        let lines = report
            .survivors
            .iter()
            .map(|survivor| change(survivor, theme));
        parts.push(section("No test catches these mutations:", lines, theme));
    }
    if !report.findings.is_empty() {
        let lines = report.findings.iter().map(|it| finding(it, theme));
        parts.push(section("Weak tests:", lines, theme));
    }
    if !report.suggestions.is_empty() {
        let lines = report.suggestions.iter().map(|line| format!("  {line}"));
        parts.push(section("Next:", lines, theme));
    }
    parts.join("\n\n")
}

fn totals(totals: &Totals) -> String {
    let lines = format!(
        "The tests cover {} of {} lines",
        totals.reached, totals.lines
    );
    if totals.mutants + totals.left == 0 {
        return format!("{lines}.");
    }
    let left = match totals.left {
        0 => String::new(),
        count => format!(" ({count} more were not tried; raise --seconds)"),
    };
    format!(
        "{lines} and catch {} of {} mutations{left}.",
        totals.killed, totals.mutants
    )
}

fn files(report: &CoverageReport, theme: Theme) -> String {
    let mut order: Vec<_> = report.files.iter().collect();
    order.sort_by_key(|file| std::cmp::Reverse(file.lines - file.reached.min(file.lines)));
    let rows: Vec<[String; 3]> = order
        .iter()
        .take(SHOWN_MAX)
        .map(|file| {
            [
                share(file.reached, file.lines),
                share(file.killed, file.mutants),
                file.path.clone(),
            ]
        })
        .collect();
    table(
        ["LINES", "NOTICED", "FILE"],
        &rows,
        "nothing was measured",
        theme,
    )
}

fn share(part: usize, all: usize) -> String {
    match all {
        0 => "-".to_owned(),
        all => format!("{part}/{all} {} %", part * 100 / all),
    }
}

fn named(place: &Place, theme: Theme) -> String {
    let at = theme.strong(&printable(&format!("{}:{}", place.path, place.line)));
    format!(
        "{at} {}.{}",
        printable(&place.module),
        printable(&place.function)
    )
}

/// What is wrong with a test, and what to do.
pub(in crate::commands) fn finding(finding: &Finding, theme: Theme) -> String {
    let place = theme.strong(&printable(&format!("{}:{}", finding.path, finding.line)));
    let message = printable(&finding.message).into_owned();
    let fix = theme.faint(&printable(&format!("do: {}", finding.fix)));
    format!("  {place}: {message} [{}]\n    {fix}", finding.rule)
}

/// A change that no test notices, as a small diff.
pub(in crate::commands) fn change(survivor: &Survivor, theme: Theme) -> String {
    let lines = survivor.change.lines().map(|line| {
        let line = printable(line);
        let painted = if line.starts_with('-') {
            theme.bad(&line)
        } else {
            theme.good(&line)
        };
        format!("\n    {painted}")
    });
    format!(
        "  {}{}",
        named(&survivor.place, theme),
        lines.collect::<String>()
    )
}

/// A heading and its first lines.
pub(in crate::commands) fn section(
    heading: &str,
    lines: impl Iterator<Item = String>,
    theme: Theme,
) -> String {
    let mut lines: Vec<String> = lines.collect();
    let more = lines.len().saturating_sub(SHOWN_MAX);
    lines.truncate(SHOWN_MAX);
    if more > 0 {
        lines.push(theme.faint(&format!("  … {more} more; --json lists all")));
    }
    format!("{heading}\n{}", lines.join("\n"))
}
