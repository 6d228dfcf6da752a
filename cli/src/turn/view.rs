//! Shows a turn: as text for a person, or as one JSON object per line for a program.
//!
//! For a person the answer goes to stdout and the way to it to stderr. On a terminal the answer appears while it is
//! written; otherwise only the committed text is printed.

use super::{activity, step};
use crate::cost::{self, PriceList};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::output::{Output, printable};
use crate::present::plan::{drawn, planned_diffs};
use crate::present::team_events;
use aiex_contract::{AskOptions, Event, PlannedEffect, StopReason, TurnEnd, text_of};
use aiex_executor::{Decision, Ending, Progress, TurnReport};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::delta::Kind;
use aiex_proto::v1::{Delta, SessionEvent, SessionSummary};
use serde_json::{Value, json};
use std::collections::HashSet;

/// How long the end of a turn waits for the prices.
const PRICES_WAIT: std::time::Duration = std::time::Duration::from_secs(2);

/// Where a turn is shown, and what of the present answer is on the screen.
pub(crate) struct View<'a> {
    pub(super) output: &'a Output,
    /// Uncommitted text already printed; empty when nothing is.
    shown: String,
    /// True when the last committed answer is already on the screen.
    answer_printed: bool,
    /// The answer, until the turn ends or a failed check has the model answer again.
    held_answer: String,
    /// Calls whose diff the person has just seen and approved.
    previewed: HashSet<String>,
    /// True when the person was told that the session is out of reach.
    break_told: bool,
    /// The options of the request, which an older node drops.
    pub(super) sent: AskOptions,
    /// Thinking that is not printed yet.
    thought: String,
    pub(super) is_in_chat: bool,
    /// The diff of the call that waits for its yes, by the call's id.
    planned: Option<(String, String)>,
}

/// A session that moves to another node is back sooner than this; such a pause is nobody's business.
const PAUSE_MS: u64 = 2_000;

impl<'a> View<'a> {
    pub(crate) fn new(output: &'a Output) -> Self {
        Self {
            output,
            shown: String::new(),
            answer_printed: false,
            held_answer: String::new(),
            previewed: HashSet::new(),
            break_told: false,
            sent: AskOptions::default(),
            thought: String::new(),
            is_in_chat: false,
            planned: None,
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
        if !self.output.json
            && recorded.r#type == "conversation_compacted"
            && let Some(Event::ConversationCompacted(compaction)) = Event::received(&payload)
            && compaction.tokens_before > 0
        {
            self.output.note(
                &self
                    .output
                    .side_theme
                    .faint(&crate::present::transcript::compaction_line(&compaction)),
            );
        }
        self.line(|| {
            json!({
                "type": "event", "seq": recorded.seq, "at_unix_ms": recorded.at_unix_ms, "actor": recorded.actor,
                "schema_version": recorded.schema_version, "event": payload,
            })
        })
    }

    /// Shows a person a committed event of the followed turn.
    pub(crate) fn event(&mut self, event: &Event, progress: &Progress) -> Result<(), Error> {
        self.warn_of_ignored_options(event);
        if !self.output.text {
            return Ok(());
        }
        match event {
            Event::ModelReplied { content, stop, .. } => {
                self.print_thought()?;
                self.reply(&text_of(content), *stop)
            }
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
                        crate::present::transcript::context_lines(shown, theme)
                    }
                    Event::CallPlanned { call_id, plan, .. } => {
                        self.planned = planned_diffs(plan, theme)
                            .map(|diffs| (call_id.clone(), diffs.join("\n")));
                        None
                    }
                    // its tests may take minutes
                    Event::ApprovalDecided {
                        call_id,
                        granted: true,
                        ..
                    } if self.output.live
                        && !progress.is_guarded(call_id)
                        && let Some((_, diff)) = self.planned.take_if(|(id, _)| id == call_id) =>
                    {
                        self.previewed.insert(call_id.clone()).then_some(diff)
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

    fn warn_of_ignored_options(&mut self, event: &Event) {
        let warning = match event {
            Event::TurnStarted { task, .. } => match task.ask_options() {
                Some(kept) if kept.limits != self.sent.limits && !self.sent.limits.is_empty() => {
                    "this node is older than 0.4.0: --max-steps, --max-minutes and --max-cost have no effect"
                }
                Some(kept)
                    if *kept == AskOptions::default()
                        && (self.sent.plan
                            || self.sent.effort.is_some()
                            || !self.sent.images.is_empty()) =>
                {
                    "this node is older than 0.3.0: plan mode, effort and images are not sent to the model"
                }
                _ => return,
            },
            Event::ModelReplied { usage, .. }
                if usage.micro_usd.is_none() && self.sent.limits.micro_usd.take().is_some() =>
            {
                "the model has no price, so with --max-cost it is asked only once; see: aiex create price --help"
            }
            _ => return,
        };
        self.output.warn(warning);
    }

    fn print_thought(&mut self) -> Result<(), Error> {
        let thought = std::mem::take(&mut self.thought);
        if !thought.trim().is_empty() {
            self.output.end_line()?;
            self.output
                .note(&self.output.side_theme.faint(&printable(thought.trim())));
        }
        Ok(())
    }

    /// A subtask's events are in its own session; here they are notes.
    pub(crate) fn of_subtask(&mut self, event: &Event, progress: &Progress) {
        if let Some(now) = activity(event) {
            self.output.progress(&format!("subtask: {now}"));
        }
        let theme = self.output.side_theme;
        let text = match event {
            Event::ToolCallFinished { call_id, .. } => {
                step(event, progress.call(call_id), false, theme)
            }
            Event::ApprovalRequested { .. } => team_events::line(event, theme),
            _ => None,
        };
        if let Some(text) = text {
            self.output
                .note(&format!("{} {text}", theme.faint("subtask")));
        }
    }

    /// What the turn has cost, where that is shown and known.
    pub(crate) async fn cost(
        &self,
        client: &aiex_client::Client,
        progress: &Progress,
    ) -> Option<u64> {
        if progress.replies.usage.is_empty() || !(self.output.json || self.output.live) {
            return PriceList::default().of(&progress.replies);
        }
        let prices = tokio::time::timeout(PRICES_WAIT, PriceList::fetch(client)).await;
        prices.ok()?.ok()?.of(&progress.replies)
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
            Kind::Progress if delta.text.starts_with(aiex_contract::RETRYING) => {
                (self.shown, self.thought) = Default::default();
                self.output.end_line()?;
                self.output
                    .note(&self.output.side_theme.warning(&printable(&delta.text)));
                self.output
                    .progress("waiting for the provider; Ctrl-C cancels");
                Ok(())
            }
            Kind::Text if self.output.live => {
                self.print_thought()?;
                self.output.rest();
                self.shown.push_str(&delta.text);
                self.output.piece(printable(&delta.text).as_bytes())
            }
            Kind::Progress | Kind::Thinking => {
                if kind == Kind::Thinking {
                    self.thought.push_str(&delta.text);
                }
                self.output.end_line()?;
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
                .note("the node that was answering failed; restarting the answer");
        }
        self.line(|| json!({"type": "answer_restarted", "turn": turn}))
    }

    pub(crate) fn attached(&mut self, node_id: &str, again: bool) -> Result<(), Error> {
        if again && std::mem::take(&mut self.break_told) {
            self.output.note(&format!(
                "the session continues on node {}",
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
                "lost the connection to the session ({}); reconnecting",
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

    /// Only the chat has a place for it; elsewhere the spinner has the last line.
    pub(crate) fn command_output(&self, lines: &str) {
        if self.is_in_chat {
            let _chat_may_have_left = self.line(|| json!({"type": "output", "text": lines}));
        }
    }

    /// Tells that the private node was started again.
    pub(crate) fn revived(&mut self) {
        self.output
            .note("the private node had died and was restarted");
    }

    pub(crate) fn cancelling(&mut self) {
        self.output.release();
        self.output
            .note("cancelling the turn; Ctrl-C now quits immediately");
    }

    /// Tells of a change that a program of before did not come to verify.
    pub(crate) fn left_unverified(&self, files: &[String], session: &str) {
        let files = printable(&files.join(", ")).into_owned();
        self.output.note(&format!(
            "an earlier change was never verified: {files}; aiex undo --session {session} reverts it"
        ));
    }

    /// Shows how the turn ended, and the answer if it is not on the screen yet.
    pub(crate) fn ended(
        &mut self,
        progress: &Progress,
        micro_dollars: Option<u64>,
    ) -> Result<(), Error> {
        self.output.rest();
        let report = progress.report();
        if self.output.json {
            let mut line = json!({"type": "result", "exit_code": Exit::from(&progress.ending()).code(), "end": progress.end(),
                "micro_dollars": micro_dollars, "usage_with_subtasks": progress.replies.total()});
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
        if self.output.live && !progress.replies.usage.is_empty() {
            self.remark(
                &self
                    .output
                    .side_theme
                    .faint(&cost::line(&progress.replies.total(), micro_dollars)),
            );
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
            self.output.result(&printable(&report.files_text()))?;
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
                &limit_message(limit),
                "split the task, or continue with: aiex ask --continue",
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
                Some("") => self.output.end_line(),
                Some(rest) => self.output.result(rest),
                None => self.output.result(&format!("\n{text}")),
            };
        }
        let mut notes = vec![std::mem::take(&mut self.held_answer)];
        if stop == StopReason::ToolUse {
            notes.push(text.into_owned());
        } else {
            self.held_answer = text.into_owned();
        }
        for note in notes.iter().filter(|note| !note.trim().is_empty()) {
            self.output
                .note(&self.output.side_theme.faint(note.trim_end()));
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

/// Released scripts may look for the limit's name, so its option is added to it.
fn limit_message(limit: &str) -> String {
    let option = match limit {
        "model_calls" => " (--max-steps, or the node's limit)",
        "time" => " (--max-minutes, or the node's limit)",
        "cost" => " (--max-cost, or the node's limit)",
        _ => "",
    };
    format!("the turn reached its limit of {limit}{option}")
}
