//! A task's state and result in a few bytes. Lists and the session's own status fold the same events with this.

use super::{
    BackgroundEvent as Step, BackgroundPhase as Phase, NextAction, PullStanding, TaskResult,
};
use crate::{Event, TurnEnd};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskStanding {
    /// Without `starting`, which is in no log.
    phase: Phase,
    result: TaskResult,
    is_queued: bool,
    publishes: bool,
    /// The first session of its `--best-of`.
    pub attempt_of: Option<String>,
    /// Its last pull request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pull: Option<Box<PullStanding>>,
}

impl TaskStanding {
    pub const fn phase(&self) -> Phase {
        if self.is_queued && !self.phase.is_at_rest() {
            Phase::Queued
        } else {
            self.phase
        }
    }

    /// `None` until the task is at rest.
    pub fn result(&self) -> Option<TaskResult> {
        self.phase.is_at_rest().then_some(self.result)
    }

    /// `None` while the task works, or waits for others.
    pub fn next_action(&self) -> Option<NextAction> {
        match self.phase {
            Phase::Done => NextAction::of(self.result, self.pull.as_deref()),
            Phase::Failed => Some(NextAction::SeeError),
            _ => None,
        }
    }

    /// There is none for a session that is not on a worker, or was sent below [`super::RESULTS_LEVEL`].
    pub fn apply(standing: &mut Option<Self>, event: &Event) {
        match (event, standing.as_mut()) {
            (Event::Background(Step::WorkerRequested { request }), _) => {
                *standing = request.terms.has_result.then(|| Self {
                    phase: if request.tree.is_empty() || request.terms.is_in_turn {
                        Phase::Working
                    } else {
                        Phase::Done
                    },
                    result: TaskResult::Unchanged,
                    is_queued: false,
                    publishes: request.publish.is_some(),
                    attempt_of: request.attempts.first().cloned(),
                    pull: None,
                });
            }
            (Event::Background(Step::SessionTaken { .. }), _) => *standing = None,
            (_, Some(it)) if it.phase == Phase::Recalled => {}
            (Event::Background(step), Some(it)) => it.step(step),
            (Event::CallPlanned { .. }, Some(it)) => it.phase = Phase::WaitingForApproval,
            (
                Event::TurnStarted { .. }
                | Event::ApprovalDecided { .. }
                | Event::ModelCallIntended { .. },
                Some(it),
            ) => it.phase = Phase::Working,
            (Event::TurnFinished { end, .. }, Some(it)) => match end {
                TurnEnd::Completed => it.phase = Phase::Working,
                TurnEnd::Cancelled { .. } => it.break_off(Phase::Cancelled),
                TurnEnd::Failed { .. } | TurnEnd::LimitReached { .. } => {
                    it.break_off(Phase::Failed);
                }
            },
            _ => {}
        }
    }

    /// An earlier turn's pass says nothing about this one.
    fn break_off(&mut self, phase: Phase) {
        self.phase = phase;
        if matches!(self.result, TaskResult::Passed | TaskResult::NeedsAnswer) {
            self.result = TaskResult::Unchecked;
        }
    }

    fn step(&mut self, step: &Step) {
        match step {
            Step::Waiting { is_queued, .. } => self.is_queued = *is_queued,
            Step::ExecutorAssigned { .. } => self.is_queued = false,
            Step::TreeSaved { .. } => self.result = TaskResult::Unchecked,
            // after a merge or a closing, the work goes on without that pull request
            Step::BranchFollowed { followed } if followed.branch.number.is_none() => {
                self.pull = None;
            }
            Step::Checked { report, .. } => {
                self.result = report.result();
                self.phase = if self.publishes {
                    Phase::Publishing
                } else {
                    Phase::Done
                };
            }
            Step::PublishRequested { .. } => {
                (self.publishes, self.phase) = (true, Phase::Publishing);
            }
            Step::Published { publication } => {
                self.phase = Phase::Done;
                if let Some(it) = publication {
                    self.pull = it.number.zip(it.pull_request.clone()).map(|(number, url)| {
                        Box::new(PullStanding {
                            number,
                            url,
                            is_behind: it.base.as_ref().is_some_and(|it| it.not_merged.is_some()),
                            ..PullStanding::default()
                        })
                    });
                }
                if self.result == TaskResult::Passed
                    && publication.as_ref().is_some_and(|it| it.doubt.is_some())
                {
                    self.result = TaskResult::Unchecked;
                }
            }
            Step::Failed { failure } if failure.cause == super::CANCELLED => {
                self.break_off(Phase::Cancelled);
            }
            Step::Failed { .. } if self.phase == Phase::Publishing => self.phase = Phase::Failed,
            Step::Failed { .. } => self.break_off(Phase::Failed),
            Step::PullRequestChanged { pull } => self.pull = Some(pull.clone().into()),
            Step::Recalled => self.phase = Phase::Recalled,
            _ => {}
        }
    }
}
