//! A task's branch at a forge, and how the worker's files relate to it.

use serde::{Deserialize, Serialize};

/// Where the next commit goes. Empty until the forge has been asked.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TaskBranch {
    pub name: String,
    pub target: String,
    /// Of its pull request.
    pub number: Option<u64>,
    /// `None`: the commit that was sent, with the sender's uncommitted work.
    pub anchor: Option<BranchAnchor>,
    /// Files that were given conflict markers.
    pub conflicts: Vec<String>,
    /// Files with a filter, and submodules, that others changed. The worker has their earlier version.
    pub outdated: Vec<String>,
}

/// A commit at the forge, and the same files as a worker's tree. What differs from that tree is unpublished.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BranchAnchor {
    pub commit: String,
    pub tree: String,
}

/// The task after it has taken in what happened at the forge.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowedBranch {
    pub branch: TaskBranch,
    pub tree: String,
    /// The task's changes count from the anchor on, as after a merge.
    pub starts_anew: bool,
    /// For a transcript.
    pub news: String,
}

/// Work at a forge.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Publication {
    pub branch: String,
    pub commit: String,
    pub pull_request: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_draft: bool,
    /// How the commit's code differs from the code that was checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doubt: Option<String>,
}

impl Publication {
    pub fn line(&self) -> String {
        let draft = if self.is_draft { "draft " } else { "" };
        let opened = self
            .pull_request
            .iter()
            .map(|url| format!("; {draft}pull request: {url}"));
        format!("pushed {}{}", self.branch, String::from_iter(opened))
    }
}
