//! The result of a task: a statement about one tree, with its evidence.

use crate::{Verdict, VerdictOutcome};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TaskResult {
    Passed,
    Failed,
    #[default]
    Unchecked,
    Unchanged,
    NeedsAnswer,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TaskReport {
    pub tree: String,
    /// What the checks came to, and why that is no pass.
    pub checks: TaskResult,
    pub reason: String,
    /// The turn changed nothing, and ended with a question.
    pub asks: bool,
    pub verdict: Verdict,
    pub must_pass: Vec<String>,
    /// The first of the changed files, and the number of all.
    pub files: Vec<String>,
    pub file_count: usize,
}

/// One changed path, in the diff that is stored with a report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeliveredFile {
    pub path: String,
    /// "created", "changed" or "deleted", with what no patch shows.
    pub change: String,
    pub hunks: String,
}

/// What one turn was asked, and its answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TurnStory {
    pub asked: String,
    /// The whole request, shortened, and without piped input.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub request: String,
    pub answer: String,
    pub ends_with_question: bool,
    pub has_changes: bool,
    pub is_published: bool,
}

impl TaskResult {
    /// As in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Failed => "failed",
            Self::Unchecked => "unchecked",
            Self::Unchanged => "unchanged",
            Self::NeedsAnswer => "needs_answer",
        }
    }

    /// With the reason, unless it passed.
    pub fn of(verdict: &Verdict) -> (Self, String) {
        match verdict.outcome() {
            VerdictOutcome::Passed => (Self::Passed, String::new()),
            VerdictOutcome::Failed => {
                let reason = verdict.failed_step().map(|step| {
                    let test = step.tests.iter().flat_map(|tests| tests.counted()).next();
                    let place = test.map(|test| format!(" at {test}")).unwrap_or_default();
                    format!("the step `{}` failed{place}", step.name)
                });
                (Self::Failed, reason.unwrap_or_default())
            }
            VerdictOutcome::Unchecked(obstacle) => (Self::Unchecked, obstacle.cause),
            VerdictOutcome::NothingToCheck => (
                Self::Unchecked,
                "there is no Mix project, project check or --must-pass command to run".to_owned(),
            ),
        }
    }
}

impl TaskReport {
    /// A question never hides changes that did not pass.
    pub fn result(&self) -> TaskResult {
        if self.asks && (self.file_count == 0 || self.checks == TaskResult::Passed) {
            TaskResult::NeedsAnswer
        } else {
            self.checks
        }
    }

    /// The result's reason.
    pub fn why(&self) -> &str {
        if self.result() == TaskResult::NeedsAnswer {
            "the model ended with a question"
        } else {
            &self.reason
        }
    }
}

impl TurnStory {
    pub const fn asks(&self) -> bool {
        self.ends_with_question && !self.has_changes
    }

    /// The model is told to end with its question. The node's remarks follow in blocks of their own.
    pub(super) fn is_question(block: &crate::ContentBlock) -> bool {
        matches!(block, crate::ContentBlock::Text { text } if text.trim_end().trim_end_matches(['*', '_', ')']).ends_with(['?', '？']))
    }
}
