//! How far from the left each spot stands: near what it is connected with, in the given order, nothing on top of another.

/// Times that all rows are placed, each between its neighbours.
const ROUNDS: usize = 120;

/// A line between two spots, and how much it should be straight.
pub(super) struct Pull {
    pub(super) upper: usize,
    pub(super) lower: usize,
    pub(super) weight: f64,
}

/// Returns the middle of each spot; the leftmost one begins at 0.
pub(super) fn place(rows: &[Vec<usize>], widths: &[f64], pulls: &[Pull]) -> Vec<f64> {
    let mut near = vec![Vec::new(); widths.len()];
    for pull in pulls {
        near[pull.upper].push((pull.lower, pull.weight));
        near[pull.lower].push((pull.upper, pull.weight));
    }
    let mut x = vec![0.0; widths.len()];
    for row in rows {
        let whole: f64 = row.iter().map(|spot| widths[*spot]).sum();
        let mut at = -whole / 2.0;
        for &spot in row {
            x[spot] = at + widths[spot] / 2.0;
            at += widths[spot];
        }
    }
    for round in 0..ROUNDS {
        for step in 0..rows.len() {
            let row = if round % 2 == 0 {
                step
            } else {
                rows.len() - 1 - step
            };
            apart(&rows[row], widths, &near, &mut x);
        }
    }
    let left = x.iter().zip(widths).map(|(x, width)| x - width / 2.0);
    let first = left.fold(f64::INFINITY, f64::min);
    x.iter().map(|x| x - first).collect()
}

/// Places one row: as near as possible to where each spot is pulled, and none closer than the widths allow.
///
/// Spots that would overlap become a block, which stands where it is pulled as a whole.
fn apart(row: &[usize], widths: &[f64], near: &[Vec<(usize, f64)>], x: &mut [f64]) {
    // Mean and weight of each block, and its spots; places are counted without the widths before them.
    let mut blocks: Vec<(f64, f64, usize)> = Vec::new();
    let mut before = 0.0;
    for &spot in row {
        let weight: f64 = near[spot].iter().map(|(_, weight)| weight).sum();
        let sum: f64 = near[spot]
            .iter()
            .map(|(other, weight)| x[*other] * weight)
            .sum();
        let (wanted, weight) = if weight > 0.0 {
            (sum / weight, weight)
        } else {
            (x[spot], 0.01)
        };
        let mut block = (wanted - before - widths[spot] / 2.0, weight, 1);
        while let Some(last) = blocks.pop_if(|last| last.0 >= block.0) {
            let weight = last.1 + block.1;
            block = (
                (last.0 * last.1 + block.0 * block.1) / weight,
                weight,
                last.2 + block.2,
            );
        }
        blocks.push(block);
        before += widths[spot];
    }
    let places = blocks
        .iter()
        .flat_map(|(mean, _, spots)| std::iter::repeat_n(*mean, *spots));
    let mut before = 0.0;
    for (&spot, place) in row.iter().zip(places) {
        x[spot] = place + before + widths[spot] / 2.0;
        before += widths[spot];
    }
}
