//! Putting the files of an earlier turn back: one all-or-nothing call of the executor.

use aiex_session::{Event, FileChanges, Recorded, TurnNumber, UndoStep, undo_plan};
use aiex_tool_calls::EditFiles;
use serde_json::{Value, json};

/// Bytes of old texts that are written out; above that the executor, which kept them, is told their hashes. The log does
/// not take more than [`aiex_session::APPEND_BYTES_MAX`] at once.
const WRITTEN_OUT_BYTES_MAX: usize = 512 << 10;

/// What an undo comes to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum UndoPlan {
    Call { name: String, arguments: String },
    Impossible { message: String, hint: String },
}

/// True when the last events of a session hold all of the turn that [`plan`] means.
pub(crate) fn has_turn(events: &[Recorded], wanted: TurnNumber) -> bool {
    let first = events.iter().find_map(|recorded| match recorded.event {
        Event::TurnStarted { turn, .. } => Some(turn),
        _ => None,
    });
    let wanted = match wanted {
        0 => FileChanges::without_diffs(events).last_undoable(),
        named => Some(named),
    };
    first
        .zip(wanted)
        .is_some_and(|(first, wanted)| first <= wanted)
}

/// Plans the undo of turn `wanted`; 0 means the last turn that changed files and was not undone.
pub(crate) fn plan(events: &[Recorded], wanted: TurnNumber) -> UndoPlan {
    match undo_plan(&FileChanges::without_diffs(events), wanted) {
        Ok(steps) => {
            let bytes: usize = steps
                .iter()
                .filter_map(|step| step.restore.as_ref())
                .map(String::len)
                .sum();
            let by_hash = bytes > WRITTEN_OUT_BYTES_MAX;
            let files: Vec<Value> = steps.iter().map(|step| file_edit(step, by_hash)).collect();
            UndoPlan::Call {
                name: EditFiles::NAME.to_owned(),
                arguments: json!({ "files": files, "verify": false }).to_string(),
            }
        }
        Err(error) => UndoPlan::Impossible {
            message: error.to_string(),
            hint: "`aiex show session` lists the turns and their changes".to_owned(),
        },
    }
}

/// The executor refuses when the file no longer holds what the turn left there.
fn file_edit(step: &UndoStep, by_hash: bool) -> Value {
    let hash = |text: &String| blake3::hash(text.as_bytes()).to_hex().to_string();
    let expected_hash = step.expected.as_ref().map(hash);
    let mut edit = match &step.restore {
        Some(content) if by_hash => json!({ "path": step.path, "content_hash": hash(content) }),
        Some(content) => json!({ "path": step.path, "content": content }),
        None => json!({ "path": step.path, "delete": true }),
    };
    if let (Some(hash), Some(object)) = (expected_hash, edit.as_object_mut()) {
        object.insert("expected_hash".to_owned(), Value::String(hash));
    }
    edit
}

#[cfg(test)]
mod tests;
