//! Finds the failures of a run that have no counterpart in the base.

use super::Inquiry;
use crate::{
    VerdictPurpose,
    tally::{TalliedTest, Tally, unmatched},
};

impl Inquiry<'_> {
    /// Returns those of `failures` that the run `before` does not have. Each failure of that run explains at most one.
    pub(super) fn failures_absent_from(
        &self,
        before: &Tally,
        failures: &[TalliedTest],
    ) -> Vec<TalliedTest> {
        // A refactoring rewrites assertions, so the same test may fail in other words afterwards.
        let is_refactoring = self.purpose == VerdictPurpose::Refactoring;

        unmatched(&before.failures(), failures, |old, new| {
            if old.id.is_same_across_versions(&new.id) {
                return is_refactoring
                    || old.fails_like(new)
                    || self.has_only_other_names(old, new);
            }

            let looks_renamed = if is_refactoring {
                looks_renamed_by_refactoring(old, new)
            } else {
                old.id.parameters == new.id.parameters && self.has_only_other_names(old, new)
            };

            // Without this, a change could repair one test and break a similar one unnoticed.
            looks_renamed && !self.run.tally.has(&old.id) && !before.has(&new.id)
        })
    }

    /// Returns true if the two failures differ only as a rename of a file, a module or a function would make them differ.
    fn has_only_other_names(&self, old: &TalliedTest, new: &TalliedTest) -> bool {
        let is_changed = |test: &TalliedTest| {
            let file = test.id.file.as_ref();
            file.is_some_and(|file| self.changed.contains(file))
        };

        // A doctest's text is in the tested module, so its names can change although its test file stays the same.
        let may_have_other_names =
            is_changed(old) && is_changed(new) || old.id.is_doctest() && old.id.file == new.id.file;

        may_have_other_names
            && old.id.has_same_description(&new.id)
            && (old.has_same_values(new) || old.has_same_cause(new))
    }
}

/// A refactoring may rename a test's module or file, a module in its parameters, or the function in its name.
fn looks_renamed_by_refactoring(old: &TalliedTest, new: &TalliedTest) -> bool {
    let is_same_place = old.id.file == new.id.file && old.line == new.line;

    old.id.name == new.id.name
        || old.id.is_doctest() && new.id.is_doctest()
        || is_same_place && old.id.has_same_description(&new.id)
}
