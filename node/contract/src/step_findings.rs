//! The steps of a verdict that can pass with findings.

use crate::StepStatus;
use crate::{Verdict, VerdictOutcome, VerdictStep};

pub const MIGRATIONS_STEP: &str = "migrations";
/// A verdict has it only when there is something to say.
pub const TEST_CHANGES_STEP: &str = "test changes";

/// What is said instead of "passed" when the suite is red, and each of its failures is an old one.
pub const NO_NEW_FAILURES: &str = "no new failures";

impl Verdict {
    /// Returns the verdict's first line. It only says a bare "passed" if every test is green and none was weakened.
    pub fn headline(&self) -> String {
        match self.outcome() {
            VerdictOutcome::Passed => {}
            VerdictOutcome::Failed => return "failed".to_owned(),
            VerdictOutcome::Unchecked(_) | VerdictOutcome::NothingToCheck => {
                return "not checked".to_owned();
            }
        }

        let mut headline = match self.steps.iter().map(VerdictStep::old_failures).sum() {
            0_usize => "passed".to_owned(),
            1 => format!("{NO_NEW_FAILURES}, with 1 old failure"),
            count => format!("{NO_NEW_FAILURES}, with {count} old failures"),
        };

        // The first line of this step counts what it has found. Notes alone weaken no test.
        let test_changes = self
            .steps
            .iter()
            .find(|step| step.name == TEST_CHANGES_STEP);
        let counts = test_changes
            .and_then(|step| step.detail.lines().next())
            .unwrap_or_default();
        let counts = Vec::from_iter(
            counts
                .split(", ")
                .filter(|count| !count.is_empty() && !count.contains(" note")),
        );
        if !counts.is_empty() {
            headline += &format!(", but tests were changed: {}", counts.join(", "));
        }
        headline
    }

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
    /// Returns the number of failures that the step does not count, because the base has them, too.
    pub fn old_failures(&self) -> usize {
        let tests = self.tests.as_ref();
        tests.map_or(0, |tests| {
            tests.failing_before.len() + tests.unnamed_old_failures
        })
    }

    /// Returns true if the suite is red although the step has not failed. Such a step must not be shown as passed.
    pub fn has_only_old_failures(&self) -> bool {
        self.status == StepStatus::Passed && self.old_failures() > 0
    }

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
