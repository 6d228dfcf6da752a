//! Which calls of a reply may be carried out together, with the same result as one by one.

use std::collections::BTreeSet;

use crate::{
    Effect, FileRequest, NewText, ReadOutput, RunSubtask, Tool, definition::normal, edit::Change,
    effect_of,
};

/// The events of one group fit into one append.
const GROUP_CALLS_MAX: usize = 100;

/// So many calls from the first on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallGroup {
    /// Reads, or any one call.
    SideBySide(usize),
    /// Two or more, to be one change.
    Edits(usize),
}

/// Takes the names and arguments of the calls that are left of a reply.
pub fn leading_group<'c>(calls: impl Iterator<Item = (&'c str, &'c str)> + Clone) -> CallGroup {
    let calls = calls.take(GROUP_CALLS_MAX);
    let mut paths = BTreeSet::new();
    let edits = calls
        .clone()
        .map_while(|(name, arguments)| plain_edit(name, arguments))
        .take_while(|files| {
            // a whole text or a deletion is checked against the version that the session last wrote
            let is_partial = |file: &FileRequest| {
                matches!(
                    file.change,
                    Some(NewText::Change(Change::Replace(_) | Change::Hunks(_)))
                )
            };
            files
                .iter()
                .all(|file| paths.insert(normal(&file.path)) || is_partial(file))
        });
    match edits.count() {
        0 | 1 => CallGroup::SideBySide(
            calls
                .take_while(|(name, _)| only_reads(name))
                .count()
                .max(1),
        ),
        edits => CallGroup::Edits(edits),
    }
}

/// A subtask may write, and what follows a wait for a command expects its effects.
fn only_reads(name: &str) -> bool {
    effect_of(name) == Some(Effect::Read) && ![RunSubtask::NAME, ReadOutput::NAME].contains(&name)
}

fn plain_edit(name: &str, arguments: &str) -> Option<Vec<FileRequest>> {
    Tool::parse(name, arguments)
        .ok()
        .filter(Tool::is_plain_edit)?
        .into_file_requests()
        .ok()
}

impl Tool {
    /// True for an edit that can be a part of a larger one.
    pub(crate) fn is_plain_edit(&self) -> bool {
        let is_edit = match self {
            Self::EditFiles(edit) => edit.calls.is_empty(),
            other => matches!(other, Self::WriteFile(_) | Self::EditFile(_)),
        };
        is_edit && !self.terms().put_back && self.terms().claim.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::{CallGroup::*, *};

    #[test]
    fn only_neighbouring_reads_and_edits_are_grouped() {
        let read = ("read_file", r#"{"path":"a"}"#);
        let write = ("write_file", r#"{"path":"./a","content":"x"}"#);
        let edit = (
            "edit_file",
            r#"{"path":"a","edits":[{"old":"x","new":"y"}]}"#,
        );
        for (calls, group) in [
            ([read, read, edit, read], SideBySide(2)),
            ([edit, read, edit, edit], SideBySide(1)),
            ([("read_output", "{}"), read, read, read], SideBySide(1)),
            ([write, edit, edit, write], Edits(3)),
        ] {
            assert_eq!(leading_group(calls.into_iter()), group);
        }
    }
}
