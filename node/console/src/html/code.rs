//! Code and diffs in colours, with hidden characters shown.

use aiex_display::{Highlighter, TokenClass, visible};
use maud::{Markup, html};
use std::ops::Range;

pub(crate) fn is_elixir(path: &str) -> bool {
    path.ends_with(".ex") || path.ends_with(".exs")
}

pub(crate) fn block(text: &str, is_elixir: bool) -> Markup {
    let mut highlighter = is_elixir.then(Highlighter::default);
    html! { pre.text { @for line in visible(text).lines() { (painted(line, &mut highlighter, 0..0)) "\n" } } }
}

/// Lines added and removed, of hunks without the lines that name the file.
pub(crate) fn line_counts(hunks: &str) -> Markup {
    let [added, removed] =
        ['+', '-'].map(|sign| hunks.lines().filter(|it| it.starts_with(sign)).count());
    html! { span.counts { span.fine { "+" (added) } " " span.bad { "−" (removed) } } }
}

pub(crate) fn diff(path: &str, hunks: &str) -> Markup {
    diff_lines(path, hunks, 0..usize::MAX)
}

/// Only these lines of the hunks, counted from 0.
pub(crate) fn diff_lines(path: &str, hunks: &str, shown: Range<usize>) -> Markup {
    let hunks = visible(hunks);
    let lines = Vec::from_iter(hunks.lines());
    let side = |number: u32| (number, is_elixir(path).then(Highlighter::default));
    let (mut old, mut new) = (side(1), side(1));
    let rows = lines.iter().enumerate().map(|(at, line)| {
        let (sign, text) = line.split_at_checked(1).unwrap_or(("", line));
        let take = |(number, highlighter): &mut (u32, _), other: Option<&str>| {
            let next = number.saturating_add(1);
            (
                std::mem::replace(number, next),
                painted(
                    text,
                    highlighter,
                    other.map_or(0..0, |other| differing(text, other)),
                ),
            )
        };
        let beside = |at: usize, sign| lines.get(at)?.strip_prefix(sign);
        match sign {
            "+" => {
                let (number, code) = take(&mut new, beside(at.wrapping_sub(1), '-'));
                html! { ins data-n=(number) { (code) } }
            }
            "-" => {
                let (number, code) = take(&mut old, beside(at + 1, '+'));
                html! { del data-n=(number) { (code) } }
            }
            " " => {
                take(&mut old, None);
                let (number, code) = take(&mut new, None);
                html! { span data-n=(number) { (code) } }
            }
            _ => {
                let start = |sign| {
                    line.strip_prefix("@@")?
                        .split_once(sign)?
                        .1
                        .split([',', ' '])
                        .next()?
                        .parse()
                        .ok()
                };
                if let Some((from, to)) = start('-').zip(start('+')) {
                    (old, new) = (side(from), side(to));
                }
                html! { @if at > 0 || sign != "@" { span.faint { (line) } } }
            }
        }
    });
    html! { pre.diff { @for row in rows.take(shown.end).skip(shown.start) { (row) } } }
}

/// The bytes of a line between what it begins and ends with in common with another; none when they share too little.
fn differing(line: &str, other: &str) -> Range<usize> {
    let same = |(one, other): (char, char)| (one == other).then(|| one.len_utf8());
    let start: usize = line.chars().zip(other.chars()).map_while(same).sum();
    let end: usize = line[start..]
        .chars()
        .rev()
        .zip(other[start..].chars().rev())
        .map_while(same)
        .sum();
    if (start + end) * 4 < line.len() {
        return 0..0;
    }
    start..line.len() - end
}

fn painted(line: &str, highlighter: &mut Option<Highlighter>, marked: Range<usize>) -> Markup {
    let tokens = highlighter
        .as_mut()
        .map_or_else(|| vec![(line, TokenClass::Plain)], |it| it.line(line));
    let part = |range: Range<usize>| {
        let mut end = 0;
        let within = tokens.iter().filter_map(|(text, class)| {
            end += text.len();
            Some((
                line.get(range.start.max(end - text.len())..range.end.min(end))
                    .filter(|it| !it.is_empty())?,
                class,
            ))
        });
        html! { @for (text, class) in within { @match class {
            TokenClass::Plain | TokenClass::Module => { (text) }
            TokenClass::Keyword => { b { (text) } }
            TokenClass::Atom | TokenClass::Constant => { i { (text) } }
            TokenClass::Text => { span.fine { (text) } }
            TokenClass::Comment => { span.faint { (text) } }
        } } }
    };
    html! { (part(0..marked.start)) @if !marked.is_empty() { mark { (part(marked.clone())) } } (part(marked.end..line.len())) }
}

#[cfg(test)]
mod tests {
    use super::diff;

    #[test]
    fn a_diff_has_numbers_marks_and_nothing_hidden() {
        let shown = diff(
            "a.ex",
            "@@ -7,2 +9,2 @@\n end\n-total(é)\n+total(<\u{202e})\n",
        )
        .0;
        for part in [
            "data-n=\"9\"><b>end</b>",
            "<del data-n=\"8\">total(<mark>é</mark>)",
            "<ins data-n=\"10\">",
            "&lt;&lt;U+",
        ] {
            assert!(shown.contains(part), "{shown}");
        }
    }

    #[test]
    fn a_later_part_keeps_its_line_numbers() {
        let shown = super::diff_lines("a.po", "@@ -7,3 +7,1 @@\n-a\n-b\n c\n", 2..3).0;
        assert_eq!(shown, "<pre class=\"diff\"><del data-n=\"8\">b</del></pre>");
    }

    #[test]
    fn no_letter_of_any_diff_is_lost() {
        let pieces = [
            "\n+",
            "\n-",
            "\n ",
            "\n@@ -",
            "\n",
            "é",
            "\"\"\"",
            "\"",
            "\\",
            ":",
            "#",
            "4294967295",
            " +",
            "def ",
        ];
        for seed in 0..2000_u32 {
            let text: String = blake3::hash(&seed.to_le_bytes())
                .as_bytes()
                .iter()
                .map(|it| pieces[usize::from(*it) % pieces.len()])
                .collect();
            assert_eq!(
                diff("a.ex", &text).0.matches('é').count(),
                text.matches('é').count(),
                "seed {seed}"
            );
        }
    }
}
