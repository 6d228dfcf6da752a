//! Where a person types: several lines, earlier prompts, names of files and commands.

use super::mentions::Mentions;
use super::pasted_texts::PastedTexts;
use super::prompt_history::PromptHistory;
use super::slash_commands;
use super::styled::faint;
use crate::custom_commands::CustomCommands;
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::Frame;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui_textarea::{CursorMove, TextArea, WrapMode};

/// Longest prompt, as for `aiex ask`.
pub(super) const BYTES_MAX: usize = 1 << 20;
/// A longer text gets a label: nobody edits it in this box.
const SHOWN_BYTES_MAX: usize = 2 << 10;

#[derive(Debug)]
pub(super) struct Prompt {
    area: TextArea<'static>,
    pub(super) history: PromptHistory,
    pasted: PastedTexts,
    pub(super) mentions: Mentions,
    pub(super) commands: CustomCommands,
    /// The place of the candidate that Tab takes.
    pub(super) chosen: usize,
}

impl Default for Prompt {
    fn default() -> Self {
        Self {
            area: area(),
            history: PromptHistory::default(),
            pasted: PastedTexts::default(),
            mentions: Mentions::default(),
            commands: CustomCommands::default(),
            chosen: 0,
        }
    }
}

impl Prompt {
    pub(super) fn text(&self) -> String {
        self.pasted.expanded(&self.area.lines().join("\n"))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.area.is_empty()
    }

    pub(super) fn set(&mut self, text: &str) {
        self.area = area();
        self.pasted.forget_labels();
        self.chosen = 0;
        for piece in self.pasted.pieces(text) {
            self.paste(piece);
        }
    }

    /// Shows a text to edit; ↑ recalls what was typed.
    pub(super) fn offer(&mut self, text: &str) {
        self.take();
        self.set(text);
    }

    /// Empties the prompt of an answer that is not worth recalling.
    pub(super) fn drop_choice(&mut self) {
        self.set("");
        self.take();
    }

    /// Empties the prompt and remembers what it was.
    pub(super) fn take(&mut self) -> String {
        let text = self.text().trim().to_owned();
        self.history.remember(&text);
        self.set("");
        text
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
            self.area.insert_str(self.pasted.add(text));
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
        let before = self.area.cursor();
        let (chosen, choices) = (std::mem::take(&mut self.chosen), self.candidates().len());
        let chooses = choices > 1 && !self.history.is_recalling();
        match (key.code, key.modifiers) {
            (KeyCode::Up, _) if chooses => self.chosen = (chosen + choices - 1) % choices,
            (KeyCode::Down, _) if chooses => self.chosen = (chosen + 1) % choices,
            (KeyCode::Up, KeyModifiers::NONE) | (KeyCode::Char('p'), KeyModifiers::CONTROL) => {
                self.move_or_recall(key, true);
            }
            (KeyCode::Down, KeyModifiers::NONE) | (KeyCode::Char('n'), KeyModifiers::CONTROL) => {
                self.move_or_recall(key, false);
            }
            (KeyCode::Left | KeyCode::Right, KeyModifiers::ALT) => {
                self.edit(KeyEvent::new(key.code, KeyModifiers::CONTROL));
            }
            (KeyCode::Tab, _) => self.complete(chosen),
            (KeyCode::Enter, _) | (KeyCode::Char('j'), KeyModifiers::CONTROL) => {
                self.area.insert_newline();
            }
            (KeyCode::Char('u'), KeyModifiers::CONTROL) => _ = self.area.delete_line_by_head(),
            // terminals send Ctrl-_ as Ctrl-7
            (KeyCode::Char('_' | '7'), KeyModifiers::CONTROL) => _ = self.area.undo(),
            _ => self.edit(key),
        }
        let now = self.area.cursor();
        let label = self.pasted.widened(&self.area.lines()[now.0], now.1..now.1);
        self.move_to_column(if (now.0, now.1) < (before.0, before.1) {
            label.start
        } else {
            label.end
        });
    }

    /// A key that would delete a part of a label deletes all of it.
    fn edit(&mut self, key: KeyEvent) {
        let (before, had_selection) = (
            self.area.lines().to_vec(),
            self.area.selection_range().is_some_and(|it| it.0 != it.1),
        );
        if !self.area.input(key) || had_selection || before.len() != self.area.lines().len() {
            return;
        }
        let at = self.area.cursor();
        let deleted = before[at.0]
            .chars()
            .count()
            .saturating_sub(self.area.lines()[at.0].chars().count());
        let whole = self.pasted.widened(&before[at.0], at.1..at.1 + deleted);
        if deleted > 0 && whole.len() > deleted {
            self.area.undo();
            self.move_to_column(whole.start);
            self.area.delete_str(whole.len());
        }
    }

    fn move_to_column(&mut self, column: usize) {
        let now = self.area.cursor().1;
        for _ in 0..now.abs_diff(column) {
            self.area.move_cursor(if column < now {
                CursorMove::Back
            } else {
                CursorMove::Forward
            });
        }
    }

    fn move_or_recall(&mut self, key: KeyEvent, older: bool) {
        let before = self.area.cursor();
        self.area.input(key);
        if self.area.cursor() == before
            && let Some(text) = self.history.recall(self.text(), older)
        {
            self.set(&text);
        }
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
            self.area.insert_str(name.replace(' ', "\\ ") + " ");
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
    use rand::{Rng, SeedableRng, rngs::StdRng, seq::IteratorRandom};

    fn typed(text: &str) -> Prompt {
        let mut prompt = Prompt::default();
        prompt.mentions.set(
            [
                "lib/shop/cart.ex",
                "lib/shop/price.ex",
                "test/cart_test.exs",
                "docs/two words.md",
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
        let mut prompt = typed("@twow");
        prompt.key(KeyEvent::from(KeyCode::Tab));
        assert_eq!(prompt.text(), r"@docs/two\ words.md ");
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

    #[test]
    fn what_was_typed_around_a_paste_can_be_edited_after_a_recall() {
        let (mut prompt, log) = (typed("why "), "log\n".repeat(600));
        assert!(prompt.paste(&log) && prompt.paste(" and ") && prompt.paste(&log.to_uppercase()));
        let sent = prompt.take();
        prompt.key(KeyCode::Up.into());
        assert_eq!(prompt.text(), sent);
        assert_eq!(
            prompt.area.lines(),
            ["why [text 1: 600 lines] and [text 2: 600 lines]"]
        );
    }

    fn random_key(random: &mut StdRng, plain: &[KeyCode], with_control: &str) -> KeyEvent {
        let keys = plain.iter().map(|it| KeyEvent::from(*it)).chain(
            with_control
                .chars()
                .map(|it| KeyEvent::new(KeyCode::Char(it), KeyModifiers::CONTROL)),
        );
        keys.choose(random).unwrap()
    }

    #[test]
    fn random_keys_that_delete_nothing_lose_nothing() {
        use KeyCode::{Down, End, Enter, Home, Left, Right, Up};
        for seed in 0..100 {
            let (mut random, mut prompt, mut file, mut letters) = (
                StdRng::seed_from_u64(seed),
                typed(""),
                Vec::new(),
                Vec::new(),
            );
            for letter in ('\u{100}'..).take(80) {
                match random.random_range(0..10) {
                    0 => drop(prompt.take()),
                    1 => prompt.offer("plan"),
                    2..5 => {
                        letters.push(letter);
                        prompt.key(KeyCode::Char(letter).into());
                    }
                    _ => prompt.key(random_key(
                        &mut random,
                        &[Up, Up, Down, Left, Right, Home, End, Enter],
                        "pn",
                    )),
                }
                prompt.history.save_into(&mut file, &prompt.text());
                let saved = file.concat();
                assert!(letters.iter().all(|it| saved.contains(*it)), "seed {seed}");
            }
        }
    }

    #[test]
    fn random_keys_leave_a_paste_whole_or_gone() {
        use KeyCode::{Backspace, Char, Delete, Down, Enter, Left, Right, Up};
        let log = "log\n".repeat(600);
        for seed in 0..200 {
            let (mut random, mut prompt) = (StdRng::seed_from_u64(seed), typed("é"));
            for step in 0..40 {
                assert!(step % 20 != 0 || prompt.paste(&log));
                let mut key = random_key(
                    &mut random,
                    &[
                        Backspace,
                        Delete,
                        Left,
                        Left,
                        Right,
                        Up,
                        Down,
                        Enter,
                        Char('é'),
                        Char(' '),
                    ],
                    "aekuwy7r",
                );
                key.modifiers |= [KeyModifiers::ALT, KeyModifiers::SHIFT]
                    .get(random.random_range(0..8))
                    .copied()
                    .unwrap_or(KeyModifiers::NONE);
                prompt.key(key);
                assert_eq!(
                    prompt
                        .text()
                        .replace(&log, "")
                        .trim_matches(['é', ' ', '\n']),
                    "",
                    "seed {seed}, {key:?}"
                );
            }
        }
    }

    #[test]
    fn up_climbs_a_wrapped_draft_and_down_brings_it_back() {
        let mut prompt = typed("one two three");
        prompt.history.remember("old");
        let mut terminal =
            ratatui::Terminal::new(ratatui::backend::TestBackend::new(9, 3)).unwrap();
        terminal.draw(|it| prompt.draw(it, it.area(), "")).unwrap();
        let texts = [KeyCode::Up, KeyCode::Up, KeyCode::Down].map(|it| {
            prompt.key(it.into());
            prompt.text()
        });
        assert_eq!(texts, ["one two three", "old", "one two three"]);
    }
}
