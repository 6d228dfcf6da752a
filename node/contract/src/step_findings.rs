//! The steps of a verdict that can pass with findings.

use crate::StepStatus;
use crate::VerdictStep;

pub const MIGRATIONS_STEP: &str = "migrations";
/// A verdict has it only when there is something to say.
pub const TEST_CHANGES_STEP: &str = "test changes";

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

    pub fn passed_with_warnings(&self) -> bool {
        self.status == StepStatus::Passed
            && self
                .findings()
                .is_some_and(|it| it.starts_with("warning: ") || self.name == TEST_CHANGES_STEP)
    }
}
