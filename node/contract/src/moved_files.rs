//! Finds the files that were moved, as Git does: a deleted and a new one that share half of their bytes.

use crate::FileChange;
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

const SHARED_PERCENT_MIN: usize = 50;
/// Of more pairs, only those with the same file name are compared.
const PAIRS_MAX: usize = 10_000;

/// Joins the two changes of each move. The keys are the paths before.
pub fn pair_moves(changes: Vec<FileChange<String>>) -> BTreeMap<String, FileChange<String>> {
    let moves = likely_moves(&changes);
    let mut files = BTreeMap::from_iter(changes.into_iter().map(|it| (it.path.clone(), it)));
    for (_, from, to) in moves {
        if files.get(&from).is_some_and(|it| it.after.is_none())
            && let Some(new) = files.remove(&to)
        {
            files
                .entry(from)
                .and_modify(|it| (it.path, it.after) = (new.path, new.after));
        }
    }
    files
}

/// The most similar first.
fn likely_moves(changes: &[FileChange<String>]) -> Vec<(Reverse<usize>, String, String)> {
    let deleted = changes.iter().filter(|it| it.after.is_none());
    let deleted = Vec::from_iter(
        deleted.filter_map(|it| Some((&it.path, bytes_by_line(it.before.as_ref()?)))),
    );
    let new = changes
        .iter()
        .filter(|it| it.before.is_none() && !deleted.is_empty());
    let new =
        Vec::from_iter(new.filter_map(|it| Some((&it.path, bytes_by_line(it.after.as_ref()?)))));
    let are_few = deleted.len() * new.len() <= PAIRS_MAX;
    let pairs = deleted
        .iter()
        .flat_map(|from| new.iter().map(move |to| (from, to)));
    let pairs =
        pairs.filter(|(from, to)| are_few || from.0.rsplit('/').next() == to.0.rsplit('/').next());
    let mut moves = Vec::from_iter(
        pairs
            .take(PAIRS_MAX)
            .filter_map(|((from, old), (to, new))| {
                let shared: usize = old
                    .iter()
                    .filter_map(|(line, bytes)| Some(bytes.min(new.get(line)?)))
                    .sum();
                let percent = (shared * 100)
                    .checked_div(usize::max(old.values().sum(), new.values().sum()))?;
                (percent >= SHARED_PERCENT_MIN)
                    .then(|| (Reverse(percent), (*from).clone(), (*to).clone()))
            }),
    );
    moves.sort();
    moves
}

fn bytes_by_line(text: &str) -> HashMap<&str, usize> {
    let mut lines = HashMap::new();
    for line in text.split_inclusive('\n') {
        *lines.entry(line).or_default() += line.len();
    }
    lines
}
