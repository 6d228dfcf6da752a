//! The ways in which the executor asks for a verdict. Each makes a [`VerdictRequest`], and `aiex-verify` does the rest.

mod existing_tests;
mod formatted_plan;
mod ignored_files;
mod outside_files;
mod project_files;
mod sandbox_runner;
mod turn_memory;
mod verified_bytes;

use std::sync::atomic::Ordering;

use aiex_project::{Lock, ProjectError, WorkspacePath};
use aiex_tool_calls::{PLAN_FILES_MAX, Terms, Verify};
use aiex_verify::{
    Caller, STEPS, VerdictRequest, describe, has_no_objection, has_steps_for,
    migrations::Rehearsal, obstacles::Blocked, required_step,
};

use super::super::{Executor, outcome_builder::OutcomeBuilder};
use crate::{
    BaseTree, FileChange, Grant, Obstacle, Restrictions, StepStatus, TestChangeRule, ToolOutcome,
    ToolStatus, Verdict, VerdictOutcome, VerdictPurpose, VerdictStep, access_log::AccessLog,
    error::Result,
};
pub(in crate::executor) use formatted_plan::format_plan;
use sandbox_runner::SandboxRunner;
pub(in crate::executor) use turn_memory::TurnMemory;

impl Executor {
    /// Gives the verdict on the working tree.
    ///
    /// # Errors
    /// Fails if the request wants a copy of the project, and none can be made.
    pub fn verify_changes(&self, request: &VerdictRequest) -> Result<Verdict> {
        verify(self, request, &mut AccessLog::default())
    }

    /// Gives the verdict under the restrictions of the cluster's policy, with the accesses for its audit log.
    pub fn verify_restricted(
        &self,
        request: &VerdictRequest,
        restrictions: &Restrictions,
    ) -> ToolOutcome {
        let mut trail = AccessLog::default();

        match verify(&self.under(restrictions), request, &mut trail) {
            Ok(verdict) => {
                let status = status_for(self, &request.caller, &verdict);
                OutcomeBuilder::with(status, describe(&verdict), trail, Vec::new(), Some(verdict))
            }
            Err(error) => OutcomeBuilder::error(&error, trail),
        }
    }

    /// Gives the verdict on a task's tree: all tests of `projects`, the project's checks, and the `must_pass` commands.
    pub fn verify_delivery(
        &self,
        base: BaseTree,
        projects: Vec<String>,
        must_pass: &[String],
        restrictions: &Restrictions,
    ) -> Verdict {
        let (tools, trail) = (self.under(restrictions), &mut AccessLog::default());
        let has_mix = !projects.is_empty();
        let request = VerdictRequest {
            caller: caller(&tools),
            paths: projects,
            test_changes: TestChangeRule::Enforce,
            ..VerdictRequest::new(VerdictPurpose::Delivery, base)
        };

        let mut verdict = verify_in_place(&tools, &request, trail);
        add_required(&tools, &mut verdict, must_pass, trail);
        if !has_mix {
            verdict
                .steps
                .retain(|step| step.status != StepStatus::Skipped || !STEPS.contains(&&*step.name));
        }

        if !verdict.has_failed() && verdict.obstacle().is_none() {
            verdict.steps.iter_mut().for_each(require_for_task);
        }
        verdict
    }

    /// Rehearses every migration as a deploy of its own, in a copy of the project.
    ///
    /// # Errors
    /// Returns what keeps the project from compiling or from reaching its database.
    pub fn rehearse_history(&self) -> std::result::Result<Rehearsal, Obstacle> {
        let rehearse = |tools: &Self| aiex_verify::rehearse_history(&SandboxRunner::new(tools));
        self.in_copy(rehearse)
            .map_err(|error| Blocked::from(error).obstacle)?
    }

    /// Answers the tool `verify`, which is also a turn's last check.
    pub(in crate::executor) fn verify_paths(
        &self,
        wanted: &Verify,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String, Option<Verdict>)> {
        let request = request_of_tool(self, wanted, trail)?;

        let known = self.known_verdict(&request.all_paths());
        let mut verdict = match known.filter(|known| !(wanted.confirm && known.warm)) {
            Some(known) => known,
            None if wanted.confirm && wanted.paths.is_empty() && !self.has_unchecked_work() => {
                Verdict::default()
            }
            None => verify(self, &request, trail)?,
        };
        add_required(self, &mut verdict, &wanted.must_pass, trail);

        Ok((
            status_for(self, &request.caller, &verdict),
            describe(&verdict),
            Some(verdict),
        ))
    }

    /// Gives the verdict on a write that has just been made.
    pub(in crate::executor) fn verify_edit(
        &self,
        changes: &[FileChange],
        terms: &Terms,
        trail: &mut AccessLog,
    ) -> Verdict {
        let before_edit = BaseTree::before(changes);

        let mut request = if terms.put_back {
            VerdictRequest::new(VerdictPurpose::Refactoring, before_edit)
        } else {
            let mut base = self.base();
            if base.without_work.is_empty() {
                base.without_work = before_edit.without_work;
            }

            // Only a model's turn ends with a last check.
            let has_last_check = self.memory().is_free_request;
            let purpose = if has_last_check {
                VerdictPurpose::Edit
            } else {
                VerdictPurpose::Request
            };
            VerdictRequest {
                test_changes: rule_for_tests(self),
                ..VerdictRequest::new(purpose, base)
            }
        };

        request.caller = caller(self);
        request.paths = changes.iter().map(|change| change.path.clone()).collect();
        request.claim.clone_from(&terms.claim);
        verify_in_place(self, &request, trail)
    }

    /// Returns false if a verdict on these paths would run nothing.
    pub(in crate::executor) fn can_check(&self, paths: &[String]) -> bool {
        let is_check = |grant: &Grant| matches!(grant, Grant::Check(_));

        has_steps_for(self.workspace.project(), paths)
            || !self.config.policy.proposed_checks.is_empty()
            || self.grants().granted.iter().any(is_check)
    }
}

/// Returns who has sent a tool call. Calls outside of a session come from another agent, through MCP.
fn caller(tools: &Executor) -> Caller {
    let memory = tools.memory();

    match memory.session {
        Some(_) => Caller::Session {
            named_tests: memory.named_tests.clone(),
        },
        None => Caller::OtherAgent,
    }
}

fn rule_for_tests(tools: &Executor) -> TestChangeRule {
    let memory = tools.memory();

    // A command such as `update tests` changes tests because the person has asked for that.
    if memory.is_free_request || memory.session.is_none() {
        TestChangeRule::Enforce
    } else {
        TestChangeRule::Ignore
    }
}

fn request_of_tool(
    tools: &Executor,
    wanted: &Verify,
    trail: &mut AccessLog,
) -> Result<VerdictRequest> {
    if !wanted.confirm && wanted.paths.len() > PLAN_FILES_MAX {
        return Err(Verify::unusable(format!("give at most {PLAN_FILES_MAX} `paths`")).into());
    }

    let purpose = if wanted.confirm {
        VerdictPurpose::LastCheck
    } else {
        VerdictPurpose::Request
    };
    let mut request = VerdictRequest {
        caller: caller(tools),
        test_changes: rule_for_tests(tools),
        ..VerdictRequest::new(purpose, tools.base())
    };

    // A whole base already has all the files of a last check.
    let named = if wanted.confirm && request.base.is_whole {
        &[][..]
    } else {
        &wanted.paths
    };
    for text in named {
        let may_be_deleted =
            |path: &String| wanted.confirm || request.base.paths().any(|changed| changed == path);
        let path =
            tools
                .workspace
                .place(text)
                .and_then(|place| match place.root.open_file(&place.path) {
                    Err(ProjectError::Missing { .. }) if may_be_deleted(&place.shown) => {
                        Ok(place.shown)
                    }
                    opened => opened.map(|_file| place.shown),
                });

        let path = path.inspect_err(|error| trail.refused_file("read", text, error))?;
        trail.allowed(
            "read",
            &path,
            tools.workspace.project().text_or_empty(&path).len() as u64,
        );
        request.paths.push(path);
    }

    let is_of_session = request.caller != Caller::OtherAgent;
    if !request.base.is_whole {
        request.paths.push(".".to_owned());
    } else if !is_of_session && request.base.is_working_tree() {
        // The changes to the named files may have been committed, so the last commit excuses no failure.
        request.base.is_whole = false;
    }

    // Nobody is asked about a model's own call. A last check belongs to changes that the person has agreed to.
    request.in_copy = is_of_session && !wanted.confirm || !tools.may_write.load(Ordering::Relaxed);
    Ok(request)
}

fn verify(tools: &Executor, request: &VerdictRequest, trail: &mut AccessLog) -> Result<Verdict> {
    if request.in_copy {
        tools.in_copy(|in_copy| verify_in_place(in_copy, request, trail))
    } else {
        Ok(verify_in_place(tools, request, trail))
    }
}

/// Gives the verdict, and lets the session know whether its work has passed.
fn verify_in_place(tools: &Executor, request: &VerdictRequest, trail: &mut AccessLog) -> Verdict {
    let signature = tools.tree_signature();
    let runner = SandboxRunner::new(tools);
    let verified = aiex_verify::verify(request, &runner);
    runner.hand_over(trail);

    // A refactoring must not fail for what was wrong before it, so its verdict says nothing about the other work.
    let (verdict, paths) = (verified.verdict, request.all_paths());
    if request.purpose == VerdictPurpose::Refactoring
        || paths.is_empty() && request.purpose != VerdictPurpose::Delivery
    {
        return verdict;
    }

    if let Some(record) = tools.session_record() {
        let has_passed =
            has_no_objection(&verdict) && !verdict.warm && !tools.cancellation.is_wanted();
        record.note_verdict(verified.tree, has_passed);
    }
    tools.keep_verdict(signature, paths, &verdict);
    verdict
}

fn add_required(
    tools: &Executor,
    verdict: &mut Verdict,
    must_pass: &[String],
    trail: &mut AccessLog,
) {
    if verdict.has_failed() {
        return;
    }

    for script in must_pass {
        // If nothing has changed, no step has built the project yet.
        let follow_build = || -> Result<bool> {
            let _lock = Lock::wait_unless(&tools.build_lock("test"), &tools.cancellation)?;
            tools.follow_build(&WorkspacePath::root(), "test")
        };
        if let Err(error) = follow_build() {
            trail.refused("execute", script, &error);
        }

        let runner = SandboxRunner::new(tools);
        verdict.steps.push(required_step(&runner, script));
        runner.hand_over(trail);
    }
}

/// Marks a skipped step as not checked, because nobody watches a task and could notice that it was skipped.
fn require_for_task(step: &mut VerdictStep) {
    let is_optional = ["parse", "format", aiex_contract::MIGRATIONS_STEP].contains(&&*step.name);
    if step.status != StepStatus::Skipped || is_optional {
        return;
    }

    let reason = step.detail.lines().next().unwrap_or_default();
    step.obstacle = Some(Obstacle {
        cause: format!("the step `{}` was skipped: {reason}", step.name),
        remedy: "check the change yourself after: aiex take session".to_owned(),
    });
}

fn status_for(tools: &Executor, caller: &Caller, verdict: &Verdict) -> ToolStatus {
    // Another agent may look only at the status, so it must not take an unchecked change for a passed one.
    let fails_unchecked = *caller == Caller::OtherAgent && !tools.config.policy.allow_unchecked;

    match verdict.outcome() {
        VerdictOutcome::Failed => ToolStatus::Failed,
        VerdictOutcome::Unchecked(_) if fails_unchecked => ToolStatus::Failed,
        VerdictOutcome::Passed | VerdictOutcome::Unchecked(_) | VerdictOutcome::NothingToCheck => {
            ToolStatus::Ok
        }
    }
}
