//! Compares the failures of the suite itself with the base, so that an old failing test cannot hide them.

use super::{Blame, Decided, Inquiry, Rerun, Reruns};
use crate::suite_failure::{SuiteFailure, new_since};

impl Inquiry<'_> {
    /// Adds the failures that belong to no test to the ruling about the tests.
    pub(super) fn with_suite_failures(&self, mut blame: Blame, done: &Reruns) -> Decided<Blame> {
        let failures = &self.run.suite_failures;
        let labels =
            |failures: &[SuiteFailure]| Vec::from_iter(failures.iter().map(SuiteFailure::label));

        if failures.is_empty() {
            return Ok(blame);
        }

        // If the verdict fails anyway, a run of the base would only cost time.
        if blame.counts || self.must_pass("") || self.trees + self.sides == 0 {
            blame.counts = true;
            blame.tests.must_pass.extend(labels(failures));
            return Ok(blame);
        }

        let new = self.new_suite_failures(done)?;
        blame.counts = !new.is_empty();
        blame
            .tests
            .failing_before
            .extend(labels(&new_since(failures, &new)));
        blame.tests.newly_failing.extend(labels(&new));
        Ok(blame)
    }

    /// A failure is old if every tree of the base has it. After a merge, one of the sides must have it, too.
    fn new_suite_failures(&self, done: &Reruns) -> Decided<Vec<SuiteFailure>> {
        let absent_from = |tree, failures: &[SuiteFailure]| {
            let rerun = Rerun {
                tree: Some(tree),
                files: self.files.to_vec(),
                in_order: false,
            };
            let old = self
                .result(rerun, done)?
                .map_or(&[][..], |run| &run.suite_failures);

            Ok(new_since(failures, old))
        };

        for tree in 0..self.trees {
            let new = absent_from(tree, &self.run.suite_failures)?;
            if !new.is_empty() {
                return Ok(new);
            }
        }
        if self.sides == 0 {
            return Ok(Vec::new());
        }

        let mut new = self.run.suite_failures.clone();
        for side in self.trees..self.trees + self.sides {
            if !new.is_empty() {
                new = absent_from(side, &new)?;
            }
        }
        Ok(new)
    }
}
