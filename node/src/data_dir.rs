//! Where a node keeps what inside its data directory.

use std::path::{Path, PathBuf};

/// The layout below `node.data_dir`.
pub(crate) struct DataDir {
    /// Logs, state and blobs of the groups.
    pub(crate) cluster: PathBuf,
    /// The key that wraps the keys of sessions; mode 0600.
    pub(crate) master_key: PathBuf,
    /// Projects' files by content hash, and what analysis made of them.
    pub(crate) workspaces: PathBuf,
    /// Model calls that the cluster has not heard of yet.
    pub(crate) model_calls: PathBuf,
    /// The same for audit records.
    pub(crate) audit_spool: PathBuf,
    /// The last 14 days of its metrics; may be deleted.
    pub(crate) recent_metrics: PathBuf,
    /// How models count tokens; may be deleted.
    pub(crate) token_calibration: PathBuf,
    /// This node's own key for audit checkpoints.
    pub(crate) cosigner_key: PathBuf,
    /// The trees of child workers, and the seed cache; both may be deleted.
    pub(crate) workers: PathBuf,
    pub(crate) seeds: PathBuf,
}

impl DataDir {
    pub(crate) fn at(root: &Path) -> Self {
        Self {
            cluster: root.join("cluster"),
            workers: root.join("workers"),
            seeds: root.join("seeds"),
            master_key: root.join("keys").join("master.key"),
            audit_spool: root.join("audit-spool"),
            cosigner_key: root.join("keys").join("cosigner.key"),
            recent_metrics: root.join("recent-metrics.jsonl"),
            token_calibration: root.join("token-calibration.json"),
            workspaces: root.join("workspaces"),
            model_calls: root.join("model-calls.journal"),
        }
    }
}
