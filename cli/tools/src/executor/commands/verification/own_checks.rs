//! The project's own checks, such as `mix credo`: further steps of a verdict, once the person has granted them.

use std::{collections::BTreeSet, path::Path};

use aiex_contract::StepStatus;
use aiex_project::{Lock, WorkspacePath};
use aiex_sandbox::Finished;
use aiex_tool_calls::RunCommand;
use aiex_verify::{
    obstacles::{GrantStanding, HostMachine},
    step, unchecked_step,
};

use super::super::{
    super::Executor, exchange::Exchange, mix_in_scripts, project_copy::Copy,
    sandbox_job_builder::Start,
};
use crate::{Grant, Obstacle, Policy, VerdictStep, access_log::AccessLog, error::Result};

/// The shell's exit code for a program that is not there.
const EXIT_NOT_FOUND: i32 = 127;

/// Runs shell commands as steps.
pub(in crate::executor) struct ProjectChecks<'t> {
    pub(in crate::executor) tools: &'t Executor,
}

impl ProjectChecks<'_> {
    /// A step for each; those that the project proposes are offered first.
    pub(super) fn own_checks(&self, trail: &mut AccessLog) -> Vec<VerdictStep> {
        let proposed = self.tools.config.policy.proposed_checks.iter().cloned();
        let mut checks = BTreeSet::from_iter(proposed.map(Grant::Check));
        let open = checks
            .iter()
            .filter(|it| self.tools.standing(it) == GrantStanding::Open);
        let open = Vec::from_iter(open.cloned());
        self.tools.is_granted_on_offer(&open);
        checks.extend(self.tools.grants().granted.clone());
        let steps = checks.iter().filter_map(|grant| {
            let Grant::Check(script) = grant else {
                return None;
            };
            let name = script.replace('\n', " ");
            let why_not = match self.tools.standing(grant) {
                GrantStanding::Granted => return Some(self.check_step(&name, script, trail)),
                GrantStanding::Forbidden(explanation) => explanation,
                GrantStanding::Open | GrantStanding::Declined => {
                    "it is not granted; see: aiex create grant --help".to_owned()
                }
            };
            Some(step(&name, StepStatus::Skipped, why_not, 0))
        });
        steps.collect()
    }

    pub(super) fn has_checks(&self) -> bool {
        !self.tools.config.policy.proposed_checks.is_empty()
            || self
                .tools
                .grants()
                .granted
                .iter()
                .any(|grant| matches!(grant, Grant::Check(_)))
    }

    /// The step of a command that the request names. Needs no grant.
    pub(super) fn required_step(&self, script: &str, trail: &mut AccessLog) -> VerdictStep {
        // without a change, nothing has been built yet
        let built = Lock::wait_unless(&self.tools.build_lock("test"), &self.tools.cancellation)
            .map_err(crate::Error::from)
            .and_then(|_build| self.tools.follow_build(&WorkspacePath::root(), "test"));
        if let Err(error) = built {
            trail.refused("execute", script, &error);
        }
        let mut step = self.check_step(script, script, trail);
        if let Some(obstacle) = &mut step.obstacle {
            "correct --must-pass, or run the command yourself".clone_into(&mut obstacle.remedy);
        }
        step
    }

    fn check_step(&self, name: &str, script: &str, trail: &mut AccessLog) -> VerdictStep {
        let unchecked = |cause: String, remedy: &str| {
            let (cause, remedy) = (format!("{name}: {cause}"), remedy.to_owned());
            unchecked_step(name, Obstacle { cause, remedy })
        };
        let finished = match self.run_check(script) {
            Ok(finished) => finished,
            Err(error) => {
                trail.refused("execute", script, &error);
                return unchecked(error.to_string(), error.hint());
            }
        };
        let output = finished.combined();
        trail.allowed_with(
            "execute",
            script,
            self.tools.tier_note(),
            output.len() as u64,
        );
        trail.extend(&finished.accesses);
        let is_missing =
            finished.exit == Some(EXIT_NOT_FOUND) || output.contains("** (Mix) The task ");
        if finished.succeeded() {
            step(name, StepStatus::Passed, "", finished.duration_ms)
        } else if output.contains("could not compile dependency") {
            let cause = "a dependency does not compile in the sandbox".to_owned();
            unchecked(
                cause,
                "run it yourself, or revoke it: aiex revoke grant check COMMAND",
            )
        } else if finished.timed_out || is_missing {
            let cause = output
                .lines()
                .rfind(|it| is_missing && it.contains("found"));
            let remedy = "make it work in the test environment, or revoke it: aiex revoke grant check COMMAND";
            unchecked(cause.map_or_else(|| finished.end(), str::to_owned), remedy)
        } else {
            step(name, StepStatus::Failed, output, finished.duration_ms)
        }
    }

    /// In a copy, as `mix precommit` formats and unlocks.
    fn run_check(&self, script: &str) -> Result<Finished> {
        let _build = Lock::wait_unless(&self.tools.build_lock("test"), &self.tools.cancellation)?;
        let copy = self.tools.copy_project()?;
        let finished = self.run_check_in(&copy, script)?;
        let root = WorkspacePath::root();
        if !finished.succeeded()
            && self
                .tools
                .lend_own_dependencies(&copy, &root, &finished.combined())
        {
            return self.run_check_in(&copy, script);
        }
        Ok(finished)
    }

    fn run_check_in(&self, copy: &Copy, script: &str) -> Result<Finished> {
        let words = ["sh", "-c", script].map(str::to_owned);
        let start = Start {
            project: &WorkspacePath::root(),
            program: Path::new(&words[0]),
            words: &words[1..],
            environment: "test",
            limit: self
                .tools
                .config
                .policy
                .command_limit(None, Policy::COMMAND_MAX),
        };
        let mut job = self.tools.copied_job(copy, &start)?;
        let exchange = Exchange::new(self.tools.sandbox().place())?;
        if self
            .tools
            .may_start_mix(&RunCommand::of_words(words.to_vec()).parts())
        {
            let build = self.tools.build_directory(start.project, copy.build_name());
            self.tools.lend_stand_in(&mut job, &exchange, "")?;
            job.env.push(("MIX_ENV".to_owned(), "test".to_owned()));
            job.env.push((
                mix_in_scripts::build_variable("test"),
                build.display().to_string(),
            ));
        }
        self.tools.run_job(script, &job)
    }
}
