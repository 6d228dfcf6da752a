//! What a take-back is going to change, and what it leaves.

use crate::authors::Author;
use crate::tree::PathChange;
use aiex_project_files::Head;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// Made by one of the `plan_` methods of [`crate::Checkpoints`], shown, and given to [`crate::Checkpoints::carry_out`].
#[derive(Debug, Clone, Default)]
pub struct Plan {
    /// In the order of their paths. `before` is what is there now.
    pub changes: Vec<Planned>,
    /// Work of the session, or what may be, that stays.
    pub left: Vec<Left>,
    pub head_moved: Option<HeadMoved>,
    pub(crate) reverts: Option<Reverts>,
}

/// One path that changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Planned {
    pub change: PathChange,
    /// Whose work goes. [`Author::Others`] also when only a part of it is theirs.
    pub takes_from: Author,
}

/// One path that stays.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Left {
    pub path: PathBuf,
    pub reason: Reason,
}

/// Why a path stays.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// Somebody changed it since, in a way that cannot be merged.
    ChangedSince,
    /// It changed while a step ran, and by whom is not known.
    AuthorUnknown,
    /// It was saved while a step ran, and not by that step.
    SavedMeanwhile,
    /// It may be the new name of a file that cannot get its old one back.
    MayBeRenamed,
    /// It is or holds something that checkpoints leave out.
    NotKept,
    /// As [`Self::ChangedSince`], of an ignored file such as a log. It does not hold up an undo.
    IgnoredChangedSince,
    /// A command overwrote or deleted it, and no copy was kept.
    Lost,
}

/// Git's `HEAD` when the first of the steps began, and now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct HeadMoved {
    pub from: Head,
    pub to: Head,
}

/// Says of a checkpoint that it is an undo or a rewind.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reverts {
    pub(crate) call_ids: Vec<String>,
    /// It takes a rewind back, so the work of these calls is there again.
    pub(crate) returns: bool,
}
