//! A review as a comment on a pull request: what ran, then what a model thinks. The forge has the diff.

use super::report::{ChangeWord, ChangesReport, ReviewedFile};
use super::text::{callers, ranges};
use aiex_contract::StepStatus;
use aiex_contract::forge_text::{self, code, line, quote};

/// By this a CI job finds its comment again.
const MARK: &str = "<!-- aiex: review -->";
/// Of each of three parts; GitHub takes 65,536 characters.
const PART_BYTES_MAX: usize = 20_000;
/// Lines about what the review skipped.
const NOT_DONE_MAX: usize = 20;

pub(super) fn whole(report: &ChangesReport, commit: Option<String>) -> String {
    let result = match &report.verdict {
        _ if report.exit() == crate::exit_code::Exit::VerificationFailed => "failed",
        Some(it)
            if it.obstacle().is_none()
                && it
                    .steps
                    .iter()
                    .any(|it| it.name == "tests" && it.status == StepStatus::Passed) =>
        {
            "passed"
        }
        _ if report.files.is_empty() && report.not_text.is_empty() => "no changes",
        _ => "not tested",
    };
    let at = commit
        .map(|it| format!(", at commit `{it:.12}`"))
        .unwrap_or_default();
    let remarks = report.remarks.as_ref().map(|it| {
        format!(
            "\n#### A model's comments, not verified\n\n{}",
            cut(&quote(it))
        )
    });
    format!(
        "{MARK}\n### Aiex review: {result}\n\nChanges {}{at}.\n\n{}{}",
        line(&report.scope),
        evidence(report, None),
        remarks.unwrap_or_default()
    )
}

/// With `closed` files, only what names none of them: a failure's text could quote one.
pub(super) fn evidence(report: &ChangesReport, closed: Option<&dyn Fn(&str) -> bool>) -> String {
    let mut verdict = report.verdict.clone().unwrap_or_default();
    for step in verdict.steps.iter_mut().filter(|_| closed.is_some()) {
        (step.detail, step.tests) = (String::new(), None);
    }
    let is_open = |path: &str| closed.is_none_or(|it| !it(path));
    let files = String::from_iter(
        report
            .files
            .iter()
            .filter(|it| is_open(&it.path))
            .map(|it| file(it, &is_open)),
    );
    let mut text = cut(&forge_text::verdict(&verdict)) + &cut(&files);
    if closed.is_none() {
        text += &forge_text::list("Changed, and not read as text", &report.not_text);
        text.extend(
            report
                .not_done
                .iter()
                .take(NOT_DONE_MAX)
                .map(|it| format!("\n_{}_\n", line(it))),
        );
        let more = report.not_done.len().saturating_sub(NOT_DONE_MAX);
        if more > 0 {
            text += &format!("\n_and {more} more_\n");
        }
    }
    text
}

fn file(file: &ReviewedFile, is_open: &dyn Fn(&str) -> bool) -> String {
    let telling = file.functions.iter().filter(|it| {
        (it.change != ChangeWord::Added || !it.callers.is_empty())
            && it
                .callers
                .iter()
                .all(|it| is_open(it.rsplit_once(':').unwrap_or_default().0))
    });
    let mut lines =
        Vec::from_iter(telling.map(|it| format!("{} {}", code(&it.name), line(&callers(it)))));
    lines.extend(file.new_findings.iter().map(|it| {
        line(&format!(
            "new finding at line {}: {}: {}",
            it.line, it.rule, it.message
        ))
    }));
    lines.extend(
        file.untested_lines
            .iter()
            .filter(|it| !it.is_empty())
            .map(|it| format!("changed lines that no test ran: {}", ranges(it))),
    );
    if lines.is_empty() {
        String::new()
    } else {
        format!("\n{}\n- {}\n", code(&file.path), lines.join("\n- "))
    }
}

fn cut(text: &str) -> String {
    match text[..text.floor_char_boundary(PART_BYTES_MAX)].rsplit_once('\n') {
        Some((kept, _)) if text.len() > PART_BYTES_MAX => format!("{kept}\n\n_Truncated._\n"),
        _ => text.to_owned(),
    }
}
