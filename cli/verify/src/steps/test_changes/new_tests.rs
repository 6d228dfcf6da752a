//! Runs the new tests of a change with other seeds, and on the old code.

use std::collections::BTreeSet;

use super::TestComparison;
use crate::{
    CopyKind, MixRequest, Runner,
    blame::SuiteRun,
    is_compiled, is_source_error,
    obstacles::Blocked,
    suite::Suite,
    suite_request::SuiteRequest,
    tally::{TalliedTest, files_of},
    test_changes::{timeout_without_change, without_change},
};

/// New tests run with this many seeds besides the verdict's own.
const MORE_SEEDS: u64 = 2;

impl TestComparison<'_> {
    /// Looks for flaky tests among the new ones.
    ///
    /// They run in the verdict's VM. A test may fail there only because that VM is warm, so a new VM has to confirm it.
    pub(super) fn try_other_seeds(
        &mut self,
        suite: &Suite<'_>,
        added: &[TalliedTest],
    ) -> Result<(), Blocked> {
        let runner = self.attempt.runner;

        for offset in 1..=MORE_SEEDS {
            let mut request = self.request_for(added);
            request.seed = Some(self.attempt.seed() + offset);
            request.kept = suite.kept_among(&request.files, true);

            let warm = self.run(runner, &request)?;
            let suspects = failures_among(&warm, added);
            if warm.has_finished() && suspects.is_empty() {
                continue;
            }

            runner.end_warm_vms();
            request.kept.clear();
            request.excluded_tests.clear();
            let fresh = self.run(runner, &request)?;

            let mut flaky = failures_among(&fresh, added);
            if !fresh.has_finished() {
                let trouble = fresh.trouble();
                self.found.not_compared.push(format!(
                    "the new tests did not run with another seed ({trouble})"
                ));
            } else if flaky.is_empty() && !suspects.is_empty() {
                flaky = self.flaky_in_warm_vm(suspects, request.seed)?;
            }

            let with_seeds = flaky
                .iter()
                .map(|test| (test.label(), test.seed.unwrap_or_default()));
            self.found.flaky.extend(with_seeds);
            break;
        }
        Ok(())
    }

    /// Runs the new tests on the old code, and notes if they pass there, too.
    pub(super) fn try_without_change(&mut self, added: &[TalliedTest]) -> Result<(), Blocked> {
        if !self.found.flaky.is_empty() || !self.old_code.keys().any(|path| is_compiled(path)) {
            return Ok(());
        }

        let mut request = self.request_for(added);
        if let Some(timeout) = timeout_without_change(added) {
            // This option comes first, so that the person's own `--timeout` wins.
            request
                .arguments
                .insert(0, format!("--timeout={}", timeout.as_millis()));
        }

        let copy = self
            .attempt
            .runner
            .copy(CopyKind::Earlier, &self.old_code)?;
        let run = self.run(&*copy, &request)?;

        if run.has_finished() {
            self.found.notes.extend(without_change(added, &run.tally));
        } else if is_source_error(&run.output) || run.broken_file(&files_of(added)).is_some() {
            self.found
                .notes
                .push("the new tests do not compile without the change".to_owned());
        } else {
            let trouble = run.trouble();
            self.found.not_compared.push(format!(
                "the new tests do not run on the old code ({trouble})"
            ));
        }
        Ok(())
    }

    /// Returns the suspects that sometimes pass in a warm VM with the seed with which they have failed there.
    ///
    /// A test that always fails in a warm VM is not flaky. It only cannot run twice in one VM.
    fn flaky_in_warm_vm(
        &mut self,
        suspects: Vec<TalliedTest>,
        seed: Option<u64>,
    ) -> Result<Vec<TalliedTest>, Blocked> {
        let request = SuiteRequest {
            seed,
            ..self.request_for(&suspects)
        };

        let mut runs = Vec::new();
        for _ in 0..=MORE_SEEDS {
            runs.push(self.run(self.attempt.runner, &request)?);
        }

        let has_passed = |test: &TalliedTest| runs.iter().any(|run| run.tally.has_passed(&test.id));
        let (flaky, always_failing): (Vec<_>, Vec<_>) = suspects.into_iter().partition(has_passed);
        if let Some(test) = always_failing.first() {
            let label = test.label();
            self.found.notes.push(format!(
                "a new test fails when it runs again alone in the same VM: {label}"
            ));
        }
        Ok(flaky)
    }

    /// Returns a request for the files of these tests, without the other tests that those files are known to have.
    fn request_for(&self, tests: &[TalliedTest]) -> SuiteRequest {
        let files = files_of(tests);

        let neighbours = self.runs.now.0.iter().filter(|test| test.is_in(&files));
        let mut unwanted = BTreeSet::from_iter(neighbours.map(|test| &test.id.name));
        for test in tests {
            unwanted.remove(&test.id.name);
        }

        SuiteRequest {
            excluded_tests: unwanted.into_iter().cloned().collect(),
            ..self.attempt.suite_request(self.project, &files)
        }
    }

    fn run(&self, runner: &dyn Runner, request: &SuiteRequest) -> Result<SuiteRun, Blocked> {
        Ok(runner
            .ask_mix(&MixRequest::suite(self.project, request))?
            .suite_run())
    }
}

fn failures_among(run: &SuiteRun, tests: &[TalliedTest]) -> Vec<TalliedTest> {
    let mut failures = run.tally.failures();
    failures.retain(|failed| tests.iter().any(|test| test.id == failed.id));
    failures
}
