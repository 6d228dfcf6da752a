//! Pictures of made-up projects: everything readable, nothing on top of another, arrows where they belong.

use super::canvas::Sheet;
use super::collapse_namespaces::{OTHERS, between, groups};
use super::cycles::{closing, named, parts};
use super::nodes::Placed;
use super::*;

/// Made-up projects of each test; a failure names its seed.
const SEEDS: u64 = 60;

/// Nodes and arrows from `A>B C>A`; the names in order.
fn graph(text: &str) -> (Vec<Node>, Vec<Arrow>) {
    let ends: Vec<(&str, &str)> = text
        .split(' ')
        .filter_map(|it| it.split_once('>'))
        .collect();
    let mut names: Vec<&str> = ends.iter().flat_map(|(from, to)| [*from, *to]).collect();
    names.sort_unstable();
    names.dedup();
    let place = |name: &str| names.binary_search(&name).expect("a name");
    let arrows = ends.iter().map(|(from, to)| (place(from), place(to)));
    (
        names.iter().map(|name| node(name)).collect(),
        marked(names.len(), arrows),
    )
}

fn node(name: &str) -> Node {
    Node {
        name: name.to_owned(),
        joined: None,
        link: "#m0".to_owned(),
    }
}

fn marked(count: usize, ends: impl Iterator<Item = (usize, usize)>) -> Vec<Arrow> {
    let arrow = |(from, to)| Arrow {
        from,
        to,
        lines: 1,
        ..Arrow::default()
    };
    let mut arrows: Vec<Arrow> = ends.map(arrow).collect();
    let part = parts(count, &arrows);
    for arrow in &mut arrows {
        arrow.in_cycle = part[arrow.from] == part[arrow.to];
    }
    arrows
}

/// A project that a seed stands for: few or many modules, thin or dense, with or without cycles.
fn random(seed: u64) -> (Vec<Node>, Vec<Arrow>) {
    let mut state = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let mut next = |below: usize| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        (state >> 11) as usize % below.max(1)
    };
    let count = 2 + next(70);
    let names = (0..count).map(|number| match next(4) {
        0 => format!("M{number}"),
        1 => format!("Shop.{}{number}", "Long".repeat(next(12))),
        _ => format!("Shop.Cart.Item{number}"),
    });
    let nodes: Vec<Node> = names.map(|name| node(&name)).collect();
    let with_cycles = next(2) == 0;
    let wanted = next(count * 3);
    let ends = (0..wanted).map(|_| (next(count), next(count)));
    let ends = ends.map(|(a, b)| {
        if with_cycles {
            (a, b)
        } else {
            (a.min(b), a.max(b))
        }
    });
    let mut ends: Vec<(usize, usize)> = ends.filter(|(from, to)| from != to).collect();
    ends.sort_unstable();
    ends.dedup();
    (nodes, marked(count, ends.into_iter()))
}

/// How far a point is inside a box; negative outside.
fn depth(placed: &Placed, (x, y): (f64, f64)) -> f64 {
    let sides = [
        x - placed.left,
        placed.left + placed.width - x,
        y - placed.top,
        placed.top + nodes::BOX_HEIGHT - y,
    ];
    sides.into_iter().fold(f64::INFINITY, f64::min)
}

#[test]
fn boxes_never_overlap_and_lines_never_cross_them() {
    for seed in 0..SEEDS {
        let (nodes, arrows) = random(seed);
        let sheet = Sheet::new(&nodes, &arrows);
        for (number, one) in sheet.boxes.iter().enumerate() {
            assert!(
                one.left >= -0.01 && one.left + one.width <= sheet.width + 0.01,
                "seed {seed}: {one:?}"
            );
            for other in &sheet.boxes[number + 1..] {
                let beside =
                    one.left + one.width <= other.left || other.left + other.width <= one.left;
                let above = (one.top - other.top).abs() >= nodes::BOX_HEIGHT;
                assert!(beside || above, "seed {seed}: {one:?} and {other:?}");
            }
        }
        for curve in &sheet.curves {
            let [start, a, b, end] = curve.points;
            let bend = (0..=20).map(|step| {
                let t = f64::from(step) / 20.0;
                let eased = |from: f64, to: f64| from + (to - from) * t * t * (3.0 - 2.0 * t);
                // The curve's control points stand half-way down.
                (
                    eased(a.0, b.0),
                    a.1 + (b.1 - a.1) * (1.5 * t - 1.5 * t * t + t * t * t),
                )
            });
            for point in bend.chain([start, end]) {
                let hit = sheet.boxes.iter().find(|placed| depth(placed, point) > 1.0);
                assert!(
                    hit.is_none(),
                    "seed {seed}: {point:?} of {curve:?} in {hit:?}"
                );
            }
        }
    }
}

#[test]
fn every_connected_module_is_drawn_once() {
    for seed in 0..SEEDS {
        let (nodes, arrows) = random(seed);
        let sheet = Sheet::new(&nodes, &arrows);
        let mut drawn: Vec<usize> = sheet.boxes.iter().map(|placed| placed.node).collect();
        drawn.sort_unstable();
        let mut connected: Vec<usize> = arrows.iter().flat_map(|it| [it.from, it.to]).collect();
        connected.sort_unstable();
        connected.dedup();
        assert_eq!(drawn, connected, "seed {seed}");
    }
}

#[test]
fn a_module_stands_above_those_it_needs() {
    let (nodes, arrows) = graph("Web>Cart Web>Repo Cart>Price Cart>Repo Price>Money");
    let sheet = Sheet::new(&nodes, &arrows);
    let top = |name: &str| {
        let placed = sheet.boxes.iter().find(|it| nodes[it.node].name == name);
        placed.expect("a box").top
    };
    for arrow in &arrows {
        let (from, to) = (&nodes[arrow.from].name, &nodes[arrow.to].name);
        assert!(top(from) < top(to), "{from} above {to}");
    }
    assert!(
        sheet
            .heads
            .iter()
            .all(|head| !head.line.upwards && !head.line.in_cycle)
    );
}

#[test]
fn arrows_in_cycles_are_marked_and_others_are_not() {
    let (nodes, arrows) = graph("Web>Cart Cart>Price Price>Cart Price>Money");
    let picture = Picture::new(&nodes, &arrows);
    assert!(picture.has_cycles);
    let svg = picture.svg("t", "d");
    assert_eq!(svg.matches("class=\"head cycle").count(), 2, "{svg}");
    assert_eq!(svg.matches("class=\"head n").count(), 2, "{svg}");
    assert_eq!(
        svg,
        Picture::new(&nodes, &arrows).svg("t", "d"),
        "the same each time"
    );
}

#[test]
fn without_the_closing_arrows_no_cycle_is_left() {
    for seed in 0..SEEDS {
        let (nodes, arrows) = random(seed);
        let closes = closing(nodes.len(), &arrows);
        let open = arrows.iter().zip(&closes).filter(|(_, closes)| !**closes);
        let open: Vec<Arrow> = open.map(|(arrow, _)| *arrow).collect();
        let part = parts(nodes.len(), &open);
        assert!(
            open.iter().all(|it| part[it.from] != part[it.to]),
            "seed {seed}"
        );
        let cycles = named(nodes.len(), &arrows);
        assert_eq!(cycles.is_empty(), !closes.contains(&true), "seed {seed}");
        for cycle in cycles {
            for (from, to) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
                let exists = arrows.iter().any(|it| (it.from, it.to) == (*from, *to));
                assert!(exists, "seed {seed}: {cycle:?}");
            }
        }
    }
}

#[test]
fn the_arrow_of_fewest_lines_closes_the_cycle() {
    let (_, mut arrows) = graph("A>B B>A");
    arrows[0].lines = 9;
    assert_eq!(closing(2, &arrows), [false, true]);
    arrows[1].lines = 99;
    assert_eq!(closing(2, &arrows), [true, false]);
}

#[test]
fn many_modules_are_joined_by_namespace() {
    let names = [
        "Shop",
        "Shop.Cart",
        "Shop.Cart.Item",
        "Shop.Cart.Price",
        "Shop.User",
        "Web",
        "Web.Page",
    ];
    let joined = |max| {
        let groups = groups(&names, &[], max);
        let names = groups
            .iter()
            .map(|it| format!("{}×{}", it.name, it.members.len()));
        names.collect::<Vec<_>>().join(" ")
    };
    assert_eq!(
        joined(7),
        "Shop×1 Shop.Cart×1 Shop.Cart.Item×1 Shop.Cart.Price×1 Shop.User×1 Web×1 Web.Page×1"
    );
    assert_eq!(
        joined(5),
        "Shop×1 Shop.Cart.*×3 Shop.User×1 Web×1 Web.Page×1"
    );
    assert_eq!(joined(3), "Shop.*×5 Web×1 Web.Page×1");
    assert_eq!(joined(2), "Shop.*×5 Web.*×2");
}

#[test]
fn names_without_namespaces_have_a_limit_too() {
    let names: Vec<String> = (0..300).map(|number| format!("M{number:03}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let arrows = marked(300, [(298, 299)].into_iter());
    let groups = groups(&names, &arrows, 60);
    assert_eq!(groups.len(), 100);
    let kept = |name| groups.iter().any(|group| group.name == name);
    assert!(kept("M298") && kept("M299") && kept(OTHERS));
    assert_eq!(
        groups
            .iter()
            .map(|group| group.members.len())
            .sum::<usize>(),
        300
    );
}

#[test]
fn joined_modules_keep_their_arrows_and_marks() {
    let names = ["A.X", "A.Y", "B"];
    let arrows = marked(3, [(0, 1), (0, 2), (1, 2), (2, 1)].into_iter());
    let groups = groups(&names, &arrows, 2);
    let between = between(&groups, &arrows);
    let shown = between
        .iter()
        .map(|it| (it.from, it.to, it.lines, it.in_cycle));
    assert_eq!(
        shown.collect::<Vec<_>>(),
        [(0, 1, 2, true), (1, 0, 1, true)]
    );
}

#[test]
fn names_are_text_and_long_ones_keep_both_ends() {
    let (mut nodes, arrows) = graph("A>B");
    nodes[0].name = "Odd.<b>&\"x\"".to_owned();
    nodes[1].name = format!("Shop.{}End", "Very".repeat(20));
    let svg = Picture::new(&nodes, &arrows).svg("a <title>", "d");
    assert!(svg.contains(">&lt;b&gt;&amp;&quot;x&quot;</text>"), "{svg}");
    assert!(
        svg.contains("a &lt;title&gt;") && !svg.contains("<b>"),
        "{svg}"
    );
    assert!(
        svg.contains(">VeryVeryVeryVer…eryVeryVeryEnd</text>"),
        "{svg}"
    );
}

#[test]
fn knots_and_modules_that_are_alike_share_a_frame() {
    let mut knot: Vec<(usize, usize)> = Vec::new();
    for from in 0..8 {
        knot.extend((0..8).filter(|to| *to != from).map(|to| (from, to)));
    }
    knot.extend([(8, 0), (9, 0), (10, 0)]);
    let nodes: Vec<Node> = (0..11).map(|number| node(&format!("M{number}"))).collect();
    let arrows = marked(11, knot.into_iter());
    let picture = Picture::new(&nodes, &arrows);
    assert!(picture.has_knots && picture.has_frames);
    assert!(
        picture
            .svg("t", "d")
            .contains("these 8 depend on each other")
    );
    assert_eq!(
        picture.sheet.heads.len(),
        1,
        "one arrow between the two frames"
    );
}
