//! The picture of dependencies: modules in rows, each above those it needs. Pure, and the same for the same project.
//!
//! From arrows to rows (`layers`), lines between them (`lines`), their order (`order`) and places (`columns`, `part`, `sheet`), and to SVG.

mod canvas;
pub mod collapse_namespaces;
mod columns;
mod component_layout;
mod crossing_reduction;
pub mod cycles;
mod edge_reduction;
mod edge_routing;
mod labels;
mod layers;
mod nodes;
mod ports;
mod svg;

use canvas::Sheet;
use nodes::GroupReason;

/// Boxes that can still be read in one picture; more modules are joined by namespace.
pub const BOXES_MAX: usize = 60;

/// Whether the page allows styles inside the picture. They highlight the neighbours of the module under the pointer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Styling {
    Inline,
    StylesheetOnly,
}

/// The sorted names of modules and the arrows between them, from (from, to, lines).
pub fn arrows_of<'a>(
    dependencies: impl Iterator<Item = (&'a str, &'a str, u32)> + Clone,
) -> (Vec<&'a str>, Vec<Arrow>) {
    let mut names = Vec::from_iter(dependencies.clone().flat_map(|(from, to, _)| [from, to]));
    names.sort_unstable();
    names.dedup();
    let place = |name| names.binary_search(&name).unwrap_or_default();
    let mut arrows = Vec::from_iter(dependencies.map(|(from, to, lines)| Arrow {
        from: place(from),
        to: place(to),
        lines,
        ..Arrow::default()
    }));
    let part = cycles::parts(names.len(), &arrows);
    for arrow in &mut arrows {
        arrow.in_cycle = part[arrow.from] == part[arrow.to];
    }
    (names, arrows)
}

/// One module, or one name for several.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Node {
    pub name: String,
    /// How many modules it stands for, if they were joined.
    pub joined: Option<usize>,
    /// Where a click leads.
    pub link: String,
}

/// One node needs another. None leads to its own start, and no two have the same ends.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Arrow {
    pub from: usize,
    pub to: usize,
    /// Lines of code that are the reason.
    pub lines: u32,
    /// Modules at its ends lead to each other.
    pub in_cycle: bool,
    /// It closes a cycle and is drawn from below to above.
    pub upwards: bool,
}

/// Everything in its place.
#[derive(Debug)]
pub struct Picture<'a> {
    nodes: &'a [Node],
    arrows: &'a [Arrow],
    sheet: Sheet,
    /// Arrows that tell nothing new and are not drawn.
    pub left_out: usize,
    pub has_cycles: bool,
    pub has_knots: bool,
    pub has_frames: bool,
}

impl<'a> Picture<'a> {
    /// Places the nodes that have arrows.
    pub fn new(nodes: &'a [Node], arrows: &'a [Arrow]) -> Self {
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
    pub fn svg(&self, title: &str, description: &str) -> String {
        self.markup(title, description, Styling::Inline)
            .into_string()
    }

    /// The same as a part of a page.
    pub fn markup(&self, title: &str, description: &str, styling: Styling) -> maud::Markup {
        svg::svg(self, title, description, styling)
    }
}

#[cfg(test)]
mod tests;
