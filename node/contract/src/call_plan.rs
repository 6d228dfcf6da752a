//! What a question shows: what a call would do at the working tree, worked out there when the call's turn comes.

use crate::{ExtraAccess, Need};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The term of an executor that makes plans.
pub const PLANS_TERM: &str = "plans";
/// The term of an executor whose answers on its stream hold only for itself. It gives any other by `UpdateSession`.
pub const OWN_ANSWERS_TERM: &str = "own_answers";
/// The feature level from which plans are recorded.
pub const PLANS_LEVEL: u32 = 4;
/// Digits of a digest that people are shown and may give.
pub const PLAN_DIGITS: usize = 12;

/// Its digest is the BLAKE3 of its JSON as it was recorded; a yes names that.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallPlan {
    /// Names the executor's records: only they know whether the call was started.
    pub made_by: String,
    #[serde(flatten)]
    pub effect: PlannedEffect,
}

/// What would happen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum PlannedEffect {
    Change {
        files: Vec<PlannedChange>,
    },
    Command {
        argv: Vec<String>,
        env: BTreeMap<String, String>,
        /// It goes on running after the call.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        background: bool,
        /// A port of its sandbox that appears on this machine's loopback.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        port: Option<u16>,
        /// The sandbox lets it change nothing in the project and reach no service, so it needs no question.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        read_only: bool,
        #[serde(flatten)]
        access: ExtraAccess,
    },
    Commit(PlannedCommit),
    /// Its arguments say all that is known.
    Call {
        name: String,
        arguments: String,
        #[serde(flatten)]
        access: ExtraAccess,
    },
}

impl PlannedEffect {
    /// What goes beyond the sandbox; a change of files has nothing of the kind.
    #[must_use]
    pub const fn access(&self) -> Option<&ExtraAccess> {
        match self {
            Self::Change { .. } => None,
            Self::Command { access, .. }
            | Self::Call { access, .. }
            | Self::Commit(PlannedCommit { access, .. }) => Some(access),
        }
    }

    /// See [`Self::access`].
    #[must_use]
    pub fn needs(&self) -> &[Need] {
        self.access().map_or(&[], |it| &it.needs)
    }
}

/// A commit, a new branch, or both.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedCommit {
    /// Empty when `HEAD` is detached.
    pub branch: String,
    pub is_new_branch: bool,
    /// `None`: only the branch is made.
    pub message: Option<String>,
    /// `NAME <EMAIL>`.
    pub author: String,
    /// Git's ids of the parent, empty before the first commit, and of the tree.
    pub parent: String,
    pub tree: String,
    /// A line for each file, as `git diff --name-status` writes it.
    pub files: Vec<String>,
    pub diff: String,
    #[serde(flatten)]
    pub access: ExtraAccess,
}

/// One file, under its real path.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedChange {
    pub path: String,
    /// BLAKE3 of the text; `None` where there is no file.
    pub before: Option<String>,
    pub after: Option<String>,
    /// Unified, without the lines that name the file. `None` when the plan has no room for it.
    pub diff: Option<String>,
}

/// True when `given` is a digest or its beginning.
pub fn names_plan(given: &str, digest: &str) -> bool {
    given.len() >= PLAN_DIGITS && digest.starts_with(given)
}
