//! A test run that failed: whether the change is to blame, the project was so before, or the machine is.

use std::collections::BTreeSet;

use super::{
    super::{super::Executor, mix::MixAnswer},
    affected_tests::{Round, RoundEnd, tally},
};
use crate::{
    access_log::AccessLog,
    path::WorkspacePath,
    project_vm::VmStatus,
    verification_plan::{
        is_same_failure, is_source_error,
        obstacles::{self, Blocked},
        selection::is_test,
        tally::{TalliedTest, counted, new_failures},
        telling_line,
    },
};

/// What `mix test --warnings-as-errors` says after tests that passed; an alias may give that option.
const ABORTED: &str = "Test suite aborted after successful execution due to warnings";

type Judged = Result<RoundEnd, Blocked>;

impl Executor {
    pub(super) fn judge_round(
        &self,
        round: &Round<'_>,
        answer: &MixAnswer,
        trail: &mut AccessLog,
    ) -> Judged {
        let output = answer.finished.combined();
        if answer.status == VmStatus::Ok && !output.contains(ABORTED) {
            return Ok(RoundEnd::Holds(None));
        }
        let (ran, project) = (tally(answer), &round.member.project);
        let failures = ran.failures();
        let known = self
            .memory()
            .old_failures
            .get(project)
            .cloned()
            .unwrap_or_default();
        let is_asked_for = |test: &TalliedTest| round.is_own_work() && round.is_nearest(test);
        let are_all_old = answer.status == VmStatus::TestsFailed
            && !failures.iter().any(is_asked_for)
            && new_failures(&known, &failures).is_empty();
        if are_all_old {
            return Ok(RoundEnd::Holds(Some(as_before(&failures))));
        }
        if round.pass.is_warm() {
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
        let is_explained = |test: &&TalliedTest| {
            let message = test.message.as_deref().unwrap_or_default();
            blocked
                .as_ref()
                .is_some_and(|it| it.is_certain && it.is_told_by(message))
        };
        let open: Vec<TalliedTest> = failures
            .iter()
            .filter(|it| !is_explained(it))
            .cloned()
            .collect();
        if blocked.is_none() && open.iter().any(is_asked_for) {
            return Ok(RoundEnd::Fails);
        }
        let before = self.run_before(round, &files_of(&open), trail);
        let old = before
            .as_ref()
            .map(|it| tally(it).failures())
            .unwrap_or_default();
        let new = new_failures(&old, &open);
        if !new.is_empty() {
            return self.judge_new(round, &new, trail);
        }
        if let Some(blocked) = blocked.or_else(|| mostly_crashed(&failures, ran.passed())) {
            return Err(blocked);
        }
        self.memory()
            .old_failures
            .insert(project.clone(), [new_failures(&old, &known), old].concat());
        Ok(RoundEnd::Holds(Some(as_before(&failures))))
    }

    /// A run in which no test failed, and that failed all the same.
    fn judge_start(
        &self,
        round: &Round<'_>,
        output: &str,
        blocked: Option<Blocked>,
        trail: &mut AccessLog,
    ) -> Judged {
        let is_in_source = is_source_error(output) || output.contains(ABORTED);
        let likely = match blocked {
            Some(blocked) if blocked.is_certain && !is_in_source => return Err(blocked),
            likely => likely,
        };
        let mut nearest = round.selection.nearest.iter();
        if is_in_source && round.is_own_work() && nearest.any(|file| output.contains(file)) {
            return Ok(RoundEnd::Fails);
        }
        let before = self.run_before(round, round.files, trail);
        if !before.is_some_and(|it| is_same_failure(&it.finished.combined(), output)) {
            return Ok(RoundEnd::Fails);
        }
        if is_in_source && !round.is_own_work() {
            let told = telling_line(output).unwrap_or_default();
            return Ok(RoundEnd::Holds(Some(format!(
                "these tests are ignored: they fail without the change too ({told})"
            ))));
        }
        Err(Blocked::unexplained(
            "the tests do not start",
            output,
            likely,
        ))
    }

    /// Failures that the project as it was does not have. One that does not come again is chance.
    fn judge_new(&self, round: &Round<'_>, new: &[TalliedTest], trail: &mut AccessLog) -> Judged {
        self.end_warm_vms();
        let again = self.run_files(round, &files_of(new), None, trail)?;
        let tally = tally(&again);
        let gone = new_failures(&tally.failures(), new);
        if !again.status.goes_on() || tally.passed() == 0 || gone.len() < new.len() {
            return Ok(RoundEnd::Fails);
        }
        let (number, name) = (counted(new.len(), "test"), &new[0].name);
        Ok(RoundEnd::Holds(Some(format!(
            "{number} failed once and passed when run again ({name})"
        ))))
    }

    /// Runs the files in the project as it was, under the names that they had; `None` when none of them was there.
    fn run_before(
        &self,
        round: &Round<'_>,
        files: &[String],
        trail: &mut AccessLog,
    ) -> Option<MixAnswer> {
        let project = &round.member.project;
        let changes = self.memory().since_start(round.pass.changes);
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
    /// An edit of this project by a model or a person, who wants its nearest tests to pass whatever they did before.
    fn is_own_work(&self) -> bool {
        self.member.is_changed && !self.pass.terms.put_back
    }

    fn is_nearest(&self, test: &TalliedTest) -> bool {
        test.file
            .as_ref()
            .is_none_or(|file| self.selection.nearest.contains(file) || !self.files.contains(file))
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

fn files_of(tests: &[TalliedTest]) -> Vec<String> {
    let files: BTreeSet<String> = tests.iter().filter_map(|test| test.file.clone()).collect();
    files.into_iter().collect()
}

fn as_before(failures: &[TalliedTest]) -> String {
    let first = failures.first().map_or("", |test| &test.name);
    let number = counted(failures.len(), "failure");
    format!("not counted: {number} of tests that fail without the change too ({first})")
}
