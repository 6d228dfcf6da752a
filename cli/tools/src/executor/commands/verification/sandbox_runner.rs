//! The [`Runner`] of real verdicts: it runs Mix and the project's checks in this executor's sandbox.

use std::{
    borrow::Cow,
    cell::{Cell, RefCell},
    collections::BTreeMap,
    path::{Path, PathBuf},
    rc::Rc,
    sync::{Arc, MutexGuard, PoisonError, atomic::AtomicBool},
};

use aiex_checkpoints::{BaseTree, Overlay};
use aiex_contract::{StepStatus, TestStandings, VerdictStep};
use aiex_project::{
    FileRules, Lock, Root, Workspace, WorkspacePath,
    clock::{Stopwatch, today_ms, today_s},
    listing::signature,
};
use aiex_sandbox::{Finished, Grant};
use aiex_verify::{
    CopyKind, Echo, FileChange, MixAnswer, MixRequest, Runner, VerdictMemory, VerdictSettings,
    beam::CompiledModule,
    inputs::{FileHashes, IgnoredFiles},
    obstacles::{Blocked, HostMachine},
    outside_files::OutsideFiles,
    tally::Tally,
};

use super::{
    super::{planted_files::PlantedFileGuard, project_check, project_copy::Copy},
    ignored_files::IgnoredOnDisk,
    outside_files::OutsideOnDisk,
    project_files::hash_of_dependencies,
};
use crate::{Executor, access_log::AccessLog};

const SECONDS_PER_DAY: i64 = 86_400;

/// Runs one verdict's requests, and collects their accesses for the audit log.
pub(super) struct SandboxRunner<'t> {
    tools: Cow<'t, Executor>,
    /// If this is set, each request gets a new VM in this copy of an earlier tree.
    earlier: Option<Copy>,
    settings: VerdictSettings,
    /// A VM that was found up to date after this moment is not checked again.
    attempt_began: Cell<Stopwatch>,
    /// The runners of copies write to the same log.
    trail: Rc<RefCell<AccessLog>>,
}

impl<'t> SandboxRunner<'t> {
    pub(super) fn new(tools: &'t Executor) -> Self {
        let (config, policy) = (&tools.config, &tools.config.policy);

        Self {
            tools: Cow::Borrowed(tools),
            earlier: None,
            settings: VerdictSettings {
                state_dir: config.state_dir.clone(),
                syntax: config.syntax.clone(),
                tests_limit: policy.tests_limit(),
                allow_unchecked: policy.allow_unchecked,
                strict_migrations: policy.strict_migrations,
                proposed_checks: policy.proposed_checks.clone(),
                partition: config.variables.get("MIX_TEST_PARTITION").cloned(),
                today: u32::try_from(today_s() / SECONDS_PER_DAY).unwrap_or_default(),
            },
            attempt_began: Cell::new(Stopwatch::start()),
            trail: Rc::default(),
        }
    }

    /// Adds the accesses of everything that has run to the call's log.
    pub(super) fn hand_over(self, trail: &mut AccessLog) {
        trail.extend(&self.trail.take().into_records());
    }

    fn ask(&self, tools: &Executor, request: &MixRequest<'_>) -> Result<MixAnswer, Blocked> {
        let trail = &mut self.trail.borrow_mut();
        Ok(tools.run_mix_as_of(
            self.attempt_began.get(),
            request,
            self.earlier.as_ref(),
            trail,
        )?)
    }
}

impl Runner for SandboxRunner<'_> {
    fn settings(&self) -> &VerdictSettings {
        &self.settings
    }

    fn machine(&self) -> &dyn HostMachine {
        &*self.tools
    }

    fn workspace(&self) -> &Workspace {
        &self.tools.workspace
    }

    fn file_rules(&self) -> &FileRules {
        &self.tools.rules
    }

    fn file_hashes(&self, base: &BaseTree) -> FileHashes {
        self.tools.file_hashes_with(base)
    }

    fn ignored_files(&self) -> Rc<dyn IgnoredFiles> {
        Rc::new(IgnoredOnDisk::new(&self.tools))
    }

    fn outside_files(&self) -> Rc<dyn OutsideFiles> {
        let began_unix_ms = today_ms() - self.attempt_began.get().elapsed_ms().cast_signed();
        Rc::new(OutsideOnDisk::new(
            &self.tools,
            self.root_in_vm(),
            began_unix_ms,
        ))
    }

    fn uncommitted_changes(&self, is_wanted: &dyn Fn(&str) -> bool) -> Vec<FileChange> {
        let (texts, _others) = self
            .tools
            .git()
            .changes_since("HEAD", is_wanted)
            .unwrap_or_default();
        texts
    }

    fn begin_attempt(&self) -> Box<dyn FnOnce() -> Vec<VerdictStep> + '_> {
        let tools = &*self.tools;
        tools.mark_changed_dependencies();
        tools.worktrees().drop_databases_of_removed();
        self.attempt_began.set(Stopwatch::start());
        tools.kept_survey.reset(true);

        // Outside of a session, another agent may write its own settings while the tests run.
        let is_guarded = tools.session_record().is_some() && tools.check_copy.is_none();
        let guard = is_guarded.then(|| PlantedFileGuard::start(tools));

        Box::new(move || {
            tools.kept_survey.reset(false);

            let planted = guard.and_then(|guard| guard.finish(false, None).step());
            let remark = tools.take_sandbox_remark();
            let remark =
                remark.map(|remark| aiex_verify::step("sandbox", StepStatus::Passed, remark, 0));

            planted.into_iter().chain(remark).collect()
        })
    }

    fn toolchain(&self) -> Result<String, Blocked> {
        Ok(signature(
            self.tools.toolchain()?.program("elixir").canonicalize(),
        ))
    }

    fn granted_access(&self) -> (Vec<(String, String)>, Vec<u16>) {
        (self.tools.passed_variables(), self.tools.services())
    }

    fn lock_build(&self, environment: &str) -> Result<Option<Lock>, Blocked> {
        let file = self.tools.build_lock(environment);
        Ok(Some(Lock::wait_unless(&file, &self.tools.cancellation)?))
    }

    fn ask_mix(&self, request: &MixRequest<'_>) -> Result<MixAnswer, Blocked> {
        self.ask(&self.tools, request)
    }

    fn run_selected_tests(
        &self,
        request: &MixRequest<'_>,
        echo: Option<Echo>,
    ) -> Result<MixAnswer, Blocked> {
        let tree = self.tools.tree_signature();
        let echoing = Executor {
            echo,
            ..Executor::clone(&self.tools)
        };

        // A model often asks for the same tests right after a verdict, and then gets this run.
        let answer = self.ask(&echoing, request)?;
        self.tools
            .memory()
            .verified
            .keep_run(tree, request.project, &answer);
        Ok(answer)
    }

    fn end_warm_vms(&self) {
        self.tools.end_warm_vms();
    }

    fn end_vms(&self) {
        self.tools.end_vms();
    }

    fn root_in_vm(&self) -> PathBuf {
        self.tools
            .sandbox()
            .inside(&self.tools.shown_root(self.earlier.as_ref()))
    }

    fn copy(&self, kind: CopyKind, files: &Overlay) -> Result<Box<dyn Runner + '_>, Blocked> {
        let (tools, earlier) = match kind {
            CopyKind::Earlier => (
                Cow::Borrowed(&*self.tools),
                Some(self.tools.copy_before(files)?),
            ),
            CopyKind::OldTests => {
                let in_copy = Executor {
                    check_copy: Some(self.tools.copy_with_tests(files)?.into()),
                    may_write: AtomicBool::new(false).into(),
                    vms: Arc::default(),
                    ..Executor::clone(&self.tools)
                };
                (Cow::Owned(in_copy), None)
            }
        };

        Ok(Box::new(SandboxRunner {
            tools,
            earlier,
            settings: self.settings.clone(),
            attempt_began: self.attempt_began.clone(),
            trail: Rc::clone(&self.trail),
        }))
    }

    fn is_copy(&self) -> bool {
        self.earlier.is_some() || self.tools.check_copy.is_some()
    }

    fn keep_build_for_base(&self, project: &WorkspacePath, base: u64) -> Result<(), Blocked> {
        Ok(self.tools.keep_build_for_base(project, base)?)
    }

    fn compiled_modules(
        &self,
        project: &WorkspacePath,
        applications: &[String],
    ) -> Result<Vec<Arc<CompiledModule>>, Blocked> {
        let copy = self.earlier.as_ref().or(self.tools.check_copy.as_deref());
        let directory = self
            .tools
            .build_directory(project, copy.map_or("test", Copy::build_name));
        let (build, state): (_, &Path) = (Root::open(&directory, false)?, &self.settings.state_dir);

        let mut read_files = self.tools.read_files();
        let modules = applications
            .iter()
            .flat_map(|application| read_files.modules(&build, application, state));
        Ok(modules.collect())
    }

    fn has_dependencies(&self, project: &WorkspacePath) -> bool {
        self.tools.dependencies(project).is_some()
    }

    fn dependencies_hash(&self, project: &WorkspacePath) -> String {
        let Some(directory) = self.tools.dependencies(project) else {
            return String::new();
        };

        let directory = self.tools.config.project_root.join(directory.as_str());
        hash_of_dependencies(&directory, &self.tools.build_directory(project, "test"))
    }

    fn run_check(&self, script: &str) -> Result<Finished, Blocked> {
        let trail = &mut self.trail.borrow_mut();
        let finished = project_check::run(&self.tools, script)
            .inspect_err(|error| trail.refused("execute", script, error))?;

        trail.allowed_with(
            "execute",
            script,
            self.tools.tier_note(),
            finished.combined().len() as u64,
        );
        trail.extend(&finished.accesses);
        Ok(finished)
    }

    fn granted_checks(&self) -> Vec<String> {
        let script_of = |grant: &Grant| match grant {
            Grant::Check(script) => Some(script.clone()),
            _ => None,
        };
        self.tools
            .grants()
            .granted
            .iter()
            .filter_map(script_of)
            .collect()
    }

    fn offer(&self, grants: &[Grant]) -> bool {
        self.tools.is_granted_on_offer(grants)
    }

    fn is_cancelled(&self) -> bool {
        self.tools.cancellation.is_wanted()
    }

    fn memory(&self) -> MutexGuard<'_, VerdictMemory> {
        self.tools
            .verdict_memory
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn has_suite_passed(&self) -> bool {
        let passed = self.tools.memory().verified.suite.clone();
        passed.is_some() && passed == self.tools.tree_signature()
    }

    fn red_files(&self) -> BTreeMap<String, bool> {
        let files = self
            .tools
            .session_record()
            .into_iter()
            .flat_map(|record| record.red_tests());
        files.map(|(path, file)| (path, file.counts)).collect()
    }

    fn note_run(
        &self,
        project: &WorkspacePath,
        ran: &Tally,
        standings: &TestStandings,
    ) -> Vec<String> {
        let record = self.tools.session_record();
        record.map_or_else(Vec::new, |record| record.note_run(project, ran, standings))
    }

    fn share_test_maps(&self) {
        self.tools.worktrees().share_maps();
    }
}
