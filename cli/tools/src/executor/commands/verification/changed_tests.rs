//! The step `test changes`: makes the runs that `aiex_verify::test_changes` compares. None of them enters the map.

mod new_tests;
mod old_tests;

use std::{collections::BTreeSet, fs};

use aiex_checkpoints::Overlay;
use aiex_project::{WorkspacePath, clock::Stopwatch};
use aiex_verify::{
    blame::{Rerun, SuiteRun},
    mentions, module_names,
    obstacles::{Blocked, GrantStanding, HostMachine},
    selection::is_test,
    suite_report::{FileOutcome, SuiteReport},
    tally::{TalliedTest, Tally},
    test_changes::{
        TestChangeRule, TestChanges, TestRuns, changed_examples, is_test_side, may_filter_tests,
    },
};

use super::{
    affected_projects::Build,
    reruns::{mix_request, suite_run, within},
    test_records::{Suite, file_name, save},
    verifier::Verifier,
};
use crate::{Grant, VerdictStep, access_log::AccessLog};

/// In the state directory: each project's last comparison, with the trees that it is about.
const LAST_COMPARISON: &str = "test-changes";
/// For more tests than these, the person is asked about their files.
const OFFERED_MAX: usize = 20;

/// What has run in the working tree during one verdict.
#[derive(Debug, Default)]
pub(super) struct PresentRuns {
    tally: Tally,
    report: SuiteReport,
}

/// Of one Mix project. Files are relative to it; overlays are not.
struct TestComparison<'c> {
    verifier: &'c Verifier<'c>,
    project: &'c WorkspacePath,
    base: &'c Overlay,
    /// The base's tests and their support, and all its other files.
    old_tests: Overlay,
    old_code: Overlay,
    /// Test files that were not edited may behave otherwise, too.
    has_other_support: bool,
    has_other_filters: bool,
    runs: TestRuns,
    found: TestChanges,
}

impl PresentRuns {
    pub(super) fn add(&mut self, tally: &Tally, report: &SuiteReport) {
        self.tally.0.retain(|test| {
            test.id
                .file
                .as_ref()
                .is_none_or(|file| !report.files.contains_key(file))
        });
        self.tally.0.extend_from_slice(&tally.0);
        self.report.files.extend(report.files.clone());
    }
}

impl Verifier<'_> {
    /// `None` when there is nothing to say.
    pub(super) fn test_changes_step(
        &self,
        builds: &[Build],
        trail: &mut AccessLog,
    ) -> Option<VerdictStep> {
        let rule = self.requested.test_changes;
        let base = self
            .requested
            .base
            .without_work
            .first()
            .filter(|_| rule != TestChangeRule::Ignore)?;
        let stopwatch = Stopwatch::start();
        let mut found = TestChanges::default();
        for project in builds.iter().flat_map(Build::suites) {
            found.extend(TestComparison::new(self, project, base).remembered(trail));
        }
        found.not_compared.extend(self.changed_doctests());
        let duration_ms = stopwatch.elapsed_ms();
        let refused = if rule == TestChangeRule::Enforce {
            self.not_accepted(&found.silenced)
        } else {
            Vec::new()
        };
        found.step(&refused, duration_ms)
    }

    /// Asks the person, if there is one.
    fn not_accepted(&self, silenced: &[String]) -> Vec<String> {
        let of_test = |label: &String| Grant::Skip(label.clone());
        let of_file =
            |label: &String| Grant::Skip(label.split(": ").next().unwrap_or_default().to_owned());
        let is_refused = |label: &String| {
            [of_test(label), of_file(label)]
                .iter()
                .all(|grant| self.tools.standing(grant) != GrantStanding::Granted)
        };
        let mut refused = silenced.to_vec();
        refused.retain(is_refused);
        let wanted = BTreeSet::from_iter(refused.iter().map(if refused.len() > OFFERED_MAX {
            of_file
        } else {
            of_test
        }));
        let open = wanted
            .into_iter()
            .filter(|grant| self.tools.standing(grant) == GrantStanding::Open);
        self.tools.is_granted_on_offer(&Vec::from_iter(open));
        refused.retain(is_refused);
        refused
    }

    fn changed_doctests(&self) -> Vec<String> {
        let doctests = std::cell::LazyCell::new(|| {
            let texts = self
                .files
                .keys()
                .filter(|path| is_test(path))
                .map(|path| self.tools.text_or_empty(path));
            Vec::from_iter(texts.filter(|text| text.contains("doctest")))
        });
        let mut lines = Vec::new();
        for change in self.changes.iter().filter(|change| !is_test(&change.path)) {
            let examples = changed_examples(change);
            let mut names = module_names(change.after.as_deref().unwrap_or_default());
            names.push(change.path.clone());
            if !examples.is_empty()
                && doctests
                    .iter()
                    .any(|text| names.iter().any(|name| mentions(text, name)))
            {
                lines.extend(examples.iter().map(|example| {
                    format!(
                        "a doctest in {} was changed or removed: {example:.200}",
                        change.path
                    )
                }));
            }
        }
        lines
    }

    fn run_files(
        &self,
        project: &WorkspacePath,
        files: &[String],
        trail: &mut AccessLog,
    ) -> Result<(SuiteRun, SuiteReport), Blocked> {
        let answer = self.tools.run_mix(
            &mix_request(project, &self.suite_request(project, files)),
            None,
            trail,
        )?;
        Ok((
            suite_run(&answer),
            SuiteReport::read(&answer.text("files").unwrap_or_default()),
        ))
    }
}

impl<'c> TestComparison<'c> {
    fn new(verifier: &'c Verifier<'c>, project: &'c WorkspacePath, base: &'c Overlay) -> Self {
        let (old_tests, old_code): (Overlay, Overlay) =
            base.clone().into_iter().partition(|(path, _)| {
                within(project, [path].into_iter())
                    .iter()
                    .any(|file| is_test_side(file))
            });
        let edited = within(project, old_tests.keys().filter(|path| is_test(path)));
        Self {
            has_other_support: old_tests
                .iter()
                .any(|(path, old)| !is_test(path) && old.is_some()),
            has_other_filters: verifier.changes.iter().any(may_filter_tests),
            runs: TestRuns {
                edited: edited.into_iter().collect(),
                ..TestRuns::default()
            },
            found: TestChanges::default(),
            verifier,
            project,
            base,
            old_tests,
            old_code,
        }
    }

    /// Asking again must not make a flaky test pass.
    fn remembered(mut self, trail: &mut AccessLog) -> TestChanges {
        if self.runs.edited.is_empty() && !self.has_other_support && !self.has_other_filters {
            return self.found;
        }
        let verifier = self.verifier;
        let key = verifier.key_of(self.project, self.base)
            + &verifier.key_of(self.project, &Overlay::new());
        let key = format!("{key} {:?}", verifier.requested.tests.arguments);
        let file = verifier
            .tools
            .config
            .state_dir
            .join(LAST_COMPARISON)
            .join(file_name(self.project));
        if let Ok((known, found)) =
            serde_json::from_slice::<(String, _)>(&fs::read(&file).unwrap_or_default())
            && known == key
        {
            return found;
        }
        if let Err(blocked) = self.compare(trail) {
            self.found.not_compared.push(blocked.obstacle.cause);
        }
        if (self.found.not_compared.is_empty() || !self.found.flaky.is_empty())
            && verifier.is_tree_steady()
        {
            save(
                &file,
                &serde_json::to_vec(&(key, &self.found)).unwrap_or_default(),
            );
        }
        self.found
    }

    fn compare(&mut self, trail: &mut AccessLog) -> Result<(), Blocked> {
        let suite = self.verifier.suite(self.project, trail)?;
        self.list_present_tests(&suite, trail)?;
        let mut unknown = self.run_old_tests(trail)?;
        let mut files = BTreeSet::from_iter(self.runs.doubtful());
        files.extend(
            unknown
                .iter()
                .filter(|file| self.runs.edited.contains(file))
                .cloned(),
        );
        files.retain(|file| self.was_there(file));
        let rerun = Rerun {
            tree: Some(0),
            files: files.into_iter().collect(),
            in_order: false,
        };
        if let Some(run) = self
            .verifier
            .run_in_base(self.project, self.base, &rerun, trail)?
        {
            if run.has_finished() {
                unknown.clear();
            } else {
                self.found.not_compared.push(format!(
                    "the tests do not run without the change ({})",
                    run.trouble()
                ));
            }
            self.runs.base = run.tally;
        }
        self.found.extend(self.runs.compared());
        let mut added = self.runs.added();
        added.retain(|test| !test.is_in(&unknown));
        if !added.is_empty() {
            self.try_other_seeds(&suite, &added, trail)?;
            self.try_without_change(&added, trail)?;
        }
        Ok(())
    }

    fn list_present_tests(&mut self, suite: &Suite, trail: &mut AccessLog) -> Result<(), Blocked> {
        let verifier = self.verifier;
        let is_wide = self.has_other_support || self.has_other_filters;
        let mut ran = verifier
            .ran
            .borrow_mut()
            .remove(self.project)
            .unwrap_or_default();
        let loaded = within(self.project, suite.layout.tests.iter());
        let unrecorded = suite.map.outdated(&suite.layout.tests, &suite.now, false);
        let is_needed = |file: &String| {
            self.runs.edited.contains(file)
                || is_wide && unrecorded.contains_key(self.project.child(file).as_str())
        };
        let missing = Vec::from_iter(
            loaded
                .iter()
                .filter(|file| is_needed(file) && !ran.report.files.contains_key(*file))
                .cloned(),
        );
        if !missing.is_empty() {
            let (run, report) = verifier.run_files(self.project, &missing, trail)?;
            if !run.has_finished() {
                self.found.not_compared.push(format!(
                    "the present tests could not be listed ({})",
                    run.trouble()
                ));
            }
            ran.add(&run.tally, &report);
        }
        let is_edited = |test: &TalliedTest| test.is_in(&self.runs.edited);
        self.runs
            .now
            .0
            .extend(ran.tally.0.iter().filter(|test| is_edited(test)).cloned());
        if is_wide {
            self.runs.now.0.extend(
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
                    .get(self.project.child(file).as_str())
                    .into_iter()
                    .flatten();
                self.runs
                    .now
                    .0
                    .extend(names.map(|name| TalliedTest::skipped(file, name)));
            }
        }
        if self.has_other_filters {
            let all = within(
                self.project,
                verifier.files.keys().filter(|path| is_test(path)),
            );
            let is_unloaded = |file: &String| {
                !loaded.contains(file) || ran.report.files.get(file) == Some(&FileOutcome::LeftOut)
            };
            self.runs
                .unloaded
                .extend(all.into_iter().filter(is_unloaded));
        }
        Ok(())
    }

    fn was_there(&self, file: &str) -> bool {
        self.base.get(self.project.child(file).as_str()) != Some(&None)
    }
}
