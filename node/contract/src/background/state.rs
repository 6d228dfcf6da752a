//! What a session's events say of its worker.

use super::{
    BackgroundEvent, BranchAnchor, FollowedBranch, Publication, TaskBranch, TaskReport,
    TaskStanding, TurnStory, WorkerJob, WorkerRequest,
};
use crate::{Event, Obstacle, Recorded, Seq, TurnEnd};
use serde::{Deserialize, Serialize};

/// Of earlier executors, and of commits that may be on the branch.
const REMEMBERED_MAX: usize = 64;
const STORIES_MAX: usize = 10;
const CLOSING_LINES_MAX: usize = 300;
const REQUEST_BYTES_MAX: usize = 3_000;
/// Of the last answer, and of earlier ones.
const ANSWER_BYTES_MAX: [usize; 2] = [16_000, 3_000];

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct BackgroundState {
    /// Counts the workers that were assigned.
    pub epoch: u64,
    /// The events that hold the trees.
    pub packs: Vec<Seq>,
    pub pack_bytes: u64,
    /// `None` while the session's tools run on its driver's machine.
    pub work: Option<Box<SentWork>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standing: Option<TaskStanding>,
    /// The state before the last take, so that it can be repeated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken: Option<Box<Self>>,
}

/// A session between `send` and `take`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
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
    /// The event after which the task ended or waited, until the webhook has been told.
    pub untold_end: Option<Seq>,
    /// The forge has to be read before the turn's first model call.
    pub is_follow_due: bool,
    pub is_check_due: bool,
    /// A person asked for it, so a closed pull request may get a successor.
    pub is_publish_asked: bool,
    /// How often others' commits have come in since the turn began.
    pub follows: u32,
    pub branch: TaskBranch,
    /// See [`Self::base`].
    pub new_base: Option<String>,
    /// The same with the changes of the target that came in since.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moved_base: Option<String>,
    /// `untold_end` is this if only the pull request has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull_change: Option<Seq>,
    /// The last one, with its event.
    pub report: Option<(Seq, TaskReport)>,
    /// The turns of the present pull request.
    pub stories: Vec<TurnStory>,
    /// The turns after the first for which `stories` has no room.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dropped_stories: Option<DroppedStories>,
}

/// What a pull request's text still needs of turns that it no longer tells.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DroppedStories {
    pub count: usize,
    /// Their lines `Fixes #N`.
    pub closing_lines: Vec<String>,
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
                    // sent again from the same commit, it goes on with its pull request
                    let earlier = self.taken.take().and_then(|it| it.work).filter(|it| {
                        it.request.remote == request.remote && request.terms.pull_request.is_none()
                    });
                    let TaskBranch { name, number, .. } =
                        earlier.map(|it| it.branch).unwrap_or_default();
                    self.work = Some(Box::new(SentWork {
                        tree: request.tree.clone(),
                        request: *request.clone(),
                        sent_unix_ms: recorded.at_unix_ms,
                        branch: TaskBranch {
                            name,
                            number,
                            ..TaskBranch::default()
                        },
                        ..SentWork::default()
                    }));
                }
                BackgroundEvent::ExecutorAssigned { epoch, .. } => self.epoch = *epoch,
                BackgroundEvent::SessionTaken { .. } => {
                    *self = Self {
                        epoch: self.epoch,
                        taken: Some(Box::new(std::mem::take(self))),
                        ..Self::default()
                    }
                }
                _ => {}
            }
        }
        TaskStanding::apply(&mut self.standing, &recorded.event);
        if let Some(work) = &mut self.work {
            work.apply(recorded);
        }
    }
}

impl SentWork {
    /// The tree from which the task's changes count: the one that was sent, or the target after a merge.
    pub fn base(&self) -> &str {
        self.moved_base
            .as_ref()
            .or(self.new_base.as_ref())
            .unwrap_or(&self.request.tree)
    }

    /// The report, if it is about the present tree.
    pub fn present_report(&self) -> Option<&(Seq, TaskReport)> {
        self.report
            .as_ref()
            .filter(|it| it.1.tree == self.tree && !self.is_check_due)
    }

    pub fn answer(&self) -> &str {
        self.stories.last().map_or("", |it| &it.answer)
    }

    fn story(&mut self) -> &mut TurnStory {
        if self.stories.is_empty() {
            self.stories.push(TurnStory::default());
        }
        let last = self.stories.len() - 1;
        &mut self.stories[last]
    }

    fn turn_started(&mut self, task: &crate::Task) {
        (self.failure, self.last_end, self.request.prompt) = (None, None, None);
        self.is_follow_due = self.request.terms.has_result && self.request.publish.is_some();
        (
            self.is_check_due,
            self.is_publish_due,
            self.is_publish_asked,
            self.follows,
        ) = (false, false, false, 0);
        if let Some(options) = task.ask_options().filter(|it| !it.must_pass.is_empty()) {
            self.request.terms.must_pass.clone_from(&options.must_pass);
        }
        if let Some(terms) = &mut self.request.publish {
            terms.allows_ci_changes = false;
        }
        self.stories.retain(|it| it.has_changes);
        if self.stories.len() >= STORIES_MAX {
            let story = self.stories.remove(1);
            let dropped = self.dropped_stories.get_or_insert_default();
            dropped.count += 1;
            let lines = &mut dropped.closing_lines;
            lines.extend(crate::forge_text::closing_lines(&story.request));
            lines.truncate(CLOSING_LINES_MAX);
        }
        if let Some(last) = self.stories.last_mut() {
            shorten(&mut last.answer, ANSWER_BYTES_MAX[1]);
        }
        // a piped log is not for the readers of a pull request
        let mut request = match task {
            crate::Task::Ask { text, .. } => text.split(crate::PIPED_INPUT).take(1).collect(),
            _ => String::new(),
        };
        shorten(&mut request, REQUEST_BYTES_MAX);
        self.stories.push(TurnStory {
            asked: task.headline(),
            request,
            ..TurnStory::default()
        });
    }

    /// Comes after the `TreeSaved` of its tree.
    fn followed(&mut self, followed: &FollowedBranch) {
        let branch = &followed.branch;
        if branch.anchor != self.branch.anchor {
            self.commits.clear();
            self.follows += 1;
        }
        self.publication.take_if(|it| it.branch != branch.name);
        if followed.starts_anew {
            self.new_base = branch.anchor.as_ref().map(|it| it.tree.clone());
            if self.stories.first().is_some_and(|story| story.is_published) {
                self.dropped_stories = None;
            }
            self.stories.retain(|it| !it.is_published);
            (self.report, self.moved_base) = (None, None);
        } else if followed.moved_base.is_some() {
            self.moved_base.clone_from(&followed.moved_base);
        }
        (self.branch, self.is_follow_due) = (branch.clone(), false);
        self.is_check_due = self.lacks_report();
    }

    fn lacks_report(&self) -> bool {
        self.is_publish_due && self.request.terms.has_result && self.present_report().is_none()
    }

    fn published(&mut self, publication: Option<&Publication>, seq: Seq) {
        (self.publication, self.is_publish_due, self.untold_end) =
            (publication.cloned(), false, Some(seq));
        // the person has seen only the changes up to here
        if let Some(terms) = &mut self.request.publish {
            terms.allows_ci_changes = false;
        }
        self.stories
            .iter_mut()
            .for_each(|it| it.is_published |= publication.is_some());
        if !self.request.terms.has_result {
            return;
        }
        self.last_end = Some(TurnEnd::Completed);
        if let Some(it) = publication {
            self.branch.anchor = Some(BranchAnchor {
                commit: it.commit.clone(),
                tree: self.tree.clone(),
                base: it.base.as_ref().map(|it| it.commit.clone()),
                merged_tree: None,
            });
            (self.branch.name, self.branch.number) = (it.branch.clone(), it.number);
            self.branch.conflicts.clear();
            self.commits.clear();
        }
    }

    /// An end that has not been told yet has the new state, too.
    fn pull_request_changed(&mut self, seq: Seq) {
        if self.request.terms.tells_of_pull_request
            && [None, self.pull_change].contains(&self.untold_end)
        {
            (self.untold_end, self.pull_change) = (Some(seq), Some(seq));
        }
    }

    fn apply(&mut self, recorded: &Recorded) {
        match &recorded.event {
            Event::Background(event) => self.step(event, recorded.seq),
            Event::TurnStarted { task, .. } => self.turn_started(task),
            Event::ModelReplied { content, .. } => {
                let mut text = crate::text_of(content);
                shorten(&mut text, ANSWER_BYTES_MAX[0]);
                if !text.trim().is_empty() {
                    self.story().answer = text;
                    self.story().ends_with_question = content.iter().any(TurnStory::is_question);
                }
            }
            Event::CallPlanned { .. } if self.request.terms.tells_of_waiting => {
                self.untold_end = Some(recorded.seq);
            }
            Event::SessionShared {
                role: Some(crate::SessionRole::Drive),
                ..
            } => {
                self.request.terms.author.clear();
                // the sender's `--yes` is not theirs
                if self.request.approval == super::StandingApproval::Everything {
                    self.request.approval = super::StandingApproval::WithoutNetwork;
                }
            }
            Event::ToolCallFinished {
                call_id, verdict, ..
            } => {
                self.outcomes += 1;
                self.started_call.take_if(|it| it == call_id);
                if let Some(verdict) = verdict {
                    let failed = verdict.failed_step();
                    let unchecked = verdict
                        .unfinished()
                        .map(|it| format!("the last change could not be checked: {}", it.cause));
                    self.unverified = failed
                        .map(|it| format!("the last verification failed at the step {}", it.name))
                        .or(unchecked);
                }
            }
            Event::TurnFinished { end, .. } => {
                self.is_follow_due = false;
                self.is_check_due = *end == TurnEnd::Completed && self.request.terms.has_result;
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
            BackgroundEvent::TreeSaved { tree } => {
                self.tree.clone_from(tree);
                if !(self.is_follow_due || self.is_publish_due) {
                    self.story().has_changes = true;
                }
            }
            BackgroundEvent::BranchFollowed { followed } => self.followed(followed),
            BackgroundEvent::Checked { report, .. } => {
                (self.report, self.is_check_due) = (Some((seq, *report.clone())), false);
                self.waiting.clear();
            }
            BackgroundEvent::Failed { failure } => {
                (self.failure, self.is_publish_due, self.untold_end) =
                    (Some(failure.clone()), false, Some(seq));
            }
            BackgroundEvent::Recalled => self.is_recalled = true,
            BackgroundEvent::PublishRequested { terms } => {
                (self.request.publish, self.is_publish_due, self.failure) =
                    (Some(*terms), true, None);
                (self.is_publish_asked, self.is_check_due, self.follows) =
                    (true, self.request.terms.has_result, 0);
            }
            BackgroundEvent::PublishIntended { commit } => remember(&mut self.commits, commit),
            BackgroundEvent::Published { publication } => self.published(publication.as_ref(), seq),
            BackgroundEvent::Notified { about, .. } => {
                _ = self
                    .untold_end
                    .take_if(|it| about.is_none_or(|told| told == *it));
            }
            BackgroundEvent::PullRequestChanged { .. } => self.pull_request_changed(seq),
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

/// Keeps the end, where a question would be.
fn shorten(text: &mut String, bytes_max: usize) {
    if text.len() > bytes_max {
        text.replace_range(
            text.floor_char_boundary(bytes_max / 2)
                ..text.ceil_char_boundary(text.len() - bytes_max / 3),
            " […] ",
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dropped_turn_is_counted_and_still_closes_its_issue() {
        let mut work = SentWork::default();
        for number in 1..=12 {
            work.turn_started(&crate::Task::Ask {
                text: format!("fix #{number}"),
                options: crate::AskOptions::default(),
            });
            work.story().has_changes = true;
        }
        let dropped = work.dropped_stories.expect("dropped turns");
        assert_eq!((work.stories.len(), dropped.count), (STORIES_MAX, 2));
        assert_eq!(dropped.closing_lines, ["Fixes #2", "Fixes #3"]);
    }
}
