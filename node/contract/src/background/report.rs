//! The result of a task: a statement about one tree, with its evidence.

use crate::Verdict;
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

    /// With the reason, unless it passed. Only `parse` and `format` may have been skipped; without Mix, also its steps.
    pub fn of(verdict: &Verdict, has_mix: bool) -> (Self, String) {
        let with =
            |status: &'static str| verdict.steps.iter().filter(move |it| it.status == status);
        if let Some(step) = with("failed").next() {
            let test = step.tests.iter().flat_map(|it| it.counted()).next();
            return (
                Self::Failed,
                format!(
                    "the step `{}` failed{}",
                    step.name,
                    test.map(|it| format!(" at {it}")).unwrap_or_default()
                ),
            );
        }
        let counts = |name: &str| match name {
            "parse" | "format" => false,
            "compile" | "tests" => has_mix,
            _ => true,
        };
        let skipped = with("skipped").find(|it| counts(&it.name)).map(|it| {
            format!(
                "the step `{}` was skipped: {}",
                it.name,
                it.detail.lines().next().unwrap_or_default()
            )
        });
        let nothing = (!with("passed").any(|it| counts(&it.name))).then(|| {
            "there is no Mix project, project check or --must-pass command to run".to_owned()
        });
        match verdict
            .unfinished()
            .map(|it| it.cause)
            .or(skipped)
            .or(nothing)
        {
            Some(reason) => (Self::Unchecked, reason),
            None => (Self::Passed, String::new()),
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

#[cfg(test)]
mod tests {
    use super::*;
    use TaskResult::{Failed, Passed, Unchecked};

    #[test]
    fn only_steps_that_ran_make_a_pass() {
        for (steps, has_mix, result) in [
            ("format:skipped compile:passed tests:passed", true, Passed),
            ("compile:passed tests:skipped", true, Unchecked),
            ("compile:passed tests:passed credo:skipped", true, Unchecked),
            ("tests:skipped credo:failed", true, Failed),
            (
                "parse:passed compile:skipped tests:skipped",
                false,
                Unchecked,
            ),
            ("compile:skipped tests:skipped make:passed", false, Passed),
        ] {
            let steps = steps.split(' ').filter_map(|it| it.split_once(':')).map(|(name, status)| serde_json::json!({"name": name, "status": status, "detail": "", "duration_ms": 0}));
            let verdict =
                serde_json::from_value(serde_json::json!({"steps": Vec::from_iter(steps)}))
                    .unwrap();
            assert_eq!(TaskResult::of(&verdict, has_mix).0, result, "{verdict:?}");
        }
    }
}
