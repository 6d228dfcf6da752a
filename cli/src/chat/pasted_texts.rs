//! Long texts in the input box. A label stands for each, and is passed and deleted as one piece.

use std::ops::Range;

const RECENT_MAX: usize = 16;

#[derive(Debug, Default)]
pub(super) struct PastedTexts {
    /// Labels, each with its text.
    labelled: Vec<(String, String)>,
    /// The texts of earlier prompts, newest first.
    recent: Vec<String>,
}

impl PastedTexts {
    pub(super) fn forget_labels(&mut self) {
        for (_, text) in self.labelled.drain(..) {
            self.recent.retain(|it| *it != text);
            self.recent.insert(0, text);
        }
        self.recent.truncate(RECENT_MAX);
    }

    /// Splits a recalled prompt into recent pastes and what was typed between them.
    pub(super) fn pieces<'t>(&self, mut text: &'t str) -> Vec<&'t str> {
        let mut pieces = Vec::new();
        // a prompt is trimmed when it is sent
        let known = || self.recent.iter().flat_map(|it| [it.as_str(), it.trim()]);
        while pieces.len() < 2 * RECENT_MAX
            && let Some((at, paste)) = known()
                .filter(|it| !it.is_empty())
                .filter_map(|it| Some((text.find(it)?, it)))
                .min_by_key(|it| it.0)
        {
            let (head, rest) = text.split_at(at + paste.len());
            pieces.extend([&head[..at], &head[at..]]);
            text = rest;
        }
        pieces.push(text);
        pieces
    }

    /// Gives its label.
    pub(super) fn add(&mut self, text: String) -> String {
        let lines = text.lines().count();
        let noun = if lines == 1 { "line" } else { "lines" };
        let label = format!("[text {}: {lines} {noun}]", self.labelled.len() + 1);
        self.labelled.push((label.clone(), text));
        label
    }

    pub(super) fn expanded(&self, labelled: &str) -> String {
        let (mut text, mut done) = (String::new(), 0);
        for (bytes, whole) in self.labels(labelled) {
            text.extend([&labelled[done..bytes.start], whole]);
            done = bytes.end;
        }
        text + &labelled[done..]
    }

    /// Widens a range of a line's characters until it cuts no label.
    pub(super) fn widened(&self, line: &str, columns: Range<usize>) -> Range<usize> {
        self.labels(line).fold(columns, |range, (bytes, _)| {
            let start = line[..bytes.start].chars().count();
            let end = start + bytes.len();
            if start < range.end && range.start < end {
                range.start.min(start)..range.end.max(end)
            } else {
                range
            }
        })
    }

    fn labels(&self, text: &str) -> impl Iterator<Item = (Range<usize>, &str)> {
        text.match_indices("[text ").filter_map(move |(at, _)| {
            let (label, whole) = self
                .labelled
                .iter()
                .find(|it| text[at..].starts_with(&it.0))?;
            Some((at..at + label.len(), whole.as_str()))
        })
    }
}
