//! Elixir code in colours, line by line. A reader's aid that knows words, not the grammar: half a file looks right, too.

use ratatui::style::{Color, Modifier, Style};
use ratatui::text::Span;

const KEYWORDS: &str = "after alias and case catch cond def defdelegate defguard defimpl defmacro defmodule defp \
                        defprotocol defstruct do else end fn for if import in not or quote raise receive require \
                        rescue try unless use when with";

/// Colours the lines of one block in their order.
#[derive(Debug, Default)]
pub(super) struct Painter {
    /// What ends the text that was begun on an earlier line.
    open: Option<&'static str>,
}

impl Painter {
    pub(super) fn line(&mut self, line: &str) -> Vec<Span<'static>> {
        let mut spans = Vec::new();
        let mut rest = line;
        if let Some(end) = self.open {
            let Some(at) = rest.find(end) else {
                return vec![Span::styled(line.to_owned(), text())];
            };
            self.open = None;
            let (inside, after) = rest.split_at(at + end.len());
            spans.push(Span::styled(inside.to_owned(), text()));
            rest = after;
        }
        while !rest.is_empty() {
            let (length, style) = self.next(rest);
            let (token, after) = rest.split_at(length);
            spans.push(Span::styled(token.to_owned(), style));
            rest = after;
        }
        spans
    }

    /// The next piece of a line: its length in bytes, and its style.
    fn next(&mut self, rest: &str) -> (usize, Style) {
        let first = rest.chars().next().unwrap_or_default();
        for heredoc in ["\"\"\"", "'''"] {
            if rest.starts_with(heredoc) {
                self.open = Some(heredoc);
                return (rest.len(), text());
            }
        }
        match first {
            '#' => (rest.len(), Style::default().add_modifier(Modifier::DIM)),
            '"' => (quoted(rest), text()),
            ':' if rest[1..].starts_with(is_name) => (1 + name(&rest[1..]), atom()),
            '@' if rest[1..].starts_with(is_name) => {
                (1 + name(&rest[1..]), Style::default().fg(Color::Yellow))
            }
            first if first.is_ascii_digit() => (name(rest), Style::default().fg(Color::Yellow)),
            first if is_name(first) => {
                let length = name(rest);
                let after = &rest[length..];
                let style = match &rest[..length] {
                    _ if after.starts_with(": ") => return (length + 1, atom()),
                    word if KEYWORDS.split(' ').any(|keyword| keyword == word) => {
                        Style::default().fg(Color::Magenta)
                    }
                    "true" | "false" | "nil" => atom(),
                    _ if first.is_uppercase() => Style::default().fg(Color::Blue),
                    _ => Style::default(),
                };
                (length, style)
            }
            first => (first.len_utf8(), Style::default()),
        }
    }
}

/// The length of a text in quotes that ends on its line; up to the line's end when it does not.
fn quoted(rest: &str) -> usize {
    let mut escaped = false;
    for (at, letter) in rest.char_indices().skip(1) {
        match letter {
            '"' if !escaped => return at + 1,
            '\\' => escaped = !escaped,
            _ => escaped = false,
        }
    }
    rest.len()
}

fn name(rest: &str) -> usize {
    let end = rest.find(|letter| !is_name(letter)).unwrap_or(rest.len());
    end + usize::from(rest[end..].starts_with(['?', '!']) && !rest[end..].starts_with("!="))
}

fn is_name(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

fn text() -> Style {
    Style::default().fg(Color::Green)
}

fn atom() -> Style {
    Style::default().fg(Color::Cyan)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pieces that have a colour, each with its first letter.
    fn check(code: &str, expected: &[&str]) {
        let mut painter = Painter::default();
        let mut painted = Vec::new();
        for line in code.lines() {
            let spans = painter.line(line);
            let whole: String = spans.iter().map(|span| span.content.as_ref()).collect();
            assert_eq!(whole, line, "no letter is lost");
            painted.extend(
                spans
                    .into_iter()
                    .filter(|span| span.style != Style::default()),
            );
        }
        let painted: Vec<String> = painted
            .iter()
            .map(|span| format!("{:?} {}", span.style.fg.unwrap_or_default(), span.content))
            .collect();
        assert_eq!(painted, expected, "{code}");
    }

    #[test]
    fn words_get_their_colour_and_texts_may_go_on() {
        check(
            "def free?(%Item{} = item, ok: true), do: item.cents != 0 # é",
            &[
                "Magenta def",
                "Blue Item",
                "Cyan ok:",
                "Cyan true",
                "Cyan do:",
                "Yellow 0",
                "Reset # é",
            ],
        );
        check("x = \"a \\\" b\" <> :c", &["Green \"a \\\" b\"", "Cyan :c"]);
        check(
            "@doc \"\"\"\nif it\n\"\"\"\nend",
            &[
                "Yellow @doc",
                "Green \"\"\"",
                "Green if it",
                "Green \"\"\"",
                "Magenta end",
            ],
        );
        check("\"half", &["Green \"half"]);
    }
}
