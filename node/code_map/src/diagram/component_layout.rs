//! Modules that arrows connect, placed: rows, columns, and the lines between them.

use super::canvas::{ArrowHead, BESIDE, BETWEEN, Curve, Framed, HEAD, SHEET_MAX, Sheet};
use super::columns::{Pull, place};
use super::crossing_reduction;
use super::edge_routing::{Lines, Spot};
use super::layers::rows;
use super::nodes::{BOX_HEIGHT, Items, Placed};
use super::ports::Ports;

/// Widths that the boxes of one row may take together. The first is taken with which the sheet is narrow enough.
const ROWS_MAX: [f64; 4] = [1_000.0, 860.0, 720.0, 600.0];
/// Room that a passing line takes.
const LINE: f64 = 14.0;

/// One connected part, its lines and where everything stands.
pub(super) struct Component<'a> {
    whole: &'a Items,
    lines: Lines,
    /// Middle of each spot, and the room it takes.
    x: Vec<f64>,
    room: Vec<f64>,
}

impl<'a> Component<'a> {
    /// Tries narrower rows until the sheet is narrow enough, and takes the narrowest.
    pub(super) fn new(whole: &'a Items) -> Self {
        let mut best = placed(whole, ROWS_MAX[0]);
        for row_max in &ROWS_MAX[1..] {
            if best.width() <= SHEET_MAX {
                break;
            }
            let next = placed(whole, *row_max);
            if next.width() < best.width() {
                best = next;
            }
        }
        best
    }

    fn width(&self) -> f64 {
        let ends = self.x.iter().zip(&self.room);
        ends.map(|(x, room)| x + drawn(*room) / 2.0)
            .fold(0.0, f64::max)
    }

    /// Turns rows and columns into shapes.
    pub(super) fn sheet(&self) -> Sheet {
        let Self {
            whole, lines, x, ..
        } = self;
        let row_of = lines.row_of();
        let rows = self.heights(&row_of);
        let mut sheet = Sheet {
            width: self.width(),
            height: rows.last().map_or(0.0, |row| row.1),
            ..Sheet::default()
        };
        for (number, item) in whole.items.iter().enumerate() {
            let (width, height, boxes) = (item.width, item.height, item.boxes.len());
            let (left, top) = (
                x[number] - width / 2.0,
                self.edges(number, &rows[row_of[number]]).0,
            );
            if let Some(kind) = item.frame {
                sheet.frames.push(Framed {
                    kind,
                    left,
                    top,
                    width,
                    height,
                    boxes,
                });
            }
            sheet.boxes.extend(item.boxes.iter().map(|placed| Placed {
                left: left + placed.left,
                top: top + placed.top,
                ..placed.clone()
            }));
        }
        self.draw_lines(&mut sheet, &row_of, &rows);
        sheet
    }

    fn draw_lines(&self, sheet: &mut Sheet, row_of: &[usize], rows: &[(f64, f64)]) {
        let Self { lines, x, room, .. } = self;
        let ports = Ports::new(lines, x, room);
        for (number, piece) in lines.pieces.iter().enumerate() {
            let (upper, lower) = (rows[row_of[piece.upper]], rows[row_of[piece.lower]]);
            let (x, to_x) = (ports.upper[number], ports.lower[number]);
            let (mut start, mut end) = (
                (x, self.edges(piece.upper, &upper).1),
                (to_x, self.edges(piece.lower, &lower).0),
            );
            let nodes = self.nodes(&piece.arrows);
            let (last, tip, inner) = if piece.line.upwards {
                (piece.upper, &mut start, HEAD)
            } else {
                (piece.lower, &mut end, -HEAD)
            };
            if last == piece.line.to {
                match sheet.heads.iter_mut().find(|head| head.line == piece.line) {
                    Some(head) => head.nodes.extend(&nodes),
                    None => sheet.heads.push(ArrowHead {
                        tip: *tip,
                        line: piece.line,
                        nodes: nodes.clone(),
                    }),
                }
                tip.1 += inner;
            }
            // Straight out of the row first, so that the curve meets no neighbour.
            let points = [
                start,
                (x, upper.1.max(start.1)),
                (to_x, lower.0.min(end.1)),
                end,
            ];
            sheet.curves.push(Curve {
                points,
                in_cycle: piece.line.in_cycle,
                nodes,
            });
        }
        for (spot, passing) in lines.spots.iter().enumerate() {
            if let Spot::Passing(line) = *passing {
                let touches = |upper, lower| upper == spot || lower == spot;
                let over = lines.pieces.iter().filter(|it| touches(it.upper, it.lower));
                let (top, bottom) = rows[row_of[spot]];
                let (top, bottom) = ((x[spot], top), (x[spot], bottom));
                sheet.curves.push(Curve {
                    points: [top, top, bottom, bottom],
                    in_cycle: line.in_cycle,
                    nodes: over.flat_map(|piece| self.nodes(&piece.arrows)).collect(),
                });
            }
        }
    }

    /// Upper and lower edge of a spot: items stand in the middle of their row.
    fn edges(&self, spot: usize, row: &(f64, f64)) -> (f64, f64) {
        let Some(item) = self.whole.items.get(spot) else {
            return *row;
        };
        let top = ((row.0 + row.1 - item.height) / 2.0).round();
        (top, top + item.height)
    }

    /// The ends of some arrows.
    fn nodes(&self, arrows: &[usize]) -> Vec<usize> {
        let ends = arrows.iter().flat_map(|number| &self.whole.ends[*number]);
        ends.copied().collect()
    }

    /// Upper and lower edge of each row: long curves need more room between.
    fn heights(&self, row_of: &[usize]) -> Vec<(f64, f64)> {
        let Self {
            whole, lines, x, ..
        } = self;
        let mut between = vec![BETWEEN.0; lines.rows.len()];
        for piece in &lines.pieces {
            let far = (x[piece.upper] - x[piece.lower]).abs();
            let room = &mut between[row_of[piece.upper]];
            *room = room.max((BETWEEN.0 + far * 0.09).min(BETWEEN.1)).round();
        }
        let mut top = 0.0;
        let rows = lines.rows.iter().zip(between).map(|(row, between)| {
            let heights = row
                .iter()
                .filter_map(|spot| Some(whole.items.get(*spot)?.height));
            let bottom = top + heights.fold(BOX_HEIGHT, f64::max);
            let row = (top, bottom);
            top = bottom + between;
            row
        });
        rows.collect()
    }
}

/// Finds rows, their order and the middle of each spot.
fn placed(whole: &Items, row_max: f64) -> Component<'_> {
    let Items { items, arrows, .. } = whole;
    let widths: Vec<f64> = items.iter().map(|item| item.width + BESIDE).collect();
    let downwards = arrows.iter().map(|arrow| match arrow.upwards {
        true => (arrow.to, arrow.from),
        false => (arrow.from, arrow.to),
    });
    let downwards: Vec<(usize, usize)> = downwards.collect();
    let mut lines = Lines::new(&rows(&widths, &downwards, row_max), arrows);
    let links = lines.links();
    crossing_reduction::improve(&mut lines.rows, &links);
    let room = lines.spots.iter().map(|spot| match spot {
        Spot::Item(item) => items[*item].width + BESIDE,
        Spot::Passing(_) => LINE,
    });
    let room: Vec<f64> = room.collect();
    let straight = |a: usize, b: usize| {
        let boxes = [a, b].into_iter().filter(|spot| *spot < items.len());
        [8.0, 2.0, 1.0][boxes.count()]
    };
    let pulls = links.iter().map(|&(upper, lower)| Pull {
        upper,
        lower,
        weight: straight(upper, lower),
    });
    let x = place(&lines.rows, &room, &pulls.collect::<Vec<_>>());
    let left = x.iter().zip(&room).map(|(x, room)| x - drawn(*room) / 2.0);
    let left = left.fold(f64::INFINITY, f64::min);
    let x = x.iter().map(|x| x - left).collect();
    Component {
        whole,
        lines,
        x,
        room,
    }
}

/// What is seen of the room that a spot takes: a box, or a thin line.
fn drawn(room: f64) -> f64 {
    (room - BESIDE).max(2.0)
}
