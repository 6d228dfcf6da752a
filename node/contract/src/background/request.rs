//! The terms under which a session is sent.

use crate::Task;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// All that a worker needs beside the tree's contents.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct WorkerRequest {
    pub request_id: String,
    /// Of a task's HTTP body; a repeat with another one is refused.
    pub body_digest: String,
    /// The node fills it in when it is empty.
    pub pool: String,
    /// The version that asdf or mise give the project.
    pub elixir: String,
    /// The merge base. Empty until a task's repository has been fetched.
    pub tree: String,
    pub workspace_id: String,
    pub approval: StandingApproval,
    /// The text of `.aiex.toml`, which no tree holds.
    pub project_file: String,
    /// A signature for each directory in `deps`; their contents are in the seed cache.
    pub dependencies: BTreeMap<String, String>,
    /// The sender's grants, which only workers of a private node take over.
    pub grants: serde_json::Value,
    pub remote: Option<RemoteSource>,
    pub publish: Option<PublishTerms>,
    /// `None` without a checkout, and from a sender before 0.4.0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checkout: Option<SenderCheckout>,
    /// Asked as soon as the tree is there.
    pub prompt: Option<BackgroundPrompt>,
    pub webhook: String,
    /// All sessions of a `--best-of`.
    pub attempts: Vec<String>,
    #[serde(skip_serializing_if = "TaskTerms::is_empty")]
    pub terms: TaskTerms,
}

/// The parts of a request that a node before 0.4.0 drops.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TaskTerms {
    /// Set by the node, from [`super::RESULTS_LEVEL`] on.
    pub has_result: bool,
    /// Set by the session: it was sent in the middle of a turn.
    pub is_in_turn: bool,
    /// Of the last turn that named any.
    pub must_pass: Vec<String>,
    /// The target of a pull request, if the sender named one.
    pub base: String,
    /// An open pull request to add to.
    pub pull_request: Option<u64>,
    /// The team that may pick it up. The node fills in an empty name with the sender's team.
    pub team: Option<String>,
    /// The webhook is also called when an approval is awaited.
    pub tells_of_waiting: bool,
    /// And when the state of the pull request has changed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub tells_of_pull_request: bool,
    /// `Name <address>`, until another person takes over.
    pub author: String,
    /// The sender's checkout, its commit, and its paths that differ from that.
    pub checkout_id: String,
    pub head: String,
    pub uncommitted: Vec<String>,
    /// Ignored files that travel.
    pub ignored: Vec<String>,
    /// Some files are kept from the worker, so Git's history goes without contents.
    pub hides_files: bool,
}

impl TaskTerms {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The calls that the sender approves in advance. Approvals that the policy requires always wait for people.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StandingApproval {
    Nothing,
    #[default]
    WithoutNetwork,
    Everything,
}

/// Where the tree comes from at a forge.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoteSource {
    pub repository: String,
    /// A commit; until a task's repository has been fetched, any Git reference.
    pub commit: String,
    /// The target of a pull request; empty for the default branch.
    pub branch: String,
    /// The project's place in the repository.
    pub subdirectory: String,
}

/// What the sender's own Git says of the files that were sent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SenderCheckout {
    /// The uncommitted work by its paths in the repository: `MODE ID` as `git add` stores it, or `None` if deleted.
    pub changes: BTreeMap<String, Option<String>>,
    /// Those that decide how a file is stored, such as `core.autocrlf`.
    pub settings: BTreeMap<String, String>,
    /// The files of attributes and ignore rules that apply from outside of the project.
    pub rule_files: BTreeMap<String, String>,
    /// Sent files with edits that `skip-worktree` or `assume-unchanged` hides from Git.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hidden_edits: Vec<String>,
    /// Why nothing can be published from this checkout.
    pub obstacle: Option<crate::Obstacle>,
}

/// How finished work reaches the forge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishTerms {
    /// Else only the branch is pushed.
    pub pull_request: bool,
    pub allows_ci_changes: bool,
}

/// A request for a turn.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BackgroundPrompt {
    pub request_id: String,
    pub task: Task,
    pub model: String,
}

/// What a worker is started for. Only `Tools` runs project code, and only the others get a forge's token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WorkerJob {
    /// Gets the repository; before a turn of a published task, also what has happened at the forge.
    Fetch,
    /// Runs a turn's tools, and checks the result.
    Tools,
    Publish,
}
