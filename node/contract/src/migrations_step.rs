//! The step of a verdict that can pass with findings.

use crate::StepStatus;
use crate::VerdictStep;

pub const MIGRATIONS_STEP: &str = "migrations";

impl VerdictStep {
    /// What a reader must see below the step's line: all of a failure, and the findings of migrations.
    pub fn findings(&self) -> Option<&str> {
        let found = if self.status == StepStatus::Failed {
            &self.detail
        } else {
            self.detail
                .split_once('\n')
                .filter(|_| self.name == MIGRATIONS_STEP)?
                .1
        };
        Some(found).filter(|it| !it.is_empty())
    }

    pub fn passed_with_warnings(&self) -> bool {
        self.status == StepStatus::Passed
            && self
                .findings()
                .is_some_and(|it| it.starts_with("warning: "))
    }
}
