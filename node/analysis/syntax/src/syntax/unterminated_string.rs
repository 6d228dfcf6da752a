//! Where a text begins that has no end. The parser cannot tell: for it the whole file is damaged from its first line on.
//!
//! Reads quotes, sigils, interpolation and comments only, by the rules of the tokenizer.

/// What the scanner is inside of.
enum Inside<'t> {
    /// Code between `#{` and `}`, with the braces open in it.
    Code {
        braces: usize,
    },
    Text(Text<'t>),
}

#[derive(Clone, Copy)]
struct Text<'t> {
    start: usize,
    /// What ends it; three quotes do so only at the beginning of a line.
    end: &'t str,
    /// `#{…}` and escapes mean something in it.
    is_read: bool,
}

/// The byte where a text or sigil begins that does not end; `None` when all do.
pub(super) fn unclosed_text(source: &str) -> Option<usize> {
    let mut scanner = Scanner {
        source,
        at: 0,
        open: Vec::new(),
        suspect: None,
    };
    while scanner.at < source.len() {
        match scanner.open.last() {
            Some(Inside::Text(text)) => scanner.text(*text),
            _ => scanner.code(),
        }
    }
    let unclosed = scanner.open.iter().find_map(|inside| match inside {
        Inside::Text(text) => Some(text.start),
        Inside::Code { .. } => None,
    });
    scanner.suspect.or(unclosed)
}

struct Scanner<'t> {
    source: &'t str,
    at: usize,
    open: Vec<Inside<'t>>,
    /// The first text over several lines whose end touches a word: the quote was the beginning of the next text.
    suspect: Option<usize>,
}

impl<'t> Scanner<'t> {
    fn rest(&self) -> &'t str {
        &self.source[self.at..]
    }

    fn step(&mut self) {
        self.at += self.rest().chars().next().map_or(1, char::len_utf8);
    }

    fn code(&mut self) {
        let rest = self.rest();
        let before = self.source[..self.at].chars().next_back();
        let after_word = before.is_some_and(|c| c == '_' || c.is_alphanumeric());
        match rest.as_bytes()[0] {
            b'#' => self.at += rest.find('\n').unwrap_or(rest.len()),
            // `?"` is a character, `valid?` a name.
            b'?' if !after_word => {
                self.at += 1;
                if self.rest().starts_with('\\') {
                    self.at += 1;
                }
                self.step();
            }
            b'"' | b'\'' => self.open_text(self.at, true),
            b'~' => self.sigil(),
            b'{' => {
                if let Some(Inside::Code { braces }) = self.open.last_mut() {
                    *braces += 1;
                }
                self.at += 1;
            }
            b'}' => {
                match self.open.last_mut() {
                    Some(Inside::Code { braces: 0 }) => {
                        self.open.pop();
                    }
                    Some(Inside::Code { braces }) => *braces -= 1,
                    _ => {}
                }
                self.at += 1;
            }
            _ => self.step(),
        }
    }

    /// `~s(…)`, `~H"""…"""`: upper-case ones hold plain text.
    fn sigil(&mut self) {
        let start = self.at;
        let name = &self.rest()[1..];
        let name = &name[..name.len()
            - name
                .trim_start_matches(|c: char| c.is_ascii_alphanumeric())
                .len()];
        self.at += 1 + name.len();
        let opens = self
            .rest()
            .starts_with(['"', '\'', '(', '[', '{', '<', '/', '|']);
        if !name.is_empty() && opens {
            self.open_text(start, name.starts_with(|c: char| c.is_ascii_lowercase()));
        }
    }

    fn open_text(&mut self, start: usize, is_read: bool) {
        let rest = self.rest();
        let ends = [
            ("\"\"\"", "\"\"\""),
            ("'''", "'''"),
            ("\"", "\""),
            ("'", "'"),
            ("(", ")"),
            ("[", "]"),
            ("{", "}"),
            ("<", ">"),
            ("/", "/"),
            ("|", "|"),
        ];
        let found = ends.iter().find(|(begin, _)| rest.starts_with(begin));
        let (begin, end) = found.copied().unwrap_or(("\"", "\""));
        self.at += begin.len();
        self.open.push(Inside::Text(Text {
            start,
            end,
            is_read,
        }));
    }

    fn text(&mut self, text: Text<'t>) {
        let rest = self.rest();
        let line = self.source[..self.at]
            .rsplit('\n')
            .next()
            .unwrap_or_default();
        if rest.starts_with('\\') && (text.is_read || rest[1..].starts_with(text.end)) {
            self.at += 1;
            if self.at < self.source.len() {
                self.step();
            }
        } else if rest.starts_with("#{") && text.is_read {
            self.at += 2;
            self.open.push(Inside::Code { braces: 0 });
        } else if rest.starts_with(text.end) && (text.end.len() == 1 || line.trim().is_empty()) {
            self.at += text.end.len();
            self.open.pop();
            let lines = self.source[text.start..self.at].contains('\n');
            let touches = |c: char| matches!(c, '_' | '"' | '#' | '%') || c.is_alphanumeric();
            if text.end == "\"" && lines && self.rest().starts_with(touches) {
                self.suspect = self.suspect.or(Some(text.start));
            }
        } else {
            self.step();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `‸` marks the beginning that must be found.
    #[test]
    fn a_text_without_an_end_is_found_where_it_begins() {
        for marked in [
            "def one do\n  ‸\"unfinished\n  end\nend\n",
            "a = \"one\"\nb = ‸\"two\nc = \"three\"\nd = \"four\"\n",
            "x = ‸\"a #{f(\"b\")} c\nend\n",
            "@doc ‸\"\"\"\nText with \"quotes\".\ndef f, do: 1\n",
            "x = ?\"\ny = valid?(\"a\")\n# it's\nz = ‸'abc\n",
            "~S(a\\) b)\n~r/\"/\n‸~s{a #{%{b: 1}} \n",
            "x = ‸\"\nf(\"#{y}\")\n",
        ] {
            let text = marked.replace('‸', "");
            assert_eq!(unclosed_text(&text), marked.find('‸'), "{marked}");
        }
        for whole in [
            "",
            "\"a\" <> 'b' <> ~s(c) <> \"#{\"d\"}\" # \"\n",
            "@doc \"\"\"\n\"\n\"\"\"\nx = \"\"\n",
            "\"two\nlines\"\n",
        ] {
            assert_eq!(unclosed_text(whole), None, "{whole}");
        }
    }
}
