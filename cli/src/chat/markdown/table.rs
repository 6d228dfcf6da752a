//! A table in aligned columns. Where they do not fit, the widest give way and their cells are wrapped.

use super::{faint, wrapped};
use ratatui::text::{Line, Span};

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

fn column_widths(rows: &[Vec<Line<'static>>], width: usize) -> Vec<usize> {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0);
    let widest = |column| {
        rows.iter()
            .filter_map(|row| row.get(column))
            .map(Line::width)
            .max()
            .unwrap_or(0)
    };
    let wanted = Vec::from_iter((0..columns).map(|column: usize| widest(column).max(1)));
    let room = width.saturating_sub(GAP.len() * columns.saturating_sub(1));
    let fits = |limit: &usize| wanted.iter().map(|column| column.min(limit)).sum::<usize>() <= room;
    let limit = (COLUMN_MIN..=room).rev().find(fits).unwrap_or(COLUMN_MIN);
    wanted.iter().map(|column| limit.min(*column)).collect()
}
