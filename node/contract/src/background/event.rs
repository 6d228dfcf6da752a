//! What happens to a session on its way to a worker and back.

use super::{
    FollowedBranch, Publication, PublishTerms, PullStanding, TaskReport, WorkerJob, WorkerRequest,
};
use crate::{Content, Obstacle};
use serde::{Deserialize, Serialize};

/// The payload of [`crate::Event::Background`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "step", rename_all = "snake_case")]
pub enum BackgroundEvent {
    /// Files and directories of trees, compressed, in base64. Clients get only its size, unless they ask for it.
    PackStored {
        pack: Content,
    },
    WorkerRequested {
        request: Box<WorkerRequest>,
    },
    SourceFetched {
        tree: String,
        commit: String,
        branch: String,
        project_file: String,
    },
    /// The sources that the next turn's context comes from.
    SourcesSynced {
        workspace_id: String,
    },
    Waiting {
        reason: String,
        is_queued: bool,
    },
    /// From now on only this executor is heard.
    ExecutorAssigned {
        epoch: u64,
        executor_id: String,
        job: WorkerJob,
    },
    ExecutorReleased {
        epoch: u64,
        reason: String,
    },
    /// Before a call that reaches the network is handed over. It is never run twice.
    ToolCallStarted {
        call_id: String,
    },
    /// In one append with the outcome of the call that changed it.
    TreeSaved {
        tree: String,
    },
    BranchFollowed {
        followed: Box<FollowedBranch>,
    },
    /// `diff` is the JSON of a list of [`super::DeliveredFile`]. Clients get it as they get a pack.
    Checked {
        report: Box<TaskReport>,
        diff: Content,
    },
    Failed {
        failure: Obstacle,
    },
    /// No worker is started any more; the session is about to be taken.
    Recalled,
    SessionTaken {
        tree: String,
    },
    PublishRequested {
        terms: PublishTerms,
    },
    PublishIntended {
        commit: String,
    },
    /// `None` when nothing had changed.
    Published {
        publication: Option<Publication>,
    },
    /// The forge says something else of the pull request than before.
    PullRequestChanged {
        pull: PullStanding,
    },
    /// The webhook was called; with an error when it was given up.
    Notified {
        error: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        about: Option<crate::Seq>,
    },
}

impl BackgroundEvent {
    /// The stored name of the step.
    pub const fn step(&self) -> &'static str {
        match self {
            Self::PackStored { .. } => "pack_stored",
            Self::WorkerRequested { .. } => "worker_requested",
            Self::SourceFetched { .. } => "source_fetched",
            Self::SourcesSynced { .. } => "sources_synced",
            Self::Waiting { .. } => "waiting",
            Self::ExecutorAssigned { .. } => "executor_assigned",
            Self::ExecutorReleased { .. } => "executor_released",
            Self::ToolCallStarted { .. } => "tool_call_started",
            Self::TreeSaved { .. } => "tree_saved",
            Self::Failed { .. } => "failed",
            Self::BranchFollowed { .. } => "branch_followed",
            Self::Checked { .. } => "checked",
            Self::Recalled => "recalled",
            Self::SessionTaken { .. } => "session_taken",
            Self::PublishRequested { .. } => "publish_requested",
            Self::PublishIntended { .. } => "publish_intended",
            Self::Published { .. } => "published",
            Self::PullRequestChanged { .. } => "pull_request_changed",
            Self::Notified { .. } => "notified",
        }
    }

    /// What a transcript says of it.
    pub fn line(&self) -> Option<String> {
        Some(match self {
            Self::WorkerRequested { request } => {
                format!("sent to the worker pool {}", request.pool)
            }
            Self::SourceFetched { commit, .. } => format!("fetched commit {commit:.12}"),
            Self::Waiting { reason, .. } => reason.clone(),
            Self::BranchFollowed { followed } if !followed.news.is_empty() => followed.news.clone(),
            Self::Checked { report, .. } => {
                format!("result: {}; {}", report.result().as_str(), report.why())
                    .trim_end_matches([';', ' '])
                    .to_owned()
            }
            Self::ExecutorAssigned { epoch, .. } => format!("worker {epoch} started"),
            Self::ExecutorReleased { epoch, reason } => format!("worker {epoch} ended: {reason}"),
            Self::Failed { failure } => format!("{}; {}", failure.cause, failure.remedy),
            Self::SessionTaken { .. } => "taken back from the worker".to_owned(),
            Self::Published {
                publication: Some(it),
            } => it.line(),
            Self::PullRequestChanged { pull } => pull.line(),
            Self::Published { publication: None } => {
                "nothing was published: no file has changed".to_owned()
            }
            Self::Notified {
                error: Some(error), ..
            } => {
                format!("the webhook was not delivered: {error}")
            }
            Self::PackStored { .. }
            | Self::SourcesSynced { .. }
            | Self::ToolCallStarted { .. }
            | Self::TreeSaved { .. }
            | Self::Recalled
            | Self::PublishRequested { .. }
            | Self::PublishIntended { .. }
            | Self::BranchFollowed { .. }
            | Self::Notified { error: None, .. } => return None,
        })
    }
}
