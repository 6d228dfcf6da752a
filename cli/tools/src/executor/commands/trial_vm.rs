//! One warm VM, in a copy of the project, in which a generated test file is probed, tried and measured.

use std::{fs, sync::PoisonError, time::Duration};

use aiex_project::{Lock, WorkspacePath};
use aiex_verify::{MixRequest, VmRequest, inputs::FileHashes, project_vm::VmStatus};

use super::{
    super::Executor,
    mix::ProjectVm,
    project_copy::{Copy, CopyPurpose},
    tests_run::{Trial, preparing},
};
use crate::{
    error::Result,
    fake_environment,
    test_report::{FORMATTER_MODULE, RawRun},
};

/// A VM that takes longer to answer is still busy with a call that was probed.
const ANSWER_LIMIT: Duration = Duration::from_secs(5);
/// In the copy's side directory; `measurement/measure.exs` reads it.
const MAP_FILE: &str = "test-map";

/// Its fields are dropped in this order.
pub(in crate::executor) struct TrialVm {
    vm: ProjectVm,
    copy: Copy,
    /// The test file, the tree, and the rules and grants that it was started for.
    made_for: (WorkspacePath, FileHashes, String),
    _only_user: Lock,
}

impl Executor {
    /// `None` when the run is to be made in a VM of its own. A run that leaves the clock alone is the last of its file:
    /// measuring writes mutants into the copy.
    pub(super) fn run_warm(&self, trial: &Trial<'_>) -> Result<Option<RawRun>> {
        let mut slot = self.trial_vm.lock().unwrap_or_else(PoisonError::into_inner);
        if self.memory().is_free_request || slot.is_none() && !trial.moves_clock {
            return Ok(None);
        }
        let ask = |body, limit| MixRequest {
            project: trial.project,
            environment: "test",
            body,
            limit,
        };
        let made_for = (
            trial.path.clone(),
            self.file_hashes(),
            format!("{:?} {:?}", self.rules.restrictions, self.grants()),
        );
        let ready = ask(VmRequest::Prepare, ANSWER_LIMIT);
        let kept = slot
            .take()
            .filter(|it| it.made_for == made_for)
            .and_then(|mut it| {
                (self.ask_vm(&mut it.vm, &ready, "mix test").ok()??.status == VmStatus::Ok)
                    .then_some(it)
            });
        let arguments = [
            trial.path.relative_to(trial.project),
            "--seed",
            &trial.seed.to_string(),
            "--formatter",
            FORMATTER_MODULE,
        ]
        .map(str::to_owned);
        let request = ask(
            VmRequest::Test {
                arguments: arguments.into(),
            },
            trial.limit,
        );
        let Some(mut warm) = kept.map_or_else(
            || self.start_trial_vm(&request, made_for),
            |it| Ok(Some(it)),
        )?
        else {
            return Ok(None);
        };
        // the last run may have left links in the copy
        if warm.copy.put(trial.path, trial.content).is_err() {
            return Ok(None);
        }
        let answer = self.ask_vm(&mut warm.vm, &request, "mix test")?;
        let Some(answer) = answer.filter(|it| it.status.goes_on() || it.finished.timed_out) else {
            return Ok(None);
        };
        let run = RawRun {
            seed: trial.seed,
            lines: answer.text("tests").unwrap_or_default(),
            output: answer.finished.combined(),
            needs: answer.needs(),
            succeeded: answer.status == VmStatus::Ok,
            timed_out: answer.finished.timed_out,
            duration_ms: answer.finished.duration_ms,
            printed: answer.finished.stdout + "\n",
            accesses: answer.finished.accesses,
            elsewhere: false,
        };
        *slot = (trial.moves_clock && !run.timed_out).then_some(warm);
        Ok(Some(run))
    }

    fn start_trial_vm(
        &self,
        request: &MixRequest<'_>,
        made_for: (WorkspacePath, FileHashes, String),
    ) -> Result<Option<TrialVm>> {
        let Some(lock) = Lock::attempt(&self.build_lock("generated"))? else {
            return Ok(None);
        };
        let copy = self.copy_beneath(CopyPurpose::Generated)?;
        let mut job = self.copied_job(&copy, &super::mix::start_of(request))?;
        job.env
            .extend(fake_environment::clock(&copy.side(), 0).map_err(preparing)?);
        let map = copy.side().join(MAP_FILE);
        fs::write(
            &map,
            String::from_iter(
                self.test_maps()
                    .iter()
                    .map(|it| it.to_lines(request.project.as_str())),
            ),
        )
        .map_err(preparing)?;
        job.env
            .push(("AIEX_TEST_MAP".to_owned(), map.display().to_string()));
        Ok(Some(TrialVm {
            vm: self.start_vm(request, self.masked(job)?, String::new())?,
            copy,
            made_for,
            _only_user: lock,
        }))
    }
}
