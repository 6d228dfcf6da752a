//! Rows of the picture: each module stands above those it needs, and no row is wider than the sheet.

/// Rounds in which modules move closer to what they are connected with.
const ROUNDS: usize = 8;

/// Gives each node its row, 0 at the top. `arrows` lead from users to used and have no cycle.
pub(super) fn rows(widths: &[f64], arrows: &[(usize, usize)], width_max: f64) -> Vec<usize> {
    let count = widths.len();
    let (mut users, mut used) = (vec![Vec::new(); count], vec![Vec::new(); count]);
    for &(from, to) in arrows {
        used[from].push(to);
        users[to].push(from);
    }
    let mut rows = from_below(widths, &users, &used, width_max);
    settle(&mut rows, widths, (&users, &used), width_max);
    let mut taken: Vec<usize> = rows.clone();
    taken.sort_unstable();
    taken.dedup();
    rows.iter()
        .map(|row| taken.partition_point(|other| other < row))
        .collect()
}

/// Fills rows from the bottom with nodes whose needs are all met below; those with the most above them first.
fn from_below(
    widths: &[f64],
    users: &[Vec<usize>],
    used: &[Vec<usize>],
    width_max: f64,
) -> Vec<usize> {
    let count = widths.len();
    let above = heights(users, used);
    let mut level = vec![usize::MAX; count];
    let mut open: Vec<usize> = (0..count).collect();
    open.sort_by_key(|node| (std::cmp::Reverse(above[*node]), *node));
    let mut current = 0;
    while !open.is_empty() {
        let mut width = 0.0;
        let mut taken = Vec::new();
        for &node in &open {
            let ready = used[node].iter().all(|below| level[*below] < current);
            if ready && (taken.is_empty() || width + widths[node] <= width_max) {
                width += widths[node];
                taken.push(node);
            }
        }
        // Only a cycle leaves nobody ready; then the first one goes, so that this ends.
        if taken.is_empty() {
            taken.extend(open.first());
        }
        for &node in &taken {
            level[node] = current;
        }
        open.retain(|node| !taken.contains(node));
        current += 1;
    }
    level.iter().map(|level| current - 1 - level).collect()
}

/// The longest way up from each node.
fn heights(users: &[Vec<usize>], used: &[Vec<usize>]) -> Vec<usize> {
    let mut missing: Vec<usize> = users.iter().map(Vec::len).collect();
    let mut height = vec![0; users.len()];
    let mut ready: Vec<usize> = (0..users.len())
        .filter(|node| missing[*node] == 0)
        .collect();
    while let Some(node) = ready.pop() {
        for &below in &used[node] {
            height[below] = height[below].max(height[node] + 1);
            missing[below] -= 1;
            if missing[below] == 0 {
                ready.push(below);
            }
        }
    }
    height
}

/// Moves nodes between their neighbours' rows to where their arrows are shortest, if there is room.
fn settle(
    rows: &mut [usize],
    widths: &[f64],
    (users, used): (&[Vec<usize>], &[Vec<usize>]),
    width_max: f64,
) {
    let last = rows.iter().copied().max().unwrap_or(0);
    let mut filled = vec![0.0; last + 1];
    for (row, width) in rows.iter().zip(widths) {
        filled[*row] += width;
    }
    for _ in 0..ROUNDS {
        for node in 0..rows.len() {
            let highest = users[node].iter().map(|it| rows[*it] + 1).max();
            let lowest = used[node]
                .iter()
                .map(|it| rows[*it].saturating_sub(1))
                .min();
            // All users together cost one line that grows, as they share it; each module used costs one of its own.
            let (from, to) = match (highest, lowest) {
                (Some(from), Some(to)) if used[node].len() > 1 => (to, from),
                (Some(from), Some(to)) => (from, to),
                (Some(from), None) => (from, rows[node]),
                (None, Some(to)) => (to, rows[node]),
                (None, None) => continue,
            };
            let fits = |row: &usize| *row == rows[node] || filled[*row] + widths[node] <= width_max;
            let towards: Vec<usize> = if from <= to {
                (from..=to).collect()
            } else {
                (to..=from).rev().collect()
            };
            if let Some(row) = towards.into_iter().find(fits) {
                filled[rows[node]] -= widths[node];
                filled[row] += widths[node];
                rows[node] = row;
            }
        }
    }
}
