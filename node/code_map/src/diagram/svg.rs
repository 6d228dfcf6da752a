//! A sheet as SVG. Colours come from the page's stylesheet.

use super::canvas::{ArrowHead, Curve, Framed, HEAD};
use super::labels::{LARGE, SMALL};
use super::nodes::{BOX_HEIGHT, GroupReason, Placed};
use super::{Arrow, Node, Picture, Styling};
use maud::{Markup, html};
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// Room around everything, for thick borders.
const MARGIN: f64 = 3.0;

pub(super) fn svg(picture: &Picture, title: &str, description: &str, styling: Styling) -> Markup {
    let sheet = &picture.sheet;
    let [width, height] = [sheet.width, sheet.height].map(|it| (it + 2.0 * MARGIN).round());
    let is_inline = styling == Styling::Inline;
    html! {
        svg.picture role="group" aria-labelledby="picture-title picture-description"
            viewBox=(format!("-{MARGIN} -{MARGIN} {width} {height}")) width=(width) height=(height)
            style=[is_inline.then(|| format!("--width:{width}px"))] {
            title id="picture-title" { (title) }
            desc id="picture-description" { (description) }
            @if is_inline { style { @for placed in &sheet.boxes { (highlight(placed.node)) } } }
            @for in_cycle in [false, true] {
                @for it in sheet.curves.iter().filter(|it| it.in_cycle == in_cycle) { (curve(it)) }
                @for it in sheet.heads.iter().filter(|it| it.line.in_cycle == in_cycle) { (head(it)) }
            }
            @for it in &sheet.frames { (frame(it)) }
            @for placed in &sheet.boxes { (module(placed, &picture.nodes[placed.node], picture.arrows)) }
        }
    }
}

/// The rule that keeps what belongs to a module bright while somebody points at it.
fn highlight(node: usize) -> String {
    format!(".picture:has(#n{node}:hover,#n{node}:focus-visible) .n{node}{{opacity:1}}\n")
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

fn curve(curve: &Curve) -> Markup {
    let [(x, top), (_, y), (to_x, to_y), (_, bottom)] = curve.points;
    let way = if (x - to_x).abs() < 0.5 {
        format!("V{bottom:.0}")
    } else {
        let middle = (y + to_y) / 2.0;
        let curve = format!("C{x:.1} {middle:.1} {to_x:.1} {middle:.1} {to_x:.1} {to_y:.0}");
        format!("V{y:.0}{curve}V{bottom:.0}")
    };
    html! { path class=(classes("line", curve.in_cycle, &curve.nodes)) d=(format!("M{x:.1} {top:.0}{way}")) {} }
}

fn head(head: &ArrowHead) -> Markup {
    let (x, y) = head.tip;
    let back = if head.line.upwards { HEAD } else { -HEAD };
    html! { path class=(classes("head", head.line.in_cycle, &head.nodes)) d=(format!("M{x:.1} {y:.0}l-4 {back}h8z")) {} }
}

fn frame(frame: &Framed) -> Markup {
    let is_knot = frame.kind == GroupReason::Knot;
    html! {
        rect.frame.knot[is_knot] x=(tenths(frame.left)) y=(frame.top.round())
            width=(frame.width.round()) height=(frame.height.round()) rx="10" {}
        @if is_knot {
            text.knot-name x=(tenths(frame.left + frame.width / 2.0)) y=((frame.top + 17.0).round()) {
                "these " (frame.boxes) " depend on each other"
            }
        }
    }
}

fn module(placed: &Placed, node: &Node, arrows: &[Arrow]) -> Markup {
    let mut own = arrows
        .iter()
        .filter(|it| [it.from, it.to].contains(&placed.node));
    let near = Vec::from_iter(own.clone().flat_map(|it| [it.from, it.to]));
    let kind = node.joined.map_or("module", |_| "module joined");
    let middle = tenths(placed.left + placed.width / 2.0);
    let above = &placed.label.above;
    let baseline = if above.is_empty() { 24.5 } else { 30.0 };
    let printable = |text: &str| text.replace(char::is_control, "");
    html! {
        a class=(classes(kind, own.any(|it| it.in_cycle), &near)) id={ "n" (placed.node) } href=(node.link) {
            title { (printable(&node.name)) }
            rect x=(tenths(placed.left)) y=(placed.top.round()) width=(placed.width.round()) height=(BOX_HEIGHT) rx="6" {}
            @if !above.is_empty() {
                text.above font-size=(SMALL) x=(middle) y=((placed.top + 14.0).round()) { (printable(above)) }
            }
            text font-size=(LARGE) x=(middle) y=(tenths(placed.top + baseline)) { (printable(&placed.label.name)) }
        }
    }
}

fn tenths(number: f64) -> String {
    format!("{number:.1}")
}
