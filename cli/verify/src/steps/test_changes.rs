//! The step `test changes`: makes the runs that [`crate::test_changes`] compares. None of these runs makes a record.

mod new_tests;
mod old_tests;

use std::{
    cell::LazyCell,
    collections::{BTreeMap, BTreeSet},
    fs,
};

use aiex_checkpoints::Overlay;
use aiex_contract::VerdictStep;
use aiex_project::{WorkspacePath, clock::Stopwatch};
use aiex_sandbox::Grant;

use super::tests::run_in_base;
use crate::{
    MixRequest, Runner,
    attempt::{Attempt, within},
    blame::{Rerun, SuiteRun},
    builds::Build,
    file_roles::FileRoles,
    mentions, module_names,
    obstacles::{Blocked, GrantStanding},
    selection::has_default_test_name,
    state_files::{file_name, save},
    suite::Suite,
    suite_report::{FileOutcome, SuiteReport},
    tally::{TalliedTest, Tally},
    test_changes::{TestChangeRule, TestChanges, TestRuns, changed_examples, may_filter_tests},
};

/// The state's directory for each project's last comparison, together with the trees that it was about.
const LAST_COMPARISON: &str = "test-changes";
/// If more tests than this are skipped, the person is asked about their files instead of each test.
const OFFERED_TESTS_MAX: usize = 20;

/// What has run in one project of the working tree during one verdict.
#[derive(Debug, Default)]
pub(crate) struct PresentRuns {
    tally: Tally,
    report: SuiteReport,
}

/// The comparison of one Mix project's tests. Test files are relative to the project, but the overlays' paths are not.
struct TestComparison<'c> {
    attempt: &'c Attempt<'c>,
    project: &'c WorkspacePath,
    base: &'c Overlay,
    /// The base's version of the changed tests and their support files.
    old_tests: Overlay,
    /// The base's version of all other changed files.
    old_code: Overlay,
    /// Support files have changed, so test files that were not edited may behave differently, too.
    has_other_support: bool,
    /// The project may exclude other tests than before.
    has_other_filters: bool,
    runs: TestRuns,
    found: TestChanges,
}

impl PresentRuns {
    /// Adds a run, which replaces earlier runs of the same files.
    pub(crate) fn add(&mut self, tally: &Tally, report: &SuiteReport) {
        self.tally.0.retain(|test| {
            let file = test.id.file.as_ref();
            file.is_none_or(|file| !report.files.contains_key(file))
        });

        self.tally.0.extend_from_slice(&tally.0);
        self.report.files.extend(report.files.clone());
    }
}

/// Takes the step. Returns `None` if there is nothing to say.
pub(crate) fn run(
    attempt: &Attempt<'_>,
    builds: &[Build],
    mut runs: BTreeMap<WorkspacePath, PresentRuns>,
) -> Option<VerdictStep> {
    let rule = attempt.request.test_changes;
    let base = attempt.request.base.without_work.first()?;
    if rule == TestChangeRule::Ignore || base.is_empty() {
        return None;
    }

    let stopwatch = Stopwatch::start();
    let mut found = TestChanges::default();
    for project in builds.iter().flat_map(Build::suites) {
        if within(project, base.keys()).is_empty() && !attempt.changes.iter().any(may_filter_tests)
        {
            continue;
        }

        match FileRoles::ask(attempt, project) {
            Ok(roles) => {
                let comparison = TestComparison::new(attempt, project, base, &roles);
                found.extend(comparison.remembered(runs.remove(project).unwrap_or_default()));
            }
            Err(blocked) => found.not_compared.push(blocked.obstacle.cause),
        }
    }
    found.not_compared.extend(changed_doctests(attempt));
    let duration_ms = stopwatch.elapsed_ms();

    let refused = match rule {
        TestChangeRule::Enforce => not_accepted(attempt.runner, &found.silenced),
        TestChangeRule::Ignore | TestChangeRule::Name => Vec::new(),
    };
    found.step(&refused, duration_ms)
}

/// Returns the silenced tests that the person does not accept. If somebody is there to answer, they are asked first.
fn not_accepted(runner: &dyn Runner, silenced: &[String]) -> Vec<String> {
    let for_test = |label: &String| Grant::Skip(label.clone());
    let for_file =
        |label: &String| Grant::Skip(label.split(": ").next().unwrap_or_default().to_owned());
    let is_refused = |label: &String| {
        let grants = [for_test(label), for_file(label)];
        grants
            .iter()
            .all(|grant| runner.machine().standing(grant) != GrantStanding::Granted)
    };

    let mut refused = silenced.to_vec();
    refused.retain(is_refused);

    let grant_for = if refused.len() > OFFERED_TESTS_MAX {
        for_file
    } else {
        for_test
    };
    let mut wanted = BTreeSet::from_iter(refused.iter().map(grant_for));
    wanted.retain(|grant| runner.machine().standing(grant) == GrantStanding::Open);
    runner.offer(&Vec::from_iter(wanted));

    refused.retain(is_refused);
    refused
}

/// Names the doctests that were changed or removed. They lie in the code, so their old version cannot run on new code.
fn changed_doctests(attempt: &Attempt<'_>) -> Vec<String> {
    let scripts_with_doctests = LazyCell::new(|| {
        let scripts = attempt.files.keys().filter(|path| path.ends_with(".exs"));
        let texts = scripts.map(|path| attempt.text(path));
        Vec::from_iter(texts.filter(|text| text.contains("doctest")))
    });

    let mut lines = Vec::new();
    for change in attempt
        .changes
        .iter()
        .filter(|change| !change.path.ends_with(".exs"))
    {
        let examples = changed_examples(change);
        if examples.is_empty() {
            continue;
        }

        // A test names either a module with `doctest`, or a file with `doctest_file`.
        let mut names = module_names(change.after.as_deref().unwrap_or_default());
        names.push(change.path.clone());
        let is_tested = |text: &String| names.iter().any(|name| mentions(text, name));

        if scripts_with_doctests.iter().any(is_tested) {
            let path = &change.path;
            lines.extend(examples.iter().map(|example| {
                format!("a doctest in {path} was changed or removed: {example:.200}")
            }));
        }
    }
    lines
}

fn run_files(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    files: &[String],
) -> Result<(SuiteRun, SuiteReport), Blocked> {
    let request = attempt.suite_request(project, files);
    let answer = attempt
        .runner
        .ask_mix(&MixRequest::suite(project, &request))?;

    Ok((answer.suite_run(), answer.suite_report()))
}

impl<'c> TestComparison<'c> {
    fn new(
        attempt: &'c Attempt<'c>,
        project: &'c WorkspacePath,
        base: &'c Overlay,
        roles: &FileRoles,
    ) -> Self {
        let (old_tests, old_code): (Overlay, Overlay) = base
            .clone()
            .into_iter()
            .partition(|(path, _blob)| roles.belongs_to_tests(path));
        let edited = within(project, old_tests.keys().filter(|path| roles.is_test(path)));

        Self {
            has_other_support: old_tests
                .iter()
                .any(|(path, blob)| !roles.is_test(path) && blob.is_some()),
            has_other_filters: attempt.changes.iter().any(may_filter_tests),
            runs: TestRuns {
                edited: edited.into_iter().collect(),
                ..TestRuns::default()
            },
            found: TestChanges::default(),
            attempt,
            project,
            base,
            old_tests,
            old_code,
        }
    }

    /// Compares the tests, unless the same trees were compared last time. Asking again must not let a flaky test pass.
    fn remembered(mut self, ran: PresentRuns) -> TestChanges {
        if self.runs.edited.is_empty() && !self.has_other_support && !self.has_other_filters {
            return self.found;
        }

        let attempt = self.attempt;
        let key = format!(
            "{}{} {:?}",
            attempt.key_of(self.project, self.base),
            attempt.key_of(self.project, &Overlay::new()),
            attempt.request.tests.arguments
        );
        let directory = attempt.runner.settings().state_dir.join(LAST_COMPARISON);
        let file = directory.join(file_name(self.project));

        let last =
            serde_json::from_slice::<(String, TestChanges)>(&fs::read(&file).unwrap_or_default());
        if let Ok((last_key, found)) = last
            && last_key == key
        {
            return found;
        }

        if let Err(blocked) = self.compare(ran) {
            self.found.not_compared.push(blocked.obstacle.cause);
        }

        let is_conclusive = self.found.not_compared.is_empty() || !self.found.flaky.is_empty();
        if is_conclusive && attempt.is_tree_steady() {
            save(
                &file,
                &serde_json::to_vec(&(key, &self.found)).unwrap_or_default(),
            );
        }
        self.found
    }

    fn compare(&mut self, ran: PresentRuns) -> Result<(), Blocked> {
        let suite = Suite::load(self.attempt, self.project)?;
        self.list_present_tests(&suite, ran)?;
        let mut not_run = self.run_old_tests()?;

        // The base only has to run the files in which the old tests have raised a doubt, or did not run.
        let mut files = BTreeSet::from_iter(self.runs.doubtful());
        files.extend(
            not_run
                .iter()
                .filter(|file| self.runs.edited.contains(file))
                .cloned(),
        );
        files.retain(|file| self.was_in_base(file));
        let rerun = Rerun {
            tree: Some(0),
            files: files.into_iter().collect(),
            in_order: false,
        };

        if let Some(run) = run_in_base(self.attempt, self.project, self.base, &rerun)? {
            if run.has_finished() {
                not_run.clear();
            } else {
                let trouble = run.trouble();
                self.found.not_compared.push(format!(
                    "the tests do not run without the change ({trouble})"
                ));
            }
            self.runs.base = run.tally;
        }
        self.found.extend(self.runs.compared());

        let mut added = self.runs.added();
        added.retain(|test| !test.is_in(&not_run));
        if !added.is_empty() {
            self.try_other_seeds(&suite, &added)?;
            self.try_without_change(&added)?;
        }
        Ok(())
    }

    /// Finds out which tests the compared files have now. Files that the tests step has not run are run for that.
    fn list_present_tests(
        &mut self,
        suite: &Suite<'_>,
        mut ran: PresentRuns,
    ) -> Result<(), Blocked> {
        let affects_all_files = self.has_other_support || self.has_other_filters;
        let loaded = within(self.project, &suite.layout.tests);
        let unrecorded = suite.map.outdated(&suite.layout.tests, &suite.now, false);

        let is_missing = |file: &&String| {
            let is_needed = self.runs.edited.contains(file)
                || affects_all_files && unrecorded.contains_key(suite.path_of(file).as_str());
            is_needed && !ran.report.files.contains_key(*file)
        };
        let missing = Vec::from_iter(loaded.iter().filter(is_missing).cloned());
        if !missing.is_empty() {
            let (run, report) = run_files(self.attempt, self.project, &missing)?;
            if !run.has_finished() {
                let trouble = run.trouble();
                self.found
                    .not_compared
                    .push(format!("the present tests could not be listed ({trouble})"));
            }
            ran.add(&run.tally, &report);
        }

        let is_edited = |test: &TalliedTest| test.is_in(&self.runs.edited);
        let mut now = Vec::from_iter(ran.tally.0.iter().filter(|test| is_edited(test)).cloned());
        if affects_all_files {
            now.extend(
                ran.tally
                    .skipped()
                    .into_iter()
                    .filter(|test| !is_edited(test)),
            );

            let recorded = suite.map.skipped_tests(&suite.now);
            for file in loaded
                .iter()
                .filter(|file| !ran.report.files.contains_key(*file))
            {
                let names = recorded
                    .get(suite.path_of(file).as_str())
                    .into_iter()
                    .flatten();
                now.extend(names.map(|name| TalliedTest::skipped(file, name)));
            }
        }
        self.runs.now = Tally(now);

        // Mix cannot say what the base's `mix.exs` loaded. These are only candidates, and the run of the base decides.
        if self.has_other_filters {
            let recorded = suite.map.users(|_| false);
            let candidates = self.attempt.files.keys().filter(|path| {
                has_default_test_name(path)
                    || suite.layout.tests.contains(*path)
                    || recorded.contains_key(path.as_str())
            });

            let is_unloaded = |file: &String| {
                !loaded.contains(file) || ran.report.files.get(file) == Some(&FileOutcome::LeftOut)
            };
            self.runs.unloaded = within(self.project, candidates)
                .into_iter()
                .filter(is_unloaded)
                .collect();
        }
        Ok(())
    }

    fn was_in_base(&self, file: &str) -> bool {
        self.base.get(self.project.child(file).as_str()) != Some(&None)
    }
}
