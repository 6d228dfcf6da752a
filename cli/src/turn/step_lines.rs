//! What the events of a turn's steps look like to a person.

use crate::output::printable;
use crate::present::diff::{file_diff, summary};
use crate::present::failed_call::explained;
use crate::present::plan::one_line;
use crate::present::verification_line::ladder;
use crate::theme::Theme;
use aiex_contract::{Event, FileChange, Verdict};
use aiex_contract::{FileAccess, IGNORED_KEPT, NO_COPY_KEPT};
use aiex_executor::ToolUse;
use aiex_tool_calls::{Commit, RunCommand, RunSubtask, UpdateSteps, headline};

/// Lines of one tool's output that are shown when it failed.
const FAILURE_LINES_SHOWN: usize = 12;
const ENDING_LINES_SHOWN: usize = 4;
const LINE_CHARS_MAX: usize = 600;

/// What goes on after an event, for the spinner.
pub(crate) fn activity(event: &Event) -> Option<String> {
    match event {
        Event::TurnStarted { .. } => Some("preparing".to_owned()),
        Event::ModelCallIntended { model, .. } if model == "offline" => {
            Some("analysing the code".to_owned())
        }
        Event::ModelCallIntended { model, .. } => Some(format!("{} is working", printable(model))),
        Event::ToolCallIntended {
            name, arguments, ..
        } => Some(one_line(&headline(name, arguments))),
        Event::ToolCallFinished { .. } => Some("continuing".to_owned()),
        _ => None,
    }
}

/// What is shown of a finished call.
pub(crate) struct StepLines {
    pub(crate) heading: String,
    /// Of its output.
    pub(crate) excerpt: Vec<String>,
    /// Overwritten files and diffs.
    pub(crate) rest: Vec<String>,
    pub(crate) verdict: Option<Verdict>,
}

/// The lines an event leaves behind on stderr.
pub(crate) fn step(
    event: &Event,
    used: Option<&ToolUse>,
    with_diffs: bool,
    theme: Theme,
) -> Option<String> {
    step_lines(event, used, with_diffs, theme).map(|lines| {
        let verdict = lines.verdict.map(|verdict| ladder(&verdict, theme));
        [
            vec![lines.heading],
            lines.excerpt,
            lines.rest,
            Vec::from_iter(verdict),
        ]
        .concat()
        .join("\n")
    })
}

pub(crate) fn step_lines(
    event: &Event,
    used: Option<&ToolUse>,
    with_diffs: bool,
    theme: Theme,
) -> Option<StepLines> {
    match event {
        // A call that failed ends its turn in the same append; the end says why, once.
        Event::ModelCallFailed { .. } => None,
        _ if used.is_some_and(|it| aiex_contract::is_bookkeeping(&it.name)) => None,
        Event::ToolCallFinished {
            call_id,
            status,
            output,
            changes,
            verdict,
            accesses,
            ..
        } => {
            let line = used.map_or_else(
                || call_id.clone(),
                |used| headline(&used.name, &used.arguments),
            );
            let line = one_line(&line);
            let tool = used.map_or("", |used| &used.name);
            let text = output.text().unwrap_or_default();
            let (ended, text) = match status.as_str() {
                "ok" if tool == RunCommand::NAME && !text.starts_with("background command ") => {
                    (String::new(), last_lines(text, ENDING_LINES_SHOWN))
                }
                "failed"
                    if tool == RunCommand::NAME
                        && let Some((end, _)) = text
                            .split_once(" after ")
                            .filter(|(end, _)| !end.contains('\n')) =>
                {
                    (end.to_owned(), last_lines(text, FAILURE_LINES_SHOWN - 1))
                }
                "ok" => (
                    String::new(),
                    used.map(|it| for_the_person(it, text)).unwrap_or_default(),
                ),
                "denied" => ("denied".to_owned(), text.to_owned()),
                _ => explained(tool, text, verdict.as_ref()),
            };
            let shortfall = if text.starts_with(aiex_contract::NOT_APPLIED) {
                Some("partly applied")
            } else {
                verdict
                    .as_ref()
                    .and_then(Verdict::obstacle)
                    .map(|_| "not checked")
            };
            let counts = changed(changes, theme);
            let heading = match (status.as_str(), shortfall) {
                ("ok", Some(what)) => format!("{} {line}{counts}: {what}", theme.warning("!")),
                ("ok", None) => format!("{} {line}{counts}", theme.good("✓")),
                ("denied", _) => format!("{} {line}: {ended}", theme.warning("−")),
                _ => format!("{} {line}: {ended}", theme.bad("✗")),
            };
            let mut lines = overwritten(accesses, theme);
            if with_diffs {
                lines.extend(changes.iter().filter_map(|change| file_diff(change, theme)));
            }
            Some(StepLines {
                heading,
                excerpt: indented(&text, theme),
                rest: lines,
                verdict: verdict.clone().filter(Verdict::applies),
            })
        }
        _ => None,
    }
}

/// The files that a command changed and that no diff shows.
fn overwritten(accesses: &[FileAccess], theme: Theme) -> Vec<String> {
    const NAMED_MAX: usize = 10;
    // a call records no more files for one reason
    const RECORDED_MAX: usize = 100;
    let mut lines = Vec::new();
    for (reason, fate) in [
        (IGNORED_KEPT, "ignored by Git; undo can restore it"),
        (NO_COPY_KEPT, "no copy was kept, so it cannot be restored"),
    ] {
        let mut files = accesses.iter().filter(|it| it.reason == reason);
        for file in files.by_ref().take(NAMED_MAX) {
            let verb = if file.operation == "delete" {
                "deleted"
            } else {
                "changed"
            };
            lines.push(theme.warning(&format!("  {} {verb} ({fate})", file.path.escape_debug())));
        }
        let more = files.count();
        if more > 0 {
            let bound = if NAMED_MAX + more >= RECORDED_MAX {
                "at least "
            } else {
                ""
            };
            lines.push(theme.warning(&format!(
                "  and {bound}{more} more; aiex undo --dry-run lists them"
            )));
        }
    }
    lines
}

/// What a call that went well has to tell: the steps, a commit's id, a server's address, a subtask's answer.
fn for_the_person(used: &ToolUse, output: &str) -> String {
    if let Some(steps) = UpdateSteps::of_call(&used.name, &used.arguments) {
        return Vec::from_iter(steps.iter().map(ToString::to_string)).join("\n");
    }
    let is_told =
        match &*used.name {
            RunSubtask::NAME => return output.to_owned(),
            aiex_tool_calls::Evaluate::NAME => return without_statements(output),
            aiex_tool_calls::EditFiles::NAME => {
                return Vec::from_iter(
                    output
                        .lines()
                        .filter(|it| it.starts_with(aiex_contract::NOT_APPLIED)),
                )
                .join("\n");
            }
            aiex_tool_calls::RunTests::NAME => !output.starts_with('{'),
            // without the lines of its files
            Commit::NAME => {
                return Vec::from_iter(output.lines().filter(|it| {
                    !it.is_empty() && it.get(1..2) != Some(" ") && !it.starts_with('[')
                }))
                .join("\n");
            }
            RunCommand::NAME => output.starts_with("background command "),
            _ => false,
        };
    output
        .lines()
        .next()
        .filter(|_| is_told)
        .unwrap_or_default()
        .to_owned()
}

/// An evaluation's SQL would push its value off the screen, so only its count stays.
fn without_statements(output: &str) -> String {
    let Some((value, rest)) = output.rsplit_once("\n\nSQL statements (") else {
        return output.to_owned();
    };
    let count = rest.split_once(')').map_or("", |(count, _)| count);
    let logs = rest.find("\nlogs (").map_or("", |at| &rest[at..]);
    format!("{value}\nSQL statements: {count}{logs}")
}

/// Of a command, without the line that says how it ended. Its end has the count of failures, or what was pushed.
fn last_lines(output: &str, count: usize) -> String {
    let lines = Vec::from_iter(
        output
            .lines()
            .skip(1)
            .filter(|line| !line.trim().is_empty()),
    );
    let left_out = lines.len().saturating_sub(count);
    if left_out <= 1 {
        return lines.join("\n");
    }
    format!(
        "… {left_out} earlier lines\n{}",
        lines[left_out..].join("\n")
    )
}

fn indented(text: &str, theme: Theme) -> Vec<String> {
    let text = printable(text);
    let all = text.lines().count();
    let mut lines: Vec<String> = text
        .lines()
        .take(if all == FAILURE_LINES_SHOWN + 1 {
            all
        } else {
            FAILURE_LINES_SHOWN
        })
        .map(|line| format!("  {}", theme.faint(&format!("{line:.LINE_CHARS_MAX$}"))))
        .collect();
    if all > lines.len() {
        lines.push(theme.faint(&format!("  … {} more lines", all - FAILURE_LINES_SHOWN)));
    }
    lines
}

fn changed(changes: &[FileChange], theme: Theme) -> String {
    let counts = summary(changes);
    if counts == (0, 0) {
        return String::new();
    }
    format!(
        "  {} {}",
        theme.good(&format!("+{}", counts.0)),
        theme.bad(&format!("−{}", counts.1))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_evaluation_shows_its_value_and_logs_and_counts_its_sql() {
        let output = "[200]\n\nSQL statements (3):\n2× SELECT 1\n1× SELECT 2\n\nlogs (1):\n1× slow";
        assert_eq!(
            without_statements(output),
            "[200]\nSQL statements: 3\nlogs (1):\n1× slow"
        );
    }

    #[test]
    fn an_edit_with_a_refused_part_gets_no_tick() {
        let output = format!(
            "{}the edit of b.ex\nchanged a.ex",
            aiex_contract::NOT_APPLIED
        );
        let event = serde_json::json!({"type": "tool_call_finished", "turn": 1, "call_id": "c", "status": "ok",
            "output": {"inline": output}, "changes": [], "accesses": []});
        let call = ToolUse {
            name: "edit_files".to_owned(),
            arguments: "{}".to_owned(),
        };
        let event = serde_json::from_value(event).unwrap();
        let lines = step_lines(&event, Some(&call), false, Theme { enabled: false }).unwrap();
        assert!(lines.heading.starts_with("! ") && lines.heading.ends_with(": partly applied"));
    }

    #[test]
    fn overwritten_files_that_are_not_named_are_counted() {
        let access = FileAccess {
            operation: "write".to_owned(),
            path: "dev.db".to_owned(),
            decision: "allowed".to_owned(),
            reason: IGNORED_KEPT.to_owned(),
            size_bytes: 0,
        };
        for (count, last) in [
            (10, "  dev.db changed"),
            (13, "  and 3 more;"),
            (100, "  and at least 90 more;"),
        ] {
            let lines = overwritten(&vec![access.clone(); count], Theme::default());
            assert!(lines.last().unwrap().starts_with(last), "{lines:?}");
        }
    }

    #[test]
    fn a_step_says_what_was_not_checked_and_what_is_lost() {
        let event = serde_json::json!({"type": "tool_call_finished", "turn": 1, "call_id": "verify", "status": "ok",
            "output": {"inline": ""}, "changes": [],
            "accesses": [{"operation": "delete", "path": "dev.db", "decision": "allowed", "reason": NO_COPY_KEPT, "size_bytes": 0}],
            "verdict": {"steps": [{"name": "tests", "status": "skipped", "detail": "", "duration_ms": 0,
                "obstacle": {"cause": "no database", "remedy": ""}}]}});
        let lines = step(
            &Event::received(&event).unwrap(),
            None,
            false,
            Theme::default(),
        )
        .unwrap();
        assert!(
            lines.starts_with("! verify: not checked\n  dev.db deleted (no copy"),
            "{lines}"
        );
    }
}
