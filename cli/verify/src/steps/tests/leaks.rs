//! Tries whether a new or edited test file breaks other tests by leaving the application environment changed.
//!
//! `mix test` fails only with those seeds that run the other tests later, and their records say that they pass. So all
//! other files run once more, after the leaking files and in the same VM.

use std::collections::BTreeSet;

use aiex_contract::VerdictStep;
use aiex_project::WorkspacePath;

use super::{TestsStep, run_in_base};
use crate::{
    EnvironmentLeak, MixRequest,
    attempt::{Attempt, within},
    blame::{Blame, Rerun, SuiteRun},
    failure_report::listed,
    obstacles::Blocked,
    selection::TestSelection,
    suite::Suite,
    suite_request::SuiteRequest,
    tally::{TalliedTest, labels, unmatched},
};

/// Returns the test files that are new or edited. Call it before the run changes the records.
pub(super) fn edited_tests(
    attempt: &Attempt<'_>,
    suite: &Suite<'_>,
    selection: &TestSelection,
) -> BTreeSet<String> {
    let selected = BTreeSet::from_iter(selection.files.iter().cloned());
    let changed = attempt
        .request
        .base
        .paths()
        .filter(|path| selected.contains(*path));
    let mut edited = BTreeSet::from_iter(changed.cloned());

    // Such a request may have no base, and then only the records know what is new.
    if attempt.purpose().counts_every_failure() {
        edited.extend(suite.map.new_or_edited(&selected, &suite.now));
    }
    edited
}

impl TestsStep<'_> {
    /// Names the new leaks, and returns the step if one of them breaks a test.
    pub(super) fn try_leaks(
        &mut self,
        suite: &mut Suite<'_>,
        selection: &TestSelection,
    ) -> Result<Option<VerdictStep>, Blocked> {
        let attempt = self.attempt;
        let mut leaks = std::mem::take(&mut self.leaks);
        leaks.retain(|leak| suite.edited_tests.contains(&suite.path_of(&leak.file)));

        // A later verdict runs the leaking files again, because they have no records yet.
        if attempt.request.may_be_quick()
            || selection.deferred > 0
            || attempt.request.tests.is_narrowed()
        {
            self.name_leaks(&leaks);
            return Ok(None);
        }

        let leaks = confirmed_and_new(attempt, &suite.project, leaks, selection.files.len())?;
        self.name_leaks(&leaks);
        if leaks.is_empty() {
            suite.record_withheld();
            return Ok(None);
        }

        let mut files = files_of(&leaks);
        let others = within(&suite.project, &suite.layout.tests);
        let others = Vec::from_iter(others.into_iter().filter(|file| !files.contains(file)));
        files.extend(others);

        let mut request = SuiteRequest {
            in_order: true,
            ..attempt.suite_request(&suite.project, &files)
        };
        if leaks.iter().any(|leak| leak.is_concurrent) {
            // An async module has to finish before the next one starts.
            request
                .arguments
                .extend(["--max-cases", "1"].map(str::to_owned));
        }
        let run = run_in_new_vm(attempt, &suite.project, &request)?;

        let mut broken = run.tally.failures();
        broken.retain(|test| {
            let label = test.label();
            !self.summary.standings().failing_before.contains(&label)
                && !selection.old_failures.contains(&label)
        });
        if !broken.is_empty() {
            let rerun = Rerun {
                tree: Some(0),
                files,
                in_order: true,
            };
            if let Some(before) = run_without_change(attempt, &suite.project, &rerun)? {
                broken = unmatched(&before.tally.failures(), &broken, TalliedTest::fails_like);
            }
        }
        if broken.is_empty() {
            suite.record_withheld();
            return Ok(None);
        }

        let mut blame = Blame {
            counts: true,
            remark: Some("these tests fail when they run after such a file, as they do with some seeds; restore the setting in on_exit".to_owned()),
            ..Blame::default()
        };
        blame.tests.newly_failing = labels(&broken);

        // The usual command to repeat the failed files would leave out the leaking file, so no run is passed here.
        self.summary.add_blame(&blame, &Default::default());
        Ok(Some(self.summary.fail(&run.tally, &run.output)))
    }

    fn name_leaks(&mut self, leaks: &[EnvironmentLeak]) {
        let names = BTreeSet::from_iter(leaks.iter().map(EnvironmentLeak::label));
        let heading = "new or edited test files that leave the application environment changed";

        self.summary
            .add_remarks(listed(heading, &Vec::from_iter(names)).into_iter());
    }
}

/// Leaves out the leaks that other files have caused, and those that the base has, too.
fn confirmed_and_new(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    mut leaks: Vec<EnvironmentLeak>,
    files_run: usize,
) -> Result<Vec<EnvironmentLeak>, Blocked> {
    let files = files_of(&leaks);
    if leaks.iter().any(|leak| leak.is_concurrent) && files_run > files.len() {
        leaks = run_in_new_vm(attempt, project, &attempt.suite_request(project, &files))?.leaks;
        leaks.retain(|leak| files.contains(&leak.file));
    }

    let rerun = Rerun {
        tree: Some(0),
        files: files_of(&leaks),
        in_order: false,
    };
    if !leaks.is_empty()
        && let Some(before) = run_without_change(attempt, project, &rerun)?
    {
        leaks.retain(|leak| !before.leaks.iter().any(|old| old.is_same(leak)));
    }
    Ok(leaks)
}

fn run_in_new_vm(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    request: &SuiteRequest,
) -> Result<SuiteRun, Blocked> {
    attempt.runner.end_warm_vms();
    let run = attempt
        .runner
        .ask_mix(&MixRequest::suite(project, request))?
        .suite_run();

    if run.has_finished() {
        return Ok(run);
    }
    Err(Blocked::new(
        format!(
            "a test file leaves the application environment changed, and the run to try that did not finish: {}",
            run.trouble()
        ),
        "restore the setting in on_exit",
    ))
}

/// Returns `None` if there is no base that could excuse anything.
fn run_without_change(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    rerun: &Rerun,
) -> Result<Option<SuiteRun>, Blocked> {
    let base = &attempt.request.base;

    match &base.without_work[..] {
        [tree]
            if base.is_whole && !tree.is_empty() && !attempt.purpose().counts_every_failure() =>
        {
            run_in_base(attempt, project, tree, rerun)
        }
        _ => Ok(None),
    }
}

fn files_of(leaks: &[EnvironmentLeak]) -> Vec<String> {
    Vec::from_iter(BTreeSet::from_iter(
        leaks.iter().map(|leak| leak.file.clone()),
    ))
}
