//! Line diffs by Myers' algorithm, printed as unified diffs that `patch` accepts.

use similar::{ChangeTag, DiffOp, TextDiff};
use std::ops::Range;
use std::time::Duration;

/// Lines shown around a change.
const CONTEXT_LINES: usize = 3;
/// Time for the shortest diff; of texts with thousands of changed lines a longer one will do.
const SHORTEST_LIMIT: Duration = Duration::from_secs(1);

/// A diff between two versions of one file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LineDiff {
    /// Empty when nothing differs.
    pub unified: String,
    pub lines_added: u32,
    pub lines_removed: u32,
}

impl LineDiff {
    /// Lines added and lines removed.
    pub(crate) fn counts(&self) -> (u32, u32) {
        (self.lines_added, self.lines_removed)
    }
}

/// Compares two versions line by line; `None` is a file that does not exist.
pub fn line_diff(path: &str, before: Option<&str>, after: Option<&str>) -> LineDiff {
    let [old, new] =
        [before, after].map(|it| Vec::from_iter(it.unwrap_or_default().split_inclusive('\n')));
    let compared = TextDiff::configure()
        .timeout(SHORTEST_LIMIT)
        .diff_slices(&old, &new);
    let mut diff = LineDiff {
        unified: String::new(),
        lines_added: 0,
        lines_removed: 0,
    };
    if before != after {
        let name = |side, text: Option<&str>| {
            text.map_or("/dev/null".to_owned(), |_| format!("{side}/{path}"))
        };
        diff.unified = format!("--- {}\n+++ {}\n", name("a", before), name("b", after));
    }
    for group in compared.grouped_ops(CONTEXT_LINES) {
        let [from, to] =
            [DiffOp::old_range, DiffOp::new_range].map(|side| span(group.iter().map(side)));
        diff.unified.push_str(&format!("@@ -{from} +{to} @@\n"));
        for change in group.iter().flat_map(|it| compared.iter_changes(it)) {
            diff.lines_added += u32::from(change.tag() == ChangeTag::Insert);
            diff.lines_removed += u32::from(change.tag() == ChangeTag::Delete);
            diff.unified
                .push_str(&format!("{}{}", change.tag(), change.value()));
            if !change.value().ends_with('\n') {
                diff.unified.push_str("\n\\ No newline at end of file\n");
            }
        }
    }
    diff
}

/// `start,length` with lines counted from 1; an empty side names the line before it.
fn span(parts: impl Iterator<Item = Range<usize>> + Clone) -> String {
    let start = parts.clone().map(|it| it.start).min().unwrap_or_default();
    let length: usize = parts.map(|it| it.len()).sum();
    format!("{},{length}", start + usize::from(length > 0))
}

#[cfg(test)]
mod tests;
