//! Where lines touch the boxes: side by side, in the order of their other ends.

use super::canvas::BESIDE;
use super::edge_routing::{EdgeBundle, EdgeSegment, Lines, Spot};

/// Room between the lines at one side of a box.
const BETWEEN: f64 = 11.0;
/// No line touches a rounded corner.
const CORNER: f64 = 10.0;

/// For each piece, how far from the left its upper and its lower end are.
pub(super) struct Ports {
    pub(super) upper: Vec<f64>,
    pub(super) lower: Vec<f64>,
}

/// Pieces that touch a box at one place.
struct Port {
    /// Set when they end here in one head.
    head: Option<EdgeBundle>,
    pieces: Vec<usize>,
}

impl Ports {
    pub(super) fn new(lines: &Lines, x: &[f64], room: &[f64]) -> Self {
        let pieces = &lines.pieces;
        let mut ports = Self {
            upper: pieces.iter().map(|piece| x[piece.upper]).collect(),
            lower: pieces.iter().map(|piece| x[piece.lower]).collect(),
        };
        let boxes = lines.spots.iter().enumerate();
        let boxes = boxes.filter(|(_, spot)| matches!(spot, Spot::Item(_)));
        for (spot, _) in boxes {
            let width = room[spot] - BESIDE - 2.0 * CORNER;
            for below in [true, false] {
                let side = if below {
                    &mut ports.upper
                } else {
                    &mut ports.lower
                };
                let found = at(spot, below, pieces, x);
                let step = BETWEEN.min(width / found.len().max(2) as f64);
                let first = x[spot] - step * (found.len() as f64 - 1.0) / 2.0;
                for (number, port) in found.iter().enumerate() {
                    for piece in &port.pieces {
                        side[*piece] = first + step * number as f64;
                    }
                }
            }
        }
        ports
    }
}

/// The ports at the lower or upper side of a box, from the left.
fn at(spot: usize, below: bool, pieces: &[EdgeSegment], x: &[f64]) -> Vec<Port> {
    let mut ports: Vec<Port> = Vec::new();
    let own = |piece: &EdgeSegment| if below { piece.upper } else { piece.lower };
    for (number, piece) in pieces.iter().enumerate().filter(|(_, it)| own(it) == spot) {
        let head = (piece.line.to == spot).then_some(piece.line);
        match ports
            .iter_mut()
            .find(|port| head.is_some() && port.head == head)
        {
            Some(port) => port.pieces.push(number),
            None => ports.push(Port {
                head,
                pieces: vec![number],
            }),
        }
    }
    let other = |number: &usize| {
        let piece = &pieces[*number];
        x[if below { piece.lower } else { piece.upper }]
    };
    let mean = |port: &Port| port.pieces.iter().map(other).sum::<f64>() / port.pieces.len() as f64;
    // Two lines between the same boxes must not change sides.
    let upwards = |port: &Port| port.pieces.iter().any(|it| pieces[*it].line.upwards);
    ports.sort_by(|a, b| {
        mean(a)
            .total_cmp(&mean(b))
            .then(upwards(a).cmp(&upwards(b)))
    });
    ports
}
