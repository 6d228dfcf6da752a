//! The list that a session is picked from.

use super::dialogs::DialogKey;
use super::styled::{cut, faint, plain, strong};
use crate::environment::time_zone;
use crate::present::table::time;
use aiex_executor::SUBTASK_TITLE;
use crossterm::event::KeyCode;
use ratatui::style::Color;
use ratatui::text::Line;
use serde::Deserialize;
use serde_json::Value;

#[derive(Debug)]
pub(super) struct SessionPicker {
    /// Ids and their lines, the newest first.
    sessions: Vec<(String, String)>,
    has_more: bool,
    search: String,
    chosen: usize,
}

#[derive(Deserialize)]
struct ListedSession {
    session_id: String,
    title: String,
    turns: u32,
    updated_unix_ms: i64,
}

impl SessionPicker {
    /// Takes the result of `list sessions`; `None` when it has none.
    pub(super) fn read(listed: &Value) -> Option<Self> {
        let mut sessions = Vec::<ListedSession>::deserialize(&listed["sessions"]).ok()?;
        sessions.retain(|it| !it.title.starts_with(SUBTASK_TITLE));
        let zone = time_zone();
        let line = |it: ListedSession| {
            let (changed, end) = (
                time(it.updated_unix_ms, &zone),
                if it.turns == 1 { "" } else { "s" },
            );
            let line = format!("{:<48.48}  {changed}  {} turn{end}", it.title, it.turns);
            (it.session_id, plain(&line))
        };
        (!sessions.is_empty()).then(|| Self {
            sessions: sessions.into_iter().map(line).collect(),
            has_more: !listed["next_cursor"].is_null(),
            search: String::new(),
            chosen: 0,
        })
    }

    /// The answer is a command.
    pub(super) fn key(&mut self, key: KeyCode) -> DialogKey {
        match key {
            KeyCode::Up => self.chosen = self.chosen.saturating_sub(1),
            KeyCode::Down => self.chosen += 1,
            KeyCode::Char(letter) => self.search.push(letter),
            KeyCode::Backspace => _ = self.search.pop(),
            KeyCode::Enter if let Some((id, _)) = self.fitting().nth(self.chosen) => {
                return DialogKey::Answer(format!("/attach session {id}"));
            }
            _ => return DialogKey::Ignored,
        }
        self.chosen = self.chosen.min(self.fitting().count().saturating_sub(1));
        DialogKey::Taken
    }

    pub(super) fn lines(&self, width: usize, height: usize) -> Vec<Line<'static>> {
        let room = height.saturating_sub(1).max(1);
        let shown = self
            .fitting()
            .enumerate()
            .skip((self.chosen + 1).saturating_sub(room))
            .take(room);
        let rows = shown.map(|(at, (_, line))| {
            let (mark, style) = if at == self.chosen {
                ('▸', strong().fg(Color::Cyan))
            } else {
                (' ', faint())
            };
            Line::styled(cut(&format!("{mark} {line}"), width), style)
        });
        let more = if self.has_more {
            "  Older ones: /list sessions --search WORD"
        } else {
            ""
        };
        let question = format!(
            "Open which session? Type to search, Esc: stay{more} › {}",
            plain(&self.search)
        );
        rows.chain([Line::styled(cut(&question, width), strong())])
            .collect()
    }

    fn fitting(&self) -> impl Iterator<Item = &(String, String)> {
        let wanted = self.search.to_lowercase();
        self.sessions
            .iter()
            .filter(move |(_, line)| line.to_lowercase().contains(&wanted))
    }
}
