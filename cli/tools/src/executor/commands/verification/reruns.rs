//! Runs new failures again, to tell what a change broke from what fails by chance or by the order of the files.

use aiex_verification::{
    obstacles::Blocked,
    project_vm::Verb,
    tally::{TalliedTest, Tally, counted, new_failures},
};

use super::{
    super::{
        super::Executor,
        mix::{MixAnswer, MixRequest},
        project_copy::Copy,
    },
    affected_tests::{Round, RoundEnd, tally},
    failed_tests::{JudgedRound, files_of},
};
use crate::access_log::AccessLog;

/// In a warm VM, in a new one, without the change, and once more.
const RUNS_OF_A_FAILURE: u128 = 4;

impl Executor {
    /// Failures that their files alone do not have in the project as it was. One that does not come again is chance.
    pub(super) fn judge_new(
        &self,
        round: &Round<'_>,
        ran: &Tally,
        new: &[TalliedTest],
        trail: &mut AccessLog,
    ) -> JudgedRound {
        self.end_warm_vms();
        if !self.have_passed(&self.run_files(round, &files_of(new), None, trail)?, new)? {
            return Ok(RoundEnd::Fails);
        }
        let holds = |how: &str| {
            Ok(RoundEnd::Holds(Some(format!(
                "{} {how} ({})",
                counted(new.len(), "test"),
                new[0].name
            ))))
        };
        // an earlier file may have left state behind
        let mut order = leading_to(round, ran, new);
        self.end_warm_vms();
        if order.len() <= 1
            || round.pass.runs_whole.get()
            || self.have_passed(&self.run_in_order(round, &order, None, trail)?, new)?
        {
            return holds("failed once and passed when run again");
        }
        let copy = self.copy_before(&self.to_undo(round))?;
        order.retain(|it| copy.tree().join(round.project.child(it).as_str()).is_file());
        let before = self.whole_tally(
            &self.run_in_order(round, &order, Some(&copy), trail)?,
            new,
            "without the change",
        )?;
        if new_failures(&before.failures(), new).is_empty() {
            return holds(
                "passed alone and failed after other test files, also without the change",
            );
        }
        Ok(RoundEnd::Fails)
    }

    fn have_passed(&self, rerun: &MixAnswer, tests: &[TalliedTest]) -> Result<bool, Blocked> {
        if new_failures(&tally(rerun).failures(), tests).len() < tests.len() {
            return Ok(false);
        }
        let ran = self.whole_tally(rerun, tests, "a second time")?;
        Ok(rerun.status.goes_on()
            && tests.iter().all(|test| {
                ran.0
                    .iter()
                    .any(|it| it.has_passed() && it.is_same_test(test))
            }))
    }

    fn run_in_order(
        &self,
        round: &Round<'_>,
        files: &[String],
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> crate::error::Result<MixAnswer> {
        let request = MixRequest {
            project: round.project,
            environment: "test",
            verb: Verb::Batches,
            fields: [&[String::new(), files.len().to_string()], files].concat(),
            limit: self.config.policy.tests_limit(),
        };
        self.run_mix(&request, copy, trail)
    }

    /// All runs of a failing test must fit into the time limit.
    pub(super) fn check_rerun_time(
        &self,
        round: &Round<'_>,
        failures: &[TalliedTest],
    ) -> Result<(), Blocked> {
        let limit = self.config.policy.tests_limit();
        match too_slow(failures, limit)
            .filter(|_| !failures.iter().any(|it| self.must_pass(round, it)))
        {
            None => Ok(()),
            Some(test) => Err(Blocked::tests_out_of_time(
                &format!(
                    "{} failed after {} s, too slowly to compare it with the old code",
                    test.label(),
                    test.time_us / 1_000_000
                ),
                limit.as_secs(),
            )),
        }
    }

    /// A rerun that did not finish proves nothing.
    pub(super) fn whole_tally(
        &self,
        rerun: &MixAnswer,
        failed: &[TalliedTest],
        how: &str,
    ) -> Result<Tally, Blocked> {
        match failed.first().filter(|_| rerun.finished.timed_out) {
            None => Ok(tally(rerun)),
            Some(test) => Err(Blocked::tests_out_of_time(
                &format!(
                    "{} failed, and running it {how} did not finish",
                    test.label()
                ),
                self.config.policy.tests_limit().as_secs(),
            )),
        }
    }
}

/// The files in the order in which they ran, up to the last of these failures.
pub(super) fn leading_to(round: &Round<'_>, ran: &Tally, failures: &[TalliedTest]) -> Vec<String> {
    let end = ran
        .0
        .iter()
        .rposition(|it| failures.contains(it))
        .map_or(0, |at| at + 1);
    let mut unseen = std::collections::BTreeSet::from_iter(round.files);
    ran.0[..end]
        .iter()
        .filter_map(|it| it.file.clone())
        .filter(|it| unseen.remove(it))
        .collect()
}

/// The quickest failure, if even its runs do not fit.
fn too_slow(failures: &[TalliedTest], limit: std::time::Duration) -> Option<&TalliedTest> {
    failures
        .iter()
        .min_by_key(|it| it.time_us)
        .filter(|it| u128::from(it.time_us) * RUNS_OF_A_FAILURE > limit.as_micros())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_quick_failure_is_enough_to_compare() {
        let ran =
            Tally::read("{\"event\":\"test\",\"time_us\":26}\n{\"event\":\"test\",\"time_us\":25}")
                .0;
        let limit = std::time::Duration::from_micros(100);
        assert_eq!(
            [too_slow(&ran[..1], limit), too_slow(&ran, limit)],
            [ran.first(), None]
        );
    }
}
