//! `aiex serve worker`, and how trees and dependencies travel between a checkout, the cluster and a worker.
//!
//! A worker owns nothing that the session's log and the seed cache cannot make again, so it may be killed at any moment.

mod answering;
mod archive;
pub mod dependencies;
pub mod elixir_version;
mod fetching;
mod file_times;
mod following;
mod forge_jobs;
pub mod history;
mod leftovers;
mod link;
mod publishing;
mod pull_text;
mod report;
mod review_feedback;
mod seeds;
mod target_branch;
mod tasks;
pub mod test_maps;
mod turns;
mod warm_build;
mod worker;

pub use leftovers::Leftovers;
pub use link::WorkerLink;
pub use worker::serve;

/// Begins a worker's report of a path whose change is in no tree.
pub const NOT_KEPT: &str = "not kept, as it is protected, was not sent, or is over 16 MiB: ";
/// The same for what a command wrote to an ignored path.
pub const IGNORED: &str = "not kept, as Git ignores it: ";
