//! Takes the steps for one change: parse, format, compile, tests, migrations. A step that is not taken says why.
//!
//! A VM that has run the project before gives the verdict sooner. What fails there is tried again in a new one.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    time::Duration,
};

use aiex_checkpoints::{Blob, Overlay};
use aiex_contract::MIGRATIONS_STEP;
use aiex_project::{Lock, WorkspacePath, clock::Stopwatch, digest::parts_hash};
use aiex_verify::{
    inputs::{FileHashes, hash, tree_hash, with_mode},
    obstacles::Blocked,
    skip_rest, stop_at,
};

use super::{
    super::super::Executor, MixFormatter, Requested, changed_tests::PresentRuns,
    migrations::MigrationRunner,
};
use crate::{
    FileChange, Obstacle, StepStatus, Verdict, VerdictPurpose, VerdictStep, access_log::AccessLog,
};

/// As ExUnit's own.
const SEED_MAX: u64 = 999_999;

/// One attempt at a verdict.
pub(super) struct Verifier<'v> {
    pub(super) tools: &'v Executor,
    pub(super) requested: &'v Requested,
    /// The text files among the changed and the named ones.
    pub(super) changes: Vec<FileChange>,
    /// As they were before anything was compiled.
    pub(super) files: FileHashes,
    /// The project's test files do not run apart from each other.
    pub(super) runs_whole: Cell<bool>,
    /// Tests that have just failed in a warm VM: this is their second run.
    pub(super) failed_warm: Vec<String>,
    /// Calls into other projects, or to what was deleted, are to be checked although their files did not change.
    pub(super) check_again: Cell<bool>,
    /// Decided by the first VM that compiles.
    pub(super) is_warm: Cell<Option<bool>>,
    /// By Mix project.
    pub(super) ran: RefCell<BTreeMap<WorkspacePath, PresentRuns>>,
    pub(super) stopwatch: Stopwatch,
}

impl<'v> Verifier<'v> {
    pub(super) fn new(tools: &'v Executor, requested: &'v Requested) -> Self {
        let changes = tools.changed_texts(&requested.base, &requested.paths);
        Self {
            files: tools.file_hashes_with(&requested.base),
            check_again: Cell::new(changes.iter().any(|change| change.after.is_none())),
            runs_whole: Cell::new(false),
            failed_warm: Vec::new(),
            ran: RefCell::default(),
            is_warm: Cell::new(None),
            stopwatch: Stopwatch::start(),
            tools,
            requested,
            changes,
        }
    }

    /// Also gives the obstacle at which the verdict ends, which a grant may remove.
    pub(super) fn verdict(&self, trail: &mut AccessLog) -> (Verdict, Option<Blocked>) {
        if self.purpose().needs_new_vm() {
            self.tools.end_warm_vms();
        }
        let mut verdict = Verdict::default();
        let mut blocked = self.take_steps(&mut verdict.steps, trail).err();
        verdict.warm = self.is_warm();
        let is_doubtful = |step: &VerdictStep| {
            step.status == StepStatus::Failed && !["format", MIGRATIONS_STEP].contains(&&*step.name)
        };
        if verdict.warm
            && !self.requested.tests.is_watched
            && blocked.as_ref().map_or_else(
                || verdict.steps.iter().any(is_doubtful),
                |blocked| !blocked.is_late,
            )
        {
            self.tools.end_vms();
            let tests = verdict.steps.iter().flat_map(|step| &step.tests);
            let failed_warm = tests.flat_map(|tests| tests.counted()).cloned().collect();
            let again = Self {
                failed_warm,
                ..Self::new(self.tools, self.requested)
            };
            verdict = Verdict::default();
            blocked = again.take_steps(&mut verdict.steps, trail).err();
        }
        match &blocked {
            _ if self.tools.cancellation.is_wanted() => {
                skip_rest(&mut verdict.steps, "it was cancelled");
            }
            Some(blocked) => stop_at(&mut verdict.steps, blocked.obstacle.clone()),
            None => {}
        }
        if verdict.steps[0].status != StepStatus::Failed {
            self.with_closed_sources(&self.changes, &mut verdict);
        }
        self.with_scripts(&self.requested.claim, &mut verdict);
        // nodes ask for a last check after a warm verdict
        verdict.warm |= verdict
            .steps
            .iter()
            .flat_map(|step| &step.tests)
            .any(|tests| tests.files.deferred > 0);
        (verdict, blocked)
    }

    fn take_steps(
        &self,
        steps: &mut Vec<VerdictStep>,
        trail: &mut AccessLog,
    ) -> Result<(), Blocked> {
        let tools = self.tools;
        steps.push(aiex_verify::parse(
            &self.changes,
            tools.config.syntax.as_deref(),
        ));
        if steps[0].status == StepStatus::Failed {
            skip_rest(steps, "the source does not parse");
            return Ok(());
        }
        let builds = self.reached();
        if let Err(error) = tools.toolchain() {
            if !builds.is_empty() {
                return Err(error.into());
            }
            skip_rest(steps, &error.to_string());
            return Ok(());
        }
        steps.push(MixFormatter { tools }.format_step(&self.changes, trail));
        if builds.is_empty() {
            skip_rest(steps, "there is no mix.exs");
            return Ok(());
        }
        let _build = Lock::wait_unless(&tools.build_lock("test"), &tools.cancellation)?;
        for build in &builds {
            tools.keep_build_for_base(&build.directory, self.seed())?;
        }
        let (mut compiled, builds) = self.compile_step(builds, trail)?;
        // a refactoring's claim was checked against the files that do compile
        if compiled.status == StepStatus::Skipped && self.purpose() != VerdictPurpose::Refactoring {
            let remedy =
                "make `MIX_ENV=test mix compile` pass, then run: aiex verify changes".to_owned();
            compiled.obstacle = Some(Obstacle {
                cause: compiled.detail.clone(),
                remedy,
            });
        }
        let has_compiled = compiled.status == StepStatus::Passed;
        steps.push(compiled);
        if !has_compiled {
            skip_rest(steps, "the project was not compiled");
            return Ok(());
        }
        let migrations = MigrationRunner { tools }.migrations_step(self, trail);
        if migrations
            .as_ref()
            .is_some_and(|rehearsed| rehearsed.stops_tests)
        {
            skip_rest(steps, "a migration fails");
            steps.extend(migrations.map(|rehearsed| rehearsed.step));
            return Ok(());
        }
        let tests = self.tests_step(&builds, trail)?;
        let is_last = !self.is_warm()
            && tests.status != StepStatus::Failed
            && tests.tests.iter().all(|tests| tests.files.deferred == 0);
        steps.push(tests);
        steps.extend(migrations.map(|rehearsed| rehearsed.step));
        if is_last {
            steps.extend(self.test_changes_step(&builds, trail));
        }
        Ok(())
    }

    pub(super) const fn purpose(&self) -> VerdictPurpose {
        self.requested.purpose
    }

    /// A failure is then not final: a new VM has to show it first.
    pub(super) fn is_warm(&self) -> bool {
        self.is_warm.get() == Some(true)
    }

    /// A warm VM may then compile only the edited files, and take test files as they were compiled before.
    pub(super) fn may_be_quick(&self) -> bool {
        self.requested.claim.is_empty()
            && (self.purpose() == VerdictPurpose::Edit || self.requested.tests.is_watched)
    }

    /// Names all that decides whether a failure is old.
    pub(super) fn base_hash(&self) -> u64 {
        let base = &self.requested.base;
        let trees = Vec::from_iter(base.trees().map(|tree| self.hash_of(tree)));
        let is_lenient = self.purpose() == VerdictPurpose::Refactoring;
        hash(
            format!(
                "{trees:?} {} {} {is_lenient}",
                base.sides.len(),
                base.is_whole
            )
            .as_bytes(),
        )
    }

    pub(super) const fn lacks_base(&self) -> bool {
        !self.requested.base.is_whole && !self.purpose().is_absolute()
    }

    /// A build that fails in one of these was broken before.
    pub(super) fn compared_trees(&self) -> &[Overlay] {
        let base = &self.requested.base;
        if base.sides.is_empty() {
            &base.without_work
        } else {
            &base.sides
        }
    }

    /// It follows from the base, so every further edit meets a counterexample again. Never 0, which turns shuffling off.
    pub(super) fn seed(&self) -> u64 {
        1 + self.hash_of(
            self.requested
                .base
                .without_work
                .first()
                .unwrap_or(&Overlay::new()),
        ) % SEED_MAX
    }

    /// Names what a run in a tree depends on. The fetched dependencies follow from its lock and the present one.
    pub(super) fn key_of(&self, project: &WorkspacePath, tree: &Overlay) -> String {
        let tools = self.tools;
        let elixir = tools
            .toolchain()
            .ok()
            .map(|found| aiex_project::listing::signature(found.program("elixir").canonicalize()));
        let lock = self
            .files
            .get(tools.owner(project).child("mix.lock").as_str());
        let machine = format!(
            "{elixir:?} {lock:?} {:?} {:?}",
            tools.passed_variables(),
            tools.services()
        );
        parts_hash(&[project.as_str(), &self.hash_of(tree).to_string(), &machine])
    }

    /// False when a file was saved since this attempt began, and for a tree that is too large to know.
    pub(super) fn is_tree_steady(&self) -> bool {
        !self.files.is_empty() && self.files == self.tools.file_hashes_with(&self.requested.base)
    }

    /// What is left for a run of tests, of the setting and of the time that another agent waits.
    pub(super) fn tests_limit(&self, spent: Duration) -> Duration {
        let patience = self
            .tools
            .memory()
            .guest
            .as_ref()
            .map_or(Duration::MAX, |guest| {
                guest.limit.saturating_sub(guest.waited.elapsed())
            });
        self.tools
            .config
            .policy
            .tests_limit()
            .saturating_sub(spent)
            .min(patience)
    }

    fn hash_of(&self, tree: &Overlay) -> u64 {
        tree_hash(&self.files_of(tree))
    }

    pub(super) fn files_of(&self, tree: &Overlay) -> FileHashes {
        let mut files = self.files.clone();
        for (path, blob) in tree {
            match blob {
                Some(Blob::File {
                    bytes,
                    is_executable,
                }) => files.insert(path.clone(), with_mode(hash(bytes), *is_executable)),
                Some(Blob::Link(target)) => {
                    files.insert(path.clone(), hash(target.as_os_str().as_encoded_bytes()))
                }
                None => files.remove(path),
            };
        }
        files
    }
}
