//! Climbs the ladder for a change: parse, format, compile, affected tests; a step not taken says why.
//!
//! A VM that has run the project before gives the verdict sooner. What fails there is tried again in a new one.

mod affected_projects;
mod affected_tests;
mod broken_project;
mod closed_sources;
mod compile;
mod existing_tests;
mod failed_tests;
mod format;
mod migrations;
mod own_checks;
mod red_tests;
mod reruns;
mod scripts;
mod test_records;
mod tests_summary;
mod turn_memory;
mod verified_bytes;

use std::cell::LazyCell;

use aiex_tool_calls::{PLAN_FILES_MAX, Terms, Verify};

use super::super::Executor;
use crate::{
    FileChange, ToolStatus, Verdict, VerdictStep,
    access_log::AccessLog,
    error::{Error, Result},
    lock::Lock,
    path::WorkspacePath,
    walk::{WalkFilter, walk},
};
use aiex_verification::{is_checked, is_elixir, obstacles::Blocked, skip_rest, stop_at};
pub(super) use compile::COMPILE_LIMIT;
use compile::Pass;
pub(in crate::executor) use turn_memory::TurnMemory;

/// A step that was taken, or why it could not be.
type Taken = std::result::Result<VerdictStep, Blocked>;

/// What a person asks of a verdict outside of a turn.
#[derive(Debug, Clone, Default)]
pub struct Requested {
    pub baseline: Baseline,
    /// The test map leaves out nothing.
    pub all_tests: bool,
    /// Changed files whose texts are not known.
    pub other_paths: Vec<String>,
    /// The project's code runs in the tree, and its VM stays for the next verdict.
    pub in_place: bool,
}

/// What failing tests are compared with, where there is no session.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Baseline {
    /// Earlier changes may be missing, so the nearest tests must pass.
    #[default]
    Unknown,
    /// Without the changes, the tree is that of a commit.
    Commit,
    /// Every failure counts.
    None,
}

impl Executor {
    /// The `verify` tool: the ladder for files as they are.
    pub(in crate::executor) fn verify_paths(
        &self,
        wanted: &Verify,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String, Option<Verdict>)> {
        if wanted.paths.is_empty() && wanted.must_pass.is_empty()
            || wanted.paths.len() > PLAN_FILES_MAX
        {
            return Err(Verify::unusable(format!("give 1 to {PLAN_FILES_MAX} `paths`")).into());
        }
        let terms = Terms {
            confirm: wanted.confirm,
            ..Terms::default()
        };
        let mut files = Vec::new();
        for text in &wanted.paths {
            let read = self.workspace.place(text).and_then(|place| {
                let content = match place.root.read_text(&place.path) {
                    Err(Error::Missing { .. }) if terms.confirm => None,
                    read => Some(read?.content),
                };
                Ok((content, place.shown))
            });
            let (after, path) = read.inspect_err(|error| trail.refused("read", text, error))?;
            trail.allowed("read", &path, after.as_ref().map_or(0, String::len) as u64);
            let original = terms
                .confirm
                .then(|| self.memory().original(&path))
                .flatten();
            let before = original.unwrap_or_else(|| after.clone());
            files.push(FileChange {
                path,
                before,
                after,
            });
        }
        // a confirmation belongs to changes that were agreed to
        let is_agreed = terms.confirm && self.may_write.load(std::sync::atomic::Ordering::Relaxed);
        let mut verdict = if files.is_empty() {
            Verdict::default()
        } else if let Some(known) = self
            .known_verdict(&files)
            .filter(|it| !(terms.confirm && it.warm))
        {
            known
        } else if is_agreed {
            self.climb(&files, &terms, trail)
        } else {
            self.in_copy(|executor| executor.climb(&files, &terms, trail))?
        };
        if verdict.passed() {
            verdict.steps.extend(
                wanted
                    .must_pass
                    .iter()
                    .map(|it| self.required_step(it, trail)),
            );
        }
        let status = if verdict.passed() {
            ToolStatus::Ok
        } else {
            ToolStatus::Failed
        };
        Ok((status, aiex_verification::describe(&verdict), Some(verdict)))
    }

    /// Gives the verdict on changes that are in the tree already.
    ///
    /// # Errors
    /// When the copy cannot be made.
    pub fn verify_changes(
        &self,
        changes: &[FileChange],
        mut requested: Requested,
    ) -> Result<Verdict> {
        let unread = requested.other_paths.drain(..).map(|path| FileChange {
            path,
            before: None,
            after: None,
        });
        requested.other_paths = self
            .of_the_program(&Vec::from_iter(unread))
            .into_iter()
            .map(|it| it.path)
            .collect();
        if !requested.other_paths.is_empty() {
            // they cannot be taken back for a comparison
            requested.baseline = Baseline::None;
        }
        self.memory().tests_before.clear();
        let asked = Self {
            requested: requested.into(),
            ..self.clone()
        };
        let climb = |it: &Self| it.climb(changes, &Terms::default(), &mut AccessLog::default());
        if asked.requested.in_place {
            Ok(climb(&asked))
        } else {
            asked.in_copy(climb)
        }
    }

    /// The verdict on a task's tree: all tests, the project's checks and `must_pass`. Every failure counts.
    ///
    /// # Errors
    /// As [`Self::verify_changes`].
    pub fn verify_delivery(
        &self,
        changes: &[FileChange],
        projects: Vec<String>,
        must_pass: &[String],
        restrictions: &crate::Restrictions,
    ) -> Result<Verdict> {
        self.end_warm_vms();
        let (executor, mut trail) = (self.under(restrictions), AccessLog::default());
        let mut verdict = if changes.is_empty() && projects.is_empty() {
            Verdict {
                steps: executor.own_checks(&mut trail),
                warm: false,
            }
        } else {
            executor.verify_changes(
                changes,
                Requested {
                    baseline: Baseline::None,
                    all_tests: true,
                    other_paths: projects,
                    in_place: true,
                },
            )?
        };
        if verdict.passed() {
            verdict.steps.extend(
                must_pass
                    .iter()
                    .map(|it| executor.required_step(it, &mut trail)),
            );
        }
        Ok(verdict)
    }

    /// Takes the steps in order; after a failed parse or compile the later ones make no sense.
    pub(in crate::executor) fn climb(
        &self,
        changes: &[FileChange],
        terms: &Terms,
        trail: &mut AccessLog,
    ) -> Verdict {
        let mut verdict = Verdict::default();
        let (has_changes, changes) = (!changes.is_empty(), self.of_the_program(changes));
        if changes.is_empty() && self.requested.other_paths.is_empty() {
            skip_rest(&mut verdict.steps, "no Elixir source was changed");
            if has_changes && !terms.put_back {
                verdict.steps.extend(self.own_checks(trail));
            }
            return verdict;
        }
        let syntax = self.config.syntax.as_deref();
        verdict
            .steps
            .push(aiex_verification::parse(&changes, syntax));
        if !verdict.passed() {
            skip_rest(&mut verdict.steps, "the source does not parse");
            return verdict;
        }
        let tree = self.tree_signature();
        let (mut verdict, blocked) = self.with_offers(|| {
            let mut verdict = verdict.clone();
            let blocked = self
                .climb_surely(&changes, terms, &mut verdict, trail)
                .err();
            (verdict, blocked)
        });
        match blocked {
            _ if self.cancellation.is_wanted() => skip_rest(&mut verdict.steps, "it was cancelled"),
            Some(blocked) => stop_at(&mut verdict.steps, blocked.obstacle),
            None => {}
        }
        self.with_closed_sources(&changes, &mut verdict);
        self.with_scripts(&terms.claim, &mut verdict);
        // nodes ask for a last check after a warm verdict
        verdict.warm |= verdict
            .steps
            .iter()
            .flat_map(|it| &it.tests)
            .any(|it| it.files.deferred > 0);
        // a warm verdict is confirmed when the turn ends, and a refactoring must not fail by what was wrong before it
        if verdict.passed() && verdict.obstacle().is_none() && !verdict.warm && !terms.put_back {
            verdict.steps.extend(self.own_checks(trail));
        }
        self.keep_verdict(tree, &changes, &verdict);
        verdict
    }

    /// Adds the steps that Mix takes.
    fn climb_surely(
        &self,
        changes: &[FileChange],
        terms: &Terms,
        verdict: &mut Verdict,
        trail: &mut AccessLog,
    ) -> std::result::Result<(), Blocked> {
        // nothing comes after these that would confirm them
        if terms.put_back || terms.confirm {
            self.end_warm_vms();
        }
        let (pass, mut first) = (
            Pass::new(changes, terms, self.file_hashes()),
            verdict.clone(),
        );
        let climbed = self.climb_mix(&pass, &mut first.steps, trail);
        if !pass.is_warm()
            || climbed.as_ref().map_or_else(
                |it| it.is_late,
                |()| {
                    first.steps.iter().all(|it| {
                        it.status != "failed"
                            || ["format", aiex_contract::MIGRATIONS_STEP].contains(&&*it.name)
                    })
                },
            )
        {
            *verdict = Verdict {
                warm: pass.is_warm(),
                ..first
            };
            return climbed;
        }
        self.end_vms();
        let mut pass = Pass::new(changes, terms, self.file_hashes());
        pass.failed_warm = first
            .steps
            .iter()
            .flat_map(|it| &it.tests)
            .flat_map(|it| it.counted())
            .cloned()
            .collect();
        let climbed = self.climb_mix(&pass, &mut verdict.steps, trail);
        // new warnings are old ones by now
        for (again, first) in verdict.steps.iter_mut().zip(first.steps) {
            if again.name == "compile" && again.status == first.status && again.detail.is_empty() {
                again.detail = first.detail;
            }
        }
        climbed
    }

    fn climb_mix(
        &self,
        pass: &Pass<'_>,
        steps: &mut Vec<VerdictStep>,
        trail: &mut AccessLog,
    ) -> std::result::Result<(), Blocked> {
        let builds = self.reached(pass);
        if let Err(error) = self.toolchain() {
            if !builds.is_empty() {
                return Err(error.into());
            }
            skip_rest(steps, &error.to_string());
            return Ok(());
        }
        steps.push(self.format_step(pass, trail));
        if builds.is_empty() {
            skip_rest(steps, "there is no mix.exs");
            return Ok(());
        }
        let _build = Lock::wait_unless(&self.build_lock("test"), &self.cancellation)?;
        let (compiled, builds) = self.compile_step(builds, pass, trail)?;
        let passed = compiled.status == "passed";
        steps.push(compiled);
        if passed {
            steps.push(self.tests_step(&builds, pass, trail)?);
            if !pass.is_warm() || steps.last().is_some_and(|it| it.status != "failed") {
                steps.extend(self.migrations_step(pass, trail));
            }
        } else {
            skip_rest(steps, "the project was not compiled");
        }
        Ok(())
    }

    /// The changes that can alter what a project does: by their place, or because a module compiles the file in.
    fn of_the_program(&self, changes: &[FileChange]) -> Vec<FileChange> {
        let embedding = LazyCell::new(|| self.embedding_sources());
        let maps = LazyCell::new(|| self.test_maps());
        let counts = |change: &&FileChange| {
            let path = WorkspacePath::parse(&change.path).ok();
            let project = path.as_ref().and_then(|path| self.mix_project(path));
            let Some((path, project)) = path.zip(project) else {
                return is_elixir(&change.path);
            };
            let name = path.split_last().map_or("", |(_, name)| name);
            is_checked(path.relative_to(&project))
                || test_records::is_read(&maps, &change.path)
                || embedding.iter().any(|text| text.contains(name))
        };
        changes.iter().filter(counts).cloned().collect()
    }

    /// The texts of modules that compile other files in, as a `@moduledoc` does with the README.
    fn embedding_sources(&self) -> Vec<String> {
        let root = self.workspace.project();
        let sources = walk(root, &WorkspacePath::root(), WalkFilter::Sources);
        let sources = sources
            .map(|found| found.files)
            .unwrap_or_default()
            .into_iter();
        let sources = sources.filter(|it| it.as_str().ends_with(".ex"));
        let texts = sources.filter_map(|it| Some(root.read_text(&it).ok()?.content));
        texts
            .filter(|text| text.contains("@external_resource"))
            .collect()
    }
}
