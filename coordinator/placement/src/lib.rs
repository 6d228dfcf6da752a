//! Placement of shards on nodes: ids, slots, the hash ring, the placement table, rebalancing, and the reconfiguration steps
//! that bring each Raft group to where the table wants it.
//!
//! Pure: no clock, no files, no randomness. The ring only *proposes*; what is true is the committed table.

mod assignment;
mod error;
mod ids;
mod liveness;
mod metadata_members;
mod quorum;
mod rebalance;
mod reconfiguration;
mod ring;
mod table;

pub use assignment::{
    Assignment, NodeView, REPLICA_COUNTS, REPLICAS, assign_replicas, assign_shards_v1,
};
pub use error::Error;
pub use ids::{NodeId, SLOT_COUNT, ShardId, Slot, shard_count, slot_of};
pub use liveness::{Liveness, REPLACE_AFTER_MS};
pub use metadata_members::{MetadataMembers, metadata_members};
pub use quorum::Quorum;
pub use rebalance::{Observations, RebalancePolicy, ShardReport, next_placement};
pub use reconfiguration::{GroupView, MAX_LAG, Reconfiguration, next_reconfiguration};
pub use ring::{Ring, VNODES_PER_WEIGHT};
pub use table::{NodeEntry, NodeFacts, NodeState, PlacementTable, ShardEntry};
