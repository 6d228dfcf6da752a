//! What a session's events say of its worker.

use super::{BackgroundEvent, WorkerJob, WorkerRequest};
use crate::{Event, Obstacle, Recorded, Seq, TurnEnd};
use serde::{Deserialize, Serialize};

/// Of earlier executors, and of commits that may be on the branch.
const REMEMBERED_MAX: usize = 64;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct BackgroundState {
    /// Counts the workers that were assigned.
    pub epoch: u64,
    /// The events that hold the trees.
    pub packs: Vec<Seq>,
    pub pack_bytes: u64,
    /// `None` while the session's tools run on its driver's machine.
    pub work: Option<Box<SentWork>>,
}

/// A session between `send` and `take`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SentWork {
    pub request: WorkerRequest,
    pub sent_unix_ms: i64,
    /// After the last call that has an outcome.
    pub tree: String,
    pub executor: Option<(String, WorkerJob)>,
    pub known_executors: Vec<String>,
    /// The open call that may have reached the network.
    pub started_call: Option<String>,
    pub outcomes: u64,
    pub waiting: String,
    pub is_queued: bool,
    pub is_recalled: bool,
    pub failure: Option<Obstacle>,
    pub last_end: Option<TurnEnd>,
    /// Why the last verdict of the turn is no pass.
    pub unverified: Option<String>,
    pub is_publish_due: bool,
    pub commits: Vec<String>,
    pub publication: Option<Publication>,
    /// The event after which there was nothing left to do, until the webhook has been told.
    pub untold_end: Option<Seq>,
}

/// Work at a forge.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publication {
    pub branch: String,
    pub commit: String,
    pub pull_request: Option<String>,
}

impl Publication {
    pub fn line(&self) -> String {
        let opened = self
            .pull_request
            .iter()
            .map(|url| format!("; pull request: {url}"));
        format!("pushed {}{}", self.branch, String::from_iter(opened))
    }
}

impl BackgroundState {
    pub fn apply(&mut self, recorded: &Recorded) {
        if let Event::Background(event) = &recorded.event {
            match event {
                BackgroundEvent::PackStored { pack } => {
                    self.packs.push(recorded.seq);
                    self.pack_bytes += pack.text().map_or(0, str::len) as u64;
                }
                BackgroundEvent::WorkerRequested { request } => {
                    self.work = Some(Box::new(SentWork {
                        tree: request.tree.clone(),
                        request: *request.clone(),
                        sent_unix_ms: recorded.at_unix_ms,
                        ..SentWork::default()
                    }));
                }
                BackgroundEvent::ExecutorAssigned { epoch, .. } => self.epoch = *epoch,
                BackgroundEvent::SessionTaken { .. } => {
                    *self = Self {
                        epoch: self.epoch,
                        ..Self::default()
                    }
                }
                _ => {}
            }
        }
        if let Some(work) = &mut self.work {
            work.apply(recorded);
        }
    }
}

impl SentWork {
    fn apply(&mut self, recorded: &Recorded) {
        match &recorded.event {
            Event::Background(event) => self.step(event, recorded.seq),
            Event::TurnStarted { .. } => {
                (self.failure, self.last_end, self.request.prompt) = (None, None, None);
            }
            Event::ToolCallFinished {
                call_id, verdict, ..
            } => {
                self.outcomes += 1;
                self.started_call.take_if(|it| it == call_id);
                if let Some(verdict) = verdict {
                    let failed = verdict.steps.iter().find(|it| it.status == "failed");
                    let unchecked = verdict
                        .unfinished()
                        .map(|it| format!("the last change could not be checked: {}", it.cause));
                    self.unverified = failed
                        .map(|it| format!("the last verification failed at the step {}", it.name))
                        .or(unchecked);
                }
            }
            Event::TurnFinished { end, .. } => {
                self.is_publish_due = *end == TurnEnd::Completed && self.request.publish.is_some();
                (self.last_end, self.started_call, self.untold_end) =
                    (Some(end.clone()), None, Some(recorded.seq));
            }
            _ => {}
        }
    }

    fn step(&mut self, event: &BackgroundEvent, seq: Seq) {
        match event {
            BackgroundEvent::SourceFetched {
                tree,
                commit,
                branch,
                project_file,
            } => {
                self.request.project_file.clone_from(project_file);
                (self.tree, self.request.tree) = (tree.clone(), tree.clone());
                if let Some(remote) = &mut self.request.remote {
                    (remote.commit, remote.branch) = (commit.clone(), branch.clone());
                }
            }
            BackgroundEvent::SourcesSynced { workspace_id } => {
                self.request.workspace_id.clone_from(workspace_id);
            }
            BackgroundEvent::Waiting { reason, is_queued } => {
                (self.waiting, self.is_queued) = (reason.clone(), *is_queued);
            }
            BackgroundEvent::ExecutorAssigned {
                executor_id, job, ..
            } => {
                self.executor = Some((executor_id.clone(), *job));
                (self.waiting, self.is_queued) = (String::new(), false);
                remember(&mut self.known_executors, executor_id);
            }
            BackgroundEvent::ExecutorReleased { .. } => {
                (self.executor, self.waiting) = (None, String::new());
            }
            BackgroundEvent::ToolCallStarted { call_id } => {
                self.started_call = Some(call_id.clone());
            }
            BackgroundEvent::TreeSaved { tree } => self.tree.clone_from(tree),
            BackgroundEvent::Failed { failure } => {
                (self.failure, self.is_publish_due, self.untold_end) =
                    (Some(failure.clone()), false, Some(seq));
            }
            BackgroundEvent::Recalled => self.is_recalled = true,
            BackgroundEvent::PublishRequested { terms } => {
                (self.request.publish, self.is_publish_due, self.failure) =
                    (Some(*terms), true, None);
            }
            BackgroundEvent::PublishIntended { commit } => remember(&mut self.commits, commit),
            BackgroundEvent::Published { publication } => {
                (self.publication, self.is_publish_due, self.untold_end) =
                    (publication.clone(), false, Some(seq));
                // the person has seen only the changes up to here
                if let Some(terms) = &mut self.request.publish {
                    terms.allows_ci_changes = false;
                }
            }
            BackgroundEvent::Notified { .. } => self.untold_end = None,
            BackgroundEvent::PackStored { .. }
            | BackgroundEvent::WorkerRequested { .. }
            | BackgroundEvent::SessionTaken { .. } => {}
        }
    }
}

fn remember(list: &mut Vec<String>, item: &str) {
    list.push(item.to_owned());
    list.drain(..list.len().saturating_sub(REMEMBERED_MAX));
}
