//! Elixir code in colours, line by line. A reader's aid that knows words, not the grammar: half a file looks right, too.

const KEYWORDS: &str = "after alias and case catch cond def defdelegate defguard defimpl defmacro defmodule defp \
                        defprotocol defstruct do else end fn for if import in not or quote raise receive require \
                        rescue try unless use when with";

/// What a piece of a line is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenClass {
    Plain,
    Keyword,
    Module,
    Atom,
    Constant,
    Text,
    Comment,
}

/// Classifies the lines of one block in their order.
#[derive(Debug, Default)]
pub struct Highlighter {
    /// What ends the text that was begun on an earlier line.
    open: Option<&'static str>,
    /// The line before wants a value. Otherwise quotes alone on a line may end a heredoc that began above the block.
    wants_value: bool,
}

impl Highlighter {
    pub fn line<'a>(&mut self, line: &'a str) -> Vec<(&'a str, TokenClass)> {
        let mut spans = Vec::new();
        let mut rest = line;
        let wants_value = [" do", "else", "=", "(", "[", ",", ":", ">"]
            .iter()
            .any(|it| line.ends_with(it));
        if !std::mem::replace(&mut self.wants_value, wants_value)
            && self.open.is_none()
            && line.trim() == "\"\"\""
        {
            return vec![(line, TokenClass::Text)];
        }
        if let Some(end) = self.open {
            let Some(at) = rest.find(end) else {
                return vec![(line, TokenClass::Text)];
            };
            self.open = None;
            let (inside, after) = rest.split_at(at + end.len());
            spans.push((inside, TokenClass::Text));
            rest = after;
        }
        while !rest.is_empty() {
            let (length, class) = self.next(rest);
            let (token, after) = rest.split_at(length);
            spans.push((token, class));
            rest = after;
        }
        spans
    }

    /// The next piece of a line: its length in bytes, and its class.
    fn next(&mut self, rest: &str) -> (usize, TokenClass) {
        let first = rest.chars().next().unwrap_or_default();
        for heredoc in ["\"\"\"", "'''"] {
            if rest.starts_with(heredoc) {
                self.open = Some(heredoc);
                return (rest.len(), TokenClass::Text);
            }
        }
        match first {
            '#' => (rest.len(), TokenClass::Comment),
            '"' => (quoted(rest), TokenClass::Text),
            ':' if rest[1..].starts_with(is_name) => (1 + name(&rest[1..]), TokenClass::Atom),
            '@' if rest[1..].starts_with(is_name) => (1 + name(&rest[1..]), TokenClass::Constant),
            first if first.is_ascii_digit() => (name(rest), TokenClass::Constant),
            first if is_name(first) => {
                let length = name(rest);
                let after = &rest[length..];
                let class = match &rest[..length] {
                    _ if after.starts_with(": ") => return (length + 1, TokenClass::Atom),
                    word if KEYWORDS.split(' ').any(|keyword| keyword == word) => {
                        TokenClass::Keyword
                    }
                    "true" | "false" | "nil" => TokenClass::Atom,
                    _ if first.is_uppercase() => TokenClass::Module,
                    _ => TokenClass::Plain,
                };
                (length, class)
            }
            first => (first.len_utf8(), TokenClass::Plain),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hunk_may_begin_inside_a_heredoc() {
        for (before, class) in [
            ("  Adds two amounts.", TokenClass::Keyword),
            ("def f do", TokenClass::Text),
        ] {
            let mut highlighter = Highlighter::default();
            highlighter.line(before);
            highlighter.line("  \"\"\"");
            assert_eq!(highlighter.line("def"), [("def", class)]);
        }
    }
}
