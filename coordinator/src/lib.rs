//! The cluster side of a node behind one interface: sharded, replicated, durable bytes.
//!
//! [`Coordinator::start`] opens the data directory and starts the metadata group and every shard group; the cheap
//! [`Handle`] proposes, reads, stores blobs and keeps the registry. What the bytes mean is the business of the
//! [`StateMachine`] given at the start: this crate knows no session and no model.

mod background;
mod backup;
mod blob_repair;
mod blobs;
mod change_records;
mod clock;
mod clone_watch;
mod config;
mod coordinator;
mod disk_maintenance;
mod error;
mod gossip_seeds;
mod group_factory;
mod handle;
mod join;
mod leadership_transfer;
mod local_node;
mod membership_reconciler;
mod metadata;
mod owner_epoch;
mod peer_protocol;
mod peer_requests;
mod placement_loop;
mod quorum_restore;
mod quota;
mod registry;
mod remote_leaders;
mod remote_reads;
mod removal;
mod removal_grace;
mod replica_count;
mod replica_progress;
mod replica_reconciler;
mod report;
mod restore;
mod routing;
mod shard_queries;
mod shard_split;
mod silent_nodes;
mod startup;
mod table_change;
mod tasks;
mod unheard_nodes;

pub use aiex_consensus::{
    ClientChannel, ClientRoutes, IN_FLIGHT_BYTES, MAX_ENTRY_BYTES, NodeCertificates, PeerSecurity,
    PeerTls, RaftTiming, ReadFailed, StateMachine, StateReader, StateTx,
};
pub use aiex_placement::{
    Liveness, NodeEntry, NodeFacts, NodeId, NodeState, PlacementTable, Quorum, REPLICA_COUNTS,
    ShardEntry, ShardId, shard_count, slot_of,
};
pub use aiex_quota::{IsolationPolicy, Limit, LimitKind, LimitUsage, Rate};
pub use aiex_storage::{BlobHash, Error as StorageError, MAX_BLOB_BYTES, RocksDbLimits};

pub use aiex_membership::GossipKeys;
pub use backup::{BackupLink, BackupScope};
pub use blobs::{Blobs, ScrubReport};
pub use change_records::recording_changes;
pub use clock::{CLOCK_TOLERANCE_MS, ClockProblem, ClusterClock, TimeOfDay};
pub use config::{ClusterKeys, Config, PeerSettings, Simulated};
pub use coordinator::Coordinator;
pub use disk_maintenance::turn_of_week;
pub use error::Error;
pub use handle::{ClusterStatus, Handle, Owner};
pub use join::JOIN_HINT;
pub use metadata::{
    MAX_REGISTRY_KEY_BYTES, MAX_REGISTRY_VALUE_BYTES, REGISTRY_ENTRIES_PER_NAMESPACE, RegistryEntry,
};
pub use owner_epoch::term_of_epoch;
pub use quorum_restore::Survivor;
pub use quota::{Addition, Amounts, Quota, Reserved, SUMS_PER_ADDITION, SUMS_READ_MAX, Sum};
pub use report::{GroupReport, NodeReport};
pub use restore::{Restore, holds_cluster};
pub use shard_queries::QueryHandler;
pub use shard_split::{KeyScope, ScopeOf, ShardSplit};
pub use startup::{FEATURE_LEVEL, FOUNDER, LARGER_CLUSTER_LEVEL, SECURITY_LEVEL};

/// Names of the metrics of the cluster side.
pub mod metrics {
    pub use aiex_consensus::metrics::*;
    pub use aiex_storage::metrics::*;
}
