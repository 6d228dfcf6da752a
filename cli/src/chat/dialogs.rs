//! What waits for a key: an approval, whole or hunk by hunk, and the choice of a turn to go back to.

use super::blocks::LayoutOptions;
use super::diff_view;
use super::styled::{self, cut, faint, plain, strong};
use crate::approval::wording;
use crate::hunks::{DiffHunk, hunks};
use aiex_contract::Event;
use crossterm::event::KeyCode;
use ratatui::style::Color;
use ratatui::text::Line;
use serde::Deserialize as _;
use serde_json::Value;
use std::time::{Duration, Instant};

const SCROLL_LINES: usize = 3;

/// What a dialog makes of a key.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum DialogKey {
    Ignored,
    Taken,
    Answer(String),
}

#[derive(Debug)]
pub(super) struct ApprovalDialog {
    pub(super) call_id: String,
    /// The request here that waits for the answer; none when the tools are elsewhere.
    pub(super) request: Option<u64>,
    /// The request that carries the answer to the cluster. When it fails, the question is back.
    pub(super) answered_by: Option<u64>,
    shown_since: Option<Instant>,
    /// False at first: a key that was on its way is no answer.
    is_armed: bool,
    name: String,
    preview: String,
    hunks: Vec<DiffHunk>,
    is_divisible: bool,
    rule: Option<String>,
    /// Yes or no for the first hunks, once the person goes through them.
    choices: Option<Vec<bool>>,
    /// Lines of the change above the dialog's edge.
    scrolled: usize,
}

impl ApprovalDialog {
    pub(super) fn read(line: &Value, request: Option<u64>) -> Option<Self> {
        let text = |key: &str| line[key].as_str().map(str::to_owned);
        Some(Self {
            call_id: text("call_id")?,
            request,
            answered_by: None,
            shown_since: None,
            is_armed: false,
            name: text("name")?,
            preview: text("preview").unwrap_or_default(),
            hunks: hunks(&Vec::deserialize(&line["changes"]).unwrap_or_default()),
            is_divisible: line["by_hunk"] == true,
            rule: text("rule"),
            choices: None,
            scrolled: 0,
        })
    }

    pub(super) fn arm(&mut self, after: Duration) -> bool {
        let is_due = self.shown_since.get_or_insert_with(Instant::now).elapsed() >= after;
        is_due && !std::mem::replace(&mut self.is_armed, true)
    }

    pub(super) fn is_settled_by(&self, event: &Event) -> bool {
        match event {
            Event::ApprovalDecided { call_id, .. } | Event::ToolCallFinished { call_id, .. } => {
                *call_id == self.call_id
            }
            other => matches!(other, Event::TurnFinished { .. }),
        }
    }

    pub(super) fn key(&mut self, key: KeyCode) -> DialogKey {
        let answer = |words: &str| DialogKey::Answer(words.to_owned());
        let offers_all = self.offers_all();
        match (key, &mut self.choices) {
            _ if !self.is_armed => return DialogKey::Ignored,
            (KeyCode::Up, _) => self.scrolled = self.scrolled.saturating_sub(SCROLL_LINES),
            (KeyCode::Down, _) => self.scrolled += SCROLL_LINES,
            (KeyCode::Esc, Some(_)) => self.choices = None,
            (KeyCode::Char(letter @ ('y' | 'n')), Some(choices)) => {
                choices.push(letter == 'y');
                self.scrolled = 0;
                let taken: Vec<_> = (1..)
                    .zip(&*choices)
                    .filter(|(_, yes)| **yes)
                    .map(|(number, _)| format!(" {number}"))
                    .collect();
                return match taken.len() {
                    _ if choices.len() < self.hunks.len() => DialogKey::Taken,
                    0 => answer("no"),
                    all if all == choices.len() => answer("yes"),
                    _ => answer(&format!("hunks{}", taken.concat())),
                };
            }
            (KeyCode::Char('y'), None) => return answer("yes"),
            (KeyCode::Char('n') | KeyCode::Esc, None) => return answer("no"),
            (KeyCode::Char('a'), None) if offers_all => return answer("all"),
            (KeyCode::Char('r'), None) if self.rule.is_some() => return answer("rule"),
            (KeyCode::Char('h'), None) if self.is_divisible => {
                (self.choices, self.scrolled) = (Some(Vec::new()), 0);
            }
            _ => return DialogKey::Ignored,
        }
        DialogKey::Taken
    }

    /// At most `height` lines, of which the question is never left out.
    pub(super) fn lines(&mut self, options: LayoutOptions, height: usize) -> Vec<Line<'static>> {
        let mut lines = match &self.choices {
            Some(choices) => diff_view::lines(&self.hunks[choices.len()..][..1], options),
            None if self.hunks.is_empty() => styled::themed(&self.preview, options.width),
            None => diff_view::lines(&self.hunks, options),
        };
        let mut question = styled::wrapped(
            &Line::styled(plain(&self.question()), strong()),
            options.width,
            0,
        );
        if !self.is_armed {
            question.fill(Line::default());
        }
        let (all, room) = (lines.len(), height.saturating_sub(question.len()));
        if all > room {
            let shown = room.saturating_sub(1);
            self.scrolled = self.scrolled.min(all - shown);
            lines = lines.drain(self.scrolled..).take(shown).collect();
            lines.push(Line::styled(
                format!("  ↑↓ {} more lines", all - shown),
                Color::Yellow,
            ));
            lines.truncate(room);
        }
        [lines, question].concat()
    }

    fn offers_all(&self) -> bool {
        self.request.is_some() && self.name != "restore" && self.name != crate::grants::QUESTION
    }

    fn question(&self) -> String {
        if let Some(choices) = &self.choices {
            return format!(
                "Take hunk {} of {}?  [y]es  [n]o",
                choices.len() + 1,
                self.hunks.len()
            );
        }
        let hunks = if self.is_divisible {
            "  [h]unk by hunk"
        } else {
            ""
        };
        let all = if self.offers_all() {
            "  [a]ll of this turn"
        } else {
            ""
        };
        let rule = self
            .rule
            .as_ref()
            .map(|rule| format!("  [r]ule: always {}", cut(rule, 40)));
        format!(
            "{}?  [y]es  [n]o{hunks}{all}{}",
            wording(&self.name),
            rule.unwrap_or_default()
        )
    }
}

#[derive(Debug)]
pub(super) struct RewindDialog {
    /// Numbers and headlines; never empty.
    turns: Vec<(u32, String)>,
    chosen: usize,
}

impl RewindDialog {
    pub(super) fn new(turns: Vec<(u32, String)>) -> Self {
        Self {
            chosen: turns.len() - 1,
            turns,
        }
    }

    /// The answer is a command.
    pub(super) fn key(&mut self, key: KeyCode) -> DialogKey {
        let turn = self.turns[self.chosen].0;
        let rewind = |only| DialogKey::Answer(format!("/rewind session --turn {turn}{only}"));
        self.chosen = match key {
            KeyCode::Up => self.chosen.saturating_sub(1),
            KeyCode::Down => (self.chosen + 1).min(self.turns.len() - 1),
            KeyCode::Enter => return rewind(""),
            KeyCode::Char('f') => return rewind(" --only code"),
            KeyCode::Char('c') => return rewind(" --only conversation"),
            _ => return DialogKey::Ignored,
        };
        DialogKey::Taken
    }

    pub(super) fn lines(&self, width: usize, height: usize) -> Vec<Line<'static>> {
        let question = "Back before this turn?  Enter: both  [f]iles  [c]onversation  Esc: stay";
        let question = styled::wrapped(&Line::styled(question, strong()), width, 0);
        let room = height.saturating_sub(question.len()).max(1);
        let turns = self
            .turns
            .iter()
            .enumerate()
            .skip((self.chosen + 1).saturating_sub(room))
            .take(room);
        let turns = turns.map(|(place, (turn, headline))| {
            let (mark, style) = if place == self.chosen {
                ('▸', strong().fg(Color::Cyan))
            } else {
                (' ', faint())
            };
            Line::styled(
                cut(&format!("{mark} {turn}  {}", plain(headline)), width),
                style,
            )
        });
        turns.chain(question).collect()
    }
}
