//! The steps of a verdict that can pass with findings.

use crate::StepStatus;
use crate::{Verdict, VerdictStep};

pub const MIGRATIONS_STEP: &str = "migrations";
/// A verdict has it only when there is something to say.
pub const TEST_CHANGES_STEP: &str = "test changes";

impl Verdict {
    /// The order for the steps' details: a migration's findings come before failing tests, which it may have caused.
    pub fn steps_causes_first(&self) -> Vec<&VerdictStep> {
        let mut steps = Vec::from_iter(&self.steps);
        let tests = steps
            .iter()
            .position(|step| step.name == "tests" && step.status == StepStatus::Failed);
        let migrations = steps
            .iter()
            .position(|step| step.name == MIGRATIONS_STEP && step.findings().is_some());
        if let (Some(tests), Some(migrations)) = (tests, migrations)
            && tests < migrations
        {
            steps[tests..=migrations].rotate_right(1);
        }
        steps
    }
}

impl VerdictStep {
    pub fn may_have_findings(&self) -> bool {
        [MIGRATIONS_STEP, TEST_CHANGES_STEP].contains(&&*self.name)
    }

    /// What a reader must see below the step's line: all of a failure, and the findings of a step that passed.
    pub fn findings(&self) -> Option<&str> {
        let found = if self.status == StepStatus::Failed {
            &self.detail
        } else {
            self.detail
                .split_once('\n')
                .filter(|_| self.may_have_findings())?
                .1
        };
        Some(found).filter(|it| !it.is_empty())
    }

    /// The first `chars_max` characters of the findings, then how many are left out.
    pub fn findings_within(&self, chars_max: usize) -> Option<String> {
        let findings = self.findings()?;
        Some(match findings.chars().count().saturating_sub(chars_max) {
            0 => findings.to_owned(),
            more => format!("{findings:.chars_max$}\n… {more} more characters"),
        })
    }

    pub fn passed_with_warnings(&self) -> bool {
        self.status == StepStatus::Passed
            && self
                .findings()
                .is_some_and(|it| it.starts_with("warning: ") || self.name == TEST_CHANGES_STEP)
    }
}
