//! What the forge says of a task's pull request, and what its sender should do next.

use super::{SentWork, TaskResult};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PullState {
    #[default]
    Open,
    Merged,
    Closed,
}

/// Of all checks of a commit; the worst comes last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PullChecks {
    Passed,
    Running,
    Failed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PullReview {
    Approved,
    ChangesRequested,
    /// Changes were requested, and a turn has read that since.
    Answered,
}

/// One answer of the forge. What it did not say is empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SeenPull {
    pub number: u64,
    pub state: PullState,
    pub target_tip: String,
    pub has_conflicts: bool,
    pub checks: Option<PullChecks>,
    pub is_approved: bool,
    /// By the forge's clock, of the newest such review that still stands; `i64::MAX` if it has no time.
    pub changes_requested_unix_s: Option<i64>,
    /// What is unknown, and why. Each completes "could not read".
    pub unread: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PullStanding {
    pub number: u64,
    pub url: String,
    pub state: PullState,
    /// The target has commits that the result is not about.
    pub is_behind: bool,
    pub has_conflicts: bool,
    pub checks: Option<PullChecks>,
    pub review: Option<PullReview>,
    /// As [`SeenPull::unread`].
    pub unread: Vec<String>,
}

/// What a task at rest needs from its sender, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NextAction {
    Answer,
    SeeError,
    ResolveConflicts,
    FixFailure,
    FixChecks,
    AddressReview,
    CheckWithBase,
    SeeUnchecked,
    Merge,
}

impl SeenPull {
    /// One that was open, and of which nothing could be read.
    pub fn unknown(number: u64, unread: &str) -> Self {
        Self {
            number,
            unread: vec![unread.to_owned()],
            ..Self::default()
        }
    }
}

impl PullStanding {
    /// `None` unless that is the task's present pull request.
    pub fn of(seen: &SeenPull, work: &SentWork) -> Option<Self> {
        let published = work
            .publication
            .as_ref()
            .filter(|it| it.number == Some(seen.number))?;
        let ended = Self {
            number: seen.number,
            url: published.pull_request.clone()?,
            state: seen.state,
            ..Self::default()
        };
        if seen.state != PullState::Open {
            return Some(ended);
        }
        let base = published.base.as_ref();
        let has_tip = base.is_some_and(|it| it.commit == seen.target_tip);
        Some(Self {
            is_behind: base.is_some_and(|it| {
                !has_tip && (!seen.target_tip.is_empty() || it.not_merged.is_some())
            }),
            // Gitea says the same while it has not looked yet
            has_conflicts: seen.has_conflicts && !has_tip,
            checks: seen.checks,
            unread: seen.unread.clone(),
            review: match seen.changes_requested_unix_s {
                Some(at) if at > work.branch.read_until_unix_s => {
                    Some(PullReview::ChangesRequested)
                }
                Some(_) => Some(PullReview::Answered),
                None => seen.is_approved.then_some(PullReview::Approved),
            },
            ..ended
        })
    }

    /// All that stands out, the most important first.
    pub fn words(&self) -> Vec<&'static str> {
        let review = |it| self.review == Some(it);
        let checks = |it| self.checks == Some(it);
        [
            (self.state == PullState::Merged, "merged"),
            (self.state == PullState::Closed, "closed"),
            (self.has_conflicts, "conflicting"),
            (checks(PullChecks::Failed), "checks failed"),
            (review(PullReview::ChangesRequested), "changes requested"),
            (self.is_behind, "behind its base"),
            (!self.unread.is_empty(), "state unknown"),
            (checks(PullChecks::Running), "checks running"),
            (review(PullReview::Answered), "review answered"),
            (review(PullReview::Approved), "approved"),
        ]
        .into_iter()
        .filter_map(|(holds, word)| holds.then_some(word))
        .collect()
    }

    /// For a transcript.
    pub fn line(&self) -> String {
        let words = match &self.words()[..] {
            [] => "open".to_owned(),
            words => words.join(", "),
        };
        format!("pull request #{}: {words}", self.number)
    }
}

impl NextAction {
    /// For a task that is done.
    pub(super) fn of(result: TaskResult, pull: Option<&PullStanding>) -> Option<Self> {
        let open = pull.filter(|it| it.state == PullState::Open);
        Some(match (result, open) {
            (TaskResult::NeedsAnswer, _) => Self::Answer,
            (_, None) if pull.is_some() => return None,
            (_, Some(it)) if it.has_conflicts => Self::ResolveConflicts,
            (TaskResult::Failed, _) => Self::FixFailure,
            (_, None) => return None,
            (_, Some(it)) if it.checks == Some(PullChecks::Failed) => Self::FixChecks,
            (_, Some(it)) if it.review == Some(PullReview::ChangesRequested) => Self::AddressReview,
            (_, Some(it)) if it.is_behind => Self::CheckWithBase,
            (TaskResult::Unchecked, _) => Self::SeeUnchecked,
            (_, Some(pull)) if !pull.unread.is_empty() => Self::SeeUnchecked,
            (_, Some(it))
                if it.checks == Some(PullChecks::Running)
                    || it.review == Some(PullReview::Answered) =>
            {
                return None;
            }
            (TaskResult::Passed | TaskResult::Unchanged, Some(_)) => Self::Merge,
        })
    }

    /// The follow-up that does it, where a model is needed and no more words of the sender.
    pub const fn request(self) -> Option<&'static str> {
        match self {
            Self::ResolveConflicts => Some("Resolve the conflicts with the base branch"),
            Self::FixFailure => Some("Fix what failed in the last check"),
            Self::FixChecks => Some("Fix the failed checks"),
            Self::AddressReview => Some("Address the review"),
            Self::Answer
            | Self::SeeError
            | Self::CheckWithBase
            | Self::SeeUnchecked
            | Self::Merge => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::background::{Publication, PublishedBase};

    fn after(seen: SeenPull) -> PullStanding {
        let mut work = SentWork::default();
        work.branch.read_until_unix_s = 100;
        work.publication = Some(Publication {
            number: Some(0),
            pull_request: Some("https://git.test/pull/0".to_owned()),
            base: Some(PublishedBase {
                commit: "checked".to_owned(),
                ..PublishedBase::default()
            }),
            ..Publication::default()
        });
        PullStanding::of(&seen, &work).unwrap()
    }

    #[test]
    fn a_passed_task_needs_what_the_forge_says() {
        use NextAction as Do;
        let on = |tip: &str| SeenPull {
            target_tip: tip.to_owned(),
            ..SeenPull::default()
        };
        let asked = |at| SeenPull {
            changes_requested_unix_s: Some(at),
            ..on("checked")
        };
        for (seen, action) in [
            (on("checked"), Some(Do::Merge)),
            (on("newer"), Some(Do::CheckWithBase)),
            (
                SeenPull {
                    has_conflicts: true,
                    ..on("newer")
                },
                Some(Do::ResolveConflicts),
            ),
            (
                SeenPull {
                    has_conflicts: true,
                    ..on("checked")
                },
                Some(Do::Merge),
            ),
            (
                SeenPull {
                    checks: Some(PullChecks::Failed),
                    ..on("newer")
                },
                Some(Do::FixChecks),
            ),
            (
                SeenPull {
                    checks: Some(PullChecks::Running),
                    ..on("checked")
                },
                None,
            ),
            (
                SeenPull {
                    unread: vec!["the checks".to_owned()],
                    is_approved: true,
                    ..on("checked")
                },
                Some(Do::SeeUnchecked),
            ),
            (asked(101), Some(Do::AddressReview)),
            (asked(100), None),
            (
                SeenPull {
                    state: PullState::Merged,
                    ..asked(101)
                },
                None,
            ),
        ] {
            let pull = after(seen);
            assert_eq!(Do::of(TaskResult::Passed, Some(&pull)), action, "{pull:?}");
        }
    }
}
