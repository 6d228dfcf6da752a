//! The tests step: the test files that have not passed with the present code, the likeliest failure first.

use aiex_contract::StepStatus;
use std::{collections::BTreeSet, time::Duration};

use aiex_verification::{
    VerdictPurpose, module_names,
    obstacles::{Blocked, explain, withheld_variables},
    project_vm::{Verb, VmStatus},
    selection::{TestSelection, changed_functions, select},
    step,
    tally::{Tally, counted, files_of},
};

use super::{
    super::mix::{MixAnswer, MixRequest},
    Taken,
    affected_projects::Build,
    reruns::suite_run,
    test_records::Suite,
    tests_summary::TestsSummary,
    verifier::Verifier,
};
use crate::{
    VerdictStep, access_log::AccessLog, clock::Stopwatch, error::Result, path::WorkspacePath,
};

/// Files that run side by side where nothing is recorded.
const BATCH_FILES_MAX: usize = 20;

/// One run of test files; their paths are relative to the project.
pub(super) struct Round<'r> {
    pub(super) project: &'r WorkspacePath,
    pub(super) selection: &'r TestSelection,
    pub(super) files: &'r [String],
}

impl Verifier<'_> {
    pub(super) fn tests_step(&self, builds: &[Build], trail: &mut AccessLog) -> Taken {
        let projects = || builds.iter().flat_map(Build::suites);
        if projects().all(|it| self.tools.owner(it) == WorkspacePath::root())
            && !self.purpose().is_absolute()
            && self.tools.has_suite_passed()
        {
            return Ok(step(
                "tests",
                StepStatus::Passed,
                "the whole suite has passed on these files",
                0,
            ));
        }
        let mut summary = TestsSummary::new(Stopwatch::start(), self.lacks_base());
        for project in projects() {
            let mut suite = self.suite(project, trail)?;
            let selection = self.select_tests(&suite);
            summary
                .withheld
                .extend(withheld_variables(&suite.needs, self.tools));
            summary.begin(project, suite.layout.tests.len(), &selection);
            if let Some(failed) = self.run_selection(&mut suite, &selection, &mut summary, trail)? {
                return Ok(failed);
            }
            if let Some(failed) =
                self.unless_too_few_pass(&mut suite, &selection, &mut summary, trail)?
            {
                return Ok(failed);
            }
            let is_known = suite.layout.can_record && selection.deferred == 0;
            summary.end(is_known.then(|| {
                changed_functions(&self.changes, &suite.now, &suite.map.used(&suite.now))
            }));
        }
        Ok(summary.holds(&self.unmapped_beside(builds)))
    }

    /// Where the answer depends on the tests that the map left out, those run and are counted.
    fn unless_too_few_pass(
        &self,
        suite: &mut Suite,
        selection: &TestSelection,
        summary: &mut TestsSummary,
        trail: &mut AccessLog,
    ) -> std::result::Result<Option<VerdictStep>, Blocked> {
        let others =
            Vec::from_iter(&suite.layout.tests - &selection.files.iter().cloned().collect());
        if selection.deferred > 0 || summary.too_few_pass(others.len()).is_none() {
            return Ok(None);
        }
        if !self.is_warm() {
            self.tools.end_warm_vms();
        }
        summary.leave_none_out();
        let rest = TestSelection {
            files: others,
            ..TestSelection::default()
        };
        match self.run_selection(suite, &rest, summary, trail)? {
            None => summary.too_few_pass(0).map_or(Ok(None), Err),
            failed => Ok(failed),
        }
    }

    /// Gives the step if it fails here. After a failure that does not count, the other files run.
    fn run_selection(
        &self,
        suite: &mut Suite,
        selection: &TestSelection,

        summary: &mut TestsSummary,
        trail: &mut AccessLog,
    ) -> std::result::Result<Option<VerdictStep>, Blocked> {
        let project = &suite.project.clone();
        let paths = selection
            .files
            .iter()
            .flat_map(|it| WorkspacePath::parse(it));
        let mut left = Vec::from_iter(paths.map(|it| it.relative_to(project).to_owned()));
        let mut due = selection.due;
        while !left.is_empty() {
            let round = Round {
                project,
                selection,
                files: &left,
            };
            let limit = self
                .tools
                .config
                .policy
                .tests_limit()
                .saturating_sub(summary.spent);
            let (mut done, answer) = self.run_batches(suite, &round, due, limit, trail)?;
            summary.spent += Duration::from_millis(answer.finished.duration_ms);
            let run = suite_run(&answer);
            summary.add(&run.tally, done.len());
            summary
                .withheld
                .extend(withheld_variables(&answer.needs(), self.tools));
            let obstacle = (run.status != VmStatus::Ok)
                .then(|| explain(&answer.needs(), &run.output, self.tools))
                .flatten();
            summary.obstacle = obstacle.clone().or(summary.obstacle.take());
            let blame = self.blame(&round, &run, obstacle, trail)?;
            summary.take_in(&blame, &run.tally);
            // a failure in a warm VM is tried again, and that of a refactoring is put back
            if !(self.purpose() == VerdictPurpose::Refactoring || self.is_warm() && blame.counts) {
                let repaired = self.tools.note_run(project, &run.tally, &summary.tests);
                summary.tests.repaired.extend(repaired);
            }
            if blame.counts {
                return Ok(Some(summary.fails(&run.tally, &run.output)));
            }
            done.extend(blame.left_out);
            let count = left.len();
            left.retain(|it| !done.contains(it));
            if answer.finished.timed_out || left.len() == count {
                return Err(self.incomplete(selection.files.len(), &left, &answer));
            }
            due = left.len();
            if !left.is_empty() && !self.is_warm() {
                self.tools.end_warm_vms();
            }
        }
        Ok(None)
    }

    fn incomplete(&self, selected: usize, left: &[String], answer: &MixAnswer) -> Blocked {
        let finished = format!(
            "only {} of {} finished",
            selected - left.len(),
            counted(selected, "test file")
        );
        match left.first().filter(|_| !answer.finished.timed_out) {
            None => Blocked::tests_out_of_time(
                &finished,
                self.tools.config.policy.tests_limit().as_secs(),
            ),
            Some(file) => Blocked::new(
                format!("{finished}: mix test ended without running {file}"),
                "run `mix test` yourself; an alias `test` in mix.exs must pass its arguments on",
            ),
        }
    }

    /// Also gives the files that ran to their end.
    fn run_batches(
        &self,
        suite: &mut Suite,
        round: &Round<'_>,
        due: usize,
        limit: Duration,
        trail: &mut AccessLog,
    ) -> Result<(BTreeSet<String>, MixAnswer)> {
        let (mode, size) = if suite.layout.can_record {
            ("record", 1)
        } else {
            ("", BATCH_FILES_MAX)
        };
        let group = |file: &String| {
            let path = round.project.child(file);
            (
                round.selection.nearest.contains(path.as_str()),
                self.tools.mix_project(&path),
            )
        };
        let [first, more] =
            <[_; 2]>::from(round.files.split_at(due.min(round.files.len()))).map(|files| {
                Vec::from_iter(
                    files
                        .chunk_by(|a, b| group(a) == group(b))
                        .flat_map(|it| it.chunks(size)),
                )
            });
        let mut fields = vec![mode.to_owned(), first.len().to_string()];
        let batches = [first, more].concat();
        fields.extend(batches.iter().map(|it| it.join("\0")));
        let request = MixRequest {
            limit,
            ..self.test_request(round.project, Verb::Batches, fields)
        };
        let answer = self.tools.run_mix(&request, None, trail)?;
        let lines = answer.text("batches").unwrap_or_default();
        if lines.is_empty() && answer.status.goes_on()
            || answer.status != VmStatus::Ok && self.lacks_test_module(suite, &answer)
        {
            // the project's tests run only as a whole
            self.tools.end_warm_vms();
            self.runs_whole.set(true);
            let answer = self.tools.run_mix(
                &self.test_request(round.project, Verb::Test, Vec::new()),
                None,
                trail,
            )?;
            if suite.layout.can_record {
                self.drop_records(suite, &files_of(&tally(&answer).failures()));
            }
            let has_run = answer.status.goes_on() && !tally(&answer).0.is_empty();
            return Ok((
                round.files.iter().filter(|_| has_run).cloned().collect(),
                answer,
            ));
        }
        if suite.layout.can_record {
            self.record(suite, round.files, &answer, self.is_warm());
        }
        let done = lines
            .lines()
            .filter_map(|line| batches.get(line.split(' ').next()?.parse::<usize>().ok()?));
        Ok((done.copied().flatten().cloned().collect(), answer))
    }

    /// True when a test file failed for want of a module that another one defines.
    fn lacks_test_module(&self, suite: &Suite, answer: &MixAnswer) -> bool {
        let output = answer.finished.combined();
        let mut modules = suite
            .layout
            .tests
            .iter()
            .flat_map(|it| module_names(&self.tools.text_or_empty(it)));
        let signs = [
            "is not available",
            "is not loaded",
            ".__struct__/1 is undefined",
        ];
        signs.iter().any(|it| output.contains(it))
            && modules.any(|it| {
                output.contains(&format!("module {it} is not "))
                    || output.contains(&format!(" {it}.__struct__/1 is undefined"))
            })
    }

    fn select_tests(&self, suite: &Suite) -> TestSelection {
        let mut outdated = suite
            .map
            .outdated(&suite.layout.tests, &suite.now, self.is_warm());
        let red = self
            .tools
            .session_record()
            .map(|it| it.red_tests())
            .unwrap_or_default();
        let mut due = BTreeSet::new();
        for file in &suite.layout.tests {
            // what the session broke or the request names runs whatever the change is
            let is_named = self
                .tools
                .is_named_in_request(&WorkspacePath::root().child(file));
            let has_failed = self.failed_warm.iter().any(|it| {
                it.split(": ")
                    .next()
                    .is_some_and(|it| suite.project.child(it).as_str() == file)
            });
            let is_due = self.purpose().is_absolute()
                || has_failed
                || self.purpose() != VerdictPurpose::Refactoring
                    && (is_named || red.get(file).is_some_and(|it| it.counts));
            due.extend(is_due.then_some(file.as_str()));
            if is_due || red.contains_key(file) {
                outdated.entry(file).or_default();
            }
        }
        let may_defer = self.purpose() == VerdictPurpose::Edit;
        select(&outdated, &self.changes, &due, may_defer, |it| {
            self.tools.text_or_empty(it)
        })
    }
}

pub(super) fn tally(answer: &MixAnswer) -> Tally {
    Tally::read(&answer.text("tests").unwrap_or_default())
}
