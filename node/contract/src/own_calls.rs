//! What the agent and the executor add to a turn's record by themselves.

/// The name under which an edit is recorded whose work is part of the `edit_files` call after it.
pub const JOINED_EDIT: &str = "joined_edit";
/// The term of an executor that takes neighbouring edits as one call.
pub const JOINED_EDITS_TERM: &str = "joined_edits";
/// Begins the line about one of them that failed.
pub const NOT_APPLIED: &str = "not applied: ";
/// The name of a call whose result tells the model something about its turn.
pub const NOTICE: &str = "notice";
/// Begins the progress line about a model call that will be repeated.
pub const RETRYING: &str = "retrying ";

/// True for a recorded call that did nothing which a person needs to see.
#[must_use]
pub fn is_bookkeeping(tool: &str) -> bool {
    [JOINED_EDIT, NOTICE].contains(&tool)
}
