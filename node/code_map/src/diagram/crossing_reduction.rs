//! The order within rows: lines should cross as seldom as possible.

/// Times that all rows are put in order, down and up.
const ROUNDS: usize = 24;

/// Puts the spots of each row in a better order. `links` lead from a row to the next one.
pub(super) fn improve(rows: &mut Vec<Vec<usize>>, links: &[(usize, usize)]) {
    let spots = rows.iter().map(Vec::len).sum();
    let (mut above, mut below) = (vec![Vec::new(); spots], vec![Vec::new(); spots]);
    for &(upper, lower) in links {
        below[upper].push(lower);
        above[lower].push(upper);
    }
    let mut best = (crossings(rows, &below), rows.clone());
    for round in 0..ROUNDS {
        if best.0 == 0 {
            break;
        }
        let downwards = round % 2 == 0;
        let side = if downwards { &above } else { &below };
        for step in 1..rows.len() {
            let row = if downwards {
                step
            } else {
                rows.len() - 1 - step
            };
            let fixed = if downwards { row - 1 } else { row + 1 };
            let place = places(&rows[fixed], spots);
            by_neighbours(&mut rows[row], side, &place);
            exchange(&mut rows[row], side, &place);
        }
        let now = crossings(rows, &below);
        if now < best.0 {
            best = (now, rows.clone());
        }
    }
    *rows = best.1;
}

/// Where each spot of a row stands; what is elsewhere has the place 0.
fn places(row: &[usize], spots: usize) -> Vec<usize> {
    let mut place = vec![0; spots];
    for (at, spot) in row.iter().enumerate() {
        place[*spot] = at;
    }
    place
}

/// Sorts a row by the mean place of each spot's neighbours; spots without any stay where they are.
fn by_neighbours(row: &mut [usize], neighbours: &[Vec<usize>], place: &[usize]) {
    let mean = |spot: usize| {
        let near = &neighbours[spot];
        let sum: usize = near.iter().map(|it| place[*it]).sum();
        (!near.is_empty()).then(|| sum as f64 / near.len() as f64)
    };
    let mut moving: Vec<(f64, usize)> = row
        .iter()
        .filter_map(|it| Some((mean(*it)?, *it)))
        .collect();
    moving.sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut moving = moving.into_iter();
    for spot in row.iter_mut() {
        if !neighbours[*spot].is_empty()
            && let Some((_, next)) = moving.next()
        {
            *spot = next;
        }
    }
}

/// Exchanges neighbours in a row as long as that removes crossings.
fn exchange(row: &mut [usize], neighbours: &[Vec<usize>], place: &[usize]) {
    let crossed = |left: usize, right: usize| {
        let pairs = neighbours[left].iter().map(|a| {
            let before = neighbours[right].iter().filter(|b| place[**b] < place[*a]);
            before.count()
        });
        pairs.sum::<usize>()
    };
    for _ in 0..row.len() {
        let mut changed = false;
        for at in 1..row.len() {
            if crossed(row[at - 1], row[at]) > crossed(row[at], row[at - 1]) {
                row.swap(at - 1, at);
                changed = true;
            }
        }
        if !changed {
            break;
        }
    }
}

/// Counts the crossings between all rows.
fn crossings(rows: &[Vec<usize>], below: &[Vec<usize>]) -> usize {
    let pairs = rows.iter().zip(rows.iter().skip(1));
    let counts = pairs.map(|(upper, lower)| {
        let place = places(lower, below.len());
        let mut ended: Vec<usize> = Vec::new();
        let mut count = 0;
        for spot in upper {
            let mut ends: Vec<usize> = below[*spot].iter().map(|it| place[*it]).collect();
            ends.sort_unstable();
            for end in &ends {
                count += ended.len() - ended.partition_point(|other| other <= end);
            }
            for end in ends {
                ended.insert(ended.partition_point(|other| *other <= end), end);
            }
        }
        count
    });
    counts.sum()
}
