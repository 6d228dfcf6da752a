//! The cursor of a chain of backups: how far the chain reaches in each group, and whether those positions still hold.

use std::collections::BTreeMap;

use aiex_placement::NodeId;
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{BlobMark, INCREMENT_FORMAT};
use crate::{
    group_factory::METADATA,
    peer_protocol::{decode, encode},
};

/// How far a chain of backups reaches.
///
/// The last two fields are stored behind the others, where release 0.5.0 ignores them. In a cursor of that release they are 0.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct ChainCursor {
    format: u32,
    cluster: [u8; 16],
    /// The hash of the chain's last backup.
    pub(super) hash: [u8; 32],
    /// The entry of each group that was applied last.
    pub(super) applied: BTreeMap<u16, u64>,
    /// For each shard and holder: the chain has every blob that was there at this mark.
    pub(super) blobs: BTreeMap<u16, BTreeMap<NodeId, BlobMark>>,
    /// How many nodes the cluster had removed when `applied` was noted.
    #[serde(skip)]
    removed_nodes: u64,
    /// The [`super::BackupScope::dropped_keys`] of the chain's last backup.
    #[serde(skip)]
    pub(super) dropped_keys: u32,
}

impl ChainCursor {
    /// Returns the cursor of a chain that has no backup yet.
    pub(super) fn new(cluster: [u8; 16]) -> Self {
        Self {
            format: INCREMENT_FORMAT,
            cluster,
            ..Self::default()
        }
    }

    /// Returns `None` for a cursor that is empty, or of another format or cluster.
    pub(super) fn decode(bytes: &[u8], cluster: [u8; 16]) -> Option<Self> {
        let (mut cursor, rest) = decode::<Self>(&Bytes::copy_from_slice(bytes))?;
        if let Some((counts, _)) = decode(&rest) {
            (cursor.removed_nodes, cursor.dropped_keys) = counts;
        }
        (cursor.format == INCREMENT_FORMAT && cursor.cluster == cluster).then_some(cursor)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let counts = encode(&(self.removed_nodes, self.dropped_keys), &[]);
        encode(self, &counts).to_vec()
    }

    /// Forgets the positions in the shards if a node has been removed since they were noted.
    ///
    /// A quorum restore uses log indexes again, so the chain may hold entries that the shard no longer has. A shard without
    /// a position is copied whole, which replaces all that the chain has of it. The metadata group never goes back, and
    /// blobs are named by their content, so those positions stay.
    pub(super) fn follow_removals(&mut self, removed_nodes: u64) {
        if self.removed_nodes != removed_nodes {
            self.applied.retain(|group, _| *group == METADATA.0);
            self.removed_nodes = removed_nodes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: [u8; 16] = [7; 16];

    fn noted_after(removed_nodes: u64) -> Vec<u8> {
        let mut cursor = ChainCursor::new(CLUSTER);
        cursor.follow_removals(removed_nodes);
        cursor.applied = BTreeMap::from([(3, 21), (METADATA.0, 90)]);
        cursor.encode()
    }

    fn groups_continued(bytes: &[u8], removed_nodes: u64) -> Vec<u16> {
        let mut cursor = ChainCursor::decode(bytes, CLUSTER).unwrap();
        cursor.follow_removals(removed_nodes);
        cursor.applied.into_keys().collect()
    }

    #[test]
    fn a_shard_is_continued_only_while_no_further_node_is_removed() {
        assert_eq!(groups_continued(&noted_after(2), 2), [3, METADATA.0]);
        assert_eq!(groups_continued(&noted_after(2), 3), [METADATA.0]);
    }

    #[test]
    fn a_cursor_of_release_0_5_is_trusted_only_if_no_node_was_ever_removed() {
        // The format, the cluster, the hash, shard 3 at entry 21, and no marks of blobs.
        let released = [&[2][..], &CLUSTER, &[0; 32], &[1, 3, 21], &[0]].concat();

        assert_eq!(groups_continued(&released, 0), [3]);
        assert!(groups_continued(&released, 2).is_empty());
    }
}
