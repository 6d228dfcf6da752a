//! A test run that failed: whether the change is to blame, the project was so before, or the machine is.

use std::collections::BTreeSet;

use aiex_contract::TestStandings;

use super::{
    super::{super::Executor, mix::MixAnswer},
    Baseline,
    affected_tests::{Round, RoundEnd},
    red_tests::labels,
    reruns::leading_to,
};
use crate::{FileChange, access_log::AccessLog, path::WorkspacePath};
use aiex_verification::{
    is_same_failure, is_source_error,
    obstacles::{self, Blocked},
    project_vm::VmStatus,
    selection::is_test,
    tally::{TalliedTest, Tally, new_failures, unmatched},
};

/// What `mix test --warnings-as-errors` says after tests that passed; an alias may give that option.
const ABORTED: &str = "Test suite aborted after successful execution due to warnings";

pub(super) type JudgedRound = Result<RoundEnd, Blocked>;

impl Executor {
    /// Sorts the failures into `tests`.
    pub(super) fn judge_round(
        &self,
        round: &Round<'_>,
        answer: &MixAnswer,
        ran: &Tally,
        tests: &mut TestStandings,
        trail: &mut AccessLog,
    ) -> JudgedRound {
        let output = answer.finished.combined();
        if answer.status == VmStatus::Ok && !output.contains(ABORTED) {
            return Ok(RoundEnd::Holds(None));
        }

        let failures = ran.failures();
        let are_all_old = answer.status == VmStatus::TestsFailed
            && !failures.iter().any(|it| self.must_pass(round, it))
            && self
                .known_before(round, &failures)
                .is_some_and(|before| self.new_since(round, &before, &failures).is_empty());
        if are_all_old {
            tests.failing_before.extend(labels(&failures));
            return Ok(RoundEnd::Holds(None));
        }
        self.check_rerun_time(round, &failures)?;
        if round.pass.is_warm() {
            tests.newly_failing = labels(&failures);
            return Ok(RoundEnd::Fails);
        }
        let blocked = obstacles::explain(&answer.needs(), &output, self);
        if failures.is_empty() {
            return self.judge_start(round, &output, blocked, trail);
        }
        let is_told = |it: &Blocked| {
            let mut messages = failures.iter().filter_map(|test| test.message.as_deref());
            messages.any(|message| it.is_told_by(message))
        };
        // tests connect to closed ports on purpose; what can be granted is settled by an answer
        let blocked = blocked.filter(|it| {
            it.is_certain || ran.passed() == 0 || !it.offers.is_empty() || is_told(it)
        });
        self.judge_failures(round, ran, blocked, tests, trail)
    }

    fn judge_failures(
        &self,
        round: &Round<'_>,
        ran: &Tally,
        blocked: Option<Blocked>,
        tests: &mut TestStandings,
        trail: &mut AccessLog,
    ) -> JudgedRound {
        let is_explained = |test: &TalliedTest| {
            let message = test.message.as_deref().unwrap_or_default();
            blocked
                .as_ref()
                .is_some_and(|it| it.is_certain && it.is_told_by(message))
        };
        let failures = ran.failures();
        let (required, open): (Vec<_>, Vec<_>) = failures
            .iter()
            .filter(|it| !is_explained(it))
            .cloned()
            .partition(|it| blocked.is_none() && self.must_pass(round, it));
        let before = match self.known_before(round, &open) {
            None => self
                .run_before(round, &files_of(&open), trail)
                .map(|it| self.whole_tally(&it, &open, "without the change"))
                .transpose()?,
            known => known,
        };
        // its files were there, and no test of them ran
        let is_unknown = before.as_ref().is_some_and(|it| it.0.is_empty());
        let before = before.unwrap_or_default();
        let blocked = blocked.or_else(|| mostly_crashed(&failures, ran.passed()));
        if blocked.is_none() {
            self.keep_before(round, &before, &open);
        }
        let new = self.new_since(round, &before, &open);
        tests
            .failing_before
            .extend(labels(open.iter().filter(|it| !new.contains(it))));
        let end = if !required.is_empty()
            || leading_to(round, ran, &new).len() <= 1
                && new
                    .iter()
                    .any(|it| round.pass.failed_warm.contains(&it.label()))
        {
            RoundEnd::Fails
        } else if new.is_empty() {
            blocked.map_or(Ok(RoundEnd::Holds(None)), Err)?
        } else {
            self.judge_new(round, ran, &new, trail)?
        };
        if matches!(end, RoundEnd::Fails) {
            let (known, added): (Vec<_>, Vec<_>) = new.iter().partition(|test| {
                round.pass.terms.put_back || before.0.iter().any(|it| it.is_same_test(test))
            });
            (tests.newly_failing, tests.new_and_failing, tests.must_pass) =
                (labels(known), labels(added), labels(&required));
            if is_unknown {
                tests.must_pass.append(&mut tests.new_and_failing);
            }
        }
        Ok(end)
    }

    /// Where it is not known what the session has changed, that is each of the nearest tests.
    pub(super) fn must_pass(&self, round: &Round<'_>, test: &TalliedTest) -> bool {
        let is_named = test
            .file
            .as_ref()
            .is_some_and(|it| self.is_named_in_request(&round.project.child(it)));
        self.requested.baseline == Baseline::None
            || is_named && !round.pass.terms.put_back
            || self.requested.baseline == Baseline::Unknown
                && round.is_own_work()
                && round.is_nearest(test)
                && !self.session_record().is_some_and(|it| it.is_whole())
    }

    /// All tests of the files of these in the project as it was, if they have run there.
    fn known_before(&self, round: &Round<'_>, tests: &[TalliedTest]) -> Option<Tally> {
        let memory = self.memory();
        let files: Option<Vec<_>> = files_of(tests)
            .iter()
            .map(|it| memory.tests_before.get(&round.key(it)).cloned())
            .collect();
        Some(Tally(files?.concat()))
    }

    fn keep_before(&self, round: &Round<'_>, before: &Tally, tests: &[TalliedTest]) {
        for file in files_of(tests) {
            let of_file = Vec::from_iter(
                before
                    .0
                    .iter()
                    .filter(|it| it.file.as_ref() == Some(&file))
                    .cloned(),
            );
            if !of_file.is_empty() {
                self.memory().tests_before.insert(round.key(&file), of_file);
            }
        }
    }

    fn new_since(
        &self,
        round: &Round<'_>,
        before: &Tally,
        failures: &[TalliedTest],
    ) -> Vec<TalliedTest> {
        if round.pass.terms.put_back
            || self.session_record().is_none() && self.requested.baseline != Baseline::Commit
        {
            return new_failures(&before.failures(), failures);
        }
        unmatched(&before.failures(), failures, TalliedTest::fails_like)
    }

    /// What is undone to get the project as it was; of two texts for a file the later one counts.
    pub(super) fn to_undo(&self, round: &Round<'_>) -> Vec<FileChange> {
        let of_turn = self.memory().since_start(round.pass.changes);
        match self.session_record().filter(|_| !round.pass.terms.put_back) {
            Some(record) if record.is_whole() => self.session_originals(&record),
            Some(record) => [of_turn, self.session_originals(&record)].concat(),
            None => of_turn,
        }
    }

    /// Only of a file that the session has not changed and the request does not name.
    pub(super) fn has_old_compile_error(
        &self,
        round: &Round<'_>,
        file: &str,
        output: &str,
        trail: &mut AccessLog,
    ) -> bool {
        let path = round.project.child(file);
        let inner = self
            .mix_project(&path)
            .map_or(file, |it| path.relative_to(&it));
        let heading = format!("== Compilation error in file {inner} ==");
        output.contains(&heading)
            && !self.is_named_in_request(&path)
            && self.requested.baseline != Baseline::None
            && (round.pass.terms.put_back
                || (self.requested.baseline == Baseline::Commit
                    || self.session_record().is_some_and(|it| it.is_whole())
                    || !round.selection.nearest.contains(path.as_str()))
                    && !self
                        .to_undo(round)
                        .iter()
                        .any(|it| it.path == path.as_str()))
            && self
                .run_before(round, &[file.to_owned()], trail)
                .is_some_and(|it| {
                    let before = it.finished.combined();
                    before.contains(&heading) && is_same_failure(&before, output)
                })
    }

    /// A run in which no test failed, and that failed all the same.
    fn judge_start(
        &self,
        round: &Round<'_>,
        output: &str,
        blocked: Option<Blocked>,
        trail: &mut AccessLog,
    ) -> JudgedRound {
        let is_in_source = is_source_error(output) || output.contains(ABORTED);
        let likely = match blocked {
            Some(blocked) if blocked.is_certain && !is_in_source => return Err(blocked),
            likely => likely,
        };
        let is_told = |file: &&String| {
            let path = round.project.child(file);
            self.mix_project(&path)
                .is_some_and(|it| output.contains(&format!("{}:", path.relative_to(&it))))
        };
        let named = Vec::from_iter(round.files.iter().filter(is_told).cloned());
        let is_nearest = |file: &String| {
            round
                .selection
                .nearest
                .contains(round.project.child(file).as_str())
        };
        if self.requested.baseline == Baseline::None
            || is_in_source && round.is_own_work() && named.iter().any(is_nearest)
        {
            return Ok(RoundEnd::Fails);
        }
        let before = self.run_before(
            round,
            if named.is_empty() {
                round.files
            } else {
                &named
            },
            trail,
        );
        if before.as_ref().is_some_and(|it| it.finished.timed_out) {
            return Err(Blocked::tests_out_of_time(
                "mix test failed, and running it without the change did not finish",
                self.config.policy.tests_limit().as_secs(),
            ));
        }
        if !before.is_some_and(|it| {
            let before = it.finished.combined();
            [&*before, output].iter().all(|it| it.contains(ABORTED))
                || it.status != VmStatus::Ok && is_same_failure(&before, output)
        }) {
            return Ok(RoundEnd::Fails);
        }
        if output.contains(ABORTED) {
            return Ok(RoundEnd::Holds(Some(
                "the test files have warnings, also without the change".to_owned(),
            )));
        }
        Err(Blocked::unexplained(
            "the tests do not start",
            output,
            likely,
        ))
    }

    /// Runs the files in the project as it was, under the names that they had; `None` when none of them was there.
    fn run_before(
        &self,
        round: &Round<'_>,
        files: &[String],
        trail: &mut AccessLog,
    ) -> Option<MixAnswer> {
        let project = round.project;
        let changes = self.to_undo(round);
        let copy = (!files.is_empty()).then(|| self.copy_before(&changes).ok())??;
        let gone = round
            .pass
            .changes
            .iter()
            .filter(|it| it.after.is_none() && is_test(&it.path));
        let gone = gone
            .flat_map(|it| WorkspacePath::parse(&it.path))
            .filter(|it| it.is_beneath(project));
        let mut files = files.to_vec();
        files.extend(gone.map(|it| it.relative_to(project).to_owned()));
        files.retain(|file| copy.tree().join(project.child(file).as_str()).is_file());
        (!files.is_empty()).then(|| self.run_files(round, &files, Some(&copy), trail).ok())?
    }
}

impl Round<'_> {
    fn key(&self, file: &str) -> (bool, WorkspacePath) {
        (self.pass.terms.put_back, self.project.child(file))
    }

    /// An edit by a model or a person, and no refactoring.
    fn is_own_work(&self) -> bool {
        !self.pass.terms.put_back
    }

    fn is_nearest(&self, test: &TalliedTest) -> bool {
        test.file.as_ref().is_none_or(|file| {
            self.selection
                .nearest
                .contains(self.project.child(file).as_str())
                || !self.files.contains(file)
        })
    }
}

/// So few tests are left that they say nothing of the change.
fn mostly_crashed(failures: &[TalliedTest], passed: usize) -> Option<Blocked> {
    let crashed: Vec<_> = failures.iter().filter(|it| it.has_crashed()).collect();
    let message = crashed.first()?.message.as_deref().unwrap_or_default();
    let what = format!(
        "{} of {} tests crash",
        crashed.len(),
        failures.len() + passed
    );
    let error = &message[message.find("** (").unwrap_or(0)..];
    (crashed.len() > passed).then(|| Blocked::unexplained(&what, error, None))
}

pub(super) fn files_of(tests: &[TalliedTest]) -> Vec<String> {
    let files: BTreeSet<String> = tests.iter().filter_map(|test| test.file.clone()).collect();
    files.into_iter().collect()
}
