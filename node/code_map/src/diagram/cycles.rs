//! Cycles: which arrows lie in one, which close one, and how to name them.

use super::Arrow;
use std::collections::{BTreeSet, VecDeque};

/// Numbers the strongly connected parts: two modules have one number if each leads to the other.
pub fn parts(count: usize, arrows: &[Arrow]) -> Vec<usize> {
    let (ahead, back) = neighbours(count, arrows);
    let mut finished = Vec::new();
    let mut seen = vec![false; count];
    for start in 0..count {
        walk(start, &ahead, &mut seen, &mut |node| finished.push(node));
    }
    let mut part = vec![0; count];
    let mut seen = vec![false; count];
    for (number, start) in finished.into_iter().rev().enumerate() {
        walk(start, &back, &mut seen, &mut |node| part[node] = number);
    }
    part
}

/// Visits what can be reached and was not seen, each node after those behind it.
fn walk(start: usize, next: &[Vec<usize>], seen: &mut [bool], leave: &mut dyn FnMut(usize)) {
    if std::mem::replace(&mut seen[start], true) {
        return;
    }
    let mut open = vec![(start, 0)];
    while let Some((node, taken)) = open.last_mut() {
        match next[*node].get(*taken) {
            Some(&neighbour) => {
                *taken += 1;
                if !std::mem::replace(&mut seen[neighbour], true) {
                    open.push((neighbour, 0));
                }
            }
            None => {
                leave(*node);
                open.pop();
            }
        }
    }
}

/// For each node, where its arrows lead and where those that end in it come from.
fn neighbours(count: usize, arrows: &[Arrow]) -> (Vec<Vec<usize>>, Vec<Vec<usize>>) {
    let (mut ahead, mut back) = (vec![Vec::new(); count], vec![Vec::new(); count]);
    for arrow in arrows {
        ahead[arrow.from].push(arrow.to);
        back[arrow.to].push(arrow.from);
    }
    (ahead, back)
}

/// Finds arrows without which no cycle is left, those of few lines first: they are the easiest to remove.
///
/// Puts the modules of each part in a row, users first, as Eades, Lin and Smyth do; what points back closes a cycle.
pub fn closing(count: usize, arrows: &[Arrow]) -> Vec<bool> {
    let part = parts(count, arrows);
    let inside: Vec<&Arrow> = arrows
        .iter()
        .filter(|arrow| part[arrow.from] == part[arrow.to])
        .collect();
    let (mut leaving, mut arriving) = (vec![0_i64; count], vec![0_i64; count]);
    let mut touching = vec![Vec::new(); count];
    for arrow in &inside {
        leaving[arrow.from] += i64::from(arrow.lines);
        arriving[arrow.to] += i64::from(arrow.lines);
        touching[arrow.from].push(*arrow);
        touching[arrow.to].push(*arrow);
    }
    let ends = inside.iter().flat_map(|arrow| [arrow.from, arrow.to]);
    let mut open: BTreeSet<usize> = ends.collect();
    let (mut first, mut last) = (Vec::new(), Vec::new());
    while let Some(&any) = open.first() {
        let surplus = |node: usize| leaving[node] - arriving[node];
        let sink = open.iter().copied().find(|node| leaving[*node] == 0);
        let source = || open.iter().copied().find(|node| arriving[*node] == 0);
        let best = || {
            let better = |best, node| {
                if surplus(node) > surplus(best) {
                    node
                } else {
                    best
                }
            };
            open.iter().copied().fold(any, better)
        };
        let taken = sink.or_else(source).unwrap_or_else(best);
        open.remove(&taken);
        if sink.is_some() {
            last.push(taken);
        } else {
            first.push(taken);
        }
        for arrow in &touching[taken] {
            if open.contains(&arrow.from) || open.contains(&arrow.to) {
                leaving[arrow.from] -= i64::from(arrow.lines);
                arriving[arrow.to] -= i64::from(arrow.lines);
            }
        }
    }
    let mut place = vec![0; count];
    for (at, node) in first.into_iter().chain(last.into_iter().rev()).enumerate() {
        place[node] = at;
    }
    let closes =
        |arrow: &Arrow| part[arrow.from] == part[arrow.to] && place[arrow.from] > place[arrow.to];
    arrows.iter().map(closes).collect()
}

/// For each arrow that closes a cycle, the shortest cycle through it; it begins where that arrow ends. Short ones first.
pub fn named(count: usize, arrows: &[Arrow]) -> Vec<Vec<usize>> {
    let (ahead, _) = neighbours(count, arrows);
    let closing = closing(count, arrows);
    let closers = arrows.iter().zip(closing).filter(|(_, closes)| *closes);
    let mut cycles: Vec<Vec<usize>> = closers
        .filter_map(|(arrow, _)| shortest(&ahead, arrow.to, arrow.from))
        .collect();
    cycles.sort_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
    let mut known = BTreeSet::new();
    cycles.retain(|cycle| known.insert(cycle.iter().copied().collect::<BTreeSet<_>>()));
    cycles
}

fn shortest(ahead: &[Vec<usize>], from: usize, to: usize) -> Option<Vec<usize>> {
    let mut before = vec![None; ahead.len()];
    let mut queue = VecDeque::from([from]);
    while let Some(node) = queue.pop_front() {
        if node == to {
            let back =
                std::iter::successors(Some(to), |node| before[*node].filter(|_| *node != from));
            let mut path: Vec<usize> = back.collect();
            path.reverse();
            return Some(path);
        }
        for &next in &ahead[node] {
            if next != from && before[next].is_none() {
                before[next] = Some(node);
                queue.push_back(next);
            }
        }
    }
    None
}
