//! The journal over a real node: real log, real disk, real restarts.
#![allow(clippy::unwrap_used, reason = "a test that panics has failed")]

mod blobs;
mod contract;
mod growth;
mod lost_erasures;
mod node;
mod races;
mod restart;
mod rotation;
mod shard_split;
mod shared_events;
