//! The ways of audit records that stand in no change's Raft entry, and of checkpoints to places outside.
//!
//! Reads, refusals and model calls are written to a spool on the node's own disk before they happen, and reach the
//! replicated log within a second. So they cost no round of consensus, and a node that is cut off loses none.

mod error;
mod sink;
mod spool;
mod tasks;
mod trail;

pub use error::Error;
pub use sink::{CheckpointSink, SinkConfig};
pub use spool::Durability;
pub use trail::{AuditTrail, Config};
