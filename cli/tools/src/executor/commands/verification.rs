//! The ways to a verdict. Each names a purpose and a base; the steps are the same for all.

mod affected_projects;
mod affected_tests;
mod broken_project;
mod changed_tests;
mod closed_sources;
mod compile;
mod existing_tests;
mod format;
mod ignored_files;
mod migrations;
mod new_warnings;
mod own_checks;
mod project_files;
mod red_tests;
mod reruns;
mod scripts;
mod test_records;
mod tests_summary;
mod turn_memory;
mod verified_bytes;
mod verifier;

use std::{collections::BTreeSet, sync::atomic::Ordering};

use aiex_project::{ProjectError, WalkFilter, WorkspacePath, walk};
use aiex_tool_calls::{PLAN_FILES_MAX, Terms, Verify};
use aiex_verify::{STEPS, inputs::tree_hash, is_elixir, obstacles::Blocked, skip_rest};

use super::{super::Executor, planted_files::PlantedFileGuard};
use crate::{
    BaseTree, FileChange, Obstacle, StepStatus, TestChangeRule, ToolStatus, Verdict,
    VerdictOutcome, VerdictPurpose, VerdictStep, access_log::AccessLog, error::Result,
};
use own_checks::ProjectChecks;
use verifier::Verifier;

pub(super) use compile::COMPILE_LIMIT;
pub(in crate::executor) use format::MixFormatter;
pub(in crate::executor) use turn_memory::TurnMemory;

/// A step that was taken, or why it could not be.
type Taken = std::result::Result<VerdictStep, Blocked>;

/// All that a verdict depends on, beside the working tree.
#[derive(Debug, Clone)]
pub struct Requested {
    pub purpose: VerdictPurpose,
    pub base: BaseTree,
    /// Verified even if they are as in the base. A directory stands for its Mix project.
    pub paths: Vec<String>,
    /// See [`Terms::claim`].
    pub claim: Vec<String>,
    /// The project's code runs in a copy, and cannot write the tree.
    pub in_copy: bool,
    pub tests: crate::TestOptions,
    pub test_changes: TestChangeRule,
}

impl Requested {
    pub fn new(purpose: VerdictPurpose, base: BaseTree) -> Self {
        Self {
            purpose,
            base,
            paths: Vec::new(),
            claim: Vec::new(),
            in_copy: false,
            test_changes: TestChangeRule::Ignore,
            tests: crate::TestOptions::default(),
        }
    }

    fn all_paths(&self) -> Vec<String> {
        BTreeSet::from_iter(self.base.paths().chain(&self.paths).cloned())
            .into_iter()
            .collect()
    }
}

impl Executor {
    /// The `verify` tool, also as a turn's last check.
    pub(in crate::executor) fn verify_paths(
        &self,
        wanted: &Verify,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String, Option<Verdict>)> {
        let requested = self.requested_by(wanted, trail)?;
        let known = self
            .known_verdict(&requested.all_paths())
            .filter(|known| !(wanted.confirm && known.warm));
        let mut verdict = match known {
            Some(known) => known,
            None if wanted.confirm && wanted.paths.is_empty() && !self.has_unchecked_work() => {
                Verdict::default()
            }
            None => self.verify(&requested, trail)?,
        };
        self.add_required(&mut verdict, &wanted.must_pass, trail);
        let status = match verdict.outcome() {
            VerdictOutcome::Failed => ToolStatus::Failed,
            // another agent has only the status to go by
            VerdictOutcome::Unchecked(_)
                if self.session_record().is_none() && !self.config.policy.allow_unchecked =>
            {
                ToolStatus::Failed
            }
            VerdictOutcome::Passed
            | VerdictOutcome::Unchecked(_)
            | VerdictOutcome::NothingToCheck => ToolStatus::Ok,
        };
        Ok((status, aiex_verify::describe(&verdict), Some(verdict)))
    }

    fn requested_by(&self, wanted: &Verify, trail: &mut AccessLog) -> Result<Requested> {
        if !wanted.confirm && wanted.paths.len() > PLAN_FILES_MAX {
            return Err(Verify::unusable(format!("give at most {PLAN_FILES_MAX} `paths`")).into());
        }
        let purpose = if wanted.confirm {
            VerdictPurpose::LastCheck
        } else {
            VerdictPurpose::Request
        };
        let mut requested = Requested::new(purpose, self.base());
        requested.test_changes = self.rule_for_tests();
        for text in wanted
            .paths
            .iter()
            .filter(|_| !(wanted.confirm && requested.base.is_whole))
        {
            let place = self.workspace.place(text).and_then(|place| {
                match place.root.open_file(&place.path) {
                    Err(ProjectError::Missing { .. })
                        if wanted.confirm
                            || requested.base.paths().any(|path| *path == place.shown) =>
                    {
                        Ok(place.shown)
                    }
                    opened => opened.map(|_| place.shown),
                }
            });
            let path = place.inspect_err(|error| trail.refused_file("read", text, error))?;
            trail.allowed("read", &path, self.text_or_empty(&path).len() as u64);
            requested.paths.push(path);
        }
        let has_session = self.session_record().is_some();
        if !requested.base.is_whole {
            requested.paths.push(".".to_owned());
        } else if !has_session && requested.base.is_working_tree() {
            // the changes of the named files may be committed
            requested.base.is_whole = false;
        }
        // a model's own call is not asked about; a last check belongs to changes that were agreed to
        requested.in_copy =
            has_session && !wanted.confirm || !self.may_write.load(Ordering::Relaxed);
        Ok(requested)
    }

    /// The verdict on a write that has just been made.
    pub(in crate::executor) fn verify_edit(
        &self,
        changes: &[FileChange],
        terms: &Terms,
        trail: &mut AccessLog,
    ) -> Verdict {
        let of_edit = BaseTree::before(changes);
        let is_free_request = self.memory().is_free_request;
        let mut requested = if terms.put_back {
            Requested::new(VerdictPurpose::Refactoring, of_edit)
        } else {
            let mut base = self.base();
            if base.without_work.is_empty() {
                base.without_work = of_edit.without_work;
            }
            Requested::new(
                if is_free_request {
                    VerdictPurpose::Edit
                } else {
                    VerdictPurpose::Request
                },
                base,
            )
        };
        requested.paths = changes.iter().map(|change| change.path.clone()).collect();
        if !terms.put_back {
            requested.test_changes = self.rule_for_tests();
        }
        requested.claim.clone_from(&terms.claim);
        self.verify_in_place(&requested, trail)
    }

    /// A command such as `update tests` changes them because the person said so.
    fn rule_for_tests(&self) -> TestChangeRule {
        let memory = self.memory();
        if memory.is_free_request || memory.session.is_none() {
            TestChangeRule::Enforce
        } else {
            TestChangeRule::Ignore
        }
    }

    /// Gives the verdict on the working tree.
    ///
    /// # Errors
    /// When the copy cannot be made.
    pub fn verify_changes(&self, requested: &Requested) -> Result<Verdict> {
        self.verify(requested, &mut AccessLog::default())
    }

    /// The verdict on a task's tree: all tests of `projects`, the project's checks and `must_pass`.
    pub fn verify_delivery(
        &self,
        base: BaseTree,
        projects: Vec<String>,
        must_pass: &[String],
        restrictions: &crate::Restrictions,
    ) -> Verdict {
        let executor = self.under(restrictions);
        let trail = &mut AccessLog::default();
        let has_mix = !projects.is_empty();
        let mut verdict = executor.verify_in_place(
            &Requested {
                paths: projects,
                test_changes: TestChangeRule::Enforce,
                ..Requested::new(VerdictPurpose::Delivery, base)
            },
            trail,
        );
        executor.add_required(&mut verdict, must_pass, trail);
        verdict.steps.retain(|step| {
            has_mix || step.status != StepStatus::Skipped || !STEPS.contains(&&*step.name)
        });
        if verdict.has_failed() || verdict.obstacle().is_some() {
            return verdict;
        }
        // nobody watches a task, so its tests and checks must have run
        let is_needed = |step: &VerdictStep| {
            !["parse", "format", aiex_contract::MIGRATIONS_STEP].contains(&&*step.name)
        };
        for step in verdict
            .steps
            .iter_mut()
            .filter(|step| step.status == StepStatus::Skipped && is_needed(step))
        {
            step.obstacle = Some(Obstacle {
                cause: format!(
                    "the step `{}` was skipped: {}",
                    step.name,
                    step.detail.lines().next().unwrap_or_default()
                ),
                remedy: "check the change yourself after: aiex take session".to_owned(),
            });
        }
        verdict
    }

    fn verify(&self, requested: &Requested, trail: &mut AccessLog) -> Result<Verdict> {
        if requested.in_copy {
            self.in_copy(|executor| executor.verify_in_place(requested, trail))
        } else {
            Ok(self.verify_in_place(requested, trail))
        }
    }

    fn verify_in_place(&self, requested: &Requested, trail: &mut AccessLog) -> Verdict {
        let paths = requested.all_paths();
        let mut verdict = Verdict::default();
        if paths.is_empty() && requested.purpose != VerdictPurpose::Delivery {
            skip_rest(&mut verdict.steps, "nothing has changed");
            return verdict;
        }
        let signature = self.tree_signature();
        let mut tree = 0;
        if self.has_steps_for(&paths) {
            self.mark_changed_dependencies();
            self.worktrees().drop_databases_of_removed();
            (verdict, _) = self.with_offers(|| {
                let verifier = Verifier::new(self, requested);
                tree = tree_hash(&verifier.files);
                // without a session, another agent may write its settings meanwhile
                let is_guarded = self.session_record().is_some() && self.check_copy.is_none();
                let guard = is_guarded.then(|| PlantedFileGuard::start(self));
                let (mut verdict, blocked) = verifier.verdict(trail);
                verdict
                    .steps
                    .extend(guard.and_then(|guard| guard.finish(false, None).step()));
                verdict.steps.extend(
                    self.take_sandbox_remark()
                        .map(|remark| aiex_verify::step("sandbox", StepStatus::Passed, remark, 0)),
                );
                (verdict, blocked)
            });
        } else {
            skip_rest(&mut verdict.steps, "no Elixir source was changed");
        }
        // it must not fail by what was wrong before it, so it says nothing of the session's other work
        if requested.purpose == VerdictPurpose::Refactoring {
            return verdict;
        }
        let holds = |verdict: &Verdict| {
            matches!(
                verdict.outcome(),
                VerdictOutcome::Passed | VerdictOutcome::NothingToCheck
            )
        };
        // another agent may never ask for a last check
        let is_guest = self.session_record().is_none() && !requested.tests.is_watched;
        if holds(&verdict) && (is_guest || !verdict.warm) {
            verdict
                .steps
                .extend(ProjectChecks { tools: self }.own_checks(trail));
        }
        if let Some(record) = self.session_record() {
            record.note_verdict(
                tree,
                holds(&verdict) && !verdict.warm && !self.cancellation.is_wanted(),
            );
        }
        self.keep_verdict(signature, paths, &verdict);
        verdict
    }

    fn add_required(&self, verdict: &mut Verdict, must_pass: &[String], trail: &mut AccessLog) {
        if !verdict.has_failed() {
            let checks = ProjectChecks { tools: self };
            verdict.steps.extend(
                must_pass
                    .iter()
                    .map(|script| checks.required_step(script, trail)),
            );
        }
    }

    /// False when a verdict on these paths would run nothing.
    pub(in crate::executor) fn can_check(&self, paths: &[String]) -> bool {
        self.has_steps_for(paths) || ProjectChecks { tools: self }.has_checks()
    }

    fn has_steps_for(&self, paths: &[String]) -> bool {
        let is_in_project = |path: &String| {
            WorkspacePath::parse(path).is_ok_and(|path| self.mix_project(&path).is_some())
        };
        paths
            .iter()
            .any(|path| is_in_project(path) || is_elixir(path))
            || self.is_set_of_projects()
    }

    /// True when the Mix projects below the root belong together, unlike those in a home directory.
    fn is_set_of_projects(&self) -> bool {
        let root = self.workspace.project();
        let has_mix = || {
            let found = walk(root, &WorkspacePath::root(), WalkFilter::Sources).unwrap_or_default();
            found
                .files
                .iter()
                .any(|path| path.as_str().ends_with("/mix.exs"))
        };
        [".aiex.toml", ".git"]
            .iter()
            .any(|name| root.location().join(name).exists())
            && has_mix()
    }
}
