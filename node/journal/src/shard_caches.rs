//! What a node remembers of the shards' contents, so that it need not read and decrypt them again.
//!
//! A quorum restore takes entries back. Afterwards a remembered key, summary, blob address or list position may describe
//! something that the shard never had, so all of them are dropped together.

use crate::cluster_keys::KnownRing;
use crate::sealed_blob::SealedBlobs;
use crate::session_index::SessionIndex;
use crate::session_keys::OpenedKeys;
use aiex_coordinator::ShardId;
use aiex_session::{SessionId, SessionSummary};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Most sessions whose summary is kept at hand.
const KEPT_SUMMARIES_MAX: u64 = 10_000;

/// The caches that were filled since the last removal of a node.
pub(crate) struct ShardCaches {
    removed_nodes: u64,
    pub(crate) keys: OpenedKeys,
    pub(crate) blobs: SealedBlobs,
    /// Each session's line in a list, as of its `head_seq`.
    pub(crate) summaries: moka::sync::Cache<SessionId, Arc<Mutex<SessionSummary>>>,
    pub(crate) indexes: Mutex<BTreeMap<ShardId, Arc<tokio::sync::Mutex<SessionIndex>>>>,
}

/// Hands out the caches that are valid now.
pub(crate) struct CurrentCaches {
    ring: Arc<KnownRing>,
    current: Mutex<Arc<ShardCaches>>,
}

impl CurrentCaches {
    pub(crate) fn new(ring: Arc<KnownRing>) -> Self {
        let current = Mutex::new(ShardCaches::empty(&ring, 0));
        Self { ring, current }
    }

    /// Returns empty caches if a node was removed since they were filled; see
    /// [`aiex_coordinator::PlacementTable::removed_count`].
    pub(crate) fn get(&self, removed_nodes: u64) -> Arc<ShardCaches> {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if removed_nodes > current.removed_nodes {
            *current = ShardCaches::empty(&self.ring, removed_nodes);
        }
        Arc::clone(&current)
    }
}

impl ShardCaches {
    fn empty(ring: &Arc<KnownRing>, removed_nodes: u64) -> Arc<Self> {
        Arc::new(Self {
            removed_nodes,
            keys: OpenedKeys::new(Arc::clone(ring)),
            blobs: SealedBlobs::new(),
            summaries: moka::sync::Cache::new(KEPT_SUMMARIES_MAX),
            indexes: Mutex::default(),
        })
    }
}
