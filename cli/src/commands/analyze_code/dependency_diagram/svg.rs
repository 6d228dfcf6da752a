//! A sheet as SVG. Colours come from the page's stylesheet.

use super::canvas::{ArrowHead, Curve, Framed, HEAD, Sheet};
use super::labels::{LARGE, SMALL};
use super::nodes::{BOX_HEIGHT, GroupReason, Placed};
use super::{Arrow, Node};
use crate::present::html_escape::escape;
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// Room around everything, for thick borders.
const MARGIN: f64 = 3.0;

pub(super) fn svg(
    sheet: &Sheet,
    nodes: &[Node],
    arrows: &[Arrow],
    (title, description): (&str, &str),
) -> String {
    let (width, height) = (sheet.width + 2.0 * MARGIN, sheet.height + 2.0 * MARGIN);
    let mut text = format!(
        "<svg class=\"picture\" role=\"group\" aria-labelledby=\"picture-title picture-description\" \
         viewBox=\"-{MARGIN} -{MARGIN} {width:.0} {height:.0}\" width=\"{width:.0}\" height=\"{height:.0}\" style=\"--width:{width:.0}px\">\n\
         <title id=\"picture-title\">{}</title>\n<desc id=\"picture-description\">{}</desc>\n",
        escape(title),
        escape(description)
    );
    text.push_str(&highlights(sheet));
    for in_cycle in [false, true] {
        let curves = sheet.curves.iter().filter(|it| it.in_cycle == in_cycle);
        curves.for_each(|it| curve(&mut text, it));
        let heads = sheet.heads.iter().filter(|it| it.line.in_cycle == in_cycle);
        heads.for_each(|it| head(&mut text, it));
    }
    sheet.frames.iter().for_each(|it| frame(&mut text, it));
    for placed in &sheet.boxes {
        module(&mut text, placed, &nodes[placed.node], arrows);
    }
    text.push_str("</svg>\n");
    text
}

/// Rules that keep what belongs to a module bright while somebody points at it.
fn highlights(sheet: &Sheet) -> String {
    let rules = sheet.boxes.iter().map(|placed| {
        let node = placed.node;
        format!(".picture:has(#n{node}:hover,#n{node}:focus-visible) .n{node}{{opacity:1}}\n")
    });
    format!("<style>\n{}</style>\n", rules.collect::<String>())
}

fn classes(kind: &str, in_cycle: bool, nodes: &[usize]) -> String {
    let mut text = kind.to_owned();
    if in_cycle {
        text.push_str(" cycle");
    }
    for node in nodes.iter().collect::<BTreeSet<_>>() {
        let _infallible = write!(text, " n{node}");
    }
    text
}

fn curve(text: &mut String, curve: &Curve) {
    let class = classes("line", curve.in_cycle, &curve.nodes);
    let [(x, top), (_, y), (to_x, to_y), (_, bottom)] = curve.points;
    let way = if (x - to_x).abs() < 0.5 {
        format!("V{bottom:.0}")
    } else {
        let middle = (y + to_y) / 2.0;
        let curve = format!("C{x:.1} {middle:.1} {to_x:.1} {middle:.1} {to_x:.1} {to_y:.0}");
        format!("V{y:.0}{curve}V{bottom:.0}")
    };
    let _infallible = writeln!(
        text,
        "<path class=\"{class}\" d=\"M{x:.1} {top:.0}{way}\"/>"
    );
}

fn head(text: &mut String, head: &ArrowHead) {
    let (x, y) = head.tip;
    let class = classes("head", head.line.in_cycle, &head.nodes);
    let back = if head.line.upwards { HEAD } else { -HEAD };
    let _infallible = writeln!(
        text,
        "<path class=\"{class}\" d=\"M{x:.1} {y:.0}l-4 {back}h8z\"/>"
    );
}

fn frame(text: &mut String, frame: &Framed) {
    let Framed {
        left,
        top,
        width,
        height,
        boxes,
        ..
    } = frame;
    let is_knot = frame.kind == GroupReason::Knot;
    let class = if is_knot { "frame knot" } else { "frame" };
    let _infallible = writeln!(
        text,
        "<rect class=\"{class}\" x=\"{left:.1}\" y=\"{top:.0}\" width=\"{width:.0}\" height=\"{height:.0}\" rx=\"10\"/>"
    );
    if is_knot {
        let (middle, base) = (left + width / 2.0, top + 17.0);
        let _infallible = writeln!(
            text,
            "<text class=\"knot-name\" x=\"{middle:.1}\" y=\"{base:.0}\">these {boxes} depend on each other</text>"
        );
    }
}

fn module(text: &mut String, placed: &Placed, node: &Node, arrows: &[Arrow]) {
    let number = placed.node;
    let near = arrows
        .iter()
        .filter(|it| [it.from, it.to].contains(&number));
    let near: Vec<usize> = near.flat_map(|it| [it.from, it.to]).collect();
    let in_cycle = arrows
        .iter()
        .any(|arrow| arrow.in_cycle && (arrow.from == number || arrow.to == number));
    let kind = if node.joined.is_some() {
        "module joined"
    } else {
        "module"
    };
    let class = classes(kind, in_cycle, &near);
    let middle = placed.left + placed.width / 2.0;
    let _infallible = write!(
        text,
        "<a id=\"n{number}\" class=\"{class}\" href=\"{}\"><title>{}</title>\
         <rect x=\"{:.1}\" y=\"{:.0}\" width=\"{:.0}\" height=\"{BOX_HEIGHT}\" rx=\"6\"/>",
        escape(&node.link),
        escape(&node.name),
        placed.left,
        placed.top,
        placed.width,
    );
    let own = if placed.label.above.is_empty() {
        24.5
    } else {
        30.0
    };
    if !placed.label.above.is_empty() {
        let _infallible = write!(
            text,
            "<text class=\"above\" font-size=\"{SMALL}\" x=\"{middle:.1}\" y=\"{:.0}\">{}</text>",
            placed.top + 14.0,
            escape(&placed.label.above)
        );
    }
    let _infallible = writeln!(
        text,
        "<text font-size=\"{LARGE}\" x=\"{middle:.1}\" y=\"{:.1}\">{}</text></a>",
        placed.top + own,
        escape(&placed.label.name)
    );
}
