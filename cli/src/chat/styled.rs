//! Text with styles as lines of a given width.

use ratatui::style::{Color, Modifier, Style};
use ratatui::text::{Line, Span};
use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

/// Columns that a tab takes.
const TAB: &str = "    ";

pub(super) fn faint() -> Style {
    Style::default().add_modifier(Modifier::DIM)
}

pub(super) fn strong() -> Style {
    Style::default().add_modifier(Modifier::BOLD)
}

/// Text in the colours of a theme, broken into lines of this width.
pub(super) fn themed(text: &str, width: usize) -> Vec<Line<'static>> {
    of_theme(text)
        .iter()
        .flat_map(|line| wrapped(line, width, 4))
        .collect()
}

/// The text as far as it fits, with a mark where it was cut.
pub(super) fn cut(text: &str, width: usize) -> String {
    if text.width() <= width {
        return text.to_owned();
    }
    let mut short = String::new();
    for letter in text.chars() {
        let next = letter.width().unwrap_or(0);
        if short.width() + next + 1 > width {
            break;
        }
        short.push(letter);
    }
    if width > 0 {
        short.push('…');
    }
    short
}

/// Reads text that was coloured by a [`crate::theme::Theme`].
fn of_theme(text: &str) -> Vec<Line<'static>> {
    let mut style = Style::default();
    let lines = text.lines().map(|line| {
        let mut spans = Vec::new();
        let mut parts = line.split('\u{1b}');
        spans.extend(parts.next().map(|first| Span::styled(plain(first), style)));
        for part in parts {
            let code = part.strip_prefix('[').and_then(|part| part.split_once('m'));
            let (code, rest) = code.unwrap_or(("", part));
            style = of_code(code);
            spans.push(Span::styled(plain(rest), style));
        }
        spans.retain(|span| !span.content.is_empty());
        Line::from(spans)
    });
    lines.collect()
}

fn of_code(code: &str) -> Style {
    let style = Style::default();
    match code {
        "1" => style.add_modifier(Modifier::BOLD),
        "2" => style.add_modifier(Modifier::DIM),
        "31" => style.fg(Color::Red),
        "32" => style.fg(Color::Green),
        "33" => style.fg(Color::Yellow),
        "36" => style.fg(Color::Cyan),
        _ => style,
    }
}

/// Text that cannot drive the terminal and has a known width.
pub(super) fn plain(text: &str) -> String {
    crate::output::printable(text).replace('\t', TAB)
}

/// Breaks a line between words, and words that are wider than a line anywhere; what follows is indented by `hang`.
pub(super) fn wrapped(line: &Line<'_>, width: usize, hang: usize) -> Vec<Line<'static>> {
    let mut wrap = Wrap {
        width: width.max(1),
        hang: if hang * 2 > width { 0 } else { hang },
        lines: Vec::new(),
        spans: Vec::new(),
        column: 0,
    };
    for span in &line.spans {
        let style = line.style.patch(span.style);
        for word in span.content.split_inclusive(' ') {
            wrap.word(word, style);
        }
    }
    wrap.end_line();
    wrap.lines
}

struct Wrap {
    width: usize,
    hang: usize,
    lines: Vec<Line<'static>>,
    spans: Vec<Span<'static>>,
    column: usize,
}

impl Wrap {
    fn word(&mut self, word: &str, style: Style) {
        let bare = word.trim_end_matches(' ');
        if self.column + bare.width() > self.width && self.column > self.start() {
            self.end_line();
            self.indent();
        }
        if self.column + bare.width() <= self.width {
            // the blank behind the last word of a line may stand over its edge
            let room = self.width - self.column;
            let shown: &str = if word.width() <= room { word } else { bare };
            return self.push(shown, style);
        }
        // a path breaks behind a folder
        if bare.find('/').is_some_and(|at| at + 1 < bare.len()) {
            return word
                .split_inclusive('/')
                .for_each(|name| self.word(name, style));
        }
        let (mut piece, mut columns) = (String::new(), 0);
        for letter in bare.chars() {
            if self.column + columns + letter.width().unwrap_or(0) > self.width {
                columns = 0;
                self.push(&std::mem::take(&mut piece), style);
                self.end_line();
                self.indent();
            }
            piece.push(letter);
            columns += letter.width().unwrap_or(0);
        }
        piece.push_str(&word[bare.len()..]);
        self.push(&piece, style);
    }

    fn start(&self) -> usize {
        if self.lines.is_empty() { 0 } else { self.hang }
    }

    fn push(&mut self, text: &str, style: Style) {
        self.column += text.width();
        match self.spans.last_mut() {
            Some(last) if last.style == style => last.content.to_mut().push_str(text),
            _ => self.spans.push(Span::styled(text.to_owned(), style)),
        }
    }

    fn end_line(&mut self) {
        self.lines.push(Line::from(std::mem::take(&mut self.spans)));
        self.column = 0;
    }

    fn indent(&mut self) {
        if self.hang > 0 {
            self.push(&" ".repeat(self.hang), Style::default());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::theme::Theme;

    fn texts(lines: &[Line<'_>]) -> Vec<String> {
        lines.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn lines_break_between_words_and_never_pass_the_edge() {
        let line = Line::from("  one two three fourfivesix");
        let lines = wrapped(&line, 9, 2);
        assert_eq!(
            texts(&lines),
            ["  one two", "  three ", "  fourfiv", "  esix"]
        );
        let path = wrapped(&Line::from("lib/shop/cart.ex"), 12, 0);
        assert_eq!(texts(&path), ["lib/shop/", "cart.ex"]);
        let wide = wrapped(&Line::from("日本語の文"), 5, 0);
        assert_eq!(texts(&wide), ["日本", "語の", "文"]);
        assert_eq!(texts(&wrapped(&Line::from(""), 5, 0)), [""]);
    }

    #[test]
    fn colours_of_a_theme_are_read_back_and_nothing_else_passes() {
        let theme = Theme { enabled: true };
        let text = format!(
            "{} lib/a.ex {}\nend",
            theme.good("✓"),
            theme.faint("x\u{7}")
        );
        let lines = of_theme(&text);
        assert_eq!(texts(&lines), ["✓ lib/a.ex x", "end"]);
        assert_eq!(lines[0].spans[0].style.fg, Some(Color::Green));
        assert_eq!(lines[0].spans[1].style, Style::default());
    }
}
