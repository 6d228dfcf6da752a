//! An answer in Markdown as lines for a terminal.

mod table;

use super::highlighting::Painter;
use super::styled::{faint, plain, wrapped};
use pulldown_cmark::{CodeBlockKind, Event, HeadingLevel, Options, Parser, Tag, TagEnd};
use ratatui::style::{Color, Modifier, Style};
use ratatui::text::{Line, Span};

/// What fences of Elixir say.
const ELIXIR: [&str; 5] = ["elixir", "ex", "exs", "iex", ""];

/// A longer text is cut between two paragraphs, and one beyond the second limit wherever it can be.
const PIECE_BYTES: usize = 2 << 10;
const PIECE_BYTES_MAX: usize = 16 << 10;

/// Cuts a text into pieces that can be laid out each by itself. Without `has_new_lines` only its length is looked at.
pub(super) fn pieces(text: String, has_new_lines: bool) -> Vec<String> {
    if text.len()
        <= if has_new_lines {
            PIECE_BYTES
        } else {
            PIECE_BYTES_MAX
        }
    {
        return vec![text];
    }
    let (mut all, mut piece, mut fence) = (Vec::new(), String::new(), None::<&str>);
    for mut line in text.split_inclusive('\n') {
        let begins_paragraph =
            fence.is_none() && piece.ends_with("\n\n") && !line.starts_with(char::is_whitespace);
        if piece.len() >= PIECE_BYTES
            && (begins_paragraph || piece.len() + line.len() > PIECE_BYTES_MAX)
        {
            all.push(std::mem::replace(
                &mut piece,
                fence.unwrap_or_default().to_owned(),
            ));
        }
        if line.len() < 80 && line.trim_start().starts_with("```") {
            fence = fence.xor(Some(line.trim_start()));
        }
        while piece.len() + line.len() > PIECE_BYTES_MAX {
            let room = line.floor_char_boundary(PIECE_BYTES_MAX - piece.len());
            let (head, rest) =
                line.split_at(line[..room].rfind(' ').map_or(room, |blank| blank + 1));
            all.push(std::mem::replace(&mut piece, fence.unwrap_or_default().to_owned()) + head);
            line = rest;
        }
        piece.push_str(line);
    }
    all.push(piece);
    all
}

/// Lays the text out for `width` columns.
pub(super) fn lines(text: &str, width: usize) -> Vec<Line<'static>> {
    let mut page = Page {
        width,
        ..Page::default()
    };
    let options = Options::ENABLE_STRIKETHROUGH | Options::ENABLE_TABLES;
    for event in Parser::new_ext(text, options) {
        page.take(event);
    }
    page.end_block();
    while page.lines.last().is_some_and(|line| line.width() == 0) {
        page.lines.pop();
    }
    page.lines
}

#[derive(Default)]
struct Page {
    width: usize,
    lines: Vec<Line<'static>>,
    /// The paragraph that is being read.
    spans: Vec<Span<'static>>,
    styles: Vec<Style>,
    /// The number of the next item of each open list; none for bullets.
    lists: Vec<Option<u64>>,
    quotes: usize,
    /// What stands before the first line of the present item.
    marker: Option<String>,
    /// The block of code that is read, if it is Elixir with what colours it.
    code: Option<Option<Painter>>,
    /// The cells of the table that is read.
    rows: Vec<Vec<Line<'static>>>,
}

impl Page {
    fn take(&mut self, event: Event<'_>) {
        match event {
            Event::Start(tag) => self.start(&tag),
            Event::End(tag) => self.end(tag),
            Event::Text(text) if self.code.is_some() => self.code(&text),
            Event::Text(text) => self.say(&text, Style::default()),
            Event::Code(text) => self.say(&text, Style::default().fg(Color::Cyan)),
            Event::Html(text) | Event::InlineHtml(text) => self.say(&text, Style::default()),
            Event::SoftBreak => self.say(" ", Style::default()),
            Event::HardBreak => self.end_lines(),
            Event::Rule => {
                self.end_block();
                let rule = "─".repeat(self.width.min(40));
                self.lines.push(Line::from(rule).style(faint()));
                self.lines.push(Line::default());
            }
            _ => {}
        }
    }

    fn start(&mut self, tag: &Tag<'_>) {
        match tag {
            Tag::Heading { level, .. } => {
                self.end_block();
                let style = Style::default().add_modifier(Modifier::BOLD);
                self.styles.push(match level {
                    HeadingLevel::H1 => style.add_modifier(Modifier::UNDERLINED),
                    _ => style,
                });
            }
            Tag::CodeBlock(kind) => {
                self.end_block();
                let is_elixir = match kind {
                    CodeBlockKind::Fenced(language) => ELIXIR.contains(&&**language),
                    CodeBlockKind::Indented => true,
                };
                self.code = Some(is_elixir.then(Painter::default));
                if let CodeBlockKind::Fenced(language) = kind
                    && !language.is_empty()
                {
                    let name = Span::styled(plain(language), faint());
                    self.lines.push(Line::from(vec![Span::raw("  "), name]));
                }
            }
            Tag::List(first) => {
                self.end_lines();
                self.lists.push(*first);
            }
            Tag::Item => {
                self.end_lines();
                let marker = match self.lists.last_mut() {
                    Some(Some(number)) => {
                        *number += 1;
                        format!("{}. ", *number - 1)
                    }
                    _ => "• ".to_owned(),
                };
                self.marker = Some(marker);
            }
            Tag::BlockQuote(_) => {
                self.end_block();
                self.quotes += 1;
            }
            Tag::Table(_) => self.end_block(),
            Tag::TableHead => {
                self.rows.push(Vec::new());
                self.push_style(Modifier::BOLD);
            }
            Tag::TableRow => self.rows.push(Vec::new()),
            Tag::Emphasis => self.push_style(Modifier::ITALIC),
            Tag::Strong => self.push_style(Modifier::BOLD),
            Tag::Strikethrough => self.push_style(Modifier::CROSSED_OUT),
            Tag::Link { .. } => self.push_style(Modifier::UNDERLINED),
            _ => {}
        }
    }

    fn end(&mut self, tag: TagEnd) {
        match tag {
            TagEnd::Paragraph if self.lists.is_empty() => self.end_block(),
            TagEnd::Paragraph | TagEnd::Item => {
                self.end_lines();
            }
            TagEnd::Heading(_) => {
                self.end_lines();
                self.styles.pop();
            }
            TagEnd::TableCell => {
                let cell = Line::from(std::mem::take(&mut self.spans));
                self.rows
                    .last_mut()
                    .into_iter()
                    .for_each(|row| row.push(cell.clone()));
            }
            TagEnd::Table => {
                self.lines
                    .extend(table::lines(&std::mem::take(&mut self.rows), self.width));
                self.end_block();
            }
            TagEnd::CodeBlock => {
                self.code = None;
                self.lines.push(Line::default());
            }
            TagEnd::List(_) => {
                self.lists.pop();
                if self.lists.is_empty() {
                    self.end_block();
                }
            }
            TagEnd::BlockQuote(_) => {
                self.end_block();
                self.quotes -= 1;
            }
            TagEnd::TableHead
            | TagEnd::Emphasis
            | TagEnd::Strong
            | TagEnd::Strikethrough
            | TagEnd::Link => {
                self.styles.pop();
            }
            _ => {}
        }
    }

    fn push_style(&mut self, modifier: Modifier) {
        let outer = self.styles.last().copied().unwrap_or_default();
        self.styles.push(outer.add_modifier(modifier));
    }

    fn say(&mut self, text: &str, style: Style) {
        let outer = self.styles.last().copied().unwrap_or_default();
        self.spans
            .push(Span::styled(plain(text), outer.patch(style)));
    }

    /// Code is not wrapped between words: what is too long goes on below.
    fn code(&mut self, text: &str) {
        for line in text.lines() {
            let line = plain(line);
            let mut spans = match &mut self.code {
                Some(Some(painter)) => painter.line(&line),
                _ => vec![Span::raw(line)],
            };
            spans.insert(0, Span::raw("  "));
            self.lines
                .extend(wrapped(&Line::from(spans), self.width, 4));
        }
    }

    /// Ends the lines of a paragraph.
    fn end_lines(&mut self) {
        if self.spans.is_empty() {
            return;
        }
        let depth = self.lists.len().saturating_sub(1) * 2;
        let mut lead = " ".repeat(depth);
        lead.insert_str(0, &"│ ".repeat(self.quotes));
        let marker = self.marker.take();
        let hang = lead.chars().count() + if self.lists.is_empty() { 0 } else { 2 };
        lead.push_str(match &marker {
            Some(marker) => marker,
            None if self.lists.is_empty() => "",
            None => "  ",
        });
        let mut spans = vec![Span::styled(lead, faint())];
        spans.append(&mut self.spans);
        self.lines
            .extend(wrapped(&Line::from(spans), self.width, hang));
    }

    /// Ends a paragraph and leaves a line free.
    fn end_block(&mut self) {
        self.end_lines();
        if self.lines.last().is_some_and(|line| line.width() > 0) {
            self.lines.push(Line::default());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, width: usize, expected: &str) {
        let lines: Vec<String> = lines(text, width)
            .iter()
            .map(|line| line.to_string().trim_end().to_owned())
            .collect();
        assert_eq!(lines.join("\n"), expected, "{text}");
    }

    #[test]
    fn a_long_text_is_cut_without_a_loss_and_code_stays_code() {
        for text in [
            "one two\n\n".repeat(9_000),
            "日本".repeat(9_000),
            "a b\n".repeat(9_000),
        ] {
            let cut = pieces(text.clone(), true);
            assert!(cut.iter().all(|piece| piece.len() <= PIECE_BYTES_MAX));
            assert_eq!(cut.concat(), text);
        }
        let code = pieces(format!("```elixir\n{}```", "# a\n\n".repeat(9_000)), true);
        assert!(code.len() > 1 && code.iter().all(|piece| piece.starts_with("```elixir\n")));
    }

    #[test]
    fn markdown_reads_well_in_a_terminal() {
        check("one\ntwo\n\nthree", 20, "one two\n\nthree");
        check(
            "## Why\nA `GenServer` **blocks**:\n\n1. it *waits*\n2. for a long time\n   - inner",
            16,
            "Why\nA GenServer\nblocks:\n\n1. it waits\n2. for a long\n  time\n  • inner",
        );
        check(
            "```elixir\ndef a do\n  :ok\nend\n```\nafter",
            20,
            "  elixir\n  def a do\n    :ok\n  end\n\nafter",
        );
        check("> said\n\n---\nx", 10, "│ said\n\n──────────\n\nx");
        check("half a **bol", 20, "half a **bol");
        let table = "| a | why |\n|-|-|\n| `日本` | one two three |\n| b | |";
        check(
            table,
            30,
            "a     why\n────  ─────────────\n日本  one two three\nb",
        );
        check(
            table,
            14,
            "a     why\n────  ────────\n日本  one two\n      three\nb",
        );
        check(
            "| file | why |\n|-|-|\n| `lib/shop/cart.ex` | one two three four |",
            26,
            "file              why\n────────────────  ────────\nlib/shop/cart.ex  one two\n                  three\n                  four",
        );
    }
}
