//! The tests step: the test files that have not passed with the present code.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use aiex_contract::StepStatus;
use aiex_project::{
    WorkspacePath,
    clock::{Stopwatch, unique_name},
};
use aiex_verify::{
    VerdictPurpose,
    blame::SuiteRun,
    module_names,
    obstacles::{Blocked, explain, withheld_variables},
    project_vm::VmStatus,
    selection::{TestSelection, changed_functions, select, why_all},
    step,
    suite_report::SuiteReport,
    tally::{Tally, counted, files_of},
    test_map::PassedFile,
};

use super::{
    super::mix::MixAnswer,
    Taken,
    affected_projects::Build,
    reruns::{mix_request, suite_run, within},
    test_records::Suite,
    tests_summary::TestsSummary,
    verifier::Verifier,
};
use crate::{Executor, VerdictStep, access_log::AccessLog, error::Result};

/// One run of test files; their paths are relative to the project.
pub(super) struct Round<'r> {
    pub(super) project: &'r WorkspacePath,
    pub(super) files: &'r [String],
}

/// What came of a round.
pub(super) struct FinishedRun {
    pub(super) answer: MixAnswer,
    pub(super) run: SuiteRun,
    pub(super) report: SuiteReport,
    /// What the files used that failed.
    failed: BTreeMap<String, PassedFile>,
    /// The files that did not have to be compiled.
    kept: Vec<String>,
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
        let mut summary = TestsSummary::new(
            Stopwatch::start(),
            self.lacks_base(),
            self.requested.tests.clone(),
        );
        for project in projects().filter(|project| self.requested.tests.covers(project)) {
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
        Ok(summary.holds(&self.unmapped_beside(builds), &self.nested_in(builds)))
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
        while !left.is_empty() {
            let round = Round {
                project,
                files: &left,
            };
            let limit = self.tests_limit(summary.spent);
            let FinishedRun {
                answer,
                run,
                report,
                failed,
                kept,
            } = self.run_round(suite, &round, limit, trail)?;
            summary.spent += Duration::from_millis(answer.finished.duration_ms);
            summary.add(&run.tally, &report);
            if self.runs_whole.get() {
                summary.note_needed_module();
            }
            self.ran
                .borrow_mut()
                .entry(project.clone())
                .or_default()
                .add(&run.tally, &report);
            summary
                .withheld
                .extend(withheld_variables(&answer.needs(), self.tools));
            let obstacle = (run.status != VmStatus::Ok)
                .then(|| explain(&answer.needs(), &run.output, self.tools))
                .flatten();
            summary.obstacle = obstacle.clone().or(summary.obstacle.take());
            let blame = self.blame(&round, &run, obstacle, trail)?;
            summary.take_in(&blame, &run.tally);
            if summary.obstacle.is_none() {
                self.record_old_failures(suite, failed, &run.tally, &blame.tests.failing_before);
            }
            // a failure in a warm VM is tried again, and that of a refactoring is put back
            if !(self.purpose() == VerdictPurpose::Refactoring || self.is_warm() && blame.counts) {
                let repaired = self.tools.note_run(project, &run.tally, &summary.tests);
                summary.tests.repaired.extend(repaired);
            }
            if blame.counts {
                return Ok(Some(summary.fails(&run.tally, &run.output)));
            }
            let mut excused = run.tally.failures();
            excused.retain(|test| {
                test.is_in(&kept) && !blame.tests.failing_before.contains(&test.label())
            });
            self.always_compile(suite, &files_of(&excused));
            let count = left.len();
            left.retain(|file| {
                !report.files.contains_key(file) && blame.left_out.as_ref() != Some(file)
            });
            if answer.finished.timed_out || left.len() == count {
                return Err(self.incomplete(selection.files.len(), &left, &answer));
            }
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
                self.tools
                    .config
                    .policy
                    .tests_limit()
                    .min(self.stopwatch.elapsed())
                    .as_secs(),
            ),
            Some(file) => Blocked::new(
                format!("{finished}: mix test ended without running {file}"),
                "run `mix test` yourself; an alias `test` in mix.exs must run the tests in its own VM, and --max-failures must not stop at an old failure",
            ),
        }
    }

    fn run_round(
        &self,
        suite: &mut Suite,
        round: &Round<'_>,
        limit: Duration,
        trail: &mut AccessLog,
    ) -> Result<FinishedRun> {
        let echo = self.requested.tests.echo.clone();
        let mut request = self.suite_request(round.project, round.files);
        request.is_extra = false;
        request.limit = limit;
        request.shows_progress = echo.is_none();
        request.token = suite.layout.can_record.then(unique_name);
        request.kept = suite.kept_of(&self.may_stay_compiled(round), self.is_warm());
        let tree = self.tools.tree_signature();
        let tools = Executor {
            echo,
            ..self.tools.clone()
        };
        let answer = tools.run_mix(&mix_request(round.project, &request), None, trail)?;
        let is_part = !self.runs_whole.get() && round.files.len() < suite.layout.tests.len();
        if is_part && answer.status != VmStatus::Ok && self.lacks_test_module(suite, &answer) {
            self.tools.end_warm_vms();
            self.runs_whole.set(true);
            return self.run_round(suite, round, limit, trail);
        }
        let mut finished = FinishedRun {
            run: suite_run(&answer),
            report: SuiteReport::read(&answer.text("files").unwrap_or_default()),
            failed: BTreeMap::new(),
            kept: request.kept.iter().map(|(file, _)| file.clone()).collect(),
            answer,
        };
        if let Some(token) = &request.token {
            finished.failed = self.record(suite, &finished, token);
        }
        self.tools
            .memory()
            .verified
            .keep_run(tree, round.project, &finished);
        Ok(finished)
    }

    /// Only files that are compiled and run again if they fail. The checks that nothing follows compile every file.
    fn may_stay_compiled(&self, round: &Round<'_>) -> Vec<String> {
        let base = &self.requested.base;
        let mut files = round.files.to_vec();
        if self.is_warm() {
            files.retain(|_| self.may_be_quick());
        } else if self.purpose() == VerdictPurpose::Request
            && base.is_whole
            && self.failed_warm.is_empty()
        {
            let changed = within(round.project, base.paths());
            files.retain(|file| {
                !changed.contains(file)
                    && !self.tools.is_named_in_request(&round.project.child(file))
            });
        } else {
            files.clear();
        }
        files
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
        let is_whole = outdated.len() == suite.layout.tests.len()
            && outdated.len() > 1
            && !self.purpose().is_absolute();
        let changed = self.requested.base.paths();
        let why_all = is_whole.then(|| why_all(&outdated, &suite.layout, &suite.now, changed));
        let mut old_failures = suite.map.old_failures(&suite.now);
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
            if is_due || red.contains_key(file) && !old_failures.contains_key(file.as_str()) {
                outdated.entry(file).or_default();
            }
        }
        let may_defer = self.purpose() == VerdictPurpose::Edit;
        old_failures.retain(|file, _| !outdated.contains_key(file));
        TestSelection {
            why_all,
            old_failures: old_failures.into_values().flatten().collect(),
            ..select(&outdated, &self.changes, &due, may_defer, |path| {
                self.tools.text_or_empty(path)
            })
        }
    }
}

pub(super) fn tally(answer: &MixAnswer) -> Tally {
    Tally::read(&answer.text("tests").unwrap_or_default())
}
