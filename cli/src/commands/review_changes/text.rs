//! A review, for a person.

use super::report::{ChangeWord, ChangedFunction, ChangesReport, ReviewedFile};
use crate::output::printable;
use crate::present::diff::painted;
use crate::present::plan::one_line;
use crate::present::verification_line::ladder;
use crate::theme::Theme;
use aiex_contract::StepStatus;
use aiex_contract::{Verdict, VerdictStep};

/// Callers of one function that are named; `--json` has all.
const CALLERS_NAMED_MAX: usize = 6;

pub(super) fn whole(report: &ChangesReport, theme: Theme) -> String {
    let (count, scope) = (
        report.files.len() + report.not_text.len(),
        one_line(&report.scope),
    );
    if count == 0 {
        return format!("there are no changes {scope}");
    }
    let mut parts = Vec::from_iter(report.files.iter().map(|it| file(it, theme)));
    let noun = if count == 1 { "file" } else { "files" };
    let mut end = vec![theme.strong(&format!("changes {scope}: {count} {noun}"))];
    end.extend(report.not_text.iter().map(|it| {
        format!(
            "  {} is not shown: it is on a deny list, only its mode changed, or it is not a UTF-8 text file of at most 4 MiB",
            one_line(it)
        )
    }));
    end.extend(report.verdict.iter().map(|it| verdict(it, theme)));
    let obstacle = report.verdict.as_ref().and_then(|it| it.obstacle());
    end.extend(obstacle.map(|it| format!("    {}", printable(&it.remedy))));
    end.extend(
        report
            .not_done
            .iter()
            .map(|it| theme.faint(&format!("  {}", one_line(it)))),
    );
    parts.push(end.join("\n"));
    parts.extend(report.remarks.iter().map(|it| {
        format!(
            "{}\n{}",
            theme.strong("the model's comments"),
            printable(it.trim())
        )
    }));
    parts.join("\n\n")
}

fn verdict(verdict: &Verdict, theme: Theme) -> String {
    let is_skipped = |it: &VerdictStep| it.status == StepStatus::Skipped && it.obstacle.is_none();
    match verdict.steps.first() {
        Some(first) if verdict.steps.iter().all(is_skipped) => theme.faint(&format!(
            "  not compiled or tested: {}",
            one_line(&first.detail)
        )),
        _ => ladder(verdict, theme),
    }
}

fn file(file: &ReviewedFile, theme: Theme) -> String {
    let mut lines = vec![format!(
        "{} {}",
        theme.strong(&one_line(&file.path)),
        theme.faint(file.change.as_str())
    )];
    let hunks = file.diff.splitn(3, '\n').nth(2).filter(|it| !it.is_empty());
    lines.extend(hunks.map(|it| painted(it, theme)));
    if file.only_line_endings {
        lines.push(theme.faint("  only line endings changed"));
    }
    // of a new function that nobody calls yet the diff says all
    let telling = file
        .functions
        .iter()
        .filter(|it| it.change != ChangeWord::Added || !it.callers.is_empty());
    lines.extend(telling.map(|it| {
        format!(
            "  {} {}",
            theme.place(&one_line(&it.name)),
            one_line(&callers(it))
        )
    }));
    lines.extend(file.new_findings.iter().map(|it| {
        theme.warning(&one_line(&format!(
            "  new finding at line {}: {}: {}; fix: {}",
            it.line, it.rule, it.message, it.fix
        )))
    }));
    lines.extend(
        file.untested_lines
            .as_ref()
            .map(|untested| match &untested[..] {
                [] => theme.faint("  the affected tests cover every changed function line"),
                untested => theme.warning(&format!(
                    "  changed lines that no affected test runs: {}",
                    ranges(untested)
                )),
            }),
    );
    lines.join("\n")
}

pub(super) fn callers(function: &ChangedFunction) -> String {
    let (change, all) = (function.change.as_str(), &function.callers);
    if all.is_empty() {
        return format!("{change}; no direct call was found");
    }
    let named = all[..all.len().min(CALLERS_NAMED_MAX)].join(", ");
    let more = all
        .len()
        .checked_sub(CALLERS_NAMED_MAX)
        .filter(|it| *it > 0);
    let more = more.map(|it| format!(" and {it} more")).unwrap_or_default();
    let was = if function.change == ChangeWord::Removed {
        "was "
    } else {
        ""
    };
    format!("{change}; {was}called at {named}{more}")
}

/// `3-5, 9`.
pub(super) fn ranges(lines: &[u32]) -> String {
    let runs = lines
        .chunk_by(|one, next| one + 1 == *next)
        .map(|run| match run {
            [first, .., last] => format!("{first}-{last}"),
            run => run[0].to_string(),
        });
    Vec::from_iter(runs).join(", ")
}
