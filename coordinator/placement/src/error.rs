//! Why a placement table is invalid, or a change of it is refused.

use thiserror::Error;

use crate::{NodeId, SLOT_COUNT, ShardId};

/// Why a placement table is invalid, or a change of it is refused; each message is a sentence for a person.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum Error {
    /// The table does not name a shard for each slot.
    #[error("the shard placement table has {found} slots instead of {SLOT_COUNT}")]
    SlotCount {
        /// How many it has.
        found: usize,
    },
    /// A slot names a shard that the table does not have.
    #[error("slot {slot} belongs to shard {shard}, which is missing from the placement table")]
    StraySlot {
        /// The slot.
        slot: u16,
        /// The shard it names.
        shard: ShardId,
    },
    /// A replica is on a node that the table does not have.
    #[error(
        "shard {shard} has a replica on node {node}, which is missing from the placement table"
    )]
    StrayReplica {
        /// The shard.
        shard: ShardId,
        /// The node it names.
        node: NodeId,
    },
    /// Two entries of the table have the same id.
    #[error("the shard placement table lists node {node} twice")]
    DoubleNode {
        /// The id.
        node: NodeId,
    },
    /// Nobody has ever joined under this id.
    #[error("the cluster has no node {node}")]
    UnknownNode {
        /// The id.
        node: NodeId,
    },
    /// The node was decommissioned.
    #[error(
        "node {node} has left the cluster permanently; start it with an empty data directory to join as a new node"
    )]
    Gone {
        /// The node.
        node: NodeId,
    },
    /// Nothing would be left to hold the data.
    #[error("node {node} is the last remaining node; add another node before this one leaves")]
    LastNode {
        /// The node.
        node: NodeId,
    },
    /// The node's program is too old or too new for the others.
    #[error(
        "this node's release is incompatible: the cluster runs at feature level {cluster} and accepts nodes from that level up to two more, or up to that of its newest member; this node has level {node}: upgrade in smaller steps"
    )]
    FeatureLevel {
        /// What the node has.
        node: u32,
        /// What the cluster runs at.
        cluster: u32,
    },
    /// Levels are raised one by one and never lowered.
    #[error("the cluster runs at feature level {current}, which cannot be lowered")]
    LevelStep {
        /// What the cluster runs at.
        current: u32,
    },
    /// A node does not know the next feature level yet.
    #[error(
        "node {node} runs an older release than that level needs; upgrade it before the cluster's feature level is raised"
    )]
    Behind {
        /// The node.
        node: NodeId,
    },
}
