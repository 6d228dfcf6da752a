//! The way of each arrow from row to row. Arrows to one module share a line as soon as they meet.

use super::Arrow;
use std::collections::BTreeMap;

/// What stands in a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Spot {
    /// A module or a knot. They have the first numbers.
    Item(usize),
    /// A line passes here.
    Passing(EdgeBundle),
}

/// All arrows to one module that look alike are one line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EdgeBundle {
    pub(super) to: usize,
    pub(super) upwards: bool,
    pub(super) in_cycle: bool,
}

/// A piece of a line between two rows that follow each other; spots by their number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct EdgeSegment {
    pub(super) upper: usize,
    pub(super) lower: usize,
    pub(super) line: EdgeBundle,
    /// Arrows that run over it, by their place in the list.
    pub(super) arrows: Vec<usize>,
}

/// Everything that stands in rows, and the lines between.
#[derive(Debug, Default)]
pub(super) struct Lines {
    pub(super) spots: Vec<Spot>,
    /// Numbers of spots, row by row from the top.
    pub(super) rows: Vec<Vec<usize>>,
    pub(super) pieces: Vec<EdgeSegment>,
}

impl Lines {
    /// Leads every arrow through the rows between its modules.
    pub(super) fn new(rows: &[usize], arrows: &[Arrow]) -> Self {
        let mut lines = Self {
            rows: vec![Vec::new(); rows.iter().max().map_or(0, |last| last + 1)],
            ..Self::default()
        };
        for (module, row) in rows.iter().enumerate() {
            lines.rows[*row].push(lines.spots.len());
            lines.spots.push(Spot::Item(module));
        }
        let mut passing = BTreeMap::new();
        let mut pieces: BTreeMap<(usize, usize, EdgeBundle), Vec<usize>> = BTreeMap::new();
        for (number, arrow) in arrows.iter().enumerate() {
            let (start, end) = (rows[arrow.from], rows[arrow.to]);
            let line = EdgeBundle {
                to: arrow.to,
                upwards: arrow.upwards,
                in_cycle: arrow.in_cycle,
            };
            let mut last = arrow.from;
            let between: Vec<usize> = if start < end {
                (start + 1..end).collect()
            } else {
                (end + 1..start).rev().collect()
            };
            let through = between.into_iter().map(|row| {
                *passing.entry((line, row)).or_insert_with(|| {
                    lines.rows[row].push(lines.spots.len());
                    lines.spots.push(Spot::Passing(line));
                    lines.spots.len() - 1
                })
            });
            for next in through.chain([arrow.to]) {
                let (upper, lower) = if line.upwards {
                    (next, last)
                } else {
                    (last, next)
                };
                pieces.entry((upper, lower, line)).or_default().push(number);
                last = next;
            }
        }
        let pieces = pieces
            .into_iter()
            .map(|((upper, lower, line), arrows)| EdgeSegment {
                upper,
                lower,
                line,
                arrows,
            });
        lines.pieces = pieces.collect();
        lines
    }

    /// The row of each spot.
    pub(super) fn row_of(&self) -> Vec<usize> {
        let mut row_of = vec![0; self.spots.len()];
        for (row, spots) in self.rows.iter().enumerate() {
            spots.iter().for_each(|spot| row_of[*spot] = row);
        }
        row_of
    }

    /// The two spots of each piece.
    pub(super) fn links(&self) -> Vec<(usize, usize)> {
        let links = self.pieces.iter().map(|piece| (piece.upper, piece.lower));
        links.collect()
    }
}
