//! The steps that verified a change, and the one outcome that follows from them.

use serde::{Deserialize, Serialize};

/// How far an edit was verified, rung by rung.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// In order: "parse", "format", "compile", "tests", "migrations" and "test changes" if there are some, then the project's own checks, each named by its command.
    pub steps: Vec<VerdictStep>,
    /// Given by a VM that had run the project before, or without some tests. The turn then ends with a check in a new VM.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub warm: bool,
}

/// What a verdict comes to, in turns, commands, reviews, MCP and tasks alike.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VerdictOutcome {
    Passed,
    Failed,
    Unchecked(Obstacle),
    /// There was no change, or no Mix project and no command to check it with.
    NothingToCheck,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepStatus {
    Passed,
    Failed,
    #[serde(other)]
    Skipped,
}

impl std::fmt::Display for StepStatus {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.pad(match self {
            Self::Passed => "passed",
            Self::Failed => "failed",
            Self::Skipped => "skipped",
        })
    }
}

impl Verdict {
    /// Of a call that changed files and leaves all steps to the turn's last check.
    pub const POSTPONED: Self = Self {
        steps: Vec::new(),
        warm: true,
    };

    pub fn outcome(&self) -> VerdictOutcome {
        // source that parses and is formatted may still do anything, and the sandbox's step holds only remarks
        let is_evidence = |step: &VerdictStep| {
            step.status == StepStatus::Passed
                && !["parse", "format", "sandbox"].contains(&&*step.name)
        };
        if self.has_failed() {
            VerdictOutcome::Failed
        } else if let Some(obstacle) = self.unfinished() {
            VerdictOutcome::Unchecked(obstacle)
        } else if self.steps.iter().any(is_evidence) {
            VerdictOutcome::Passed
        } else {
            VerdictOutcome::NothingToCheck
        }
    }

    /// False when there is no step to show.
    #[must_use]
    pub fn applies(&self) -> bool {
        self.steps
            .iter()
            .any(|step| step.status != StepStatus::Skipped || step.obstacle.is_some())
    }

    pub fn failed_step(&self) -> Option<&VerdictStep> {
        self.steps
            .iter()
            .find(|step| step.status == StepStatus::Failed)
    }

    /// The opposite is not a pass; see [`Self::outcome`].
    pub fn has_failed(&self) -> bool {
        self.failed_step().is_some()
    }

    /// Why the change could not be checked; `None` when it was, also when it failed.
    pub fn obstacle(&self) -> Option<&Obstacle> {
        let first = self.steps.iter().find_map(|step| step.obstacle.as_ref());
        first.filter(|_| !self.has_failed())
    }

    /// Why a turn that ends with this verdict is not checked: its obstacle, or what was left for a later verdict.
    pub fn unfinished(&self) -> Option<Obstacle> {
        if self.has_failed() || self.obstacle().is_some() {
            return self.obstacle().cloned();
        }
        let left = if *self == Self::POSTPONED {
            "the session's changes".to_owned()
        } else {
            let mut tests = self.steps.iter().flat_map(|step| &step.tests);
            let files = tests.find(|tests| tests.files.deferred > 0)?.files;
            format!("{} of {} test files", files.deferred, files.total)
        };
        Some(Obstacle {
            cause: format!("{left} were left for the turn's last check, which did not run"),
            remedy: "run: aiex verify changes".to_owned(),
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerdictStep {
    pub name: String,
    pub status: StepStatus,
    /// The diagnostics, or why it was skipped.
    pub detail: String,
    pub duration_ms: u64,
    /// Set on a skipped step that should have run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<Obstacle>,
    /// Of the tests step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tests: Option<Box<crate::TestStandings>>,
}

/// What keeps a check from running. It is no fault of the change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Obstacle {
    pub cause: String,
    /// What the person can do about it.
    pub remedy: String,
}

impl Obstacle {
    /// The same, whose remedy also says how to do without the check.
    #[must_use]
    pub fn otherwise(&self, otherwise: &str) -> Self {
        Self {
            cause: self.cause.clone(),
            remedy: format!("{}\n      {otherwise}", self.remedy),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn verdict(steps: &str) -> Verdict {
        let steps = steps.split_whitespace().map(|step| {
            let (name, how) = step.split_once('=').unwrap();
            let mut step = json!({"name": name, "status": how, "detail": "", "duration_ms": 0});
            match how {
                "blocked" => step["obstacle"] = json!({"cause": "", "remedy": ""}),
                "deferred" => step["tests"] = json!({"files": {"deferred": 1}}),
                _ => {}
            }
            step
        });
        serde_json::from_value(json!({"steps": Vec::from_iter(steps)})).unwrap()
    }

    #[test]
    fn only_a_verdict_with_evidence_passes() {
        for (steps, outcome) in [
            ("", "NothingToCheck"),
            (
                "parse=passed format=passed compile=skipped",
                "NothingToCheck",
            ),
            ("compile=skipped lint=passed", "Passed"),
            ("compile=passed tests=passed migrations=skipped", "Passed"),
            ("compile=passed tests=blocked", "Unchecked"),
            ("compile=passed tests=deferred", "Unchecked"),
            ("format=failed compile=blocked", "Failed"),
        ] {
            let found = format!("{:?}", verdict(steps).outcome());
            assert!(found.starts_with(outcome), "{steps}: {found}");
        }
        assert!(matches!(
            Verdict::POSTPONED.outcome(),
            VerdictOutcome::Unchecked(_)
        ));
    }
}
