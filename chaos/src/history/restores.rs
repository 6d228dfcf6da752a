//! What a run saw of one quorum restore.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What a node answers for each session that was ever created.
pub(crate) type Contents = BTreeMap<String, SessionContent>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SessionContent {
    /// The texts of its notes, in order.
    Notes(Vec<String>),
    NotFound,
    Unreadable(String),
}

/// What the cluster has acknowledged, in all rounds so far.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Acknowledged {
    /// The notes of each session that were written while every replica was up. No restore may lose them.
    pub(crate) safe_notes: BTreeMap<String, Vec<String>>,
    /// The notes that were written in this round while the survivor was down.
    pub(crate) exposed_notes: BTreeSet<String>,
    pub(crate) erased: BTreeSet<String>,
}

/// The cluster after a restore, beside what it had acknowledged.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct RestoreRound {
    pub(crate) acknowledged: Acknowledged,
    /// The survivor received its last write between these two times, by the run's wall clock.
    pub(crate) last_write_between_unix_ms: (i64, i64),
    /// The time that `restore quorum` gave for that write.
    pub(crate) told_last_write_unix_ms: Option<i64>,
    /// The erased sessions that could be read right after the command had returned.
    pub(crate) readable_at_once: Vec<String>,
    /// What each node answers.
    pub(crate) nodes: Vec<Contents>,
    /// What the folder of backups gives when it is restored.
    pub(crate) backup: Result<Contents, String>,
    pub(crate) is_backup_incremental: bool,
    /// The session of each erasure in the compliance report, which also verifies the audit log.
    pub(crate) reported_erasures: Result<Vec<String>, String>,
    /// Why the audit log does not verify against an export from before the loss, even when the loss is accepted.
    pub(crate) audit_conflict: Option<String>,
    /// How many versions of the cluster's key are left in the end.
    pub(crate) keys_left: usize,
}
