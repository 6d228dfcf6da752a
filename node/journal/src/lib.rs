//! The journal: sessions kept by the cluster.
//!
//! [`SessionStore`] is the [`aiex_session::EventStore`] of a node. It seals what a session says, moves
//! large contents to the blob store, and proposes the rest to the session's shard, where
//! [`SessionMachine`] is the only judge of order and repeats.

mod audit_machine;
mod change_feed;
mod cluster_keys;
mod entry;
mod erasure_list;
mod error;
mod event_audit;
mod fork_machine;
#[cfg(test)]
mod in_memory_state;
pub mod metrics;
mod record_key;
mod sealed_blob;
mod sealed_event;
mod session_index;
mod session_keys;
mod session_store;
mod shard_caches;
mod shard_machine;
mod snapshot_machine;
mod text_patch;

pub use cluster_keys::ClusterKeys;
pub use error::Error;
pub use event_audit::files_of_call;
pub use record_key::scope_of;
pub use session_store::{
    ErasureWatch, GARBAGE_AGE, GoneSessions, KeyUse, LoggedRecord, Rotation, SessionStore,
    SurvivingState, audit_entry,
};
pub use shard_machine::SessionMachine;
