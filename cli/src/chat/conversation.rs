//! What was said and done in a session, as blocks on a screen. Fed with the lines that verbs give their clients, so that what
//! is stored, what is written right now and what another person does look the same.

use super::{markdown, styled};
use crate::output::printable;
use crate::theme::Theme;
use crate::turn::{Follow, Progress, activity, step};
use aiex_contract::{Event, TurnEnd, text_of};
use ratatui::style::{Color, Modifier, Style};
use ratatui::text::{Line, Span};
use serde_json::Value;
use std::collections::HashSet;

/// Lines of one step that are shown while details are hidden.
const FOLDED_LINES: usize = 20;

#[derive(Debug, Clone, PartialEq)]
enum ChatBlock {
    Asked(String),
    Answer(String),
    /// Text for people with the colours of a theme.
    Told(String),
}

/// A block with its lines for one width.
#[derive(Debug)]
struct RenderedBlock {
    block: ChatBlock,
    lines: Vec<Line<'static>>,
    /// Width and fold that the lines were made for.
    made_for: Option<(usize, bool)>,
}

/// The blocks so far. An answer that is being written is the last one.
#[derive(Debug)]
pub(super) struct Conversation {
    shown: Vec<RenderedBlock>,
    progress: Progress,
    previewed: HashSet<String>,
    /// True while the last block grows.
    is_writing: bool,
    /// The question that was typed here and has not come back as an event.
    pending: Option<String>,
    theme: Theme,
    /// What goes on right now.
    pub(super) activity: String,
}

impl Conversation {
    pub(super) fn new(theme: Theme) -> Self {
        Self {
            shown: Vec::new(),
            progress: Progress::new(Follow::Latest),
            previewed: HashSet::new(),
            is_writing: false,
            pending: None,
            theme,
            activity: String::new(),
        }
    }

    /// Shows what a person typed, before the cluster has heard of it.
    pub(super) fn asked(&mut self, text: &str) {
        self.add(ChatBlock::Asked(text.to_owned()));
        self.pending = Some(text.to_owned());
    }

    /// Shows text for people, in the colours of a theme.
    pub(super) fn told(&mut self, text: &str) {
        if !text.trim().is_empty() {
            self.add(ChatBlock::Told(text.trim_end().to_owned()));
        }
    }

    pub(super) fn failed(&mut self, error: &Value) {
        let part = |name: &str| printable(error[name].as_str().unwrap_or_default()).into_owned();
        let label = self.theme.bad(&format!("error[{}]", part("code")));
        let mut text = format!("{label}: {}", part("message"));
        if !part("hint").is_empty() {
            text.push_str(&format!("\n{}: {}", self.theme.place("hint"), part("hint")));
        }
        self.told(&text);
    }

    /// Remembers that the change of a call was shown when it was approved.
    pub(super) fn previewed(&mut self, call_id: &str, preview: &str) {
        self.previewed.insert(call_id.to_owned());
        self.told(preview);
    }

    /// Shows a piece of an answer that is not committed yet.
    pub(super) fn write(&mut self, text: &str) {
        if !self.is_writing {
            self.add(ChatBlock::Answer(String::new()));
            self.is_writing = true;
        }
        if let Some(last) = self.shown.last_mut()
            && let ChatBlock::Answer(answer) = &mut last.block
        {
            answer.push_str(text);
            last.made_for = None;
        }
    }

    /// Takes an answer back that was lost with its node.
    pub(super) fn restart_answer(&mut self) {
        if std::mem::take(&mut self.is_writing) {
            self.shown.pop();
        }
    }

    /// Shows a committed event.
    pub(super) fn event(&mut self, event: &Event) {
        self.progress.apply(event);
        if let Some(now) = activity(event) {
            self.activity = now;
        }
        match event {
            Event::TurnStarted { task, .. } => {
                let asked = task.asked();
                if self.pending.take().is_none() {
                    self.add(ChatBlock::Asked(asked));
                }
            }
            Event::ModelReplied { content, .. } => {
                self.restart_answer();
                let text = text_of(content);
                if !text.trim().is_empty() {
                    self.add(ChatBlock::Answer(text));
                }
            }
            Event::NoteAdded { text, .. } => {
                let text = format!("{} {}", self.theme.faint("note:"), printable(text));
                self.told(&text);
            }
            Event::TurnFinished { end, .. } => self.ended(end),
            other => {
                if let Some(text) = step(other, &self.progress, &self.previewed, self.theme) {
                    self.told(&text);
                }
            }
        }
    }

    fn ended(&mut self, end: &TurnEnd) {
        self.restart_answer();
        self.activity.clear();
        match end {
            TurnEnd::Completed => {}
            TurnEnd::Failed {
                code,
                message,
                hint,
            } => self.failed(&serde_json::json!({"code": code, "message": message, "hint": hint})),
            TurnEnd::Cancelled { reason } => {
                let text = format!("cancelled: {}", printable(reason));
                self.told(&self.theme.warning(&text));
            }
            TurnEnd::LimitReached { limit } => {
                let text = format!("the turn reached its limit of {}", printable(limit));
                self.told(&self.theme.warning(&text));
            }
        }
    }

    /// Nothing runs any more.
    pub(super) fn rest(&mut self) {
        self.activity.clear();
        self.pending = None;
    }

    /// Whether the turn that ran last has said its answer here.
    pub(super) fn has_answer(&self) -> bool {
        matches!(
            self.shown.last().map(|shown| &shown.block),
            Some(ChatBlock::Answer(_))
        )
    }

    fn add(&mut self, block: ChatBlock) {
        self.is_writing = false;
        self.shown.push(RenderedBlock {
            block,
            lines: Vec::new(),
            made_for: None,
        });
    }

    /// Lays out what changed since the last call; how many lines there are.
    pub(super) fn lay_out(&mut self, width: usize, details: bool) -> usize {
        for shown in &mut self.shown {
            if shown.made_for != Some((width, details)) {
                shown.lines = shown.block.lines(width, details);
                shown.made_for = Some((width, details));
            }
        }
        self.shown.iter().map(|shown| shown.lines.len()).sum()
    }

    /// The lines from `first` on, as they were laid out.
    pub(super) fn lines(&self, first: usize, count: usize) -> Vec<Line<'static>> {
        let lines = self.shown.iter().flat_map(|shown| &shown.lines);
        lines.skip(first).take(count).cloned().collect()
    }
}

impl ChatBlock {
    fn lines(&self, width: usize, details: bool) -> Vec<Line<'static>> {
        let mut lines = match self {
            Self::Asked(text) => asked(text, width),
            Self::Answer(text) => markdown::lines(text, width),
            Self::Told(text) => told(text, width, details),
        };
        lines.push(Line::default());
        lines
    }
}

fn asked(text: &str, width: usize) -> Vec<Line<'static>> {
    let strong = Style::default().add_modifier(Modifier::BOLD);
    let lines = text.lines().enumerate().flat_map(|(number, line)| {
        let mark = if number == 0 { "› " } else { "  " };
        let mark = Span::styled(mark, strong.fg(Color::Cyan));
        let line = Line::from(vec![mark, Span::styled(styled::plain(line), strong)]);
        styled::wrapped(&line, width, 2)
    });
    lines.collect()
}

fn told(text: &str, width: usize, details: bool) -> Vec<Line<'static>> {
    let all = styled::of_theme(text);
    let shown = if details || all.len() <= FOLDED_LINES {
        all.len()
    } else {
        FOLDED_LINES - 1
    };
    let mut lines: Vec<Line<'static>> = all[..shown]
        .iter()
        .flat_map(|line| styled::wrapped(line, width, 4))
        .collect();
    if shown < all.len() {
        let more = format!("  … {} more lines (Ctrl-O)", all.len() - shown);
        lines.push(Line::from(more).style(Style::default().add_modifier(Modifier::DIM)));
    }
    lines
}
