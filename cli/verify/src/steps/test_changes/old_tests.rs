//! Runs the base's tests, with their support files, on the new code.

use std::collections::BTreeSet;

use aiex_checkpoints::Blob;

use super::{TestComparison, run_files};
use crate::{
    CopyKind,
    attempt::{Attempt, within},
    obstacles::Blocked,
    suite::Suite,
    tally::{TalliedTest, files_of},
    test_changes::has_test_with_same_text,
};

/// Each file that does not compile costs another run, and there are at most this many runs.
const RUNS_MAX: usize = 4;

impl TestComparison<'_> {
    /// Runs the old tests, and returns the files that could not be run.
    pub(super) fn run_old_tests(&mut self) -> Result<Vec<String>, Blocked> {
        let edited = self
            .runs
            .edited
            .iter()
            .filter(|file| self.was_in_base(file));
        let mut files = BTreeSet::from_iter(edited.cloned());
        if files.is_empty() && !self.has_other_support {
            return Ok(Vec::new());
        }

        let copy = self
            .attempt
            .runner
            .copy(CopyKind::OldTests, &self.old_tests)?;
        let in_copy = self.attempt.in_copy(&*copy, &self.old_tests);

        if self.has_other_support {
            let Ok(suite) = Suite::load(&in_copy, self.project) else {
                let reason = "the old support files do not compile with the new code";
                self.found.not_compared.push(reason.to_owned());
                return Ok(files.into_iter().collect());
            };

            let outdated = suite.map.outdated(&suite.layout.tests, &suite.now, false);
            let affected = suite
                .layout
                .tests
                .iter()
                .filter(|path| outdated.contains_key(path.as_str()));
            files.extend(within(self.project, affected));

            let with_skipped = files_of(&self.runs.now.skipped()).into_iter();
            files.extend(with_skipped.filter(|file| self.was_in_base(file)));
        }

        let not_run = self.run_what_compiles(&in_copy, files.into_iter().collect())?;
        self.confirm_failures(&in_copy)?;
        self.note_untouched_failures();

        // That run had the new filters, so only the base knows which tests were skipped before.
        if self.has_other_filters {
            let skipped = self.runs.old_tests.skipped();
            self.runs.old_tests.0.retain(|test| !skipped.contains(test));
        }
        Ok(not_run)
    }

    /// Runs the files, leaving out those that do not compile. Returns the files that were left out.
    fn run_what_compiles(
        &mut self,
        in_copy: &Attempt<'_>,
        mut left: Vec<String>,
    ) -> Result<Vec<String>, Blocked> {
        let mut not_run = Vec::new();

        while !left.is_empty() {
            let (run, _report) = run_files(in_copy, self.project, &left)?;
            if run.has_finished() {
                self.runs.old_tests = run.tally;
                break;
            }

            let given_up = match run
                .broken_file(&left)
                .filter(|_| not_run.len() + 1 < RUNS_MAX)
            {
                Some(file) => vec![file.clone()],
                None => left.clone(),
            };
            self.found.not_compared.push(format!(
                "the old version of {:.300} does not run on the new code ({})",
                given_up.join(", "),
                run.trouble()
            ));

            left.retain(|file| !given_up.contains(file));
            not_run.extend(given_up);
        }
        Ok(not_run)
    }

    /// Runs the failed old tests once more in a new VM. A test that then passes has only failed by chance.
    fn confirm_failures(&mut self, in_copy: &Attempt<'_>) -> Result<(), Blocked> {
        // A test that fails in the present tree, too, is an old failure and needs no confirmation.
        let mut suspects = self.runs.old_tests.failures();
        suspects.retain(|test| !self.runs.now.has_failed(&test.id));
        if suspects.is_empty() {
            return Ok(());
        }

        in_copy.runner.end_vms();
        let (second, _report) = run_files(in_copy, self.project, &files_of(&suspects))?;

        for test in &mut self.runs.old_tests.0 {
            if test.has_failed() && second.tally.has_passed(&test.id) {
                *test = test.without_failure();
            }
        }
        Ok(())
    }

    /// Notes the failed old tests whose own text the change has left as it was, so that they are not called rewritten.
    fn note_untouched_failures(&mut self) {
        let is_untouched = |test: &TalliedTest| {
            let path = self.project.child(test.id.file.as_deref()?).to_string();
            let before = self.base.get(&path)?.as_ref().and_then(Blob::text)?;

            Some(has_test_with_same_text(
                &path,
                before,
                test.line,
                &self.attempt.text(&path),
            ))
        };

        let failures = self.runs.old_tests.failures().into_iter();
        let untouched = failures.filter(|test| is_untouched(test) == Some(true));
        self.runs.untouched = untouched.map(|test| test.id).collect();
    }
}
