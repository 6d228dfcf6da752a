//! The compile step: every project that a change reaches, and the warnings that it brought.

use std::{cell::Cell, collections::BTreeMap, fs, path::PathBuf, sync::MutexGuard, time::Duration};

use aiex_tool_calls::Terms;

use super::{
    super::{
        super::{Executor, create_private},
        mix::{MixAnswer, MixRequest},
        project_copy::Copy,
    },
    affected_projects::{AffectedProject, Build},
};
use crate::{
    FileChange, VerdictStep, access_log::AccessLog, clock::Stopwatch, digest::parts_hash,
    error::Result, path::WorkspacePath,
};
use aiex_verification::{
    inputs::FileHashes,
    is_source_error, mentions, module_names,
    obstacles::{self, Blocked},
    project_vm::{Verb, VmStatus},
    selection::is_test,
    step,
    warnings::{self, CompilerWarning, new_since},
};

/// Time for all projects of one change.
pub(in crate::executor::commands) const COMPILE_LIMIT: Duration = Duration::from_secs(300);

/// Why a project did not get through.
pub(super) enum Stopped {
    /// By errors in its sources that were there before the change.
    AsBefore(String),
    /// By something outside of the project.
    Blocked(Blocked),
    Failed(String),
    /// Mix failed, and not for an error in a source file: with its output, and what to say if it does so without the
    /// change, too.
    Doubtful(String, Blocked),
}

pub(super) type StepResult<T> = std::result::Result<T, Stopped>;

/// One climb: what does not change from project to project.
pub(super) struct Pass<'p> {
    pub(super) changes: &'p [FileChange],
    pub(super) terms: &'p Terms,
    /// As they were before anything was compiled.
    pub(super) files: FileHashes,
    /// The project's test files do not run apart from each other.
    pub(super) runs_whole: Cell<bool>,
    /// Tests that have just failed in a warm VM: this is their second run.
    pub(super) failed_warm: Vec<String>,
    /// Calls into other projects, or to what was deleted, are to be checked although their files did not change.
    check_again: Cell<bool>,
    /// Decided by the first VM that compiles.
    is_warm: Cell<Option<bool>>,
    stopwatch: Stopwatch,
}

impl<'p> Pass<'p> {
    pub(super) fn new(changes: &'p [FileChange], terms: &'p Terms, files: FileHashes) -> Self {
        Self {
            files,
            runs_whole: Cell::new(false),
            failed_warm: Vec::new(),
            changes,
            terms,
            check_again: Cell::new(changes.iter().any(|change| change.after.is_none())),
            is_warm: Cell::new(None),
            stopwatch: Stopwatch::start(),
        }
    }

    /// A failure is then not looked into: a new VM has to show it first.
    pub(super) fn is_warm(&self) -> bool {
        self.is_warm.get() == Some(true)
    }
}

/// How much of a project has to compile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    Whole,
    /// The files that do; the others are named.
    WhatDoes,
}

/// What the compiler and the compiled modules say of a project.
#[derive(Debug, Default)]
pub(super) struct Compiled {
    /// Of all files, old and new.
    pub(super) warnings: Vec<CompilerWarning>,
    /// What speaks against the claim of the change.
    pub(super) against: Vec<CompilerWarning>,
    /// Libraries that may call what the change removes.
    doubts: Vec<CompilerWarning>,
    /// Of files that were left out.
    pub(super) errors: Vec<CompilerWarning>,
    /// The directories of the projects that take warnings as errors.
    strict: Vec<PathBuf>,
}

impl Executor {
    /// Compiles the projects; gives back those that did.
    pub(super) fn compile_step(
        &self,
        builds: Vec<Build>,
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> std::result::Result<(VerdictStep, Vec<Build>), Blocked> {
        let several = builds.len() > 1 || builds.iter().any(|build| build.members.len() > 1);
        pass.check_again.update(|again| again || several);
        let stopwatch = Stopwatch::start();
        let (mut told, mut skipped, mut compiled) = (Vec::new(), Vec::new(), Vec::new());
        for mut build in builds {
            match self.compile_if_set_up(&mut build, pass, trail) {
                Ok(text) => {
                    told.extend(Some(text).filter(|text| !text.is_empty()));
                    compiled.push(build);
                }
                Err(Stopped::AsBefore(reason)) => skipped.push((build.directory, reason)),
                Err(Stopped::Blocked(blocked)) => return Err(blocked),
                Err(Stopped::Failed(text) | Stopped::Doubtful(text, _)) => {
                    return Ok((
                        step("compile", "failed", text, stopwatch.elapsed_ms()),
                        vec![],
                    ));
                }
            }
        }
        let ms = stopwatch.elapsed_ms();
        if let ([], Some((_, reason))) = (compiled.as_slice(), skipped.first()) {
            return Ok((step("compile", "skipped", reason.as_str(), ms), compiled));
        }
        told.extend(
            skipped
                .iter()
                .map(|(place, reason)| left_out(place, reason)),
        );
        Ok((step("compile", "passed", told.join("\n"), ms), compiled))
    }

    /// Leaves out a dependent project that nobody works with in this checkout.
    fn compile_if_set_up(
        &self,
        build: &mut Build,
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> StepResult<String> {
        let is_idle = !build.members.iter().any(|it| it.is_changed)
            && self.dependencies(&build.directory).is_none();
        if !(is_idle && self.memory().not_set_up.contains(&build.directory)) {
            match self.compile_build(build, pass, trail) {
                Err(Stopped::Blocked(it)) if is_idle && it.obstacle.remedy == obstacles::FETCH => {
                    self.memory().not_set_up.insert(build.directory.clone())
                }
                other => return other,
            };
        }
        Err(Stopped::AsBefore(
            "its dependencies are not fetched".to_owned(),
        ))
    }

    /// Gives the new warnings that break nothing and what was left out, for people. Neighbours that did not compile
    /// without the change either are no longer members afterwards.
    fn compile_build(
        &self,
        build: &mut Build,
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> StepResult<String> {
        let whole = Extent::Whole;
        let stopped = match self.compile(&build.directory, whole, pass, None, trail) {
            Ok(found) => return self.judge(&build.directory, found, pass, trail),
            Err(stopped) if pass.is_warm() => return Err(stopped),
            Err(stopped) => stopped,
        };
        if let [
            AffectedProject {
                is_changed: true, ..
            },
        ] = build.members.as_slice()
        {
            return Err(self.unless_as_before(&build.directory, stopped, pass, trail));
        }
        build.is_whole = false;
        let mut told = Vec::new();
        for member in std::mem::take(&mut build.members) {
            let compiled = self
                .compile(&member.project, whole, pass, None, trail)
                .and_then(|found| self.judge(&member.project, found, pass, trail));
            let reason = match compiled {
                Ok(text) => {
                    told.extend(Some(text).filter(|text| !text.is_empty()));
                    build.members.push(member);
                    continue;
                }
                Err(stopped) if member.is_changed => {
                    match self.unless_as_before(&member.project, stopped, pass, trail) {
                        Stopped::AsBefore(reason) => reason,
                        other => return Err(other),
                    }
                }
                Err(stopped @ Stopped::Doubtful(..)) => {
                    return Err(self.unless_as_before(&member.project, stopped, pass, trail));
                }
                Err(stopped @ (Stopped::AsBefore(_) | Stopped::Blocked(_))) => return Err(stopped),
                Err(Stopped::Failed(text)) => {
                    let copy = self.copy_before(pass.changes).ok();
                    if copy.is_none_or(|copy| {
                        let before = self.compile(&member.project, whole, pass, Some(&copy), trail);
                        before.is_ok()
                    }) {
                        return Err(Stopped::Failed(text));
                    }
                    "it does not compile without the change either".to_owned()
                }
            };
            told.push(left_out(&member.project, &reason));
        }
        Ok(told.join("\n"))
    }

    /// Compiles one project, here or in a copy.
    pub(super) fn compile(
        &self,
        project: &WorkspacePath,
        extent: Extent,
        pass: &Pass<'_>,
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> StepResult<Compiled> {
        let limit = COMPILE_LIMIT.saturating_sub(pass.stopwatch.elapsed());
        let extent = match extent {
            Extent::Whole => "whole",
            Extent::WhatDoes => "what_does",
        };
        let again = if pass.check_again.get() { "again" } else { "" };
        let mut fields = vec![
            extent.to_owned(),
            again.to_owned(),
            warnings::LEADS_NOWHERE.join("\n"),
        ];
        fields.extend(pass.terms.claim.iter().filter(|_| copy.is_none()).cloned());
        let request = MixRequest {
            project,
            environment: "test",
            verb: Verb::Compile,
            fields,
            limit,
        };
        let answer = self.run_mix(&request, copy, trail);
        let answer = answer.map_err(|error| Stopped::Blocked(error.into()))?;
        pass.is_warm.update(|known| known.or(Some(answer.is_warm)));
        let root = self.sandbox().inside(&self.shown_root(copy));
        let read = |name: &str| Some(warnings::read(&answer.text(name)?, &root));
        match read("warnings").filter(|_| answer.status == VmStatus::Ok) {
            Some(warnings) => Ok(Compiled {
                warnings: warnings
                    .into_iter()
                    .filter(|it| !self.is_about_a_mock(it, pass))
                    .collect(),
                against: read("against").unwrap_or_default(),
                doubts: read("doubts").unwrap_or_default(),
                errors: read("errors").unwrap_or_default(),
                strict: answer
                    .text("strict")
                    .unwrap_or_default()
                    .lines()
                    .flat_map(|it| PathBuf::from(it).strip_prefix(&root).map(PathBuf::from))
                    .collect(),
            }),
            None => Err(self.why_not_compiled(&answer)),
        }
    }

    /// A mock that a test helper defines is missing while the project compiles, so the tests decide about it. Production
    /// code has its name from the configuration.
    fn is_about_a_mock(&self, warning: &CompilerWarning, pass: &Pass<'_>) -> bool {
        let Some(module) = warning.missing_module() else {
            return false;
        };
        let is_of_tests = |path: &str| path.split('/').any(|it| it == "test");
        let mut helpers = pass
            .files
            .keys()
            .filter(|it| it.ends_with(".exs") && is_of_tests(it) && !is_test(it));
        let is_written = || {
            self.text_or_empty(&warning.file)
                .contains(module.rsplit('.').next().unwrap_or(module))
        };
        (is_of_tests(&warning.file) || !is_written())
            && helpers.any(|it| mentions(&self.text_or_empty(it), module))
    }

    pub(super) fn why_not_compiled(&self, answer: &MixAnswer) -> Stopped {
        let output = answer.finished.combined();
        if answer.finished.timed_out {
            let seconds = answer.finished.duration_ms / 1_000;
            return Stopped::Blocked(Blocked::out_of_time("compiling", seconds));
        }
        let text = format!("{}\n{output}", answer.finished.end());
        let is_of_a_dependency =
            output.contains("could not compile dependency") && output.contains("deps/");
        if is_source_error(&output) && answer.status != VmStatus::Ended && !is_of_a_dependency {
            return Stopped::Failed(text);
        }
        let what = match answer.status {
            VmStatus::Ended => "Mix does not load the project",
            VmStatus::Dependencies => "the dependencies do not compile",
            VmStatus::Ok | VmStatus::TestsFailed | VmStatus::Outdated | VmStatus::Failed => {
                "the build fails"
            }
        };
        match obstacles::explain(&answer.needs(), &output, self) {
            Some(blocked) if blocked.is_certain => Stopped::Blocked(blocked),
            likely => Stopped::Doubtful(text, Blocked::unexplained(what, &output, likely)),
        }
    }

    /// Fails when the modules speak against the change, or it brought what fails at run time; otherwise lists its other
    /// new warnings.
    fn judge(
        &self,
        project: &WorkspacePath,
        compiled: Compiled,
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> StepResult<String> {
        if !compiled.against.is_empty() {
            return Err(Stopped::Failed(warnings::list(&compiled.against)));
        }
        let found = compiled.warnings;
        let known = self.known_warnings(project);
        let refused = self.refused_warnings().get(project).cloned();
        let refused = refused.unwrap_or_default();
        let unknown = new_since(known.as_deref().unwrap_or_default(), &found);
        let is_changed =
            |it: &CompilerWarning| pass.changes.iter().any(|change| change.path == it.file);
        // compiling the project as it was costs time, so only where what is known does not decide
        let undecided = new_since(&refused, &unknown)
            .iter()
            .any(|it| it.breaks() || (known.is_none() && is_changed(it)));
        let new = if undecided {
            match self.warnings_before(project, &found, pass, trail) {
                Some(before) => new_since(&new_since(&refused, &before), &found),
                None => about_the_change(unknown, pass.changes),
            }
        } else {
            let shown = |it: &CompilerWarning| known.is_some() || it.breaks();
            unknown.into_iter().filter(shown).collect()
        };
        let is_strict = |it: &CompilerWarning| {
            compiled
                .strict
                .iter()
                .any(|root| PathBuf::from(&it.file).starts_with(root))
        };
        let mut refused = new.clone();
        refused.retain(|it| it.breaks() || is_strict(it));
        self.keep_warnings(project, &new_since(&refused, &found));
        self.refused_warnings().insert(project.clone(), refused);
        let (breaking, others): (Vec<_>, Vec<_>) =
            new.into_iter().partition(CompilerWarning::breaks);
        if !breaking.is_empty() {
            let list = warnings::list(&breaking);
            return Err(Stopped::Failed(leaves(&list)));
        }
        let told = match others.len() {
            0 => String::new(),
            _ if others.iter().any(is_strict) => {
                let list = warnings::list(&others);
                let why = "the project treats warnings as errors, and the change adds:";
                return Err(Stopped::Failed(format!("{why}\n{list}")));
            }
            1 => format!("1 new warning:\n{}", warnings::list(&others)),
            number => format!("{number} new warnings:\n{}", warnings::list(&others)),
        };
        Ok(with_doubts(told, &compiled.doubts))
    }

    /// The warnings without the change; `None` when the project did not compile then.
    fn warnings_before(
        &self,
        project: &WorkspacePath,
        found: &[CompilerWarning],
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> Option<Vec<CompilerWarning>> {
        if pass
            .changes
            .iter()
            .all(|change| change.before == change.after)
        {
            return Some(found.to_vec());
        }
        let copy = self.copy_before(pass.changes);
        let copy =
            copy.inspect_err(|error| tracing::warn!(%error, "could not copy the project as it was before the change"));
        let before = self.compile(project, Extent::Whole, pass, Some(&copy.ok()?), trail);
        before.ok().map(|before| before.warnings)
    }

    /// What the compiler said of the project last time, but for what was refused; `None` the first time.
    fn known_warnings(&self, project: &WorkspacePath) -> Option<Vec<CompilerWarning>> {
        let lines = fs::read_to_string(self.warnings_file(project)).ok()?;
        Some(warnings::read(&lines, self.workspace.project().location()))
    }

    /// Losing them costs the next change a comparison, no more.
    fn keep_warnings(&self, project: &WorkspacePath, known: &[CompilerWarning]) {
        let kept: Result<_> = create_private(&self.config.state_dir.join("warnings"));
        if kept.is_ok() {
            fs::write(self.warnings_file(project), warnings::write(known)).ok();
        }
    }

    fn warnings_file(&self, project: &WorkspacePath) -> PathBuf {
        let name = &parts_hash(&[project.as_str()])[..32];
        self.config.state_dir.join("warnings").join(name)
    }

    /// What this executor refused, by project: a later change of something else does not make it old.
    fn refused_warnings(&self) -> MutexGuard<'_, BTreeMap<WorkspacePath, Vec<CompilerWarning>>> {
        self.refused
            .lock()
            .unwrap_or_else(std::sync::PoisonError::into_inner)
    }
}

/// Introduces warnings of what fails at run time.
pub(super) fn leaves(list: &str) -> String {
    format!("the change leaves code that will fail at run time:\n{list}")
}

fn with_doubts(told: String, doubts: &[CompilerWarning]) -> String {
    if doubts.is_empty() {
        return told;
    }
    format!("check manually:\n{}\n{told}", warnings::list(doubts))
        .trim_end()
        .to_owned()
}

fn left_out(project: &WorkspacePath, reason: &str) -> String {
    let reason = reason.lines().next().unwrap_or_default();
    format!("{project} was neither compiled nor tested: {reason}")
}

/// Those in a changed file or about a changed module: all that can be told without a comparison.
fn about_the_change(
    mut found: Vec<CompilerWarning>,
    changes: &[FileChange],
) -> Vec<CompilerWarning> {
    let texts = changes
        .iter()
        .flat_map(|change| [&change.before, &change.after]);
    let modules: Vec<String> = texts
        .flatten()
        .flat_map(|text| module_names(text))
        .collect();
    found.retain(|it| {
        changes.iter().any(|change| change.path == it.file)
            || modules.iter().any(|module| mentions(&it.message, module))
    });
    found
}
