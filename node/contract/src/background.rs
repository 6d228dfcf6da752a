//! A session whose tools run on a worker: its events, the state they come to, and what is asked of it.

mod change;
mod event;
mod launch;
mod request;
mod state;

pub use change::{BackgroundChange, BackgroundPhase, BackgroundStatus, WorkerNews};
pub use event::BackgroundEvent;
pub use launch::{ForgeAccess, WorkerLaunch};
pub use request::{
    BackgroundPrompt, PublishTerms, RemoteSource, SenderCheckout, StandingApproval, WorkerJob,
    WorkerRequest,
};
pub use state::{BackgroundState, Publication, SentWork};

/// The feature level from which sessions can be sent to workers.
pub const WORKERS_LEVEL: u32 = 4;
/// The author of every worker's plans, so that an approval outlives the worker. Also a worker's role as a participant.
pub const WORKER: &str = "worker";
/// The field of a worker's outcome that names the tree after the call.
pub const TREE_FIELD: &str = "tree";
/// Most bytes of one entry of the seed cache.
pub const SEED_PART_BYTES: usize = 2 << 20;
/// The hint of a refusal after which the sender reads its files anew.
pub const SEND_AGAIN: &str = "send the session again";
