//! What people, workers and nodes ask of a session about its worker, and the one answer that all of them get.

use super::{
    BackgroundPrompt, BackgroundState, FollowedBranch, NextAction, Publication, PublishTerms,
    PullStanding, SeenPull, SentWork, TaskReport, TaskResult, WorkerJob, WorkerRequest,
};
use crate::{Event, Obstacle, Restrictions, RuleFile, Seq};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Travels as JSON in `UpdateWorkerRequest.change_json`. Each may be repeated.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "change", rename_all = "snake_case")]
pub enum BackgroundChange {
    /// Changes nothing.
    Look,
    /// For half a minute no further call begins on the driver's machine. Refused if no pool fits.
    Hold {
        pool: String,
        elixir: String,
    },
    StorePack {
        pack: String,
    },
    /// Refused if a call has ended after the event `read_at`: the tree may lack its changes.
    Send {
        request: Box<WorkerRequest>,
        read_at: Seq,
    },
    Ask {
        prompt: BackgroundPrompt,
    },
    Publish {
        terms: PublishTerms,
    },
    Cancel,
    Recall,
    Take {
        tree: String,
    },
    /// A worker that has started takes the place of any other.
    Claim {
        executor_id: String,
        job: WorkerJob,
        /// False from a worker before 0.4.0.
        #[serde(default)]
        gives_results: bool,
    },
    /// From the worker of this epoch, or from the node about it.
    News {
        epoch: u64,
        news: WorkerNews,
    },
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum WorkerNews {
    Alive,
    /// Asks for [`BackgroundStatus::open_turn`].
    Ready,
    Waiting {
        reason: String,
        is_queued: bool,
    },
    Pack {
        pack: String,
    },
    Fetched {
        tree: String,
        commit: String,
        branch: String,
        project_file: String,
        workspace_id: String,
    },
    Synced {
        workspace_id: String,
    },
    /// `feedback` is for the model.
    Followed {
        followed: Box<FollowedBranch>,
        workspace_id: String,
        feedback: String,
    },
    /// Refused unless the driver may read all of that repository.
    Submodule {
        url: String,
    },
    /// Of the tree after this many turns.
    Checked {
        turn: u32,
        report: Box<TaskReport>,
        diff: String,
    },
    Committed {
        commit: String,
    },
    Published {
        publication: Option<Publication>,
    },
    /// From the node, which asked the forge while `head_seq` was the session's last event.
    PullSeen {
        seen: SeenPull,
        head_seq: Seq,
    },
    /// Another worker would fare no better.
    GaveUp {
        failure: Obstacle,
    },
    Ended {
        reason: String,
    },
    Notified {
        error: Option<String>,
        about: Option<Seq>,
    },
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BackgroundPhase {
    #[default]
    Local,
    Queued,
    Starting,
    Working,
    WaitingForApproval,
    Publishing,
    /// A `take` has begun.
    Recalled,
    Done,
    Failed,
    Cancelled,
}

impl BackgroundPhase {
    /// True when nothing more happens until the driver asks.
    pub const fn is_at_rest(self) -> bool {
        matches!(
            self,
            Self::Local | Self::Recalled | Self::Done | Self::Failed | Self::Cancelled
        )
    }
}

/// A session after a change.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct BackgroundStatus {
    pub phase: BackgroundPhase,
    /// Why it waits, or failed.
    pub reason: String,
    pub hint: String,
    pub needs: Option<WorkerJob>,
    pub state: BackgroundState,
    pub head_seq: Seq,
    pub project: String,
    pub title: String,
    pub driver: String,
    pub is_turn_running: bool,
    pub is_call_running: bool,
    /// The node passes on [`WorkerRequest::checkout`]; one before 0.4.0 drops it.
    pub follows_senders_git: bool,
    /// A task that is sent now gets a result.
    pub gives_results: bool,
    /// All nodes keep what a worker needs to merge a pull request's target.
    pub follows_base: bool,
    pub turns: u32,
    /// The subjects who may continue the task when it is at rest, beside its driver.
    pub may_pick_up: Vec<String>,
    /// Why the policy does not let the tests run unasked.
    pub check_refusal: Option<String>,
    /// The reply that the model is writing.
    pub answer_so_far: String,
    pub is_attached: bool,
    /// Since the worker was last heard, and since the last event.
    pub silent_ms: u64,
    pub idle_ms: u64,
    /// The policy's rules about files, with the hosts that the worker may reach right now.
    pub restrictions: Restrictions,
    /// The start of the running turn and the plans of its open calls.
    pub open_turn: Vec<Event>,
    /// Only in the answer to a claim: the workspace's rules, of which some are in no tree.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rule_files: Vec<RuleFile>,
}

impl BackgroundStatus {
    pub fn work(&self) -> Option<&SentWork> {
        self.state.work.as_deref()
    }

    pub fn result(&self) -> Option<TaskResult> {
        self.state.standing.as_ref()?.result()
    }

    pub fn pull(&self) -> Option<&PullStanding> {
        self.state.standing.as_ref()?.pull.as_deref()
    }

    pub fn next_action(&self) -> Option<NextAction> {
        self.state.standing.as_ref()?.next_action()
    }

    /// What people should know of the base and of the talk with reviewers, a line each.
    pub fn remarks(&self) -> Vec<String> {
        let Some(work) = self.work() else {
            return Vec::new();
        };
        let has_moved = self.pull().is_some_and(|it| it.is_behind);
        let published = work.publication.iter();
        let base = published.clone().flat_map(|it| &it.base);
        let unanswered = published.flat_map(|it| &it.unanswered);
        let unknown = self.pull().into_iter().flat_map(|pull| &pull.unread);
        base.map(|it| it.line(has_moved))
            .chain(unknown.map(|part| format!("could not read {part}")))
            .chain(unanswered.map(|it| format!("the answer was not posted: {it}")))
            .chain(
                work.branch
                    .unread
                    .iter()
                    .map(|it| format!("the model did not get {it}")),
            )
            .collect()
    }

    /// The pull request on which the last turn is to be answered, and the key of that comment. The turn that opens a pull
    /// request answers in its description.
    pub fn owed_answer(&self, session_id: &str) -> Option<(u64, String)> {
        let work = self.work()?;
        let story = work.stories.last()?;
        if story.is_published || story.asked.is_empty() {
            return None;
        }
        // readers of the pull request cannot guess it, and so cannot keep an answer from being posted
        let turn = format!("{session_id} {} {}", work.request.request_id, self.turns);
        let key = blake3::hash(turn.as_bytes()).to_hex()[..16].to_owned();
        Some((work.branch.number?, key))
    }

    pub fn is_open_to(&self, person: &crate::Participant) -> bool {
        self.driver == person.user
            || self.phase.is_at_rest() && self.may_pick_up.iter().any(|it| person.is(it))
    }

    /// What `aiex show worker --json`, the tasks API and webhooks say.
    pub fn document(&self, session_id: &str) -> Value {
        let published = self.work().and_then(|it| it.publication.as_ref());
        let report = self
            .work()
            .and_then(SentWork::present_report)
            .map(|it| &it.1);
        json!({
            "session_id": session_id, "state": self.phase,
            "result": self.result(),
            "answer": self.work().map(SentWork::answer),
            "verdict": report.map(|it| &it.verdict),
            "files": report.map(|it| &it.files),
            "draft": published.map(|it| it.is_draft), "reason": self.reason, "hint": self.hint, "epoch": self.state.epoch,
            "pool": self.work().map(|it| &it.request.pool),
            "has_changes": self.work().is_some_and(|it| it.tree != it.base()),
            "branch": published.map(|it| &it.branch), "commit": published.map(|it| &it.commit),
            "pull_request": published.and_then(|it| it.pull_request.as_ref()),
            "base": published.and_then(|it| it.base.as_ref()),
            "pull_request_state": self.pull(), "next_action": self.next_action(), "remarks": self.remarks(),
        })
    }
}
