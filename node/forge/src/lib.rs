//! Checks out repositories, pushes branches and opens pull requests at GitHub, GitLab and Gitea or Forgejo.
//!
//! It holds the forge's token, so it runs no project code. Every step can be repeated. It needs Git 2.32 or later.

mod api;
mod checkout;
mod ci_files;
mod commit;
mod error;
mod git;
mod pull_request;
mod push;
mod remote;
mod repository;
mod sender;
mod staging;
mod tree;

pub use checkout::Fetched;
pub use commit::{BranchPlan, Committed, TreeCommit};
pub use error::{Error, ForgeFailure};
pub use pull_request::PullRequest;
pub use remote::{repository_url, without_credentials};
pub use repository::{ForgeKind, ForgeRepository};
pub use sender::{Sender, UncommittedWork};
