//! The verification ladder on one line, with what failed below it.

use crate::output::printable;
use crate::theme::Theme;
use aiex_contract::StepStatus;
use aiex_contract::{TestStandings, Verdict};

/// Lines of a failed step that are shown.
const DETAIL_LINES_SHOWN: usize = 15;
/// Failing tests of one kind that are named, beside those lines.
const NAMES_SHOWN: usize = 20;

/// `parse ✓  format ✓  compile ✗  tests skipped`, then the diagnostics of what failed, new warnings, and what was skipped and why.
pub(crate) fn ladder(verdict: &Verdict, theme: Theme) -> String {
    ladder_within(verdict, DETAIL_LINES_SHOWN, NAMES_SHOWN, theme)
}

/// The same with all details, for a screen that folds them itself.
pub(crate) fn whole_ladder(verdict: &Verdict, theme: Theme) -> String {
    ladder_within(verdict, usize::MAX, usize::MAX, theme)
}

fn ladder_within(
    verdict: &Verdict,
    detail_lines_max: usize,
    names_max: usize,
    theme: Theme,
) -> String {
    let step = |step: &aiex_contract::VerdictStep| match step.status {
        StepStatus::Passed if step.has_only_old_failures() => theme.warning(&format!(
            "{}: {}",
            step.name,
            aiex_contract::NO_NEW_FAILURES
        )),
        StepStatus::Passed if step.passed_with_warnings() => {
            theme.warning(&format!("{} !", step.name))
        }
        StepStatus::Passed => format!("{} {}", step.name, theme.good("✓")),
        StepStatus::Failed => format!("{} {}", step.name, theme.bad("✗")),
        _ if step.obstacle.is_some() => theme.warning(&format!("{} not checked", step.name)),
        _ => theme.faint(&format!("{} skipped", step.name)),
    };
    let steps: Vec<String> = verdict.steps.iter().map(step).collect();
    let mut lines = vec![format!("  {}", steps.join("  "))];
    let causes_first = verdict.steps_causes_first().into_iter();
    for step in causes_first.filter(|step| step.obstacle.is_none()) {
        let detail = printable(&step.detail);
        // its lines stand beside those of the tests
        let detail = if step.may_have_findings() && step.status != StepStatus::Skipped {
            format!("{}: {detail}", step.name)
        } else if step.status == StepStatus::Failed && step.tests.is_some() {
            with_short_lists(&detail, names_max)
        } else {
            detail.to_string()
        };
        let mut said = detail.lines();
        match step.status {
            status if status != StepStatus::Skipped || step.tests.is_some() => {
                let names = step
                    .tests
                    .as_ref()
                    .map_or(0, |tests| lines_of_names(tests, names_max));
                let limit = if step.may_have_findings() {
                    usize::MAX
                } else {
                    detail_lines_max.saturating_add(names)
                };
                let shown = said.by_ref().take(limit);
                lines.extend(shown.map(|line| format!("    {line}")));
                let more = said.count();
                if more > 0 {
                    lines.push(theme.faint(&format!("    … {more} more lines")));
                }
            }
            _ => lines.extend(
                said.next()
                    .map(|reason| theme.faint(&format!("    {} skipped: {reason}", step.name))),
            ),
        }
    }
    let obstacle = verdict.steps.iter().find_map(|step| step.obstacle.as_ref());
    lines.extend(
        obstacle.map(|it| theme.warning(&format!("    could not check: {}", printable(&it.cause)))),
    );
    lines.join("\n")
}

/// What the tests that count take up after [`with_short_lists`], with one heading.
fn lines_of_names(tests: &TestStandings, names_max: usize) -> usize {
    let lists = [
        &tests.newly_failing,
        &tests.new_and_failing,
        &tests.must_pass,
    ];
    let lines = lists.map(|names| names.len().min(names_max.saturating_add(1)));
    1 + lines.iter().sum::<usize>()
}

/// Keeps `names_max` names below each heading such as `newly failing (312):`, and counts the others.
fn with_short_lists(detail: &str, names_max: usize) -> String {
    let length = |heading: &str| {
        let (_, number) = heading.strip_suffix("):")?.rsplit_once(" (")?;
        number.parse::<usize>().ok()
    };
    let mut kept = Vec::new();
    let mut lines = detail.lines().peekable();
    while let Some(line) = lines.next() {
        kept.push(line.to_owned());
        let Some(length) = length(line).filter(|length| *length > names_max) else {
            continue;
        };
        for place in 0..length {
            let Some(name) = lines.next_if(|line| line.starts_with("  ")) else {
                break;
            };
            // a list that was cut already ends with its own count
            if name.starts_with("  and ") && name.ends_with(" more") {
                break;
            }
            if place < names_max {
                kept.push(name.to_owned());
            }
        }
        kept.push(format!("  and {} more", length - names_max));
    }
    kept.join("\n")
}
