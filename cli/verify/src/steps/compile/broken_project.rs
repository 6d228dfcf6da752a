//! Decides whether the change is to blame when a project does not compile, and judges the files that do compile.

use aiex_checkpoints::Overlay;
use aiex_project::WorkspacePath;

use super::{
    compiler::{CompileFailure, Compiler, Extent},
    new_warnings::fails_at_run_time,
};
use crate::{
    CopyKind, Runner, VerdictPurpose, is_same_failure,
    obstacles::Blocked,
    telling_line,
    warnings::{self, CompilerWarning, new_since},
};

/// The beginning of the reason for which the compile step is skipped in such a project.
pub(crate) const AS_BEFORE: &str = "the project did not compile before, either";

/// What the files that do compile say about the change.
enum PartialBuild {
    /// The change has brought these errors or warnings.
    Worse(String),
    /// Nothing is worse. If there is an error in an Elixir file, this is the first one.
    AsBefore(Option<CompilerWarning>),
    /// None of the files compiles by itself.
    Unknown,
}

/// Turns a failure that was there before the change into a reason for skipping the step.
pub(super) fn unless_as_before(
    compiler: &Compiler<'_>,
    project: &WorkspacePath,
    failure: CompileFailure,
) -> CompileFailure {
    let attempt = compiler.attempt;

    let (output, obstacle) = match failure {
        CompileFailure::Blocked(blocked) => {
            return judge_unchecked_claim(compiler, project, blocked);
        }
        CompileFailure::AsBefore(_) => return failure,
        CompileFailure::Doubtful(output, obstacle) => (output, Some(obstacle)),
        CompileFailure::Failed(output) => (output, None),
    };

    // A person or a model who has edited the broken file repairs it next. Only a refactoring cannot do that.
    let is_in_changed_file = attempt
        .changes
        .iter()
        .any(|change| output.contains(&change.path));
    if is_in_changed_file && attempt.purpose() != VerdictPurpose::Refactoring && obstacle.is_none()
    {
        return CompileFailure::Failed(output);
    }

    if attempt.request.base.paths().next().is_none() {
        return obstacle.map_or(CompileFailure::Failed(output), CompileFailure::Blocked);
    }

    let mut trees = attempt.request.trees_to_compile().iter();
    trees
        .find_map(
            |tree| match compare(compiler, project, tree, &output, obstacle.as_ref()) {
                CompileFailure::Failed(same) if same == output => None,
                finding => Some(finding),
            },
        )
        .unwrap_or(CompileFailure::Failed(output))
}

/// Judges as much as possible of a refactoring that is to stay although it cannot be checked.
fn judge_unchecked_claim(
    compiler: &Compiler<'_>,
    project: &WorkspacePath,
    blocked: Blocked,
) -> CompileFailure {
    let (runner, request) = (compiler.attempt.runner, compiler.attempt.request);

    if runner.settings().allow_unchecked
        && !request.claim.is_empty()
        && let Some(tree) = request.trees_to_compile().first()
        && let Ok(copy) = runner.copy(CopyKind::Earlier, tree)
        && let PartialBuild::Worse(list) = judge_partial_build(compiler, project, &*copy)
    {
        return CompileFailure::Failed(list);
    }
    CompileFailure::Blocked(blocked)
}

/// Compiles an earlier tree, and compares its failure with the present one, whose text is `output`.
fn compare(
    compiler: &Compiler<'_>,
    project: &WorkspacePath,
    tree: &Overlay,
    output: &str,
    obstacle: Option<&Blocked>,
) -> CompileFailure {
    let is_new = || CompileFailure::Failed(output.to_owned());
    let Ok(copy) = compiler.attempt.runner.copy(CopyKind::Earlier, tree) else {
        return is_new();
    };

    let output_before = match (
        compiler.compile_in(&*copy, project, Extent::Whole),
        obstacle,
    ) {
        (Err(CompileFailure::Failed(before)), None) => before,
        (Err(CompileFailure::Doubtful(before, _)), Some(obstacle))
            if is_same_failure(&before, output) =>
        {
            return CompileFailure::Blocked(obstacle.clone());
        }
        _ => return is_new(),
    };

    match judge_partial_build(compiler, project, &*copy) {
        PartialBuild::Worse(list) => CompileFailure::Failed(list),
        PartialBuild::AsBefore(Some(error)) => as_before(&format!("{}:{}", error.file, error.line)),

        // No Elixir file is at fault, so the words of the two failures are all that can be compared.
        PartialBuild::AsBefore(None) | PartialBuild::Unknown => {
            let reason = telling_line(output);
            if reason == telling_line(&output_before) {
                as_before(reason.as_deref().unwrap_or("no reason given"))
            } else {
                is_new()
            }
        }
    }
}

fn judge_partial_build(
    compiler: &Compiler<'_>,
    project: &WorkspacePath,
    copy: &dyn Runner,
) -> PartialBuild {
    let Ok(now) = compiler.compile(project, Extent::FilesThatCompile) else {
        return PartialBuild::Unknown;
    };
    if !now.against_claim.is_empty() {
        return PartialBuild::Worse(warnings::list(&now.against_claim));
    }

    let Ok(before) = compiler.compile_in(copy, project, Extent::FilesThatCompile) else {
        return PartialBuild::Unknown;
    };
    let new_errors = new_since(&before.errors, &now.errors);
    if !new_errors.is_empty() {
        return PartialBuild::Worse(warnings::list(&new_errors));
    }

    let mut breaking = new_since(&before.warnings, &now.warnings);
    breaking.retain(CompilerWarning::breaks);
    if !breaking.is_empty() {
        return PartialBuild::Worse(fails_at_run_time(&breaking));
    }

    PartialBuild::AsBefore(now.errors.into_iter().next())
}

fn as_before(reason: &str) -> CompileFailure {
    CompileFailure::AsBefore(format!("{AS_BEFORE} ({reason})"))
}
