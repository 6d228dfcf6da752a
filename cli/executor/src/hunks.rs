//! A change cut into hunks, and the edit that is left when a person declines some of them.

use aiex_tool_calls::EditFiles;
use aiex_tool_calls::content_hash;
use aiex_tools::{FileChange, ToolCall};
use serde::{Deserialize, Serialize};
use serde_json::json;
use similar::{ChangeTag, DiffableStr as _, TextDiff};
use std::ops::Range;

const CONTEXT_LINES: usize = 3;
/// Above this many lines in both texts, one hunk replaces all. No time limit: hunks are named by their numbers, so two
/// runs must find the same.
const COMPARED_LINES_MAX: usize = 20_000;
/// What the outcome of a partial edit says.
pub const DECLINED: &str = "The person declined these parts of the change; do not make them again:";

/// Neighbouring changed lines of one file, with their context.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiffHunk {
    pub path: String,
    /// "new file", "deleted" or nothing.
    pub label: &'static str,
    /// The old lines that it replaces, from 0.
    pub old: Range<usize>,
    /// Each with its line end.
    pub lines: Vec<(ChangeTag, String)>,
}

/// What runs in place of a call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartialEdit {
    /// Of `edit_files`.
    arguments: String,
    /// The places that stay as they were.
    declined: Vec<String>,
}

/// The hunks of all files, in order.
pub fn hunks(changes: &[FileChange]) -> Vec<DiffHunk> {
    changes.iter().flat_map(of_file).collect()
}

fn of_file(change: &FileChange) -> Vec<DiffHunk> {
    let label = match (&change.before, &change.after) {
        (None, _) => "new file",
        (_, None) => "deleted",
        _ => "",
    };
    let hunk = |old, lines| DiffHunk {
        path: change.path.clone(),
        label,
        old,
        lines,
    };
    let [before, after] =
        [&change.before, &change.after].map(|text| text.as_deref().unwrap_or_default());
    let [old, new] = [before, after].map(str::tokenize_lines);
    if !label.is_empty() || old.len() + new.len() > COMPARED_LINES_MAX {
        let removed = old
            .iter()
            .map(|line| (ChangeTag::Delete, (*line).to_owned()));
        let added = new
            .iter()
            .map(|line| (ChangeTag::Insert, (*line).to_owned()));
        return vec![hunk(0..old.len(), removed.chain(added).collect())];
    }
    let diff = TextDiff::from_lines(before, after);
    diff.grouped_ops(CONTEXT_LINES)
        .iter()
        .map(|group| {
            let lines: Vec<_> = group.iter().flat_map(|op| diff.iter_changes(op)).collect();
            let mut old = lines.iter().filter_map(|line| line.old_index());
            let range = old
                .next()
                .map_or(0..0, |first| first..first + 1 + old.count());
            hunk(
                range,
                lines
                    .iter()
                    .map(|line| (line.tag(), line.value().to_owned()))
                    .collect(),
            )
        })
        .collect()
}

impl PartialEdit {
    /// The edit with only the hunks of these numbers, counted from 1; `None` when that is none of them.
    pub fn of(changes: &[FileChange], accepted: &[usize]) -> Option<Self> {
        let (taken, declined): (Vec<_>, Vec<_>) = (1..)
            .zip(hunks(changes))
            .partition(|(number, _)| accepted.contains(number));
        let files: Vec<_> = changes.iter().filter_map(|change| {
            let mut own = taken.iter().rev().filter(|(_, hunk)| hunk.path == change.path).peekable();
            own.peek()?;
            let mut lines = change.before.as_deref().unwrap_or_default().tokenize_lines();
            for (_, hunk) in own {
                let kept = hunk.lines.iter().filter(|(tag, _)| *tag != ChangeTag::Delete);
                lines.splice(hunk.old.clone(), kept.map(|(_, line)| line.as_str()));
            }
            Some(json!({
                "path": change.path, "expected_hash": change.before.as_deref().map(content_hash),
                "content": change.after.as_ref().map(|_| lines.concat()), "delete": change.after.is_none(),
            }))
        }).collect();
        let place = |(_, hunk): &(usize, DiffHunk)| {
            format!("{} from line {}", hunk.path, hunk.old.start + 1)
        };
        (!files.is_empty()).then(|| Self {
            arguments: json!({"files": files}).to_string(),
            declined: declined.iter().map(place).collect(),
        })
    }

    pub fn call(&self, call_id: String) -> ToolCall {
        ToolCall {
            call_id,
            name: EditFiles::NAME.to_owned(),
            arguments: self.arguments.clone(),
        }
    }

    /// What is left of the changes that it was made from.
    pub(crate) fn of_changes(&self, changes: Vec<FileChange>) -> Vec<FileChange> {
        let arguments: serde_json::Value =
            serde_json::from_str(&self.arguments).unwrap_or_default();
        let kept = changes.into_iter().filter_map(|change| {
            let mut files = arguments["files"].as_array()?.iter();
            let after = files.find(|file| file["path"] == change.path)?["content"].as_str();
            Some(FileChange {
                after: after.map(str::to_owned),
                ..change
            })
        });
        kept.collect()
    }

    /// The places that were declined, in words.
    pub fn declined(&self) -> String {
        self.declined.join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_choice_of_hunks_gives_exactly_those() {
        let gap = "1\r\n2\r\n3\r\n4\r\n5\r\n6\r\n7\r\n";
        let text = |taken: &[usize]| {
            let parts = [["", "top\r\n"], ["gone\r\n", ""], ["end", "other\r\nend!"]];
            let chosen: Vec<_> = (1..)
                .zip(parts)
                .map(|(number, part)| part[usize::from(taken.contains(&number))])
                .collect();
            chosen.join(gap)
        };
        let changes = [FileChange {
            path: "a".into(),
            before: Some(text(&[])),
            after: Some(text(&[1, 2, 3])),
        }];
        for taken in [&[1][..], &[2], &[3], &[1, 2], &[1, 3], &[2, 3], &[1, 2, 3]] {
            let edit = PartialEdit::of(&changes, taken).unwrap();
            let arguments: serde_json::Value = serde_json::from_str(&edit.arguments).unwrap();
            assert_eq!(arguments["files"][0]["content"], text(taken));
            assert_eq!(edit.declined.len(), 3 - taken.len());
        }
        assert_eq!(PartialEdit::of(&changes, &[0, 4]), None);
    }
}
