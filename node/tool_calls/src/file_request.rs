//! What a call wants of one file, whichever tool it came by.

use crate::{
    Access, ByteRanges,
    definition::normal,
    edit::{Change, FileEditKind, parse_patch},
};

/// Most files of one call: the plan of a refactoring names every caller, and so does its undo.
pub const PLAN_FILES_MAX: usize = 20_000;

/// One file of a write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileRequest {
    pub path: String,
    /// `None` deletes.
    pub change: Option<NewText>,
    pub expected_hash: Option<String>,
    pub must_exist: bool,
    pub must_be_new: bool,
}

/// Where a new text comes from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NewText {
    Change(Change),
    /// From this file's text, or that of the file which moves here.
    Places {
        from: Option<String>,
        places: Vec<ByteRanges>,
    },
    /// One that was there before a change, by its hash.
    Kept(String),
}

/// Hashes a text the way every tool result names it: BLAKE3 in 64 hex digits.
pub fn content_hash(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex().to_string()
}

pub(crate) fn write_access(path: &str, deletes: bool) -> Access {
    if deletes {
        Access::Delete(normal(path))
    } else {
        Access::Write(normal(path))
    }
}

/// None for a patch that cannot be read: it changes nothing.
pub(crate) fn patch_accesses(patch: Option<&str>) -> impl Iterator<Item = Access> {
    let edits = patch.and_then(|patch| parse_patch(patch).ok());
    let edits = edits.into_iter().flatten();
    edits.map(|edit| write_access(&edit.path, matches!(edit.kind, FileEditKind::Delete)))
}
