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
    Fetch,
    Tools,
    Publish,
}
