//! A table in aligned columns. Where they do not fit, the widest give way and their cells are wrapped.

use super::{faint, wrapped};
use ratatui::text::{Line, Span};
use unicode_width::UnicodeWidthStr;

const GAP: &str = "  ";
const COLUMN_MIN: usize = 4;

/// The first row is the head.
pub(super) fn lines(rows: &[Vec<Line<'static>>], width: usize) -> Vec<Line<'static>> {
    let widths = column_widths(rows, width);
    let mut lines = Vec::new();
    for (number, row) in rows.iter().enumerate() {
        let cells = Vec::from_iter(
            row.iter()
                .zip(&widths)
                .map(|(cell, width)| wrapped(cell, *width, 0)),
        );
        for at in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
            let padded = cells.iter().zip(&widths).flat_map(|(cell, width)| {
                let part = cell.get(at).cloned().unwrap_or_default();
                let padding =
                    Span::raw(" ".repeat((width + GAP.len()).saturating_sub(part.width())));
                part.spans.into_iter().chain([padding])
            });
            let mut spans = Vec::from_iter(padded);
            spans.pop();
            // more columns than the screen has room for
            let line = Line::from(spans);
            lines.extend(if line.width() > width {
                wrapped(&line, width, 2)
            } else {
                vec![line]
            });
        }
        if number == 0 {
            let rule = Vec::from_iter(widths.iter().map(|width| "─".repeat(*width))).join(GAP);
            lines.push(Line::styled(format!("{rule:.width$}"), faint()));
        }
    }
    lines
}

/// A column stays as wide as its longest word, such as a path, while all of those fit.
fn column_widths(rows: &[Vec<Line<'static>>], width: usize) -> Vec<usize> {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let widest = |measure: fn(&Line<'static>) -> usize| {
        Vec::from_iter((0..columns).map(|column| {
            let cells = rows.iter().filter_map(|row| row.get(column));
            cells.map(measure).max().unwrap_or(0).max(1)
        }))
    };
    let wanted = widest(Line::width);
    let room = width.saturating_sub(GAP.len() * columns.saturating_sub(1));
    let mut least = widest(longest_word);
    if least.iter().sum::<usize>() > room {
        least.fill(0);
    }
    let within = |limit: usize| {
        let bounds = wanted.iter().zip(&least);
        Vec::from_iter(bounds.map(|(wanted, least)| limit.max(*least).min(*wanted)))
    };
    (COLUMN_MIN..=room)
        .rev()
        .map(within)
        .find(|widths| widths.iter().sum::<usize>() <= room)
        .unwrap_or_else(|| within(COLUMN_MIN))
}

fn longest_word(cell: &Line<'static>) -> usize {
    let text = cell.to_string();
    text.split(' ').map(str::width).max().unwrap_or(0)
}
