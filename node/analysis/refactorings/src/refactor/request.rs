//! What is asked for: which refactoring, of what, with which name. And places as people write them: `lib/a.ex:12:5`.

use crate::error::Error;
use aiex_contract::Refactoring;
use serde::{Deserialize, Serialize};

/// One refactoring to plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    pub operation: Refactoring,
    /// `Mod`, `Mod.fun/2`, `Mod.{a/1, b/2}`, `path`, `path:LINE[:COLUMN]` or `path:LINE[:COLUMN]-LINE[:COLUMN]`, as the operation takes it.
    pub target: String,
    /// The new name, the style of aliases, or the unused variables that keep their names, separated by commas; else empty.
    #[serde(default)]
    pub name: String,
    /// Change mentions in texts, comments and documentation too, not only code.
    #[serde(default)]
    pub mentions: bool,
}

/// A place in a file as a person gives it: 1-based, columns in characters, the last column exclusive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SourceRange {
    pub(super) path: String,
    first: Point,
    last: Option<Point>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Point {
    line: usize,
    column: Option<usize>,
}

/// Bytes of a text. Empty for a single point.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Selection {
    pub(super) start: usize,
    pub(super) end: usize,
}

impl SourceRange {
    /// Reads `path:12`, `path:12:5`, `path:10-18` and `path:12:5-13:9`.
    ///
    /// # Errors
    /// [`Error::BadPlace`].
    pub(super) fn parse(text: &str) -> Result<Self, Error> {
        let read = || {
            let (path, points) = text.split_once(':').filter(|(path, _)| !path.is_empty())?;
            let (first, last) = match points.split_once('-') {
                Some((first, last)) => (first, Some(Point::parse(last)?)),
                None => (points, None),
            };
            let first = Point::parse(first)?;
            let path = path.strip_prefix("./").unwrap_or(path).to_owned();
            Some(Self { path, first, last })
        };
        read().ok_or_else(|| Error::BadPlace {
            text: text.to_owned(),
        })
    }

    /// The bytes meant. A line without a column is its text without the blanks around it.
    pub(super) fn select(&self, text: &str) -> Option<Selection> {
        let last = self.last.unwrap_or(self.first);
        let (first_line, last_line) = (line(text, self.first.line)?, line(text, last.line)?);
        let start = match self.first.column {
            Some(column) => at_column(text, first_line, column)?,
            None => first_line.1 - text[first_line.0..first_line.1].trim_start().len(),
        };
        let end = match (last.column, self.last) {
            (Some(_), None) => start,
            (Some(column), Some(_)) => at_column(text, last_line, column)?,
            (None, _) => last_line.0 + text[last_line.0..last_line.1].trim_end().len(),
        };
        (start <= end).then_some(Selection { start, end })
    }
}

impl Point {
    fn parse(text: &str) -> Option<Self> {
        let (line, column) = match text.split_once(':') {
            Some((line, column)) => (line, Some(column.parse().ok().filter(|c| *c > 0)?)),
            None => (text, None),
        };
        let line = line.parse().ok().filter(|line| *line > 0)?;
        Some(Self { line, column })
    }
}

/// Start and end of a line, without its line break.
fn line(text: &str, number: usize) -> Option<(usize, usize)> {
    let start = match number.checked_sub(2) {
        None => 0,
        Some(breaks) => text.match_indices('\n').nth(breaks)?.0 + 1,
    };
    let end = text[start..]
        .find('\n')
        .map_or(text.len(), |length| start + length);
    Some((start, end))
}

fn at_column(text: &str, line: (usize, usize), column: usize) -> Option<usize> {
    let content = &text[line.0..line.1];
    let mut places = content
        .char_indices()
        .map(|(at, _)| at)
        .chain([content.len()]);
    Some(line.0 + places.nth(column - 1)?)
}

/// `12:5` for a byte of a text, as people count.
pub(super) fn position(text: &str, byte: usize) -> String {
    let before = text.get(..byte).unwrap_or(text);
    let line = before.matches('\n').count() + 1;
    let column = before
        .rsplit('\n')
        .next()
        .unwrap_or_default()
        .chars()
        .count()
        + 1;
    format!("{line}:{column}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_read_and_found() {
        let text = "añb c\n  second line  \nthird";
        for (written, selected) in [
            ("a.ex:1", "añb c"),
            ("a.ex:1:5", ""),
            ("a.ex:1:5-1:6", "c"),
            ("./a.ex:1:2-1:4", "ñb"),
            ("a.ex:2", "second line"),
            ("a.ex:2-3", "second line  \nthird"),
            ("a.ex:2:10-3", "line  \nthird"),
        ] {
            let place = SourceRange::parse(written).expect(written);
            assert_eq!(place.path, "a.ex");
            let found = place.select(text).expect(written);
            assert_eq!(&text[found.start..found.end], selected, "{written}");
        }
        for outside in ["a.ex:4", "a.ex:1:9", "a.ex:2-1"] {
            assert_eq!(
                SourceRange::parse(outside).expect(outside).select(text),
                None,
                "{outside}"
            );
        }
        for wrong in [
            "a.ex",
            "a.ex:",
            ":3",
            "a.ex:0",
            "a.ex:x",
            "a.ex:1:0",
            "a.ex:1-",
            "Mod.fun/2",
        ] {
            assert!(SourceRange::parse(wrong).is_err(), "{wrong}");
        }
        assert_eq!(position(text, text.find('c').expect("c")), "1:5");
        assert_eq!(position(text, text.find("second").expect("second")), "2:3");
    }
}
