//! The tests step: the test files that have not passed with the present code, the likeliest failure first.

use std::{collections::BTreeSet, time::Duration};

use aiex_verification::{
    module_names,
    obstacles::Blocked,
    project_vm::{Verb, VmStatus},
    selection::{TestSelection, changed_functions, select},
    step,
    tally::{Tally, counted},
    telling_line,
};

use super::{
    super::{
        super::Executor,
        mix::{MixAnswer, MixRequest},
        project_copy::Copy,
    },
    Taken,
    affected_projects::Build,
    compile::Pass,
    failed_tests::files_of,
    test_records::Suite,
    tests_summary::TestsSummary,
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
    pub(super) pass: &'r Pass<'r>,
}

/// What a run comes to, where it could be judged.
pub(super) enum RoundEnd {
    /// Nothing speaks against the change; with what does not count, and why.
    Holds(Option<String>),
    Fails,
}

impl Executor {
    pub(super) fn tests_step(
        &self,
        builds: &[Build],
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> Taken {
        let projects = || builds.iter().flat_map(Build::suites);
        if projects().all(|it| self.owner(it) == WorkspacePath::root()) && self.has_suite_passed() {
            return Ok(step(
                "tests",
                "passed",
                "the whole suite has passed on these files",
                0,
            ));
        }
        let mut summary = TestsSummary::new(Stopwatch::start());
        for project in projects() {
            let mut suite = self.suite(project, pass, trail)?;
            let selection = self.select_tests(&suite, pass);
            summary.begin(project, suite.layout.tests.len(), &selection);
            if let Some(failed) =
                self.run_selection(&mut suite, &selection, pass, &mut summary, trail)?
            {
                return Ok(failed);
            }
            let is_known = suite.layout.can_record && selection.deferred == 0;
            summary.end(
                is_known.then(|| {
                    changed_functions(pass.changes, &suite.now, &suite.map.used(&suite.now))
                }),
            );
        }
        Ok(summary.holds())
    }

    /// Gives the step if it fails here. After a failure that does not count, the other files run.
    fn run_selection(
        &self,
        suite: &mut Suite,
        selection: &TestSelection,
        pass: &Pass<'_>,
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
                pass,
            };
            let limit = self
                .config
                .policy
                .tests_limit()
                .saturating_sub(summary.spent);
            let (mut done, answer) = self.run_batches(suite, &round, due, limit, trail)?;
            summary.spent += Duration::from_millis(answer.finished.duration_ms);
            let (ran, output) = (tally(&answer), answer.finished.combined());
            summary.add(&ran, done.len());
            let broken = left.iter().find(|it| {
                answer.status == VmStatus::Failed
                    && self.has_old_compile_error(&round, it, &output, trail)
            });
            let is_explained =
                (answer.finished.timed_out || broken.is_some()) && ran.failures().is_empty();
            let end = if is_explained {
                RoundEnd::Holds(None)
            } else {
                self.judge_round(&round, &answer, &ran, &mut summary.tests, trail)?
            };
            // a failure in a warm VM is tried again, and that of a refactoring is put back
            if !(pass.terms.put_back || pass.is_warm() && matches!(end, RoundEnd::Fails)) {
                let repaired = self.note_run(project, &ran, &summary.tests);
                summary.tests.repaired.extend(repaired);
            }
            let RoundEnd::Holds(remark) = end else {
                return Ok(Some(summary.fails(&ran, &output)));
            };
            summary.remark(remark);
            if let Some(file) = broken {
                let error = &output[output.find("== Compilation error").unwrap_or(0)..];
                summary.tests.failing_before.push(format!(
                    "{file}: does not compile ({})",
                    telling_line(error).unwrap_or_default()
                ));
                done.insert(file.clone());
            }
            let count = left.len();
            left.retain(|it| !done.contains(it));
            if answer.finished.timed_out || left.len() == count {
                return Err(self.incomplete(selection.files.len(), &left, &answer));
            }
            due = left.len();
            if !left.is_empty() && !pass.is_warm() {
                self.end_warm_vms();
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
            None => {
                Blocked::tests_out_of_time(&finished, self.config.policy.tests_limit().as_secs())
            }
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
                self.mix_project(&path),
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
            project: round.project,
            environment: "test",
            verb: Verb::Batches,
            fields,
            limit,
        };
        let answer = self.run_mix(&request, None, trail)?;
        let lines = answer.text("batches").unwrap_or_default();
        if lines.is_empty() && answer.status.goes_on()
            || answer.status != VmStatus::Ok && self.lacks_test_module(suite, &answer)
        {
            // the project's tests run only as a whole
            self.end_warm_vms();
            round.pass.runs_whole.set(true);
            let answer = self.run_files(round, &[], None, trail)?;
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
            self.record(suite, round.files, &answer, round.pass.is_warm());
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
            .flat_map(|it| module_names(&self.text_or_empty(it)));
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

    /// A plain `mix test`, with a time limit of its own.
    pub(super) fn run_files(
        &self,
        round: &Round<'_>,
        files: &[String],
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> Result<MixAnswer> {
        let fields = if round.pass.runs_whole.get() {
            Vec::new()
        } else {
            files.to_vec()
        };
        let request = MixRequest {
            project: round.project,
            environment: "test",
            verb: Verb::Test,
            fields,
            limit: self.config.policy.tests_limit(),
        };
        self.run_mix(&request, copy, trail)
    }

    fn select_tests(&self, suite: &Suite, pass: &Pass<'_>) -> TestSelection {
        let mut outdated = suite
            .map
            .outdated(&suite.layout.tests, &suite.now, pass.is_warm());
        let red = self
            .session_record()
            .map(|it| it.red_tests())
            .unwrap_or_default();
        let mut due = BTreeSet::new();
        for file in &suite.layout.tests {
            // what the session broke or the request names runs whatever the change is
            let is_named = self.is_named_in_request(&WorkspacePath::root().child(file));
            let has_failed = pass.failed_warm.iter().any(|it| {
                it.split(": ")
                    .next()
                    .is_some_and(|it| suite.project.child(it).as_str() == file)
            });
            let is_due = self.requested.all_tests
                || has_failed
                || !pass.terms.put_back && (is_named || red.get(file).is_some_and(|it| it.counts));
            due.extend(is_due.then_some(file.as_str()));
            if is_due || red.contains_key(file) {
                outdated.entry(file).or_default();
            }
        }
        let may_defer = self.memory().is_free_request
            && !pass.terms.confirm
            && !pass.terms.put_back
            && self.check_copy.is_none();
        select(&outdated, pass.changes, &due, may_defer, |it| {
            self.text_or_empty(it)
        })
    }

    pub(super) fn text_or_empty(&self, path: &str) -> String {
        WorkspacePath::parse(path)
            .and_then(|it| self.workspace.project().read_text(&it))
            .map(|it| it.content)
            .unwrap_or_default()
    }
}

pub(super) fn tally(answer: &MixAnswer) -> Tally {
    Tally::read(&answer.text("tests").unwrap_or_default())
}
