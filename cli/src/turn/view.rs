//! Shows a turn: as text for a person, or as one JSON object per line for a program.
//!
//! For a person the answer goes to stdout and the way to it to stderr. On a terminal the answer appears while it is
//! written; otherwise only the committed text is printed.

use crate::error::Error;
use crate::exit_code::Exit;
use crate::output::{Output, printable};
use crate::present::diff::{file_diff, summary};
use crate::present::failed_call::explained;
use crate::present::plan::{drawn, one_line};
use crate::present::team_events;
use crate::present::verification_line::ladder;
use crate::theme::Theme;
use aiex_contract::{Event, FileChange, PlannedEffect, StopReason, TurnEnd, text_of};
use aiex_executor::{Decision, Ending, Progress, ToolUse, TurnReport};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::delta::Kind;
use aiex_proto::v1::{Delta, SessionEvent, SessionSummary};
use aiex_tool_calls::headline;
use serde_json::{Value, json};
use std::collections::HashSet;

/// Lines of one tool's output that are shown when it failed.
const FAILURE_LINES_SHOWN: usize = 12;

/// Where a turn is shown, and what of the present answer is on the screen.
pub(crate) struct View<'a> {
    pub(super) output: &'a Output,
    /// Uncommitted text already printed; empty when nothing is.
    shown: String,
    /// True when the last committed answer is already on the screen.
    answer_printed: bool,
    /// Calls whose diff the person has just seen and approved.
    previewed: HashSet<String>,
    /// True when the person was told that the session is out of reach.
    break_told: bool,
}

/// A session that moves to another node is back sooner than this; such a pause is nobody's business.
const PAUSE_MS: u64 = 2_000;

impl<'a> View<'a> {
    pub(crate) fn new(output: &'a Output) -> Self {
        Self {
            output,
            shown: String::new(),
            answer_printed: false,
            previewed: HashSet::new(),
            break_told: false,
        }
    }

    pub(crate) fn session(&mut self, summary: &SessionSummary) -> Result<(), Error> {
        self.line(|| {
            json!({"type": "session", "session_id": summary.session_id, "project": summary.project, "title": summary.title})
        })
    }

    pub(crate) fn waiting(&mut self) {
        self.output.progress("waiting for the turn to start");
    }

    /// Gives a program a committed event as it is, whichever turn it belongs to.
    pub(crate) fn recorded(
        &mut self,
        recorded: &SessionEvent,
        payload: Value,
    ) -> Result<(), Error> {
        self.line(|| {
            json!({
                "type": "event", "seq": recorded.seq, "at_unix_ms": recorded.at_unix_ms, "actor": recorded.actor,
                "schema_version": recorded.schema_version, "event": payload,
            })
        })
    }

    /// Shows a person a committed event of the followed turn.
    pub(crate) fn event(&mut self, event: &Event, progress: &Progress) -> Result<(), Error> {
        if !self.output.text {
            return Ok(());
        }
        match event {
            Event::ModelReplied { content, stop, .. } => self.reply(&text_of(content), *stop),
            other => {
                if let Some(now) = activity(other) {
                    self.output.progress(&now);
                }
                let theme = self.output.side_theme;
                let text = match other {
                    Event::ToolCallFinished { call_id, .. } => step(
                        other,
                        progress.call(call_id),
                        !self.previewed.contains(call_id),
                        theme,
                    ),
                    Event::ModelCallIntended { shown, .. } => {
                        crate::present::transcript::rules_line(shown, theme)
                    }
                    Event::ApprovalDecided { call_id, .. } if !progress.is_guarded(call_id) => None,
                    _ => team_events::line(other, theme),
                };
                if let Some(text) = text {
                    self.output.note(&text);
                }
                Ok(())
            }
        }
    }

    /// Shows uncommitted text.
    pub(crate) fn delta(&mut self, delta: &Delta) -> Result<(), Error> {
        let kind = delta.kind();
        if self.output.json {
            let kind = match kind {
                Kind::Text => "text",
                Kind::Thinking => "thinking",
                Kind::Progress => "progress",
                Kind::Unspecified => "unspecified",
            };
            return self.output.line(
                &json!({"type": "delta", "turn": delta.turn, "kind": kind, "text": delta.text}),
            );
        }
        match kind {
            Kind::Text if self.output.live => {
                self.output.rest();
                self.shown.push_str(&delta.text);
                self.output.piece(printable(&delta.text).as_bytes())
            }
            Kind::Progress | Kind::Thinking => {
                if let Some(line) = delta.text.lines().rfind(|line| !line.trim().is_empty()) {
                    self.output.progress(line.trim());
                }
                Ok(())
            }
            Kind::Text | Kind::Unspecified => Ok(()),
        }
    }

    pub(crate) fn answer_restarted(&mut self, turn: u32) -> Result<(), Error> {
        if !self.shown.is_empty() {
            self.shown.clear();
            self.output.piece(b"\n")?;
            self.output
                .note("the answer was lost with its node and starts again");
        }
        self.line(|| json!({"type": "answer_restarted", "turn": turn}))
    }

    pub(crate) fn attached(&mut self, node_id: &str, again: bool) -> Result<(), Error> {
        if again && std::mem::take(&mut self.break_told) {
            self.output.note(&format!(
                "the session goes on at node {}",
                printable(node_id)
            ));
        }
        self.line(|| json!({"type": "attached", "node_id": node_id, "again": again}))
    }

    pub(crate) fn reconnecting(
        &mut self,
        attempt: u32,
        waited_ms: u64,
        reason: &str,
    ) -> Result<(), Error> {
        if waited_ms >= PAUSE_MS && !self.break_told && !self.output.json {
            self.break_told = true;
            self.output.note(&format!(
                "the link to the session broke ({}); reconnecting",
                printable(reason)
            ));
        }
        self.output
            .progress(&format!("reconnecting, attempt {attempt}"));
        self.line(|| json!({"type": "reconnecting", "attempt": attempt, "waited_ms": waited_ms, "reason": reason}))
    }

    pub(crate) fn approval(&mut self, tool: &str, decision: &Decision) -> Result<(), Error> {
        if !decision.granted && self.output.text {
            self.output.note(&format!(
                "{}: {}",
                printable(tool),
                printable(&decision.reason)
            ));
        }
        self.line(|| {
            json!({"type": "approval", "call_id": decision.call_id, "name": tool,
                   "granted": decision.granted, "reason": decision.reason})
        })
    }

    /// Remembers that the person saw what a call changes before agreeing to it.
    pub(crate) fn note_previewed(&mut self, call_id: &str) {
        self.previewed.insert(call_id.to_owned());
    }

    /// Shows what a dry run leaves undone.
    pub(crate) fn refused(
        &mut self,
        call: &aiex_tools::ToolCall,
        reason: &str,
        plan: Option<&PlannedEffect>,
    ) {
        if self.output.text {
            let theme = self.output.side_theme;
            self.output
                .note(&format!("{}: {reason}", printable(&call.name)));
            if let Some(plan) = plan {
                self.output.note(&drawn(plan, theme));
            }
        }
    }

    /// Tells that the private node was started again.
    pub(crate) fn revived(&mut self) {
        self.output
            .note("the private node had died and was started again");
    }

    pub(crate) fn cancelling(&mut self) {
        self.output
            .note("cancelling the turn; press Ctrl-C again to leave at once");
    }

    /// Tells of a change that a program of before did not come to verify.
    pub(crate) fn left_unverified(&self, files: &[String], session: &str) {
        let files = printable(&files.join(", ")).into_owned();
        self.output.note(&format!(
            "an earlier change was left before it was verified: {files}; aiex undo --session {session} puts it back"
        ));
    }

    /// Shows how the turn ended, and the answer if it is not on the screen yet.
    pub(crate) fn ended(&mut self, progress: &Progress) -> Result<(), Error> {
        self.output.rest();
        let report = progress.report();
        if self.output.json {
            let mut line = json!({"type": "result", "exit_code": Exit::from(&progress.ending()).code(), "end": progress.end()});
            if let (Value::Object(line), Ok(Value::Object(report))) =
                (&mut line, serde_json::to_value(report))
            {
                line.extend(report);
            }
            self.output.document(&line)?;
        }
        if self.output.text {
            self.answer(report)?;
        }
        if let Ending::NotChecked(obstacle) = progress.ending() {
            let error = Error::NotChecked(obstacle);
            self.output
                .failure(error.code(), &error.to_string(), error.hint());
            return Ok(());
        }
        match progress.end() {
            Some(_) if progress.ended_as_dry_run() => {
                self.remark("a dry run: nothing was changed");
            }
            Some(end) => self.ending(end),
            None => {}
        }
        Ok(())
    }

    /// The answer if it is not on the screen yet, else the files.
    fn answer(&self, report: &TurnReport) -> Result<(), Error> {
        if !self.answer_printed && !report.text.is_empty() {
            self.output.result(&printable(&report.text))?;
        } else if report.text.is_empty() && !report.changed_files.is_empty() {
            let files: Vec<&str> = report.changed_files.iter().map(String::as_str).collect();
            self.output
                .result(&printable(&format!("changed: {}", files.join(", "))))?;
        }
        Ok(())
    }

    /// Tells how a turn ended that did not complete.
    fn ending(&self, end: &TurnEnd) {
        match end {
            TurnEnd::Completed => {}
            TurnEnd::Failed {
                code,
                message,
                hint,
            } => self.output.failure(code.as_str(), message, hint),
            TurnEnd::Cancelled { reason } => {
                self.remark(&format!("cancelled: {}", printable(reason)));
            }
            TurnEnd::LimitReached { limit } => self.output.failure(
                ErrorCode::LimitReached.as_str(),
                &format!("the turn reached its limit of {limit}"),
                "ask for less, or go on with: aiex ask --continue",
            ),
        }
    }

    /// A note that the JSON of the result makes needless.
    fn remark(&self, text: &str) {
        if self.output.text {
            self.output.note(text);
        }
    }

    /// A committed answer. What streams before a tool call is the way, what ends the turn is the result.
    fn reply(&mut self, text: &str, stop: StopReason) -> Result<(), Error> {
        let text = printable(text);
        let shown = std::mem::take(&mut self.shown);
        let shown = printable(&shown);
        self.answer_printed = false;
        if !shown.is_empty() {
            self.answer_printed = true;
            return match text.strip_prefix(&*shown) {
                Some("") if shown.ends_with('\n') => Ok(()),
                Some("") => self.output.piece(b"\n"),
                Some(rest) => self.output.result(rest),
                None => self.output.result(&format!("\n{text}")),
            };
        }
        if stop == StopReason::ToolUse && !text.trim().is_empty() {
            self.output
                .note(&self.output.side_theme.faint(text.trim_end()));
        }
        Ok(())
    }

    pub(super) fn line(&self, value: impl FnOnce() -> Value) -> Result<(), Error> {
        if self.output.json {
            self.output.line(&value())
        } else {
            Ok(())
        }
    }
}

/// What goes on after an event, for the spinner.
pub(crate) fn activity(event: &Event) -> Option<String> {
    match event {
        Event::TurnStarted { .. } => Some("preparing".to_owned()),
        Event::ModelCallIntended { model, .. } => Some(format!("{} is working", printable(model))),
        Event::ToolCallIntended {
            name, arguments, ..
        } => Some(one_line(&headline(name, arguments))),
        Event::ToolCallFinished { .. } => Some("going on".to_owned()),
        _ => None,
    }
}

/// The lines an event leaves behind on stderr.
pub(crate) fn step(
    event: &Event,
    used: Option<&ToolUse>,
    with_diffs: bool,
    theme: Theme,
) -> Option<String> {
    match event {
        // A call that failed ends its turn in the same append; the end says why, once.
        Event::ModelCallFailed { .. } => None,
        Event::ToolCallFinished {
            call_id,
            status,
            output,
            changes,
            verdict,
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
                "ok" => (String::new(), String::new()),
                "denied" => ("denied".to_owned(), text.to_owned()),
                _ => explained(tool, text, verdict.as_ref()),
            };
            let mut lines = vec![match status.as_str() {
                "ok" => format!("{} {line}{}", theme.good("✓"), changed(changes, theme)),
                "denied" => format!("{} {line}: {ended}", theme.warning("−")),
                _ => format!("{} {line}: {ended}", theme.bad("✗")),
            }];
            lines.extend(indented(&text, theme));
            if with_diffs {
                lines.extend(changes.iter().filter_map(|change| file_diff(change, theme)));
            }
            lines.extend(verdict.as_ref().map(|verdict| ladder(verdict, theme)));
            Some(lines.join("\n"))
        }
        _ => None,
    }
}

fn indented(text: &str, theme: Theme) -> Vec<String> {
    let text = printable(text);
    let all = text.lines().count();
    let mut lines: Vec<String> = text
        .lines()
        .take(FAILURE_LINES_SHOWN)
        .map(|line| format!("  {}", theme.faint(line)))
        .collect();
    if all > FAILURE_LINES_SHOWN {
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
