//! Fewer arrows without saying less: knots, arrows that tell nothing new, modules that are connected alike.

use super::Arrow;
use super::cycles::{closing, parts};
use super::nodes::{GroupReason, Items};
use std::collections::BTreeMap;

/// Arrows among modules that lead to each other; with more of them they are a knot.
const KNOT_ARROWS: usize = 40;
/// With more arrows, those are left out that tell nothing new.
const ARROWS_MAX: usize = 60;
/// So many modules that are connected with the same others share a frame.
const ALIKE_MIN: usize = 3;

impl Items {
    /// Makes a picture of many arrows readable. Returns also how many of them were left out.
    pub(super) fn simpler(self) -> (Self, usize) {
        let mut items = self.knots();
        let upwards = closing(items.items.len(), &items.arrows);
        for (arrow, upwards) in items.arrows.iter_mut().zip(upwards) {
            arrow.upwards = upwards;
        }
        let mut left_out = 0;
        if items.arrows.len() > ARROWS_MAX {
            let keep = telling(items.items.len(), &items.arrows);
            left_out = keep.iter().filter(|keep| !**keep).count();
            items.retain_arrows(&keep);
        }
        (items.alike(), left_out)
    }

    /// Frames around modules that cycles tie together so much that their arrows would hide everything.
    fn knots(self) -> Self {
        let in_cycle: Vec<Arrow> = self
            .arrows
            .iter()
            .filter(|it| it.in_cycle)
            .copied()
            .collect();
        let part = parts(self.items.len(), &in_cycle);
        let mut inner = vec![0; self.items.len()];
        for arrow in in_cycle.iter().filter(|it| part[it.from] == part[it.to]) {
            inner[part[arrow.from]] += 1;
        }
        let marks = part
            .iter()
            .map(|part| (inner[*part] > KNOT_ARROWS).then_some(*part));
        let marks: Vec<Option<usize>> = marks.collect();
        self.framed(&marks, GroupReason::Knot)
    }

    /// Frames around modules that are connected with the same others.
    fn alike(self) -> Self {
        let mut near = vec![Vec::new(); self.items.len()];
        for arrow in &self.arrows {
            near[arrow.from].push((true, arrow.to, arrow.upwards));
            near[arrow.to].push((false, arrow.from, arrow.upwards));
        }
        let cyclic = self.arrows.iter().filter(|it| it.in_cycle);
        for end in cyclic.flat_map(|arrow| [arrow.from, arrow.to]) {
            near[end].clear();
        }
        let mut groups: BTreeMap<&[(bool, usize, bool)], Vec<usize>> = BTreeMap::new();
        for (item, near) in near.iter_mut().enumerate() {
            near.sort_unstable();
            if !near.is_empty() && self.items[item].frame.is_none() {
                groups.entry(near).or_default().push(item);
            }
        }
        let mut marks = vec![None; self.items.len()];
        let groups = groups.values().filter(|group| group.len() >= ALIKE_MIN);
        for (number, group) in groups.enumerate() {
            group.iter().for_each(|item| marks[*item] = Some(number));
        }
        self.framed(&marks, GroupReason::Alike)
    }
}

/// Tells which arrows are needed so that everything still leads to all that it led to.
///
/// What closes a cycle stays, and an arrow in a cycle goes only if the longer way is in one too.
fn telling(count: usize, arrows: &[Arrow]) -> Vec<bool> {
    let downwards = |in_cycle: bool| {
        let mut next = vec![Vec::new(); count];
        for arrow in arrows
            .iter()
            .filter(|it| !it.upwards && (it.in_cycle || !in_cycle))
        {
            next[arrow.from].push(arrow.to);
        }
        next
    };
    let ways = [downwards(false), downwards(true)];
    let reached = ways.each_ref().map(|next| reached(next));
    let tells = |arrow: &Arrow| {
        let kind = usize::from(arrow.in_cycle);
        let mut first = ways[kind][arrow.from].iter();
        arrow.upwards || !first.any(|next| *next != arrow.to && reached[kind][*next][arrow.to])
    };
    arrows.iter().map(tells).collect()
}

/// For each item, those that it leads to.
fn reached(next: &[Vec<usize>]) -> Vec<Vec<bool>> {
    let from = |start: usize| {
        let mut seen = vec![false; next.len()];
        let mut open = next[start].clone();
        while let Some(node) = open.pop() {
            if !std::mem::replace(&mut seen[node], true) {
                open.extend(&next[node]);
            }
        }
        seen
    };
    (0..next.len()).map(from).collect()
}
