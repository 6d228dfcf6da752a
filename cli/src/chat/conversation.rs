//! What was said and done in a session, as blocks. Only those on the screen are laid out, so its length costs nothing.

use super::blocks::{ChatBlock, LayoutOptions, long_command};
use super::markdown;
use crate::output::printable;
use crate::present::{plan, team_events, transcript, verification_line::whole_ladder};
use crate::theme::Theme;
use crate::turn::{activity, step_lines};
use aiex_contract::{ContentBlock, ErrorCode, Event, FileChange, Obstacle, TurnEnd, text_of};
use aiex_executor::ToolUse;
use aiex_executor::hunks::hunks;
use aiex_tool_calls::{ListedStep, StepStatus, UpdateSteps};
use ratatui::text::Line;
use std::collections::HashMap;

/// Colours are taken out when the screen is drawn.
const THEME: Theme = Theme { enabled: true };
/// Blocks whose lines are kept for the next picture.
const LAID_OUT_MAX: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Conversation {
    blocks: Vec<ChatBlock>,
    /// So many of the last blocks are an answer that is not committed yet, or calls that run.
    unfinished: usize,
    laid_out: HashMap<usize, Vec<Line<'static>>>,
    laid_out_for: Option<(LayoutOptions, String)>,
    /// The block at the lower edge, and how many of its lines lie above that; none while the end is followed.
    anchor: Option<(usize, isize)>,
    /// Lines to move up by in the next picture.
    to_scroll: isize,
    /// Blocks that the plain mode has printed.
    printed: usize,
    calls: HashMap<String, ToolUse>,
    /// Of the call that waits for its yes.
    planned_diffs: Vec<String>,
    steps: Vec<ListedStep>,
    /// Why the turn's last verdict could not be given.
    obstacle: Option<Obstacle>,
    last_seq: u64,
    last_started: u32,
    last_finished: u32,
    /// True when what starts the next turn was typed here, and is shown already.
    is_typed: bool,
    /// Numbers and headlines.
    pub(super) turns: Vec<(u32, String)>,
    pub(super) prompt_tokens: u64,
    pub(super) you: String,
    /// What goes on right now.
    pub(super) activity: String,
}

impl Conversation {
    pub(super) const fn is_running(&self) -> bool {
        self.last_started > self.last_finished
    }

    pub(super) fn has_call(&self, call_id: &str) -> bool {
        self.calls.contains_key(call_id)
    }

    /// Learns of a turn from somewhere else than its first event.
    pub(super) fn knows_of(&mut self, turn: u32) {
        self.last_started = self.last_started.max(turn);
    }

    /// The request of a turn is over; its last events may still be on their way.
    pub(super) fn request_ended(&mut self, turn: Option<u32>) {
        self.is_typed &= turn.is_some_and(|turn| turn > self.last_started);
        self.knows_of(turn.unwrap_or_default());
    }

    /// No more events will come.
    pub(super) const fn lost(&mut self) {
        self.last_started = self.last_finished;
    }

    pub(super) const fn forget_session(&mut self) {
        (self.last_seq, self.last_started, self.last_finished) = (0, 0, 0);
    }

    /// Shows what a person typed, before the cluster has heard of it.
    pub(super) fn typed(&mut self, text: &str, starts_turn: bool) {
        self.add(ChatBlock::Asked {
            text: text.to_owned(),
            by: String::new(),
        });
        self.is_typed |= starts_turn;
    }

    pub(super) fn told(&mut self, text: &str) {
        if !text.trim().is_empty() {
            self.add(ChatBlock::Told(text.trim_end().to_owned()));
        }
    }

    pub(super) fn warned(&mut self, text: &str) {
        self.told(&THEME.warning(text));
    }

    pub(super) fn explained(&mut self, text: &str) {
        self.add(ChatBlock::Help(text.to_owned()));
    }

    pub(super) fn failed(&mut self, code: &str, message: &str, hint: &str) {
        self.told(&error_text(code, message, hint));
    }

    pub(super) fn ends_with_error(&self, code: &str, message: &str, hint: &str) -> bool {
        let last = self.blocks.iter().rev().nth(self.unfinished);
        matches!(last, Some(ChatBlock::Told(it)) if it == error_text(code, message, hint).trim_end())
    }

    pub(super) fn doing(&mut self, text: &str) {
        if let Some(line) = text.trim().lines().next_back() {
            line.trim().clone_into(&mut self.activity);
        }
    }

    /// Shows a piece of an answer that is not committed yet.
    pub(super) fn write(&mut self, text: &str) {
        let mut open = String::new();
        if self.unfinished > 0
            && let Some(ChatBlock::Answer(last)) = self
                .blocks
                .pop_if(|block| matches!(block, ChatBlock::Answer(_)))
        {
            (open, self.unfinished) = (last, self.unfinished - 1);
        }
        self.laid_out.remove(&self.blocks.len());
        let pieces = markdown::pieces(open + text, text.contains('\n'));
        self.unfinished += pieces.len();
        self.blocks
            .extend(pieces.into_iter().map(ChatBlock::Answer));
    }

    /// The last lines of the command that runs.
    pub(super) fn command_printed(&mut self, lines: &str) {
        let lines = Vec::from_iter(
            printable(lines)
                .lines()
                .map(|line| format!("  {}", THEME.faint(line))),
        );
        self.show_in_running_call(vec![lines.join("\n")]);
    }

    /// A call that writes or prints runs alone.
    fn show_in_running_call(&mut self, shown: Vec<String>) {
        if let Some(ChatBlock::Running { parts, .. }) = self.blocks.last_mut() {
            *parts = shown;
            self.laid_out.remove(&(self.blocks.len() - 1));
        }
    }

    /// Takes back what is not committed.
    pub(super) fn restart_answer(&mut self) {
        let kept = self.blocks.len() - std::mem::take(&mut self.unfinished);
        self.blocks.truncate(kept);
        self.laid_out.retain(|place, _| *place < kept);
    }

    /// Shows a committed event, once.
    pub(super) fn event(&mut self, seq: u64, actor: &str, event: Event) {
        if seq <= self.last_seq {
            return;
        }
        if std::mem::replace(&mut self.last_seq, seq) == 0 && seq > 1 {
            self.told(&THEME.faint(&format!("{} earlier events: /history shows them", seq - 1)));
        }
        self.doing(&activity(&event).unwrap_or_default());
        match event {
            Event::TurnStarted { turn, task, .. } => {
                self.knows_of(turn);
                self.turns.push((turn, task.headline()));
                if !std::mem::take(&mut self.is_typed) {
                    self.add(ChatBlock::Asked {
                        text: task.asked(),
                        by: team_events::name(actor),
                    });
                    self.attached(task.images().len());
                }
            }
            Event::ModelCallIntended {
                prompt_tokens,
                shown,
                ..
            } => {
                self.prompt_tokens = prompt_tokens;
                self.told(&transcript::context_lines(&shown, THEME).unwrap_or_default());
            }
            Event::ConversationCompacted(compaction) => self.compacted(actor, &compaction),
            Event::ModelReplied { content, .. } => {
                self.replied(&content);
            }
            Event::ToolCallIntended {
                call_id,
                name,
                arguments,
                ..
            } => self.call_intended(call_id, ToolUse { name, arguments }),
            Event::CallPlanned { plan, .. } => {
                self.planned_diffs = plan::planned_diffs(&plan, THEME).unwrap_or_default();
            }
            Event::ApprovalDecided {
                granted, ref by, ..
            } => {
                let diffs = std::mem::take(&mut self.planned_diffs);
                if granted {
                    self.show_in_running_call(diffs);
                }
                // only somebody else's decision is news
                if team_events::name(by) != self.you {
                    self.told(&team_events::line(&event, THEME).unwrap_or_default());
                }
            }
            Event::ToolCallFinished { .. } => self.call_finished(&event),
            // the output of a command stands above it already
            Event::NoteAdded { text, .. }
                if text.starts_with("I ran: ") && team_events::name(actor) == self.you => {}
            Event::NoteAdded { text, .. } => self.told(&transcript::note(actor, &text, THEME)),
            Event::TurnFinished { turn, end } => self.turn_finished(turn, &end),
            other => self.told(&team_events::line(&other, THEME).unwrap_or_default()),
        }
    }

    fn call_intended(&mut self, call_id: String, call: ToolUse) {
        if let Some(steps) = UpdateSteps::of_call(&call.name, &call.arguments) {
            self.steps = steps;
        }
        if !aiex_contract::is_bookkeeping(&call.name) {
            let headline = plan::one_line(&aiex_tool_calls::headline(&call.name, &call.arguments));
            self.blocks.push(ChatBlock::Running {
                call_id: call_id.clone(),
                heading: format!("{} {headline}", THEME.faint("…")),
                parts: Vec::new(),
            });
            self.unfinished += 1;
        }
        self.calls.insert(call_id, call);
    }

    fn replied(&mut self, content: &[ContentBlock]) {
        self.restart_answer();
        self.blocks
            .extend(content.iter().filter_map(|block| match block {
                ContentBlock::Thinking { text, .. } if !text.trim().is_empty() => {
                    Some(ChatBlock::Reasoning(text.clone()))
                }
                _ => None,
            }));
        let pieces = markdown::pieces(text_of(content), true).into_iter();
        let pieces = pieces.filter(|piece| !piece.trim().is_empty());
        self.blocks.extend(pieces.map(ChatBlock::Answer));
    }

    pub(super) fn attached(&mut self, images: usize) {
        if images > 0 {
            let noun = if images == 1 { "image" } else { "images" };
            self.told(&THEME.faint(&format!("with {images} {noun}")));
        }
    }

    /// `step 2 of 5: …`, while a turn runs and the model's list is not done.
    pub(super) fn present_step(&self) -> Option<String> {
        let first = |status| self.steps.iter().position(|it| it.status == status);
        let at = first(StepStatus::InProgress).or_else(|| first(StepStatus::Pending))?;
        self.is_running().then(|| {
            format!(
                "step {} of {}: {}",
                at + 1,
                self.steps.len(),
                self.steps[at].text.replace('\n', " ")
            )
        })
    }

    /// Who asked for it gets the line from their command.
    fn compacted(&mut self, actor: &str, compaction: &aiex_contract::Compaction) {
        self.prompt_tokens = compaction.tokens_after;
        if team_events::name(actor) != self.you {
            self.told(&THEME.faint(&transcript::compaction_line(compaction)));
        }
    }

    fn call_finished(&mut self, event: &Event) {
        let Event::ToolCallFinished {
            call_id,
            changes,
            output,
            verdict,
            ..
        } = event
        else {
            return;
        };
        if let Some(verdict) = verdict {
            self.obstacle = verdict.obstacle().cloned();
        }
        let finished = self.blocks.len() - self.unfinished;
        let is_it = |block: &ChatBlock| matches!(block, ChatBlock::Running { call_id: id, .. } if id == call_id);
        if let Some(at) = self.blocks[finished..].iter().position(is_it) {
            self.blocks.remove(finished + at);
            self.unfinished -= 1;
            self.laid_out.retain(|place, _| *place < finished);
        }
        let texts = changes.iter().map(FileChange::shown);
        let is_command = self
            .calls
            .get(call_id)
            .is_some_and(|call| call.name == aiex_tool_calls::RunCommand::NAME);
        let command = self
            .calls
            .get(call_id)
            .and_then(long_command)
            .unwrap_or_default();
        let Some(lines) = step_lines(event, self.calls.remove(call_id).as_ref(), false, THEME)
        else {
            return;
        };
        // that of an edit is its diff once more
        let output = if (changes.is_empty() || is_command)
            && output
                .text()
                .and_then(aiex_contract::text_and_image)
                .is_none()
        {
            THEME.faint(printable(&output.shown()).trim_end())
        } else {
            String::new()
        };
        let verdict = lines.verdict.map(|verdict| whole_ladder(&verdict, THEME));
        self.add(ChatBlock::Call {
            heading: lines.heading,
            command,
            excerpt: lines.excerpt.join("\n"),
            verdict: [lines.rest, Vec::from_iter(verdict)].concat().join("\n"),
            hunks: hunks(&Vec::from_iter(texts)),
            output,
        });
    }

    fn turn_finished(&mut self, turn: u32, end: &TurnEnd) {
        self.restart_answer();
        self.activity.clear();
        self.last_finished = turn;
        if let Some(Obstacle { cause, remedy }) = self.obstacle.take() {
            self.failed("not_checked", &format!("could not check: {cause}"), &remedy);
        }
        match end {
            TurnEnd::Completed => {}
            TurnEnd::Failed {
                code: ErrorCode::ApprovalDenied,
                ..
            } => self.told(&THEME.warning("the turn ends here: say what to do instead")),
            TurnEnd::Failed {
                code,
                message,
                hint,
            } => self.failed(code.as_str(), message, hint),
            TurnEnd::Cancelled { reason } => {
                self.told(&THEME.warning(&format!("cancelled: {}", printable(reason))));
            }
            TurnEnd::LimitReached { limit } => self.told(&THEME.warning(&format!(
                "the turn reached its limit of {}",
                printable(limit)
            ))),
        }
    }

    /// Adds a block before the answer that is being written: there it will stand in the log, too.
    fn add(&mut self, block: ChatBlock) {
        let place = self.blocks.len() - self.unfinished;
        self.blocks.insert(place, block);
        self.laid_out.retain(|other, _| *other < place);
    }

    /// Moves the view up, or down by a negative number.
    pub(super) const fn scroll(&mut self, lines: isize) {
        self.to_scroll += lines;
    }

    pub(super) const fn scroll_to_end(&mut self) {
        self.anchor = None;
    }

    pub(super) const fn is_scrolled(&self) -> bool {
        self.anchor.is_some()
    }

    /// The lines that fit on the screen.
    pub(super) fn view(&mut self, options: LayoutOptions, height: usize) -> Vec<Line<'static>> {
        let wanted = Some((options, self.you.clone()));
        if self.laid_out_for != wanted || self.laid_out.len() > LAID_OUT_MAX {
            self.laid_out.clear();
            self.laid_out_for = wanted;
        }
        let lines = self.ending_at_anchor(options, height);
        if lines.len() == height || self.anchor.is_none() {
            return lines;
        }
        // scrolled beyond the beginning
        self.scroll(lines.len().cast_signed() - height.cast_signed());
        self.ending_at_anchor(options, height)
    }

    fn ending_at_anchor(&mut self, options: LayoutOptions, height: usize) -> Vec<Line<'static>> {
        let Some(last) = self.blocks.len().checked_sub(1) else {
            self.anchor = None;
            return Vec::new();
        };
        let (anchor, up) = (
            self.anchor.filter(|(place, _)| *place <= last),
            std::mem::take(&mut self.to_scroll),
        );
        let mut length = |place| self.lines(place, options).len().cast_signed();
        let (mut place, mut below) = anchor.map_or((last, up), |(place, above)| {
            (place, length(place) - above + up)
        });
        while below < 0 && place < last {
            place += 1;
            below += length(place);
        }
        while below >= length(place) && place > 0 {
            below -= length(place);
            place -= 1;
        }
        below = below.clamp(0, length(place));
        self.anchor = ((place, below) != (last, 0)).then_some((place, length(place) - below));
        let mut upwards = Vec::new();
        for place in (0..=place).rev() {
            let lines = self
                .lines(place, options)
                .iter()
                .rev()
                .skip(std::mem::take(&mut below).cast_unsigned());
            upwards.extend(lines.take(height - upwards.len()).cloned());
            if upwards.len() == height {
                break;
            }
        }
        upwards.reverse();
        upwards
    }

    fn lines(&mut self, place: usize, options: LayoutOptions) -> &[Line<'static>] {
        self.laid_out
            .entry(place)
            .or_insert_with(|| self.blocks[place].lines(options, &self.you))
    }

    /// The lines of the blocks that were finished since the last call.
    pub(super) fn news(&mut self, options: LayoutOptions) -> Vec<Line<'static>> {
        let finished = self.blocks.len() - self.unfinished;
        let new = self.blocks[std::mem::replace(&mut self.printed, finished)..finished].iter();
        // nothing can be unfolded there, and a reader need not hear every file that was read
        let options = |block: &ChatBlock| LayoutOptions {
            details: !matches!(block, ChatBlock::Call { hunks, .. } if hunks.is_empty()),
            ..options
        };
        new.flat_map(|block| block.lines(options(block), &self.you))
            .collect()
    }
}

fn error_text(code: &str, message: &str, hint: &str) -> String {
    let mut text = format!(
        "{}: {}",
        THEME.bad(&format!("error[{}]", printable(code))),
        printable(message)
    );
    if !hint.is_empty() {
        text += &format!("\n{}: {}", THEME.place("hint"), printable(hint));
    }
    text
}
