//! A session whose tools run on a worker: its events, the state they come to, and what is asked of it.

mod branch;
mod change;
mod event;
mod launch;
mod pull_standing;
mod report;
mod request;
mod standing;
mod state;

pub use branch::{BranchAnchor, FollowedBranch, Publication, PublishedBase, TaskBranch};
pub use change::{BackgroundChange, BackgroundPhase, BackgroundStatus, WorkerNews};
pub use event::BackgroundEvent;
pub use launch::{ForgeAccess, WorkerLaunch};
pub use pull_standing::{NextAction, PullChecks, PullReview, PullStanding, PullState, SeenPull};
pub use report::{DeliveredFile, TaskReport, TaskResult, TurnStory};
pub use request::{
    BackgroundPrompt, PublishTerms, RemoteSource, SenderCheckout, StandingApproval, TaskTerms,
    WorkerJob, WorkerRequest,
};
pub use standing::TaskStanding;
pub use state::{BackgroundState, DroppedStories, SentWork};

/// The feature level from which sessions can be sent to workers.
pub const WORKERS_LEVEL: u32 = 4;
/// The feature level from which a task has a result, follows its pull request, and can belong to a team.
pub const RESULTS_LEVEL: u32 = 5;
/// The feature level from which a task merges its base branch, and knows the state of its pull request.
pub const FOLLOWING_LEVEL: u32 = 6;
/// The cause of the `Failed` that ends a task outside of a turn, at somebody's wish.
pub const CANCELLED: &str = "the task was cancelled";
/// Begins the request id of the steering that holds a pull request's comments.
pub const FEEDBACK: &str = "feedback:";
/// The author of every worker's plans, so that an approval outlives the worker. Also a worker's role as a participant.
pub const WORKER: &str = "worker";
/// The field of a worker's outcome that names the tree after the call.
pub const TREE_FIELD: &str = "tree";
/// Most bytes of one entry of the seed cache.
pub const SEED_PART_BYTES: usize = 2 << 20;
/// The hint of a refusal after which the sender reads its files anew.
pub const SEND_AGAIN: &str = "send the session again";
