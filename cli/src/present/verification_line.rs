//! The verification ladder on one line, with what failed below it.

use crate::output::printable;
use crate::theme::Theme;
use aiex_contract::StepStatus;
use aiex_contract::Verdict;

/// Lines of a failed step that are shown.
const DETAIL_LINES_SHOWN: usize = 15;

/// `parse ✓  format ✓  compile ✗  tests skipped`, then the diagnostics of what failed, new warnings, and what was skipped and why.
pub(crate) fn ladder(verdict: &Verdict, theme: Theme) -> String {
    ladder_within(verdict, DETAIL_LINES_SHOWN, theme)
}

/// The same with all details, for a screen that folds them itself.
pub(crate) fn whole_ladder(verdict: &Verdict, theme: Theme) -> String {
    ladder_within(verdict, usize::MAX, theme)
}

fn ladder_within(verdict: &Verdict, detail_lines_max: usize, theme: Theme) -> String {
    let step = |step: &aiex_contract::VerdictStep| match step.status {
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
    for step in verdict.steps.iter().filter(|step| step.obstacle.is_none()) {
        let detail = printable(&step.detail);
        // its lines follow those of the tests
        let detail = if step.may_have_findings() && step.status != StepStatus::Skipped {
            format!("{}: {detail}", step.name)
        } else {
            detail.to_string()
        };
        let mut said = detail.lines();
        match step.status {
            status if status != StepStatus::Skipped || step.tests.is_some() => {
                let names = step.tests.as_ref().map_or(0, |it| it.counted().count() + 1);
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
