//! Makes the runs that `aiex_verification::blame` asks for.

use std::collections::BTreeSet;

use aiex_checkpoints::Overlay;
use aiex_verification::{
    blame::{self, Blame, Inquiry, Rerun, SuiteRun, Undecided},
    obstacles::Blocked,
    project_vm::{SEED_FIELD, Verb, VmStatus},
    selection::is_test,
};

use super::{
    super::{
        mix::{MixAnswer, MixRequest},
        project_copy::Copy,
    },
    affected_tests::{Round, tally},
    verifier::Verifier,
};
use crate::{Error, WorkspacePath, access_log::AccessLog};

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
        let base = &self.requested.base;
        let named = round
            .files
            .iter()
            .filter(|file| self.tools.is_named_in_request(&round.project.child(file)));
        let inquiry = Inquiry {
            purpose: self.purpose(),
            run,
            files: round.files,
            trees: base.without_work.len(),
            sides: base.sides.len(),
            is_base_whole: base.is_whole,
            changed: &within(round.project, base.paths()),
            required: &named.cloned().collect(),
            obstacle,
            is_warm: self.is_warm(),
            failed_warm: &self.failed_warm,
            limit: self.tools.config.policy.tests_limit(),
        };
        let mut done = Vec::new();
        loop {
            let rerun = match blame::next(&inquiry, &done) {
                Ok(blame) => return Ok(blame),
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
    fn run_in_base(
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
        let request = if self.runs_whole.get() {
            self.test_request(project, Verb::Test, Vec::new())
        } else if rerun.in_order {
            let unrecorded_and_all_due = [String::new(), rerun.files.len().to_string()];
            self.test_request(
                project,
                Verb::Batches,
                [&unrecorded_and_all_due, &rerun.files[..]].concat(),
            )
        } else {
            self.test_request(project, Verb::Test, rerun.files.clone())
        };
        Ok(suite_run(&self.tools.run_mix(&request, copy, trail)?))
    }

    /// With the verdict's seed, and a time limit of its own.
    pub(super) fn test_request<'r>(
        &self,
        project: &'r WorkspacePath,
        verb: Verb,
        mut fields: Vec<String>,
    ) -> MixRequest<'r> {
        fields.push(format!("{SEED_FIELD}{}", self.seed()));
        MixRequest {
            project,
            environment: "test",
            verb,
            fields,
            limit: self.tools.config.policy.tests_limit(),
        }
    }
}

pub(super) fn suite_run(answer: &MixAnswer) -> SuiteRun {
    SuiteRun {
        status: answer.status,
        timed_out: answer.finished.timed_out,
        output: answer.finished.combined(),
        tally: tally(answer),
    }
}

/// Those of the paths that lie in a project, relative to it.
fn within<'p>(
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
