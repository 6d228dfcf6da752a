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
    /// The time of the newest comment or review that a turn has read, by the forge's clock.
    pub read_until_unix_s: i64,
    /// What the last turn did not get of comments and checks, and why.
    pub unread: Vec<String>,
}

/// A commit at the forge, and the same files as a worker's tree. What differs from that tree is unpublished.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BranchAnchor {
    pub commit: String,
    pub tree: String,
    /// The newest commit of the target that `tree` has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<String>,
    /// Git's tree of `commit` merged with `base`, until a commit with both as parents is pushed. `tree` has its files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub merged_tree: Option<String>,
}

/// The task after it has taken in what happened at the forge.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowedBranch {
    pub branch: TaskBranch,
    pub tree: String,
    /// The task's changes count from the anchor on, as after a merge.
    pub starts_anew: bool,
    /// The files from which they count, after the target's changes came in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved_base: Option<String>,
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
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base: Option<PublishedBase>,
    /// Why the turn's answer is not on the pull request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unanswered: Option<String>,
}

/// The newest commit of a pull request's target that was checked together with its changes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PublishedBase {
    pub branch: String,
    pub commit: String,
    /// Why the target's newer commits were left out.
    pub not_merged: Option<String>,
}

impl PublishedBase {
    pub fn line(&self, has_moved: bool) -> String {
        let (branch, commit) = (&self.branch, &self.commit);
        let since = match &self.not_merged {
            Some(why) => format!("; its newer commits were not merged: {why}"),
            None if has_moved => ", which has moved since".to_owned(),
            None => String::new(),
        };
        format!("the result is about {branch} at {commit:.12}{since}")
    }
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
