//! Raft groups over opaque entries.
//!
//! A [`Group`] replicates what it is given, in batches, and hands it to a [`StateMachine`] on every replica in the same
//! order. It knows no session and no model. The consensus library is seen in this crate only, and writes nothing of its
//! own format to a disk. Replicas on other nodes are reached through the node's [`PeerLink`]; a group may also be alone.

mod aligned_timers;
mod codec;
mod current_replica;
mod error;
mod group;
mod hot_values;
mod log_adapter;
mod log_compaction;
pub mod metrics;
mod peer;
mod proposer;
mod replica_import;
mod settings;
mod single_node_network;
mod snapshot_receiver;
mod snapshot_view;
mod state_machine;
mod state_machine_adapter;
mod tasks;
mod transaction;
mod types;

pub use error::Error;
pub use group::{
    Group, GroupMembership, GroupParts, GroupStatus, Leadership, MembershipVersion, Replication,
};
pub use peer::{
    Connecting, HandlerFuture, MAX_REQUEST_BYTES, NodeCertificates, PeerConfig, PeerCounts,
    PeerLink, PeerListener, PeerRequestHandler, PeerSecurity, PeerTls, SimulatedNetwork,
    ask_member,
};
pub use replica_import::ReplicaImport;
pub use settings::{IN_FLIGHT_BYTES, MAX_ENTRY_BYTES, RaftTiming};
pub use state_machine::{ChangedKeys, ReadFailed, StateMachine, StateReader, StateTx};
/// How client calls travel between nodes.
pub use tonic::{service::Routes as ClientRoutes, transport::Channel as ClientChannel};
