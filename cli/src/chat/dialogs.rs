//! What waits for a key: an approval, whole or hunk by hunk, and the choice of a turn to go back to.

use super::blocks::LayoutOptions;
use super::diff_view;
use super::modes::PLAN_QUESTION;
use super::styled::{self, cut, faint, plain, strong};
use crate::approval::{LIMIT_QUESTION, wording};
use crate::present::plan;
use aiex_contract::{Event, PlannedEffect};
use aiex_executor::hunks::{DiffHunk, hunks};
use crossterm::event::KeyCode;
use ratatui::style::Color;
use ratatui::text::Line;
use serde::Deserialize as _;
use serde_json::Value;
use std::time::{Duration, Instant};

const SCROLL_LINES: usize = 3;
/// What a rewind can take back: the letter that chooses it, its name, its options.
const SCOPES: [(char, &str, &str); 4] = [
    ('b', "both files and conversation", ""),
    ('f', "files only", " --only code"),
    ('c', "conversation only", " --only conversation"),
    ('w', "whole project (your own edits too)", " --whole-tree"),
];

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
    pub(super) is_armed: bool,
    /// The digest of the plan that is shown.
    pub(super) plan: Option<String>,
    /// What happens to which files; it stays in sight while the diffs scroll.
    summary: Vec<String>,
    name: String,
    preview: String,
    hunks: Vec<DiffHunk>,
    is_divisible: bool,
    /// It goes beyond the sandbox.
    needs_own_yes: bool,
    rule: Option<String>,
    /// Yes or no for the first hunks, once the person goes through them.
    choices: Option<Vec<bool>>,
    /// Lines of the change above the dialog's edge.
    scrolled: usize,
}

impl ApprovalDialog {
    pub(super) fn read(line: &Value, request: Option<u64>) -> Option<Self> {
        let text = |key: &str| line[key].as_str().map(str::to_owned);
        let mut summary = match PlannedEffect::deserialize(&line["effect"]) {
            Ok(PlannedEffect::Change { files })
                if files.len() > 1 || files.iter().any(|it| it.after.is_none()) =>
            {
                plan::summary(&files)
            }
            Ok(PlannedEffect::Commit(commit)) => plan::commit_summary(&commit),
            _ => Vec::new(),
        };
        let mut access = PlannedEffect::deserialize(&line["effect"])
            .map(|it| plan::access_lines(&it))
            .unwrap_or_default();
        let cautions: Vec<String> = Vec::deserialize(&line["cautions"]).unwrap_or_default();
        access.extend(plan::caution_lines(&cautions));
        summary.extend(access.clone());
        // the summary has its last lines
        let preview = text("preview").unwrap_or_default();
        let preview = preview
            .rsplitn(access.len() + 1, '\n')
            .last()
            .unwrap_or_default()
            .to_owned();
        if line["repeated"] == true {
            summary.insert(
                0,
                "The files changed after your last answer; nothing was written.".to_owned(),
            );
        }
        let mut hunks = hunks(&Vec::deserialize(&line["changes"]).unwrap_or_default());
        for hunk in hunks.iter_mut().filter(|it| it.label == "deleted") {
            hunk.label = "will be deleted";
        }
        Some(Self {
            hunks,
            summary,
            plan: text("plan").filter(|it| !it.is_empty()),
            call_id: text("call_id")?,
            request,
            answered_by: None,
            shown_since: None,
            is_armed: false,
            name: text("name")?,
            // the summary of a commit has the rest
            preview: match line["effect"]["diff"].as_str() {
                Some(diff) => crate::present::diff::painted(
                    &format!(
                        "{}{diff}",
                        line["effect"]["hooks_diff"].as_str().unwrap_or_default()
                    ),
                    crate::theme::Theme { enabled: true },
                ),
                None => preview,
            },
            is_divisible: line["by_hunk"] == true,
            rule: text("rule"),
            needs_own_yes: line["needs"].get(0).is_some() || !cautions.is_empty(),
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
            _ if [LIMIT_QUESTION, PLAN_QUESTION].contains(&&*self.name) => {
                matches!(event, Event::TurnStarted { .. })
            }
            Event::ApprovalDecided { call_id, .. }
            | Event::ToolCallFinished { call_id, .. }
            | Event::CallPlanned { call_id, .. } => *call_id == self.call_id,
            other => matches!(
                other,
                Event::TurnFinished { .. }
                    | Event::Background(
                        aiex_contract::background::BackgroundEvent::WorkerRequested { .. }
                    )
            ),
        }
    }

    /// No key that types a letter decides.
    pub(super) fn key(&mut self, key: KeyCode) -> DialogKey {
        match key {
            _ if !self.is_armed => return DialogKey::Ignored,
            KeyCode::Up => self.scrolled = self.scrolled.saturating_sub(SCROLL_LINES),
            KeyCode::Down => self.scrolled += SCROLL_LINES,
            KeyCode::Esc if self.choices.take().is_some() => {}
            KeyCode::Esc => return DialogKey::Answer("no".to_owned()),
            _ => return DialogKey::Ignored,
        }
        DialogKey::Taken
    }

    /// Takes a line in lower case; anything but a choice that is offered is ignored.
    pub(super) fn choose(&mut self, line: &str) -> DialogKey {
        let answer = |words: &str| DialogKey::Answer(words.to_owned());
        let offers_all = self.offers_all();
        match (line, &mut self.choices) {
            ("y" | "yes" | "n" | "no", Some(choices)) => {
                choices.push(line.starts_with('y'));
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
            ("y" | "yes", None) => return answer("yes"),
            ("n" | "no", None) => return answer("no"),
            ("a" | "all", None) if offers_all => return answer("all"),
            ("a", None) if self.name == PLAN_QUESTION => return answer("all"),
            ("u" | "auto", None) if self.name == PLAN_QUESTION => return answer("auto"),
            ("e" | "edit", None) if self.name == PLAN_QUESTION => return answer("edit"),
            ("r" | "rule", None) if self.rule.is_some() => return answer("rule"),
            ("h" | "hunk", None) if self.is_divisible => {
                (self.choices, self.scrolled) = (Some(Vec::new()), 0);
            }
            // a slip, and no instruction
            _ if line.chars().count() == 1 => {}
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
        let summary = self.summary.iter().flat_map(|it| {
            styled::wrapped(&Line::styled(it.clone(), Color::Yellow), options.width, 2)
        });
        let (summary, room) = (
            Vec::from_iter(summary),
            height.saturating_sub(question.len()) / 2,
        );
        if self.needs_own_yes {
            lines.extend_from_slice(&summary[..summary.len().saturating_sub(room)]);
        }
        // its end has the deletions
        question.splice(
            ..0,
            summary[summary.len().saturating_sub(room)..]
                .iter()
                .cloned(),
        );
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
        self.request.is_some()
            && !self.needs_own_yes
            && self.name != "restore"
            && self.name != crate::approval::GRANT_QUESTION
    }

    fn question(&self) -> String {
        if self.name == PLAN_QUESTION {
            return "Carry out this plan?  [y]es  [a]ccept edits  a[u]to  [e]dit it  [n]o, then Enter"
                .to_owned();
        }
        if let Some(choices) = &self.choices {
            return format!(
                "Apply hunk {} of {}?  [y]es  [n]o, then Enter",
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
        let rule = self.rule.as_ref().map(|rule| {
            format!(
                "  [r]ule: always {}",
                cut(rule, if self.needs_own_yes { 200 } else { 40 })
            )
        });
        format!(
            "{}?  [y]es  [n]o{hunks}{all}{}, then Enter",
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
    /// What goes back, as its letter.
    scope: char,
}

impl RewindDialog {
    pub(super) fn new(turns: Vec<(u32, String)>) -> Self {
        Self {
            chosen: turns.len() - 1,
            turns,
            scope: SCOPES[0].0,
        }
    }

    /// The answer is a command.
    pub(super) fn key(&mut self, key: KeyCode) -> DialogKey {
        let turn = self.turns[self.chosen].0;
        let scope = |wanted: char| SCOPES.iter().find(|(letter, ..)| *letter == wanted);
        match key {
            KeyCode::Up => self.chosen = self.chosen.saturating_sub(1),
            KeyCode::Down => self.chosen = (self.chosen + 1).min(self.turns.len() - 1),
            KeyCode::Char(letter) if scope(letter).is_some() => self.scope = letter,
            KeyCode::Enter => {
                let options = scope(self.scope).map_or("", |(.., options)| options);
                return DialogKey::Answer(format!("/rewind session --turn {turn}{options}"));
            }
            _ => return DialogKey::Ignored,
        }
        DialogKey::Taken
    }

    pub(super) fn lines(&self, width: usize, height: usize) -> Vec<Line<'static>> {
        let scopes = SCOPES.map(|(letter, name, _)| {
            let mark = if letter == self.scope { "▸" } else { " " };
            format!("{mark}[{letter}]{}", &name[1..])
        });
        let question = format!(
            "Rewind to before this turn? {}, then Enter  Esc: stay",
            scopes.join(" ")
        );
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
