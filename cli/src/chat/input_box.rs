//! Where a person types: several lines, earlier prompts, names of files and commands.

use super::slash_commands::COMMANDS;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::Frame;
use ratatui::layout::{Position, Rect};
use ratatui::style::{Modifier, Style};
use ratatui_textarea::{CursorMove, TextArea, WrapMode};

/// Earlier prompts that are kept.
const HISTORY_MAX: usize = 200;
/// Longest prompt, as for `aiex ask`.
const BYTES_MAX: usize = 1 << 20;

#[derive(Debug)]
pub(super) struct Prompt {
    area: TextArea<'static>,
    history: Vec<String>,
    /// Which earlier prompt is shown; none while a new one is typed.
    recalled: Option<usize>,
    /// Files of the project, for `@`.
    pub(super) files: Vec<String>,
}

impl Prompt {
    pub(super) fn new() -> Self {
        Self {
            area: area(""),
            history: Vec::new(),
            recalled: None,
            files: Vec::new(),
        }
    }

    pub(super) fn text(&self) -> String {
        self.area.lines().join("\n")
    }

    pub(super) fn is_empty(&self) -> bool {
        self.area.is_empty()
    }

    pub(super) fn set(&mut self, text: &str) {
        self.area = area(text);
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
        let text = super::styled::plain(&text.replace("\r\n", "\n").replace('\r', "\n"));
        self.area.insert_str(text);
        true
    }

    /// Edits, or walks through earlier prompts where the cursor cannot go further.
    pub(super) fn key(&mut self, key: KeyEvent) {
        let cursor = self.area.cursor();
        let last = self.area.lines().len() - 1;
        match key.code {
            KeyCode::Up if cursor.0 == 0 => self.recall(true),
            KeyCode::Down if cursor.0 == last => self.recall(false),
            KeyCode::Tab => self.complete(),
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

    /// What the word under the cursor may become, best first.
    pub(super) fn candidates(&self) -> Vec<String> {
        let word = self.word();
        if let Some(start) = word.strip_prefix('/')
            && self.text().trim_start() == word
        {
            let names = COMMANDS.iter().map(|command| format!("/{}", command.name));
            return names.filter(|name| name[1..].starts_with(start)).collect();
        }
        match word.strip_prefix('@') {
            Some(start) => closest(&self.files, start)
                .into_iter()
                .map(|file| format!("@{file}"))
                .collect(),
            None => Vec::new(),
        }
    }

    fn complete(&mut self) {
        if let Some(first) = self.candidates().into_iter().next() {
            for _ in self.word().chars() {
                self.area.delete_char();
            }
            self.area.insert_str(format!("{first} "));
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

    pub(super) fn draw(&self, frame: &mut Frame<'_>, area: Rect) {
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

fn area(text: &str) -> TextArea<'static> {
    let mut area = TextArea::new(text.split('\n').map(str::to_owned).collect());
    area.set_cursor_line_style(Style::default());
    // the terminal's own cursor stands there
    area.set_cursor_style(Style::default());
    area.set_wrap_mode(WrapMode::WordOrGlyph);
    area.set_placeholder_text("Ask, or tell what to do");
    area.set_placeholder_style(Style::default().add_modifier(Modifier::DIM));
    area.move_cursor(CursorMove::Bottom);
    area.move_cursor(CursorMove::End);
    area
}

/// Files that have the letters of `wanted` in their order, those with them closest together first.
fn closest(files: &[String], wanted: &str) -> Vec<String> {
    let wanted = wanted.to_lowercase();
    let mut found: Vec<(usize, &String)> = files
        .iter()
        .filter_map(|file| Some((spread(&file.to_lowercase(), &wanted)?, file)))
        .collect();
    found.sort();
    found
        .into_iter()
        .take(8)
        .map(|(_, file)| file.clone())
        .collect()
}

/// How many letters stand between those that were typed, from the last place where they fit.
fn spread(file: &str, wanted: &str) -> Option<usize> {
    let mut rest = file;
    let mut end = file.len();
    for letter in wanted.chars().rev() {
        end = rest.rfind(letter)?;
        rest = &rest[..end];
    }
    let name = file.rfind('/').map_or(0, |slash| slash + 1);
    let outside = if end < name { 100 } else { end - name };
    Some(outside + file.len() - name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn typed(text: &str) -> Prompt {
        let mut prompt = Prompt::new();
        prompt.files = [
            "lib/shop/cart.ex",
            "lib/shop/price.ex",
            "test/cart_test.exs",
        ]
        .map(str::to_owned)
        .to_vec();
        for letter in text.chars() {
            prompt.key(KeyEvent::from(KeyCode::Char(letter)));
        }
        prompt
    }

    #[test]
    fn names_are_completed_from_a_few_letters() {
        let mut prompt = typed("what is in @crt");
        assert_eq!(prompt.candidates()[0], "@lib/shop/cart.ex");
        prompt.key(KeyEvent::from(KeyCode::Tab));
        assert_eq!(prompt.text(), "what is in @lib/shop/cart.ex ");
        assert!(typed("a @zz").candidates().is_empty());
        assert_eq!(typed("/und").candidates(), ["/undo"]);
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
        assert!(!prompt.paste(&"x".repeat(BYTES_MAX + 1)));
    }
}
