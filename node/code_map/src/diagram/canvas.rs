//! Boxes, curves and heads with their places. What is not connected stands side by side.

use super::component_layout::Component;
use super::edge_routing::EdgeBundle;
use super::nodes::{GroupReason, Items, Placed};
use super::{Arrow, Node};

/// Widest sheet that a page shows in full.
pub(super) const SHEET_MAX: f64 = 1_120.0;
/// Room between neighbours.
pub(super) const BESIDE: f64 = 20.0;
/// Room between parts that are not connected.
const APART: f64 = 48.0;
/// Room between two rows, and the most it may grow for long curves.
pub(super) const BETWEEN: (f64, f64) = (44.0, 96.0);
pub(super) const HEAD: f64 = 7.0;

/// A frame around several modules.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Framed {
    pub(super) kind: GroupReason,
    pub(super) left: f64,
    pub(super) top: f64,
    pub(super) width: f64,
    pub(super) height: f64,
    pub(super) boxes: usize,
}

/// A piece of a line: straight, a curve from the second to the third point, straight.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Curve {
    pub(super) points: [(f64, f64); 4],
    pub(super) in_cycle: bool,
    /// Nodes at the ends of the arrows that run over it.
    pub(super) nodes: Vec<usize>,
}

/// The end of a line at a box.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct ArrowHead {
    pub(super) tip: (f64, f64),
    pub(super) line: EdgeBundle,
    pub(super) nodes: Vec<usize>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Sheet {
    /// Arrows that are left out because a longer way leads to the same module.
    pub(super) shortcuts: usize,
    pub(super) width: f64,
    pub(super) height: f64,
    pub(super) boxes: Vec<Placed>,
    pub(super) frames: Vec<Framed>,
    pub(super) curves: Vec<Curve>,
    pub(super) heads: Vec<ArrowHead>,
}

impl Sheet {
    /// Places all nodes that have arrows.
    pub(super) fn new(nodes: &[Node], arrows: &[Arrow]) -> Self {
        let (whole, shortcuts) = Items::new(nodes, arrows).simpler();
        let mut sheet = Self {
            shortcuts,
            ..Self::default()
        };
        let parts = connected(&whole);
        let mut parts = parts
            .iter()
            .map(|part| Component::new(part).sheet())
            .peekable();
        while let Some(first) = parts.next() {
            let mut width = first.width;
            let mut shelf = vec![first];
            while let Some(next) = parts.next_if(|next| width + APART + next.width <= SHEET_MAX) {
                width += APART + next.width;
                shelf.push(next);
            }
            sheet.add(shelf, width);
        }
        sheet
    }

    /// Adds parts side by side below what is there.
    fn add(&mut self, shelf: Vec<Self>, width: f64) {
        let top = if self.height > 0.0 {
            self.height + BETWEEN.0
        } else {
            0.0
        };
        let grown = (width - self.width).max(0.0);
        self.shift(grown / 2.0, 0.0);
        self.width += grown;
        let mut left = (self.width - width) / 2.0;
        for mut part in shelf {
            part.shift(left, top);
            left += part.width + APART;
            self.height = self.height.max(top + part.height);
            self.boxes.append(&mut part.boxes);
            self.frames.append(&mut part.frames);
            self.curves.append(&mut part.curves);
            self.heads.append(&mut part.heads);
        }
    }

    fn shift(&mut self, right: f64, down: f64) {
        let places = self.boxes.iter_mut().map(|it| (&mut it.left, &mut it.top));
        let places = places.chain(self.frames.iter_mut().map(|it| (&mut it.left, &mut it.top)));
        let curves = self.curves.iter_mut().flat_map(|it| &mut it.points);
        let points = curves.chain(self.heads.iter_mut().map(|it| &mut it.tip));
        for (x, y) in places.chain(points.map(|(x, y)| (x, y))) {
            *x += right;
            *y += down;
        }
    }
}

/// Items that arrows connect, whatever their direction; the largest part first.
fn connected(whole: &Items) -> Vec<Items> {
    let mut part: Vec<usize> = (0..whole.items.len()).collect();
    // The least number of each part spreads until nothing changes; there are few items.
    loop {
        let before = part.clone();
        for arrow in &whole.arrows {
            let least = part[arrow.from].min(part[arrow.to]);
            (part[arrow.from], part[arrow.to]) = (least, least);
        }
        if part == before {
            break;
        }
    }
    let mut parts: Vec<Items> = (0..part.len()).map(|_| Items::default()).collect();
    let mut place = Vec::new();
    for (item, part) in whole.items.iter().zip(&part) {
        place.push(parts[*part].items.len());
        parts[*part].items.push(item.clone());
    }
    for (arrow, ends) in whole.arrows.iter().zip(&whole.ends) {
        let (from, to) = (place[arrow.from], place[arrow.to]);
        let own = &mut parts[part[arrow.from]];
        own.arrows.push(Arrow { from, to, ..*arrow });
        own.ends.push(ends.clone());
    }
    // What stands alone has no place in the picture, a knot has.
    parts.retain(|part| part.items.len() > 1 || part.items.iter().any(|item| item.frame.is_some()));
    parts.sort_by_key(|part| std::cmp::Reverse(part.items.len()));
    parts
}
