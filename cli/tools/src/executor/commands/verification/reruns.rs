//! Makes the runs that `aiex_verify::blame` asks for.

use std::collections::BTreeSet;

use aiex_checkpoints::Overlay;
use aiex_project::WorkspacePath;
use aiex_verify::{
    blame::{self, Blame, Inquiry, Rerun, SuiteRun, Undecided},
    obstacles::Blocked,
    project_vm::{PROGRESS, Verb, VmStatus},
    selection::is_test,
    suite_report::SuiteReport,
    suite_request::SuiteRequest,
};

use super::{
    super::{
        mix::{MixAnswer, MixRequest},
        project_copy::Copy,
    },
    affected_tests::{Round, tally},
    verifier::Verifier,
};
use crate::{Error, access_log::AccessLog};

/// Runs in the base that are remembered before all are forgotten.
const BASE_RUNS_MAX: usize = 200;

impl Verifier<'_> {
    /// Ends because no run is asked for twice, and each tree has at most two.
    pub(super) fn blame(
        &self,
        round: &Round<'_>,
        run: &SuiteRun,
        obstacle: Option<Blocked>,
        trail: &mut AccessLog,
    ) -> Result<Blame, Blocked> {
        let is_watched = self.requested.tests.is_watched;
        if is_watched {
            let base = self.base_hash();
            let mut memory = self.tools.memory();
            // what was old on another branch may be new here
            if std::mem::replace(&mut memory.watched_base, base) != base {
                memory.old_failures.clear();
            }
        }
        if is_watched && self.is_warm() && obstacle.is_none() && run.status.goes_on() {
            let old = &mut self.tools.memory().old_failures;
            // once it is repaired, it counts
            old.retain(|test| {
                !run.tally
                    .0
                    .iter()
                    .any(|ran| ran.has_passed() && ran.is_same_test(test))
            });
            return Ok(blame::at_once(run, old));
        }
        let base = &self.requested.base;
        let named = round
            .files
            .iter()
            .filter(|file| self.tools.is_named_in_request(&round.project.child(file)));
        let inquiry = Inquiry {
            purpose: self.purpose(),
            run,
            files: round.files,
            arguments: &self.requested.tests.arguments,
            trees: base.without_work.len(),
            sides: base.sides.len(),
            is_base_whole: base.is_whole,
            changed: &within(round.project, base.paths()),
            required: &named.cloned().collect(),
            obstacle,
            is_warm: self.is_warm() || is_watched,
            failed_warm: &self.failed_warm,
            limit: self.tools.config.policy.tests_limit(),
        };
        let mut done = Vec::new();
        loop {
            let rerun = match blame::next(&inquiry, &done) {
                Ok(blame) => {
                    let failures = run.tally.failures().into_iter();
                    let old = failures.filter(|test| {
                        is_watched && blame.tests.failing_before.contains(&test.label())
                    });
                    let known = &mut self.tools.memory().old_failures;
                    known.retain(|test| !run.tally.0.iter().any(|ran| ran.is_same_test(test)));
                    known.extend(old);
                    return Ok(blame);
                }
                Err(Undecided::Blocked(blocked)) => return Err(blocked),
                Err(Undecided::Needs(rerun)) => rerun,
            };
            let result = match rerun.tree.and_then(|tree| base.trees().nth(tree)) {
                Some(tree) if tree.is_empty() => Some(run.clone()),
                Some(tree) => self.run_in_base(round.project, tree, &rerun, trail)?,
                None => {
                    self.tools.end_warm_vms();
                    Some(self.run_again(round.project, &rerun, None, trail)?)
                }
            };
            done.push((rerun, result));
        }
    }

    /// A file that the tree lacks may be any of those that are gone since, so they run in its place.
    pub(super) fn run_in_base(
        &self,
        project: &WorkspacePath,
        tree: &Overlay,
        rerun: &Rerun,
        trail: &mut AccessLog,
    ) -> Result<Option<SuiteRun>, Error> {
        let mut files = rerun.files.clone();
        files.retain(|file| tree.get(project.child(file).as_str()) != Some(&None));
        if files.len() < rerun.files.len() {
            let gone = tree.iter().filter(|(path, blob)| {
                blob.is_some() && is_test(path) && !self.files.contains_key(*path)
            });
            files.extend(within(project, gone.map(|(path, _)| path)));
        }
        if files.is_empty() {
            return Ok(None);
        }
        let rerun = Rerun { files, ..*rerun };
        let key = format!("{} {} {rerun:?}", self.key_of(project, tree), self.seed());
        if let Some(known) = self.tools.memory().base_runs.get(&key) {
            return Ok(Some(known.clone()));
        }
        let run = self.run_again(project, &rerun, Some(&self.tools.copy_before(tree)?), trail)?;
        if run.status != VmStatus::Ended && self.is_tree_steady() {
            let known = &mut self.tools.memory().base_runs;
            if known.len() >= BASE_RUNS_MAX {
                known.clear();
            }
            known.insert(key, run.clone());
        }
        Ok(Some(run))
    }

    fn run_again(
        &self,
        project: &WorkspacePath,
        rerun: &Rerun,
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> Result<SuiteRun, Error> {
        let request = SuiteRequest {
            in_order: rerun.in_order,
            ..self.suite_request(project, &rerun.files)
        };
        Ok(suite_run(&self.tools.run_mix(
            &mix_request(project, &request),
            copy,
            trail,
        )?))
    }

    /// With the verdict's seed and arguments, and a time limit of its own.
    pub(super) fn suite_request(&self, project: &WorkspacePath, files: &[String]) -> SuiteRequest {
        let options = &self.requested.tests;
        let mut files = if self.runs_whole.get() {
            Vec::new()
        } else {
            files.to_vec()
        };
        // Mix also runs a named file that does not look like a test
        let named = options.paths.iter().map(|(path, _)| path.to_string());
        let odd =
            Vec::from_iter(named.filter(|path| !is_test(path) && self.files.contains_key(path)));
        files.extend(within(project, odd.iter()));
        SuiteRequest {
            files,
            arguments: options.words(project),
            seed: Some(self.seed()),
            is_extra: true,
            partition: self
                .tools
                .config
                .variables
                .get("MIX_TEST_PARTITION")
                .cloned(),
            limit: self.tests_limit(std::time::Duration::ZERO),
            ..SuiteRequest::default()
        }
    }
}

pub(super) fn mix_request<'r>(
    project: &'r WorkspacePath,
    request: &SuiteRequest,
) -> MixRequest<'r> {
    MixRequest {
        project,
        environment: "test",
        verb: Verb::Suite,
        fields: request.fields(),
        limit: request.limit,
    }
}

pub(super) fn suite_run(answer: &MixAnswer) -> SuiteRun {
    let mut tally = tally(answer);
    // which tests finish before a run breaks off is chance, and must not decide the verdict
    if !answer.status.goes_on() && !answer.finished.timed_out {
        let report = SuiteReport::read(&answer.text("files").unwrap_or_default());
        tally.0.retain(|test| {
            test.id
                .file
                .as_ref()
                .is_some_and(|file| report.files.contains_key(file))
        });
    }
    let printed = answer.finished.combined();
    let lines = printed.lines().filter(|line| !line.starts_with(PROGRESS));
    SuiteRun {
        status: answer.status,
        timed_out: answer.finished.timed_out,
        output: Vec::from_iter(lines).join("\n"),
        was_slowed: answer.text("slowed").is_some(),
        tally,
    }
}

/// Those of the paths that lie in a project, relative to it.
pub(super) fn within<'p>(
    project: &WorkspacePath,
    paths: impl Iterator<Item = &'p String>,
) -> BTreeSet<String> {
    let paths = paths
        .flat_map(|path| WorkspacePath::parse(path))
        .filter(|path| path.is_beneath(project));
    paths
        .map(|path| path.relative_to(project).to_owned())
        .collect()
}
