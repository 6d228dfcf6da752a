//! Elixir code in the terminal's colours.

use aiex_display::{Highlighter, TokenClass};
use ratatui::style::{Color, Modifier, Style};
use ratatui::text::Span;

/// Colours the lines of one block in their order.
#[derive(Debug, Default)]
pub(super) struct Painter(Highlighter);

impl Painter {
    pub(super) fn line(&mut self, line: &str) -> Vec<Span<'static>> {
        let tokens = self.0.line(line).into_iter();
        tokens
            .map(|(text, class)| Span::styled(text.to_owned(), style(class)))
            .collect()
    }
}

fn style(class: TokenClass) -> Style {
    let plain = Style::default();
    match class {
        TokenClass::Plain => plain,
        TokenClass::Keyword => plain.fg(Color::Magenta),
        TokenClass::Module => plain.fg(Color::Blue),
        TokenClass::Atom => plain.fg(Color::Cyan),
        TokenClass::Constant => plain.fg(Color::Yellow),
        TokenClass::Text => plain.fg(Color::Green),
        TokenClass::Comment => plain.add_modifier(Modifier::DIM),
    }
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
