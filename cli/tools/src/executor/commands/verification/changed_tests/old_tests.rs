//! Runs the base's tests, with their support files, on the new code.

use std::{collections::BTreeSet, sync::atomic::AtomicBool};

use aiex_verify::{obstacles::Blocked, tally::files_of};

use super::{TestComparison, Verifier, within};
use crate::{Executor, access_log::AccessLog};

/// Each file that does not compile costs another run.
const RUNS_MAX: usize = 4;

impl TestComparison<'_> {
    /// Gives the files that did not run.
    pub(super) fn run_old_tests(&mut self, trail: &mut AccessLog) -> Result<Vec<String>, Blocked> {
        let mut files = BTreeSet::from_iter(
            self.runs
                .edited
                .iter()
                .filter(|file| self.was_there(file))
                .cloned(),
        );
        if files.is_empty() && !self.has_other_support {
            return Ok(Vec::new());
        }
        let tools = Executor {
            check_copy: Some(self.verifier.tools.copy_with_tests(&self.old_tests)?.into()),
            may_write: AtomicBool::new(false).into(),
            vms: Default::default(),
            ..self.verifier.tools.clone()
        };
        let mut in_copy = Verifier::new(self.verifier.tools, self.verifier.requested);
        in_copy.tools = &tools;
        in_copy.files = self.verifier.files_of(&self.old_tests);
        in_copy.runs_whole.set(self.verifier.runs_whole.get());
        if self.has_other_support {
            let Ok(suite) = in_copy.suite(self.project, trail) else {
                self.found
                    .not_compared
                    .push("the old support files do not compile with the new code".to_owned());
                return Ok(files.into_iter().collect());
            };
            let outdated = suite.map.outdated(&suite.layout.tests, &suite.now, false);
            files.extend(within(
                self.project,
                suite
                    .layout
                    .tests
                    .iter()
                    .filter(|path| outdated.contains_key(path.as_str())),
            ));
            files.extend(
                files_of(&self.runs.now.skipped())
                    .into_iter()
                    .filter(|file| self.was_there(file)),
            );
        }
        let unknown = self.run_what_compiles(&in_copy, files.into_iter().collect(), trail)?;
        // that run had the new filters, so only the base knows what was skipped before
        if self.has_other_filters {
            let skipped = self.runs.old_tests.skipped();
            self.runs.old_tests.0.retain(|test| !skipped.contains(test));
        }
        Ok(unknown)
    }

    fn run_what_compiles(
        &mut self,
        in_copy: &Verifier<'_>,
        mut left: Vec<String>,
        trail: &mut AccessLog,
    ) -> Result<Vec<String>, Blocked> {
        let mut unknown = Vec::new();
        while !left.is_empty() {
            let (run, _) = in_copy.run_files(self.project, &left, trail)?;
            if run.has_finished() {
                self.runs.old_tests = run.tally;
                break;
            }
            let given_up = match run
                .broken_file(&left)
                .filter(|_| unknown.len() + 1 < RUNS_MAX)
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
            unknown.extend(given_up);
        }
        Ok(unknown)
    }
}
