//! Checks out repositories, pushes branches and opens pull requests at GitHub, GitLab and Gitea or Forgejo.
//!
//! It holds the forge's token, so it runs no project code. Every step can be repeated. It needs Git 2.32 or later,
//! and 2.38 to merge.

mod answer;
mod api;
mod branch;
mod checkout;
mod ci_files;
mod commit;
mod error;
mod feedback;
mod git;
mod github_app;
pub mod history;
mod incoming;
mod pull_request;
mod pull_state;
mod push;
mod remote;
mod repository;
mod sender;
mod staging;
mod target;
mod tree;

pub use aiex_contract::background::PullState;
pub use branch::{BranchQuery, BranchSite};
pub use checkout::{Fetched, Submodule};
pub use commit::{BranchPlan, Committed, TreeCommit};
pub use error::{Error, ForgeFailure};
pub use feedback::{FailedCheck, PullComment, PullFeedback};
pub use incoming::{Combined, IncomingWork};
pub use pull_request::{FoundPull, PullRequest};
pub use remote::{repository_url, without_credentials};
pub use repository::{ForgeKind, ForgeRepository};
pub use sender::{Sender, UncommittedWork};
pub use target::Footing;
