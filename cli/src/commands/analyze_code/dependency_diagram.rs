//! The picture of dependencies: modules in rows, each above those it needs. Pure, and the same for the same project.
//!
//! From arrows to rows (`layers`), lines between them (`lines`), their order (`order`) and places (`columns`, `part`, `sheet`), and to SVG.

mod canvas;
pub(super) mod collapse_namespaces;
mod columns;
mod component_layout;
mod crossing_reduction;
pub(super) mod cycles;
mod edge_reduction;
mod edge_routing;
mod labels;
mod layers;
mod nodes;
mod ports;
mod svg;

use canvas::Sheet;
use nodes::GroupReason;

/// One module, or one name for several.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Node {
    pub(super) name: String,
    /// How many modules it stands for, if they were joined.
    pub(super) joined: Option<usize>,
    /// Where a click leads.
    pub(super) link: String,
}

/// One node needs another. None leads to its own start, and no two have the same ends.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Arrow {
    pub(super) from: usize,
    pub(super) to: usize,
    /// Lines of code that are the reason.
    pub(super) lines: u32,
    /// Modules at its ends lead to each other.
    pub(super) in_cycle: bool,
    /// It closes a cycle and is drawn from below to above.
    pub(super) upwards: bool,
}

/// Everything in its place.
#[derive(Debug)]
pub(super) struct Picture<'a> {
    nodes: &'a [Node],
    arrows: &'a [Arrow],
    sheet: Sheet,
    /// Arrows that tell nothing new and are not drawn.
    pub(super) left_out: usize,
    pub(super) has_cycles: bool,
    pub(super) has_knots: bool,
    pub(super) has_frames: bool,
}

impl<'a> Picture<'a> {
    /// Places the nodes that have arrows.
    pub(super) fn new(nodes: &'a [Node], arrows: &'a [Arrow]) -> Self {
        let sheet = Sheet::new(nodes, arrows);
        let has = |kind| sheet.frames.iter().any(|frame| frame.kind == kind);
        Self {
            left_out: sheet.shortcuts,
            has_cycles: sheet.heads.iter().any(|head| head.line.in_cycle),
            has_knots: has(GroupReason::Knot),
            has_frames: has(GroupReason::Alike),
            sheet,
            nodes,
            arrows,
        }
    }

    /// Draws it; `title` and `description` are for those who do not see it.
    pub(super) fn svg(&self, title: &str, description: &str) -> String {
        svg::svg(&self.sheet, self.nodes, self.arrows, (title, description))
    }
}

#[cfg(test)]
mod tests;
