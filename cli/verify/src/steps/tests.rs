//! The tests step: runs every test file that has no passing record for the present inputs.

mod choice;
mod ignored_inputs;
mod leaks;
mod namesakes;
mod reruns;
mod summary;

use std::{collections::BTreeMap, time::Duration};

use aiex_contract::{StepStatus, VerdictStep};
use aiex_project::{WorkspacePath, clock::unique_name};

use crate::{
    EnvironmentLeak, MixAnswer, MixRequest, VerdictPurpose,
    attempt::{Attempt, within},
    blame::SuiteRun,
    builds::{self, Build},
    module_names,
    obstacles::{Blocked, explain, withheld_variables},
    outside_files::unreadable,
    project_vm::VmStatus,
    selection::{TestSelection, changed_functions},
    step,
    steps::test_changes::PresentRuns,
    suite::{FailedFiles, Suite},
    suite_report::SuiteReport,
    tally::{counted, files_of},
};
pub(crate) use reruns::run_in_base;
use summary::TestsSummary;

/// The outcome of the tests step.
pub(crate) struct Tested {
    pub(crate) step: VerdictStep,
    /// What has run in each project.
    pub(crate) runs: BTreeMap<WorkspacePath, PresentRuns>,
}

/// The step while it is being taken.
struct TestsStep<'t> {
    attempt: &'t Attempt<'t>,
    summary: TestsSummary,
    runs: BTreeMap<WorkspacePath, PresentRuns>,
    /// The part of the time limit that is used up. Repeated runs do not count.
    spent: Duration,
    /// What the runs of the present project have left changed.
    leaks: Vec<EnvironmentLeak>,
}

/// One finished run of selected files.
struct Round {
    answer: MixAnswer,
    run: SuiteRun,
    report: SuiteReport,
    /// What the run asked of the machine and did not get.
    obstacle: Option<Blocked>,
    failed: FailedFiles,
    /// The files that did not have to be compiled.
    kept: Vec<String>,
}

/// Takes the step. `old_failures` are what the compile step has found wrong in the base, too.
pub(crate) fn run(
    attempt: &Attempt<'_>,
    builds: &[Build],
    old_failures: Vec<String>,
) -> Result<Tested, Blocked> {
    let projects = attempt.runner.mix_projects();
    let mut suites = Vec::from_iter(builds.iter().flat_map(Build::suites));

    let is_only_root = suites
        .iter()
        .all(|project| projects.owner_of(project) == WorkspacePath::root());
    if is_only_root
        && !attempt.purpose().counts_every_failure()
        && attempt.runner.has_suite_passed()
    {
        return Ok(Tested {
            step: step(
                "tests",
                StepStatus::Passed,
                "the whole suite has passed on these files",
                0,
            ),
            runs: BTreeMap::new(),
        });
    }

    let named = &attempt.request.tests.paths;
    suites.retain(|project| named.is_empty() || choice::is_concerned(attempt, project));

    let mut tests = TestsStep {
        attempt,
        summary: TestsSummary::new(attempt.request, old_failures),
        runs: BTreeMap::new(),
        spent: Duration::ZERO,
        leaks: Vec::new(),
    };
    for project in suites {
        if let Some(step) = tests.run_suite(project)? {
            return Ok(Tested {
                step,
                runs: tests.runs,
            });
        }
    }

    // A person who has chosen some tests knows that the others did not run.
    let left_out = match attempt.request.tests.is_narrowed() {
        true => Vec::new(),
        false => builds::left_out(attempt, builds),
    };
    Ok(Tested {
        step: tests.summary.into_step(&left_out),
        runs: tests.runs,
    })
}

impl TestsStep<'_> {
    /// Tests one project. Returns the step if it fails there.
    fn run_suite(&mut self, project: &WorkspacePath) -> Result<Option<VerdictStep>, Blocked> {
        let attempt = self.attempt;

        let mut suite = Suite::load(attempt, project)?;
        let mut selection = choice::choose(attempt, &mut suite);
        let namesakes = namesakes::add_to(attempt, &suite, &mut selection);

        suite.edited_tests = leaks::edited_tests(attempt, &suite, &selection);

        let words = attempt.mix_test_words(project);
        self.summary
            .begin(project, suite.layout.tests.len(), &selection, words);
        self.summary
            .note_withheld(withheld_variables(&suite.needs, attempt.runner.machine()));

        let why_plain = suite.layout.why_plain.iter();
        self.summary.add_remarks(why_plain.map(|why| {
            format!("ran the plain mix test without records, because this Elixir is not as Aiex expects: {why}")
        }));

        if let Some(taken) = namesakes.iter().find(|namesake| namesake.is_new) {
            return Ok(Some(self.summary.refuse(taken.to_string())));
        }
        self.summary
            .add_remarks(namesakes.iter().map(ToString::to_string));

        if let Some(failed) = self.run_files(&mut suite, &selection.files)? {
            return Ok(Some(failed));
        }
        if let Some(failed) = self.run_together(&mut suite, &selection)? {
            return Ok(Some(failed));
        }
        if let Some(failed) = self.weigh_crashes(&mut suite, &selection)? {
            return Ok(Some(failed));
        }
        if let Some(failed) = self.try_leaks(&mut suite, &selection)? {
            return Ok(Some(failed));
        }

        if let Some(blocked) = unreadable(&suite.hidden_files) {
            return Err(blocked);
        }

        // Only the records of the whole suite can show that no test runs a function.
        let has_all_records = suite.layout.can_record
            && selection.deferred == 0
            && !attempt.request.tests.is_narrowed();
        self.summary.note_functions(
            has_all_records.then(|| {
                changed_functions(&attempt.changes, &suite.now, &suite.map.used(&suite.now))
            }),
        );
        Ok(None)
    }

    /// A file that has failed among other files, and has now passed without them, runs among them again.
    fn run_together(
        &mut self,
        suite: &mut Suite<'_>,
        selection: &TestSelection,
    ) -> Result<Option<VerdictStep>, Blocked> {
        let attempt = self.attempt;
        let files = std::mem::take(&mut suite.to_run_together);

        // The file has got no record, so a later verdict does this if the present one is not about the whole suite.
        let is_partial =
            attempt.is_warm() || selection.deferred > 0 || attempt.request.tests.is_narrowed();
        if files.is_empty() || is_partial {
            return Ok(None);
        }

        self.use_fresh_vm();
        self.summary.run_again(&within(&suite.project, &files));
        self.run_files(suite, &Vec::from_iter(files))
    }

    /// A suite in which most tests crash proves nothing. If the files that were left out could change that, they run.
    fn weigh_crashes(
        &mut self,
        suite: &mut Suite<'_>,
        selection: &TestSelection,
    ) -> Result<Option<VerdictStep>, Blocked> {
        let others =
            Vec::from_iter(&suite.layout.tests - &selection.files.iter().cloned().collect());
        if selection.deferred > 0 || self.summary.too_few_pass(others.len()).is_none() {
            return Ok(None);
        }

        self.use_fresh_vm();
        self.summary.leave_none_out();
        if let Some(failed) = self.run_files(suite, &others)? {
            return Ok(Some(failed));
        }
        self.summary.too_few_pass(0).map_or(Ok(None), Err)
    }

    /// Runs these files, and returns the step if it fails. After a failure that does not count, the other files run.
    fn run_files(
        &mut self,
        suite: &mut Suite<'_>,
        paths: &[String],
    ) -> Result<Option<VerdictStep>, Blocked> {
        let attempt = self.attempt;
        let project = suite.project.clone();
        let mut left = Vec::from_iter(paths.iter().flat_map(|path| within(&project, [path])));

        while !left.is_empty() {
            let round = self.run_round(suite, &left)?;
            let tally = &round.run.tally;

            let ignored = ignored_inputs::of_failures(attempt, suite, &round.run, &round.failed);
            let has_no_base = |file: &String| ignored.contains_key(file);
            let obstacle = round.obstacle.clone();
            let blame = reruns::blame(attempt, &project, &left, &round.run, obstacle, has_no_base)?;

            self.summary
                .add_remarks(ignored_inputs::remark(&ignored).into_iter());
            self.summary.add_blame(&blame, tally);
            if !attempt.is_warm() && round.obstacle.is_none() {
                suite.note_failures(&round.failed, &round.report, &blame.tests);
            }
            if !self.summary.has_obstacle() {
                suite.record_old_failures(round.failed, tally, &blame.tests.failing_before);
            }

            // A failure in a warm VM is tried again, and a refactoring that fails is reverted.
            let is_final = attempt.purpose() != VerdictPurpose::Refactoring
                && !(attempt.is_warm() && blame.counts);
            if is_final {
                let repaired = attempt
                    .runner
                    .note_run(&project, tally, self.summary.standings());
                self.summary.add_repaired(repaired);
            }
            if blame.counts {
                let hidden = unreadable(&suite.hidden_files).map(|blocked| blocked.obstacle);
                self.summary.add_remarks(
                    hidden
                        .into_iter()
                        .map(|hidden| format!("{}; {}", hidden.cause, hidden.remedy)),
                );
                return Ok(Some(self.summary.fail(tally, &round.run.output)));
            }

            let mut passed_when_compiled = tally.failures();
            passed_when_compiled.retain(|test| {
                test.is_in(&round.kept) && !blame.tests.failing_before.contains(&test.label())
            });
            suite.always_compile(&files_of(&passed_when_compiled));

            let count_before = left.len();
            left.retain(|file| {
                !round.report.files.contains_key(file) && blame.left_out.as_ref() != Some(file)
            });
            if round.answer.finished.timed_out || left.len() == count_before {
                return Err(self.incomplete(paths.len(), &left, &round.answer));
            }
            if !left.is_empty() {
                self.use_fresh_vm();
            }
        }
        Ok(None)
    }

    /// Runs `mix test` once for these files, which are relative to the project, and records the run.
    fn run_round(&mut self, suite: &mut Suite<'_>, files: &[String]) -> Result<Round, Blocked> {
        let (attempt, runner) = (self.attempt, self.attempt.runner);
        let echo = attempt.request.tests.echo.clone();

        // Mix may run only a part of a file that the person has named, so such a run makes no records.
        let has_named_tests = attempt.named_tests.borrow().contains_key(&suite.project);

        let mut request = attempt.suite_request(&suite.project, files);
        request.is_extra = false;
        request.limit = attempt.tests_limit(self.spent);
        request.shows_progress = echo.is_none();

        if !has_named_tests {
            request.token = suite.layout.can_record.then(unique_name);
            request.kept = suite.kept_among(
                &may_stay_compiled(attempt, &suite.project, files),
                attempt.is_warm(),
            );
        }
        let answer =
            runner.run_selected_tests(&MixRequest::suite(&suite.project, &request), echo)?;

        let is_part = !attempt.runs_whole.get() && files.len() < suite.layout.tests.len();
        if is_part && answer.status != VmStatus::Ok && lacks_test_module(attempt, suite, &answer) {
            runner.end_warm_vms();
            attempt.runs_whole.set(true);
            return self.run_round(suite, files);
        }

        let (run, report) = (answer.suite_run(), answer.suite_report());
        let obstacle = (run.status != VmStatus::Ok)
            .then(|| explain(&answer.needs(), &run.output, runner.machine()))
            .flatten();

        // A failure says nothing against a record if the machine, a warm VM or the recording may have caused it.
        if obstacle.is_none() && !attempt.is_warm() && !run.was_slowed {
            let red = Vec::from_iter(
                files_of(&run.tally.failures())
                    .iter()
                    .map(|file| suite.path_of(file)),
            );
            self.summary
                .note_contradicted(&suite.map.distrust_if_passing(&red, &suite.now));
        }
        suite.note_hidden_files(&answer);
        let failed = suite.record(&answer, &run.tally, &report, request.token.as_deref());

        self.leaks.extend_from_slice(&run.leaks);
        self.spent += Duration::from_millis(answer.finished.duration_ms);
        self.runs
            .entry(suite.project.clone())
            .or_default()
            .add(&run.tally, &report);
        self.summary.add_run(&run.tally, &report, obstacle.as_ref());
        self.summary
            .note_withheld(withheld_variables(&answer.needs(), runner.machine()));
        if attempt.runs_whole.get() {
            self.summary.note_needed_module();
        }

        Ok(Round {
            answer,
            run,
            report,
            obstacle,
            failed,
            kept: request
                .kept
                .into_iter()
                .map(|(file, _token)| file)
                .collect(),
        })
    }

    /// Makes sure that the next run does not see what the last one left behind, unless the verdict is warm anyway.
    fn use_fresh_vm(&self) {
        if !self.attempt.is_warm() {
            self.attempt.runner.end_warm_vms();
        }
    }

    fn incomplete(&self, selected: usize, left: &[String], answer: &MixAnswer) -> Blocked {
        let finished = format!(
            "only {} of {} finished",
            selected - left.len(),
            counted(selected, "test file")
        );

        match left.first().filter(|_| !answer.finished.timed_out) {
            Some(file) => Blocked::new(
                format!("{finished}: mix test ended without running {file}"),
                "run `mix test` yourself; an alias `test` in mix.exs must run the tests in its own VM, and --max-failures must not stop at an old failure",
            ),
            None => {
                let limit = self.attempt.runner.settings().tests_limit;
                Blocked::tests_out_of_time(
                    &finished,
                    limit.min(self.attempt.stopwatch.elapsed()).as_secs(),
                )
            }
        }
    }
}

/// Returns the files that need not be compiled again. These are only files that get another run if they fail.
fn may_stay_compiled(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    files: &[String],
) -> Vec<String> {
    let request = attempt.request;
    let mut files = files.to_vec();

    if attempt.is_warm() {
        files.retain(|_| request.may_be_quick());
    } else if request.purpose == VerdictPurpose::Request
        && request.base.is_whole
        && attempt.failed_warm.is_empty()
    {
        let changed = within(project, request.base.paths());
        files.retain(|file| !changed.contains(file) && !attempt.must_pass(&project.child(file)));
    } else {
        files.clear();
    }
    files
}

/// Returns true if a test file has failed for want of a module that another test file defines.
fn lacks_test_module(attempt: &Attempt<'_>, suite: &Suite<'_>, answer: &MixAnswer) -> bool {
    const SIGNS: [&str; 3] = [
        "is not available",
        "is not loaded",
        ".__struct__/1 is undefined",
    ];

    let output = answer.finished.combined();
    if !SIGNS.iter().any(|sign| output.contains(sign)) {
        return false;
    }

    let mut modules = suite
        .layout
        .tests
        .iter()
        .flat_map(|path| module_names(&attempt.text(path)));
    modules.any(|module| {
        output.contains(&format!("module {module} is not "))
            || output.contains(&format!(" {module}.__struct__/1 is undefined"))
    })
}
