//! Long texts in the input box. A label stands for each, and is passed and deleted as one piece.

use std::ops::Range;

/// Labels, each with its text.
#[derive(Debug, Default)]
pub(super) struct PastedTexts(Vec<(String, String)>);

impl PastedTexts {
    /// Gives its label.
    pub(super) fn add(&mut self, text: String) -> String {
        let label = format!(
            "[text {}: {} lines]",
            self.0.len() + 1,
            text.lines().count()
        );
        self.0.push((label.clone(), text));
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
            let (label, whole) = self.0.iter().find(|it| text[at..].starts_with(&it.0))?;
            Some((at..at + label.len(), whole.as_str()))
        })
    }
}
