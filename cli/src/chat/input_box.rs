//! Where a person types: several lines, earlier prompts, names of files and commands.

use super::mentions::Mentions;
use super::slash_commands;
use super::styled::faint;
use crate::custom_commands::CustomCommands;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::Frame;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui_textarea::{TextArea, WrapMode};

/// Earlier prompts that are kept.
const HISTORY_MAX: usize = 200;
/// Longest prompt, as for `aiex ask`.
pub(super) const BYTES_MAX: usize = 1 << 20;
/// A longer text gets a label: nobody edits it in this box.
const SHOWN_BYTES_MAX: usize = 2 << 10;

#[derive(Debug)]
pub(super) struct Prompt {
    area: TextArea<'static>,
    pub(super) history: Vec<String>,
    /// Which earlier prompt is shown; none while a new one is typed.
    recalled: Option<usize>,
    /// Long texts, each with the label that stands for it in the box.
    pasted: Vec<(String, String)>,
    pub(super) mentions: Mentions,
    pub(super) commands: CustomCommands,
    /// The place of the candidate that Tab takes.
    pub(super) chosen: usize,
}

impl Default for Prompt {
    fn default() -> Self {
        Self {
            area: area(),
            history: Vec::new(),
            recalled: None,
            pasted: Vec::new(),
            mentions: Mentions::default(),
            commands: CustomCommands::default(),
            chosen: 0,
        }
    }
}

impl Prompt {
    pub(super) fn text(&self) -> String {
        let labelled = self.area.lines().join("\n");
        self.pasted
            .iter()
            .rev()
            .fold(labelled, |text, (label, whole)| {
                text.replacen(label, whole, 1)
            })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.area.is_empty()
    }

    pub(super) fn set(&mut self, text: &str) {
        self.area = area();
        self.pasted.clear();
        self.chosen = 0;
        self.paste(text);
    }

    /// Empties the prompt and remembers what it was.
    pub(super) fn take(&mut self) -> String {
        let text = self.text().trim().to_owned();
        self.remember(&text);
        self.set("");
        text
    }

    pub(super) fn remember(&mut self, text: &str) {
        self.recalled = None;
        if !text.is_empty() && self.history.last().is_none_or(|last| last != text) {
            self.history.push(text.to_owned());
            let surplus = self.history.len().saturating_sub(HISTORY_MAX);
            self.history.drain(..surplus);
        }
    }

    /// Inserts what was pasted; false when it is too long.
    pub(super) fn paste(&mut self, text: &str) -> bool {
        if self.text().len() + text.len() > BYTES_MAX {
            return false;
        }
        let text =
            crate::output::printable(&text.replace("\r\n", "\n").replace('\r', "\n")).into_owned();
        if text.len() <= SHOWN_BYTES_MAX {
            self.area.insert_str(text);
        } else {
            let label = format!(
                "[text {}: {} lines]",
                self.pasted.len() + 1,
                text.lines().count()
            );
            self.area.insert_str(&label);
            self.pasted.push((label, text));
        }
        true
    }

    /// Turns a backslash before the cursor into a new line; false when there is none.
    pub(super) fn continue_line(&mut self) -> bool {
        let goes_on = self.word().ends_with('\\');
        if goes_on {
            self.area.delete_char();
            self.area.insert_newline();
        }
        goes_on
    }

    /// Edits, or walks through earlier prompts where the cursor cannot go further.
    pub(super) fn key(&mut self, key: KeyEvent) {
        let cursor = self.area.cursor();
        let last = self.area.lines().len() - 1;
        let (chosen, choices) = (std::mem::take(&mut self.chosen), self.candidates().len());
        let chooses = choices > 1 && self.recalled.is_none();
        match key.code {
            KeyCode::Up if chooses => self.chosen = (chosen + choices - 1) % choices,
            KeyCode::Down if chooses => self.chosen = (chosen + 1) % choices,
            KeyCode::Up if cursor.0 == 0 => self.recall(true),
            KeyCode::Down if cursor.0 == last => self.recall(false),
            KeyCode::Tab => self.complete(chosen),
            KeyCode::Enter => self.area.insert_newline(),
            KeyCode::Char('j') if key.modifiers == KeyModifiers::CONTROL => {
                self.area.insert_newline();
            }
            _ => {
                self.area.input(key);
            }
        }
    }

    fn recall(&mut self, older: bool) {
        let place = match (self.recalled, older) {
            (None, true) => self.history.len().checked_sub(1),
            (Some(place), true) => Some(place.saturating_sub(1)),
            (Some(place), false) => Some(place + 1).filter(|place| *place < self.history.len()),
            (None, false) => return,
        };
        let text = place.and_then(|place| self.history.get(place)).cloned();
        if text.is_none() && older {
            return;
        }
        self.set(&text.unwrap_or_default());
        self.recalled = place;
    }

    /// What the word under the cursor may become, best first, each with a few words of help.
    pub(super) fn candidates(&mut self) -> Vec<(String, String)> {
        let word = self.word();
        match word.split_at_checked(1) {
            Some(("/", start)) if self.area.lines() == [word.as_str()] => {
                let fitting = slash_commands::listed(&self.commands)
                    .filter(|(name, _)| name.starts_with(start));
                fitting
                    .map(|(name, does)| (format!("/{name}"), does.to_owned()))
                    .collect()
            }
            Some(("@", typed)) => self
                .mentions
                .closest(typed)
                .iter()
                .map(|name| (format!("@{name}"), String::new()))
                .collect(),
            _ => Vec::new(),
        }
    }

    fn complete(&mut self, chosen: usize) {
        if let Some((name, _)) = self.candidates().get(chosen) {
            for _ in self.word().chars() {
                self.area.delete_char();
            }
            self.area.insert_str(format!("{name} "));
        }
    }

    /// The word that ends at the cursor.
    fn word(&self) -> String {
        let cursor = self.area.cursor();
        let line = self.area.lines().get(cursor.0).map_or("", String::as_str);
        let before: String = line.chars().take(cursor.1).collect();
        before.rsplit(' ').next().unwrap_or_default().to_owned()
    }

    /// Lines that the text takes at this width.
    pub(super) fn height(&self, width: u16) -> u16 {
        let width = usize::from(width.max(1));
        let rows = |line: &String| unicode_width::UnicodeWidthStr::width(line.as_str()) / width + 1;
        let rows: usize = self.area.lines().iter().map(rows).sum();
        u16::try_from(rows).unwrap_or(u16::MAX)
    }

    pub(super) fn draw(&mut self, frame: &mut Frame<'_>, area: Rect, invitation: &str) {
        self.area.set_placeholder_text(invitation);
        frame.render_widget(&self.area, area);
        let (top, left) = self.area.scroll_offset();
        let cursor = self.area.screen_cursor();
        let column = u16::try_from(cursor.col)
            .unwrap_or(u16::MAX)
            .saturating_sub(left);
        let row = u16::try_from(cursor.row)
            .unwrap_or(u16::MAX)
            .saturating_sub(top);
        frame.set_cursor_position(Position {
            x: (area.x + column).min(area.right().saturating_sub(1)),
            y: (area.y + row).min(area.bottom().saturating_sub(1)),
        });
    }
}

fn area() -> TextArea<'static> {
    let mut area = TextArea::default();
    area.set_cursor_line_style(Style::default());
    // the terminal's own cursor stands there
    area.set_cursor_style(Style::default());
    area.set_wrap_mode(WrapMode::WordOrGlyph);

    area.set_placeholder_style(faint());

    area
}

#[cfg(test)]
mod tests {
    use super::*;

    fn typed(text: &str) -> Prompt {
        let mut prompt = Prompt::default();
        prompt.mentions.set(
            [
                "lib/shop/cart.ex",
                "lib/shop/price.ex",
                "test/cart_test.exs",
            ]
            .map(str::to_owned)
            .to_vec(),
        );
        for letter in text.chars() {
            prompt.key(KeyEvent::from(KeyCode::Char(letter)));
        }
        prompt
    }

    #[test]
    fn names_are_completed_from_a_few_letters() {
        let mut prompt = typed("what is in @crt");
        assert_eq!(prompt.candidates()[0].0, "@lib/shop/cart.ex");
        prompt.key(KeyEvent::from(KeyCode::Tab));
        assert_eq!(prompt.text(), "what is in @lib/shop/cart.ex ");
        assert!(typed("a @zz").candidates().is_empty());
        assert_eq!(typed("/und").candidates()[0].0, "/undo");
        assert!(typed("a /und").candidates().is_empty());
    }

    #[test]
    fn earlier_prompts_come_back_and_pasted_text_keeps_its_lines() {
        let mut prompt = typed("one");
        assert_eq!(prompt.take(), "one");
        assert!(prompt.paste("two\r\nlines\u{1b}[2J"));
        assert_eq!(prompt.take(), "two\nlines[2J");
        let key = |prompt: &mut Prompt, code| prompt.key(KeyEvent::from(code));
        key(&mut prompt, KeyCode::Up);
        assert_eq!(prompt.text(), "two\nlines[2J");
        key(&mut prompt, KeyCode::Up);
        key(&mut prompt, KeyCode::Up);
        assert_eq!(prompt.text(), "one");
        key(&mut prompt, KeyCode::Down);
        key(&mut prompt, KeyCode::Down);
        assert!(prompt.is_empty());
        let log = "a\tline\n".repeat(900);
        assert!(prompt.paste(&log) && prompt.height(80) == 1);
        assert_eq!(prompt.take(), log.trim());
        assert!(!prompt.paste(&"x".repeat(BYTES_MAX + 1)));
    }
}
