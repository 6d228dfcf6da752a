//! The compile step: compiles every build of the verdict, and decides whether the change is to blame for a failure.

mod broken_project;
mod compiler;
mod new_warnings;

use aiex_contract::{StepStatus, VerdictStep};
use aiex_project::{WorkspacePath, clock::Stopwatch};

use crate::{
    CopyKind, VerdictPurpose,
    attempt::Attempt,
    builds::{Build, BuildMember},
    obstacles::{self, Blocked},
    step,
};
pub(crate) use broken_project::AS_BEFORE;
use broken_project::unless_as_before;
use compiler::{CompileFailure, Compiler, Extent};
use new_warnings::Accepted;

/// The outcome of the compile step.
pub(crate) struct CompiledBuilds {
    pub(crate) step: VerdictStep,
    /// The builds that have compiled, and whose tests can run.
    pub(crate) builds: Vec<Build>,
    /// What keeps plain `mix test` from compiling, with and without the change.
    pub(crate) old_failures: Vec<String>,
}

pub(crate) fn run(attempt: &Attempt<'_>, builds: Vec<Build>) -> Result<CompiledBuilds, Blocked> {
    let stopwatch = Stopwatch::start();
    let compiler = Compiler::new(attempt, &builds);
    let ended = |status, detail: String| CompiledBuilds {
        step: step("compile", status, detail, stopwatch.elapsed_ms()),
        builds: Vec::new(),
        old_failures: Vec::new(),
    };

    let (mut accepted, mut compiled, mut skipped) = (Accepted::default(), Vec::new(), Vec::new());
    let mut unchecked = None;
    for mut build in builds {
        let is_needed = build
            .members
            .iter()
            .any(|member| must_compile(attempt, member));

        match compile_if_set_up(&compiler, &mut build) {
            Ok(of_build) => {
                accepted.extend(of_build);
                compiled.push(build);
            }
            // The loop goes on, because a later project may still fail.
            Err(CompileFailure::AsBefore(reason)) if is_needed => {
                unchecked.get_or_insert(reason);
            }
            Err(CompileFailure::AsBefore(reason)) => skipped.push((build.directory, reason)),
            Err(CompileFailure::Blocked(blocked)) => {
                return Err(in_project(&build.directory, blocked));
            }
            Err(CompileFailure::Failed(output) | CompileFailure::Doubtful(output, _)) => {
                return Ok(ended(StepStatus::Failed, output));
            }
        }
    }

    if let Some(reason) = unchecked {
        return Ok(ended(StepStatus::Skipped, reason));
    }
    if let ([], Some((_, reason))) = (compiled.as_slice(), skipped.first()) {
        return Ok(ended(StepStatus::Skipped, reason.clone()));
    }

    let mut remarks = accepted.remarks;
    remarks.extend(
        skipped
            .iter()
            .map(|(project, reason)| left_out(project, reason)),
    );
    Ok(CompiledBuilds {
        builds: compiled,
        old_failures: accepted.old_failures,
        ..ended(StepStatus::Passed, remarks.join("\n"))
    })
}

/// Returns true if the change must not pass without this project, merely because other projects compile.
fn must_compile(attempt: &Attempt<'_>, member: &BuildMember) -> bool {
    // A refactoring has been checked against the files that do compile.
    member.is_needed && attempt.purpose() != VerdictPurpose::Refactoring
}

/// Compiles a build, but leaves out an unchanged project that nobody has set up in this checkout.
fn compile_if_set_up(
    compiler: &Compiler<'_>,
    build: &mut Build,
) -> Result<Accepted, CompileFailure> {
    let runner = compiler.attempt.runner;
    let not_fetched = || CompileFailure::AsBefore("its dependencies are not fetched".to_owned());

    let is_unused = !build.is_changed() && !runner.has_dependencies(&build.directory);
    if is_unused && runner.memory().not_set_up.contains(&build.directory) {
        return Err(not_fetched());
    }

    match compile_build(compiler, build) {
        Err(CompileFailure::Blocked(blocked))
            if is_unused
                && [obstacles::FETCH, obstacles::INSTALL_HEX]
                    .contains(&&*blocked.obstacle.remedy) =>
        {
            runner.memory().not_set_up.insert(build.directory.clone());
            Err(not_fetched())
        }
        result => result,
    }
}

fn compile_build(compiler: &Compiler<'_>, build: &mut Build) -> Result<Accepted, CompileFailure> {
    let failure = match compiler.compile(&build.directory, Extent::Whole) {
        Ok(compiled) => return new_warnings::judge(compiler, &build.directory, compiled),
        // A new VM tries again, and that attempt finds out whose fault it is.
        Err(failure) if compiler.attempt.is_warm() => return Err(failure),
        Err(failure) => failure,
    };

    // Plain `mix test` runs no test of an umbrella in which one application does not compile.
    let is_one_project = build.members.len() == 1 && build.is_changed();
    if is_one_project || compiler.attempt.purpose() == VerdictPurpose::Tests {
        return Err(unless_as_before(compiler, &build.directory, failure));
    }
    compile_one_by_one(compiler, build)
}

/// Compiles the members of a broken build separately. Those that were broken before are no longer members afterwards.
fn compile_one_by_one(
    compiler: &Compiler<'_>,
    build: &mut Build,
) -> Result<Accepted, CompileFailure> {
    let (mut accepted, mut unchecked) = (Accepted::default(), None);
    build.is_whole = false;

    for member in std::mem::take(&mut build.members) {
        let compiled = compiler.compile(&member.project, Extent::Whole);
        let judged =
            compiled.and_then(|compiled| new_warnings::judge(compiler, &member.project, compiled));

        let reason = match judged {
            Ok(of_member) => {
                accepted.extend(of_member);
                build.members.push(member);
                continue;
            }
            Err(failure) => reason_if_old(compiler, &member, failure)?,
        };

        // The root of an umbrella is checked through its applications.
        let is_root = member.is_changed && member.project == build.directory;
        if must_compile(compiler.attempt, &member) && !is_root {
            unchecked.get_or_insert_with(|| match member.is_changed {
                true => reason.clone(),
                false => format!("{} did not compile before, either", member.project),
            });
        }
        accepted.remarks.push(left_out(&member.project, &reason));
        if !is_root {
            accepted
                .old_failures
                .push(format!("{}: does not compile", member.project));
        }
    }

    match unchecked {
        Some(reason) => Err(CompileFailure::AsBefore(reason)),
        None if build.members.is_empty() => {
            Err(CompileFailure::AsBefore(accepted.remarks.join("\n")))
        }
        None => Ok(accepted),
    }
}

/// Returns the reason for leaving a member out if it fails without the change, too. Otherwise the failure stands.
fn reason_if_old(
    compiler: &Compiler<'_>,
    member: &BuildMember,
    failure: CompileFailure,
) -> Result<String, CompileFailure> {
    let attempt = compiler.attempt;

    match failure {
        failure if member.is_changed => {
            match unless_as_before(compiler, &member.project, failure) {
                CompileFailure::AsBefore(reason) => Ok(reason),
                failure => Err(failure),
            }
        }
        failure @ CompileFailure::Doubtful(..) => {
            Err(unless_as_before(compiler, &member.project, failure))
        }
        failure @ (CompileFailure::AsBefore(_) | CompileFailure::Blocked(_)) => Err(failure),
        CompileFailure::Failed(output) if attempt.purpose().counts_every_failure() => {
            Err(CompileFailure::Failed(output))
        }
        CompileFailure::Failed(output) => {
            let trees = attempt.request.trees_to_compile().iter();
            let mut copies = trees.flat_map(|tree| attempt.runner.copy(CopyKind::Earlier, tree));

            if copies.all(|copy| {
                compiler
                    .compile_in(&*copy, &member.project, Extent::Whole)
                    .is_ok()
            }) {
                return Err(CompileFailure::Failed(output));
            }
            Ok("it does not compile without the change either".to_owned())
        }
    }
}

/// Names the project in an obstacle, because the person may be working in another one.
fn in_project(project: &WorkspacePath, mut blocked: Blocked) -> Blocked {
    if *project != WorkspacePath::root() {
        blocked.obstacle.cause = format!("in {project}: {}", blocked.obstacle.cause);
    }
    blocked
}

fn left_out(project: &WorkspacePath, reason: &str) -> String {
    let reason = reason.lines().next().unwrap_or_default();
    format!("{project} was neither compiled nor tested: {reason}")
}
