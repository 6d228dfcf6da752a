//! What takes one place in a row: a module, or a frame with several whose arrows need not be told apart.

use super::labels::Label;
use super::{Arrow, Node};
use std::collections::BTreeMap;

pub(super) const BOX_HEIGHT: f64 = 40.0;
const PADDING: f64 = 12.0;
const GAP: f64 = 10.0;
/// Room above the modules of a frame that has a name.
const HEADING: f64 = 26.0;
/// Widths of a frame: the first needs one line only, the second is never passed.
const WIDTHS: (f64, f64) = (480.0, 860.0);
/// A frame is about this much wider than high.
const SHAPE: f64 = 4.0;
/// A box may grow by this share, so that lines end alike.
const STRETCH_MAX: f64 = 0.35;

/// Why modules share a frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum GroupReason {
    /// They all lead to each other.
    Knot,
    /// They are connected with the same others.
    Alike,
}

/// The box of a module.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Placed {
    pub(super) node: usize,
    pub(super) label: Label,
    pub(super) left: f64,
    pub(super) top: f64,
    pub(super) width: f64,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Item {
    pub(super) frame: Option<GroupReason>,
    /// Boxes with their places inside.
    pub(super) boxes: Vec<Placed>,
    pub(super) width: f64,
    pub(super) height: f64,
}

/// All items and the arrows between them.
#[derive(Debug, Default)]
pub(super) struct Items {
    pub(super) items: Vec<Item>,
    /// Between items, by their place in the list.
    pub(super) arrows: Vec<Arrow>,
    /// For each arrow, the nodes at the ends of those that it stands for.
    pub(super) ends: Vec<Vec<usize>>,
}

impl Items {
    /// One item for each node.
    pub(super) fn new(nodes: &[Node], arrows: &[Arrow]) -> Self {
        let single = |(node, it): (usize, &Node)| {
            let label = Label::new(it);
            let width = label.width();
            Item {
                frame: None,
                boxes: vec![Placed {
                    node,
                    label,
                    left: 0.0,
                    top: 0.0,
                    width,
                }],
                width,
                height: BOX_HEIGHT,
            }
        };
        Self {
            items: nodes.iter().enumerate().map(single).collect(),
            arrows: arrows.to_vec(),
            ends: arrows
                .iter()
                .map(|arrow| vec![arrow.from, arrow.to])
                .collect(),
        }
    }

    /// Puts items with one mark into a frame; `None` stays as it is. Arrows inside are gone, those outside are joined.
    pub(super) fn framed(self, marks: &[Option<usize>], frame: GroupReason) -> Self {
        let mut place: Vec<usize> = Vec::new();
        let mut known = BTreeMap::new();
        let mut groups: Vec<Vec<Item>> = Vec::new();
        for (item, mark) in self.items.into_iter().zip(marks) {
            let new = groups.len();
            let at = mark.map_or(new, |mark| *known.entry(mark).or_insert(new));
            if at == new {
                groups.push(Vec::new());
            }
            groups[at].push(item);
            place.push(at);
        }
        let mut between: BTreeMap<(usize, usize), (Arrow, Vec<usize>)> = BTreeMap::new();
        for (arrow, ends) in self.arrows.iter().zip(self.ends) {
            let (from, to) = (place[arrow.from], place[arrow.to]);
            if from != to {
                let (joined, all) = between.entry((from, to)).or_default();
                *joined = Arrow {
                    from,
                    to,
                    lines: joined.lines + arrow.lines,
                    in_cycle: joined.in_cycle || arrow.in_cycle,
                    upwards: arrow.upwards,
                };
                all.extend(ends);
            }
        }
        let (arrows, ends) = between.into_values().unzip();
        let items = groups.into_iter().map(|group| Item::joined(group, frame));
        Self {
            items: items.collect(),
            arrows,
            ends,
        }
    }

    /// Keeps the arrows that `keep` is true for.
    pub(super) fn retain_arrows(&mut self, keep: &[bool]) {
        let kept = |number: &usize| keep[*number];
        let numbers: Vec<usize> = (0..self.arrows.len()).filter(kept).collect();
        self.arrows = numbers.iter().map(|it| self.arrows[*it]).collect();
        self.ends = numbers
            .iter()
            .map(|it| std::mem::take(&mut self.ends[*it]))
            .collect();
    }
}

impl Item {
    /// Several items in one frame; a single one stays what it is.
    fn joined(mut group: Vec<Self>, frame: GroupReason) -> Self {
        if let [only] = group.as_mut_slice() {
            return std::mem::take(only);
        }
        let boxes: Vec<Placed> = group.into_iter().flat_map(|item| item.boxes).collect();
        let top = if frame == GroupReason::Knot {
            HEADING
        } else {
            PADDING
        };
        let mut joined = Self {
            frame: Some(frame),
            ..Self::default()
        };
        let lines = lines(boxes);
        let widest = lines.iter().map(|line| width(line)).fold(0.0, f64::max);
        for (number, mut line) in lines.into_iter().enumerate() {
            let grown = 1.0 + (widest - width(&line)) / line.iter().map(|it| it.width).sum::<f64>();
            let mut left = PADDING;
            for placed in &mut line {
                if grown <= 1.0 + STRETCH_MAX {
                    placed.width *= grown;
                }
                placed.left = left;
                placed.top = top + number as f64 * (BOX_HEIGHT + GAP);
                left += placed.width + GAP;
            }
            joined.height = line[0].top + BOX_HEIGHT + PADDING;
            joined.boxes.append(&mut line);
        }
        joined.width = widest + 2.0 * PADDING;
        joined
    }
}

fn width(line: &[Placed]) -> f64 {
    line.iter().map(|it| it.width + GAP).sum::<f64>() - GAP
}

/// Breaks boxes into lines of about the same length, like words.
fn lines(boxes: Vec<Placed>) -> Vec<Vec<Placed>> {
    let whole = width(&boxes);
    let wanted = (whole * (BOX_HEIGHT + GAP) * SHAPE)
        .sqrt()
        .clamp(WIDTHS.0, WIDTHS.1);
    let count = (whole / wanted).ceil().max(1.0);
    let mut lines: Vec<Vec<Placed>> = vec![Vec::new()];
    let mut before = 0.0;
    for placed in boxes {
        // A box belongs to the line in which its middle lies.
        let middle = before + placed.width / 2.0;
        before += placed.width + GAP;
        if middle > whole / count * lines.len() as f64 {
            lines.push(Vec::new());
        }
        if let Some(line) = lines.last_mut() {
            line.push(placed);
        }
    }
    lines
}
