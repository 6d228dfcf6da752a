//! A file on its way into a prompt: whole, or the parts that a question is about, in their order and with their `end`.

use crate::project_index::{Hit, ProjectIndex};
use crate::search_terms::{Term, terms};
use aiex_syntax::chunk::Span;
use aiex_syntax::chunk_splitting::parts;
use std::cmp::Reverse;
use std::collections::HashSet;
use std::sync::Arc;

/// Of longer functions the parts are shown that share most words with the question, in bytes: nine of a thousand.
const WHOLE_BYTES_MAX: usize = 4_000;
const PART_BYTES_MAX: usize = 600;

/// One file, as it is now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileView {
    pub path: String,
    /// Lower-case hex BLAKE3 of the whole text.
    pub version: String,
    pub whole: Arc<str>,
    /// The found parts between marks of what is left out.
    pub parts: String,
}

impl ProjectIndex {
    /// Tells which version of a file this is, by its hash.
    pub fn version(&self, path: &str) -> Option<String> {
        self.file(path).map(|file| hex::encode(file.hash))
    }

    /// True when a hit has a word of the question in its name, or half of them in its text; four always do.
    #[must_use]
    pub fn is_strong_match(&self, question: &str, hit: &Hit) -> bool {
        let asked: HashSet<Term> = terms(question).into_iter().collect();
        let shared = |text: &str| HashSet::from_iter(terms(text)).intersection(&asked).count();
        let source = self.source(&hit.path).unwrap_or_default();
        let text = source
            .get(hit.span.start_byte as usize..hit.span.end_byte as usize)
            .unwrap_or_default();
        shared(&hit.title) > 0 || shared(text) * 2 >= asked.len().min(8)
    }

    /// Gives a file with its parts that hits of a search lie in; `None` when its text is gone or none.
    pub fn file_view(&self, question: &str, path: &str, hits: &[Hit]) -> Option<FileView> {
        let whole = self.source(path)?;
        let question = terms(question);
        let mut lines = Lines::new(&whole);
        for hit in hits.iter().filter(|hit| hit.path == path) {
            let spans = self.chunk(&hit.chunk_id).map(|(chunk, _)| &chunk.spans);
            for span in spans.into_iter().flatten() {
                lines.show(span, &question);
            }
        }
        Some(FileView {
            path: path.to_owned(),
            version: self.version(path)?,
            parts: lines.shown(),
            whole,
        })
    }
}

/// The lines of a file, and which of them are shown.
struct Lines<'t> {
    text: &'t str,
    lines: Vec<(&'t str, bool)>,
}

impl<'t> Lines<'t> {
    /// Shows what holds a file together: its modules' first lines and the last `end`.
    fn new(text: &'t str) -> Self {
        let mut is_in_heredoc = false;
        let mut opens = |line: &str| {
            is_in_heredoc ^= line.contains("\"\"\"") || line.contains("'''");
            !is_in_heredoc && line.trim_start().starts_with("defmodule ")
        };
        let mut lines: Vec<(&str, bool)> = text.lines().map(|line| (line, opens(line))).collect();
        if let Some((_, shown)) = lines.iter_mut().rfind(|(line, _)| !line.trim().is_empty()) {
            *shown = true;
        }
        Self { text, lines }
    }

    fn show(&mut self, span: &Span, question: &[Term]) {
        let first = (span.start_line as usize).saturating_sub(1);
        let bytes = span.start_byte as usize..span.end_byte as usize;
        let Some(text) = self
            .text
            .get(bytes)
            .filter(|text| text.len() > WHOLE_BYTES_MAX)
        else {
            self.mark(first, (span.end_line as usize).saturating_sub(first));
            return;
        };
        let pieces = parts(text, PART_BYTES_MAX);
        for at in telling(text, &pieces, question) {
            let before = text[..pieces[at].start].matches('\n').count();
            let count = text[pieces[at].clone()].lines().count();
            self.mark(first + before, count);
        }
    }

    fn mark(&mut self, first: usize, count: usize) {
        let lines = self.lines.iter_mut().skip(first).take(count);
        lines.for_each(|(_, shown)| *shown = true);
    }

    fn shown(&self) -> String {
        let (mut shown, mut gap) = (String::new(), 0);
        for (number, (line, is_shown)) in (1_usize..).zip(&self.lines) {
            if !is_shown {
                gap += 1;
                continue;
            }
            match std::mem::take(&mut gap) {
                0 => {}
                1 if self.lines[number - 2].0.is_empty() => shown.push('\n'),
                gap => shown.push_str(&format!(
                    "  # … {gap} lines left out … line {number} follows\n"
                )),
            }
            shown.push_str(line);
            shown.push('\n');
        }
        shown
    }
}

/// The first part of a long text, with its head, and those that share most words with the question.
fn telling(text: &str, pieces: &[std::ops::Range<usize>], question: &[Term]) -> Vec<usize> {
    let shared = |at: &usize| {
        let words: HashSet<Term> = terms(&text[pieces[*at].clone()]).into_iter().collect();
        question.iter().filter(|term| words.contains(term)).count()
    };
    let mut ranked: Vec<usize> = (1..pieces.len()).collect();
    ranked.sort_by_cached_key(|at| Reverse(shared(at)));
    let mut room = WHOLE_BYTES_MAX;
    let fits = |at: &usize| {
        let fits = pieces[*at].len() <= room || *at == 0;
        room = room.saturating_sub(if fits { pieces[*at].len() } else { 0 });
        fits
    };
    std::iter::once(0).chain(ranked).filter(fits).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn span(text: &str, part: &str) -> Span {
        let start = text.find(part).unwrap();
        let line = |at: usize| u32::try_from(text[..at].matches('\n').count() + 1).unwrap();
        Span {
            start_byte: u32::try_from(start).unwrap(),
            end_byte: u32::try_from(start + part.len()).unwrap(),
            start_line: line(start),
            end_line: line(start + part.len() - 1),
        }
    }

    #[test]
    fn parts_stand_in_their_order_between_the_head_and_the_end() {
        let text =
            "defmodule A do\n  use B\n\n  def a, do: 1\n\n  def b, do: 2\n\n  def c, do: 3\nend\n";
        let mut lines = Lines::new(text);
        for part in ["  def c, do: 3", "  def a, do: 1"] {
            lines.show(&span(text, part), &[]);
        }
        let shown = "defmodule A do\n  # … 2 lines left out … line 4 follows\n  def a, do: 1\n  # … 3 lines left out … line 8 follows\n  def c, do: 3\nend\n";
        assert_eq!(lines.shown(), shown);
    }

    #[test]
    fn of_a_long_function_the_question_chooses_the_parts() {
        let clause = |at: usize| {
            format!("def price(:kind_{at}) do\n  look_up(:kind_{at}, with: \"rate {at}\")\nend\n\n")
        };
        let text: String = (0..100).map(clause).collect();
        let mut lines = Lines::new(&text);
        lines.show(
            &span(&text, text.trim_end()),
            &terms("what does kind_77 cost"),
        );
        let shown = lines.shown();
        assert!(shown.len() < WHOLE_BYTES_MAX + 400, "{}", shown.len());
        for part in ["price(:kind_0)", "price(:kind_77)", " lines left out …"] {
            assert!(shown.contains(part), "no {part} in {shown}");
        }
    }
}
