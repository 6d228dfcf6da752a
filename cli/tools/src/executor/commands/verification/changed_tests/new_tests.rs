//! Runs new tests with other seeds, and on the old code.

use std::collections::BTreeSet;

use aiex_verify::{
    blame::SuiteRun,
    is_compiled, is_source_error,
    obstacles::Blocked,
    suite_request::SuiteRequest,
    tally::{TalliedTest, files_of},
    test_changes::{timeout_without_change, without_change},
};

use super::{Suite, TestComparison, mix_request, suite_run};
use crate::{access_log::AccessLog, executor::Copy};

/// Beside the verdict's own.
const MORE_SEEDS: u64 = 2;

impl TestComparison<'_> {
    /// In the verdict's VM. A test may fail there only because the VM is warm, so a new one runs its file again.
    pub(super) fn try_other_seeds(
        &mut self,
        suite: &Suite,
        added: &[TalliedTest],
        trail: &mut AccessLog,
    ) -> Result<(), Blocked> {
        for step in 1..=MORE_SEEDS {
            let mut request = self.request_for(added);
            request.seed = Some(self.verifier.seed() + step);
            request.kept = suite.kept_of(&request.files, true);
            let warm = self.run(&request, None, trail)?;
            let suspects = failures_among(&warm, added);
            if warm.has_finished() && suspects.is_empty() {
                continue;
            }
            self.verifier.tools.end_warm_vms();
            request.kept.clear();
            request.excluded_tests.clear();
            let fresh = self.run(&request, None, trail)?;
            let mut failures = failures_among(&fresh, added);
            if !fresh.has_finished() {
                self.found.not_compared.push(format!(
                    "the new tests did not run with another seed ({})",
                    fresh.trouble()
                ));
            } else if failures.is_empty() && !suspects.is_empty() {
                failures = self.unless_due_to_warm_vm(suspects, request, trail)?;
            }
            self.found.flaky.extend(
                failures
                    .iter()
                    .map(|test| (test.label(), test.seed.unwrap_or_default())),
            );
            break;
        }
        Ok(())
    }

    /// Those that also pass in a warm VM, with the seed that they failed with there.
    fn unless_due_to_warm_vm(
        &mut self,
        suspects: Vec<TalliedTest>,
        request: SuiteRequest,
        trail: &mut AccessLog,
    ) -> Result<Vec<TalliedTest>, Blocked> {
        let request = SuiteRequest {
            seed: request.seed,
            ..self.request_for(&suspects)
        };
        let mut passed = Vec::new();
        for _ in 0..=MORE_SEEDS {
            passed.extend(
                self.run(&request, None, trail)?
                    .tally
                    .0
                    .into_iter()
                    .filter(TalliedTest::has_passed),
            );
        }
        let (flaky, steady): (Vec<_>, Vec<_>) = suspects
            .into_iter()
            .partition(|test| passed.iter().any(|other| other.id == test.id));
        self.found.notes.extend(steady.first().map(|test| {
            format!(
                "a new test fails when it runs again alone in the same VM: {}",
                test.label()
            )
        }));
        Ok(flaky)
    }

    pub(super) fn try_without_change(
        &mut self,
        added: &[TalliedTest],
        trail: &mut AccessLog,
    ) -> Result<(), Blocked> {
        if !self.found.flaky.is_empty() || !self.old_code.keys().any(|path| is_compiled(path)) {
            return Ok(());
        }
        let copy = self.verifier.tools.copy_before(&self.old_code)?;
        let mut request = self.request_for(added);
        if let Some(timeout) = timeout_without_change(added) {
            // first, so that the person's own option wins
            let option = format!("--timeout={}", timeout.as_millis());
            request.arguments.insert(0, option);
        }
        let run = self.run(&request, Some(&copy), trail)?;
        if run.has_finished() {
            self.found.notes.extend(without_change(added, &run.tally));
        } else if is_source_error(&run.output) || run.broken_file(&files_of(added)).is_some() {
            self.found
                .notes
                .push("the new tests do not compile without the change".to_owned());
        } else {
            self.found.not_compared.push(format!(
                "the new tests do not run on the old code ({})",
                run.trouble()
            ));
        }
        Ok(())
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
            ..self.verifier.suite_request(self.project, &files)
        }
    }

    fn run(
        &self,
        request: &SuiteRequest,
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> Result<SuiteRun, Blocked> {
        Ok(suite_run(&self.verifier.tools.run_mix(
            &mix_request(self.project, request),
            copy,
            trail,
        )?))
    }
}

fn failures_among(run: &SuiteRun, tests: &[TalliedTest]) -> Vec<TalliedTest> {
    let mut failures = run.tally.failures();
    failures.retain(|failed| tests.iter().any(|test| test.id == failed.id));
    failures
}
