//! What a question shows: what a call would do at the working tree, worked out there when the call's turn comes.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The term of an executor that makes plans.
pub const PLANS_TERM: &str = "plans";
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
    },
    /// Its arguments say all that is known.
    Call {
        name: String,
        arguments: String,
    },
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
