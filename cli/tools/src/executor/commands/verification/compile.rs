//! The compile step: every project that a change reaches.

use std::{path::PathBuf, time::Duration};

use aiex_contract::StepStatus;
use aiex_project::{WorkspacePath, clock::Stopwatch};
use aiex_verify::{
    is_source_error, mentions,
    obstacles::{self, Blocked},
    project_vm::{Verb, VmStatus},
    selection::is_test,
    step,
    warnings::{self, CompilerWarning},
};

use super::{
    super::{
        mix::{MixAnswer, MixRequest},
        project_copy::Copy,
    },
    affected_projects::{AffectedProject, Build},
    verifier::Verifier,
};
use crate::{VerdictPurpose, VerdictStep, access_log::AccessLog};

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
    pub(super) doubts: Vec<CompilerWarning>,
    /// Of files that were left out.
    pub(super) errors: Vec<CompilerWarning>,
    /// The directories of the projects that take warnings as errors.
    pub(super) strict: Vec<PathBuf>,
    /// Only the edited files were compiled, so warnings in their callers may be missing.
    pub(super) is_partial: bool,
}

impl Verifier<'_> {
    /// Compiles the projects; gives back those that did.
    pub(super) fn compile_step(
        &self,
        builds: Vec<Build>,

        trail: &mut AccessLog,
    ) -> std::result::Result<(VerdictStep, Vec<Build>), Blocked> {
        let several = builds.len() > 1 || builds.iter().any(|build| build.members.len() > 1);
        self.check_again.update(|again| again || several);
        let stopwatch = Stopwatch::start();
        let (mut told, mut skipped, mut compiled) = (Vec::new(), Vec::new(), Vec::new());
        // a later project may still fail
        let mut unchecked = None;
        for mut build in builds {
            let is_needed = build.members.iter().any(|it| self.must_compile(it));
            match self.compile_if_set_up(&mut build, trail) {
                Ok(text) => {
                    told.extend(Some(text).filter(|text| !text.is_empty()));
                    compiled.push(build);
                }
                Err(Stopped::AsBefore(reason)) if is_needed => {
                    unchecked.get_or_insert(reason);
                }
                Err(Stopped::AsBefore(reason)) => skipped.push((build.directory, reason)),
                Err(Stopped::Blocked(blocked)) => return Err(blocked),
                Err(Stopped::Failed(text) | Stopped::Doubtful(text, _)) => {
                    return Ok((
                        step("compile", StepStatus::Failed, text, stopwatch.elapsed_ms()),
                        vec![],
                    ));
                }
            }
        }
        let ms = stopwatch.elapsed_ms();
        if let Some(reason) = unchecked {
            return Ok((step("compile", StepStatus::Skipped, reason, ms), vec![]));
        }
        if let ([], Some((_, reason))) = (compiled.as_slice(), skipped.first()) {
            return Ok((
                step("compile", StepStatus::Skipped, reason.as_str(), ms),
                compiled,
            ));
        }
        told.extend(
            skipped
                .iter()
                .map(|(place, reason)| left_out(place, reason)),
        );
        Ok((
            step("compile", StepStatus::Passed, told.join("\n"), ms),
            compiled,
        ))
    }

    /// Without it, other projects that compile would pass a change that nothing has looked at. A refactoring was checked
    /// against the files that do compile.
    fn must_compile(&self, member: &AffectedProject) -> bool {
        member.answers_for_change && self.purpose() != VerdictPurpose::Refactoring
    }

    /// Leaves out a dependent project that nobody works with in this checkout.
    fn compile_if_set_up(&self, build: &mut Build, trail: &mut AccessLog) -> StepResult<String> {
        let is_idle = !build.members.iter().any(|it| it.is_changed)
            && self.tools.dependencies(&build.directory).is_none();
        if !(is_idle && self.tools.memory().not_set_up.contains(&build.directory)) {
            match self.compile_build(build, trail) {
                Err(Stopped::Blocked(it)) if is_idle && it.obstacle.remedy == obstacles::FETCH => {
                    self.tools
                        .memory()
                        .not_set_up
                        .insert(build.directory.clone())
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
    fn compile_build(&self, build: &mut Build, trail: &mut AccessLog) -> StepResult<String> {
        let whole = Extent::Whole;
        let stopped = match self.compile(&build.directory, whole, None, trail) {
            Ok(found) => return self.judge(&build.directory, found, trail),
            Err(stopped) if self.is_warm() => return Err(stopped),
            Err(stopped) => stopped,
        };
        if let [
            AffectedProject {
                is_changed: true, ..
            },
        ] = build.members.as_slice()
        {
            return Err(self.unless_as_before(&build.directory, stopped, trail));
        }
        build.is_whole = false;
        let (mut told, mut unchecked) = (Vec::new(), None);
        for member in std::mem::take(&mut build.members) {
            let compiled = self
                .compile(&member.project, whole, None, trail)
                .and_then(|found| self.judge(&member.project, found, trail));
            let reason = match compiled {
                Ok(text) => {
                    told.extend(Some(text).filter(|text| !text.is_empty()));
                    build.members.push(member);
                    continue;
                }
                Err(stopped) if member.is_changed => {
                    match self.unless_as_before(&member.project, stopped, trail) {
                        Stopped::AsBefore(reason) => {
                            // the root of an umbrella is checked through its applications
                            if member.project != build.directory && self.must_compile(&member) {
                                unchecked.get_or_insert_with(|| reason.clone());
                            }
                            reason
                        }
                        other => return Err(other),
                    }
                }
                Err(stopped @ Stopped::Doubtful(..)) => {
                    return Err(self.unless_as_before(&member.project, stopped, trail));
                }
                Err(stopped @ (Stopped::AsBefore(_) | Stopped::Blocked(_))) => return Err(stopped),
                Err(Stopped::Failed(text)) => {
                    let copies = self
                        .compared_trees()
                        .iter()
                        .flat_map(|tree| self.tools.copy_before(tree));
                    if copies
                        .map(|copy| self.compile(&member.project, whole, Some(&copy), trail))
                        .all(|before| before.is_ok())
                    {
                        return Err(Stopped::Failed(text));
                    }
                    if self.must_compile(&member) {
                        unchecked.get_or_insert_with(|| {
                            format!("{} did not compile before, either", member.project)
                        });
                    }
                    "it does not compile without the change either".to_owned()
                }
            };
            told.push(left_out(&member.project, &reason));
        }
        if let Some(reason) = unchecked {
            return Err(Stopped::AsBefore(reason));
        }
        if build.members.is_empty() {
            return Err(Stopped::AsBefore(told.join("\n")));
        }
        Ok(told.join("\n"))
    }

    /// Compiles one project, here or in a copy.
    pub(super) fn compile(
        &self,
        project: &WorkspacePath,
        extent: Extent,

        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> StepResult<Compiled> {
        let limit = COMPILE_LIMIT.saturating_sub(self.stopwatch.elapsed());
        let extent = match extent {
            Extent::Whole if self.may_be_quick() && copy.is_none() => "edited",
            Extent::Whole => "whole",
            Extent::WhatDoes => "what_does",
        };
        let again = if self.check_again.get() { "again" } else { "" };
        let mut fields = vec![
            extent.to_owned(),
            again.to_owned(),
            warnings::LEADS_NOWHERE.join("\n"),
        ];
        fields.extend(
            self.requested
                .claim
                .iter()
                .filter(|_| copy.is_none())
                .cloned(),
        );
        let request = MixRequest {
            project,
            environment: "test",
            verb: Verb::Compile,
            fields,
            limit,
        };
        let answer = self
            .tools
            .run_mix_as_of(self.stopwatch, &request, copy, trail);
        let answer = answer.map_err(|error| Stopped::Blocked(error.into()))?;
        self.is_warm.update(|known| known.or(Some(answer.is_warm)));
        let root = self.tools.sandbox().inside(&self.tools.shown_root(copy));
        let read = |name: &str| Some(warnings::read(&answer.text(name)?, &root));
        match read("warnings").filter(|_| answer.status == VmStatus::Ok) {
            Some(warnings) => Ok(Compiled {
                warnings: warnings
                    .into_iter()
                    .filter(|it| !self.is_about_a_mock(it))
                    .collect(),
                is_partial: answer.text("partial").is_some(),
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
    fn is_about_a_mock(&self, warning: &CompilerWarning) -> bool {
        let Some(module) = warning.missing_module() else {
            return false;
        };
        let is_of_tests = |path: &str| path.split('/').any(|it| it == "test");
        let mut helpers = self
            .files
            .keys()
            .filter(|it| it.ends_with(".exs") && is_of_tests(it) && !is_test(it));
        let is_written = || {
            self.tools
                .text_or_empty(&warning.file)
                .contains(module.rsplit('.').next().unwrap_or(module))
        };
        (is_of_tests(&warning.file) || !is_written())
            && helpers.any(|it| mentions(&self.tools.text_or_empty(it), module))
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
        if answer.status == VmStatus::SourceError
            || is_source_error(&output) && answer.status != VmStatus::Ended && !is_of_a_dependency
        {
            return Stopped::Failed(text);
        }
        let what = match answer.status {
            VmStatus::Ended => "Mix does not load the project",
            VmStatus::Dependencies => "the dependencies do not compile",
            VmStatus::Ok
            | VmStatus::TestsFailed
            | VmStatus::SourceError
            | VmStatus::Outdated
            | VmStatus::Failed => "the build fails",
        };
        match obstacles::explain(&answer.needs(), &output, self.tools) {
            Some(blocked) if blocked.is_certain => Stopped::Blocked(blocked),
            likely => Stopped::Doubtful(text, Blocked::unexplained(what, &output, likely)),
        }
    }
}

fn left_out(project: &WorkspacePath, reason: &str) -> String {
    let reason = reason.lines().next().unwrap_or_default();
    format!("{project} was neither compiled nor tested: {reason}")
}
