//! Finds the warnings that a change has brought. The warnings of each compiled tree are stored under its hash.

use std::{
    fs,
    path::{Path, PathBuf},
};

use aiex_checkpoints::Overlay;
use aiex_project::{WorkspacePath, listing::names};

use super::compiler::{CompileFailure, Compiled, Compiler, Extent};
use crate::{
    CopyKind, FileChange, VerdictPurpose,
    attempt::Attempt,
    mentions, module_names,
    state_files::save,
    tally::counted,
    warnings::{self, CompilerWarning, new_since},
};

const DIRECTORY: &str = "tree-warnings";
/// The warnings of this many trees are kept. Losing those of a tree only costs one more compile.
const TREES_MAX: usize = 200;

/// What there is to say about projects that have passed the compile step.
#[derive(Debug, Default)]
pub(super) struct Accepted {
    /// New warnings that break nothing, and projects that were left out.
    pub(super) remarks: Vec<String>,
    /// What keeps plain `mix test` from compiling, with and without the change.
    pub(super) old_failures: Vec<String>,
}

impl Accepted {
    pub(super) fn extend(&mut self, other: Self) {
        self.remarks.extend(other.remarks);
        self.old_failures.extend(other.old_failures);
    }
}

/// Fails if the modules contradict a refactoring's claim, or if a warning would fail the build or the running code.
pub(super) fn judge(
    compiler: &Compiler<'_>,
    project: &WorkspacePath,
    compiled: Compiled,
) -> Result<Accepted, CompileFailure> {
    let attempt = compiler.attempt;
    if !compiled.against_claim.is_empty() {
        return Err(CompileFailure::Failed(warnings::list(
            &compiled.against_claim,
        )));
    }
    if !compiled.is_partial {
        store(attempt, project, &Overlay::new(), &compiled.warnings);
    }

    let is_error = |warning: &CompilerWarning| {
        // The option concerns only Elixir's compiler, and not the warnings about Erlang files or the configuration.
        let is_of_elixir = warning.file.ends_with(".ex") || warning.file.ends_with("eex");
        let mut strict_projects = compiled.strict_projects.iter();

        is_of_elixir
            && strict_projects.any(|directory| Path::new(&warning.file).starts_with(directory))
    };
    let errors = Vec::from_iter(
        compiled
            .warnings
            .iter()
            .filter(|warning| is_error(warning))
            .cloned(),
    );
    if !errors.is_empty() && attempt.purpose().counts_every_failure() {
        let list = warnings::list(&errors);
        return Err(CompileFailure::Failed(format!(
            "the project treats warnings as errors:\n{list}"
        )));
    }

    // Other warnings do not fail `mix test`.
    if attempt.purpose() == VerdictPurpose::Tests {
        return Ok(Accepted::default());
    }

    let is_changed = |warning: &CompilerWarning| {
        attempt
            .changes
            .iter()
            .any(|change| change.path == warning.file)
    };
    let mut all = compiled.warnings.iter();
    let must_compare =
        !errors.is_empty() || all.any(|warning| warning.may_break() || is_changed(warning));

    let new = not_in_base(compiler, project, &compiled.warnings, must_compare);
    let (breaking, harmless): (Vec<_>, Vec<_>) = new.into_iter().partition(CompilerWarning::breaks);
    if !breaking.is_empty() {
        return Err(CompileFailure::Failed(fails_at_run_time(&breaking)));
    }
    if harmless.iter().any(is_error) {
        let why = "the project treats warnings as errors, and the change adds:";
        return Err(CompileFailure::Failed(format!(
            "{why}\n{}",
            warnings::list(&harmless)
        )));
    }

    Ok(accept(&compiled.doubts, &harmless, &errors))
}

/// Describes what a project that has passed still has: doubts, new harmless warnings, and old warnings that are errors.
fn accept(
    doubts: &[CompilerWarning],
    harmless: &[CompilerWarning],
    errors: &[CompilerWarning],
) -> Accepted {
    let mut accepted = Accepted::default();

    if !doubts.is_empty() {
        accepted
            .remarks
            .push(format!("check manually:\n{}", warnings::list(doubts)));
    }
    if !harmless.is_empty() {
        let heading = counted(harmless.len(), "new warning");
        accepted
            .remarks
            .push(format!("{heading}:\n{}", warnings::list(harmless)));
    }
    accepted.old_failures.extend(errors.iter().map(|warning| {
        format!(
            "{}:{}: a warning that the project treats as an error",
            warning.file, warning.line
        )
    }));
    accepted
}

/// Lists warnings about code that will fail when it runs.
pub(super) fn fails_at_run_time(breaking: &[CompilerWarning]) -> String {
    format!(
        "the change leaves code that will fail at run time:\n{}",
        warnings::list(breaking)
    )
}

/// Returns the warnings that the base does not have.
///
/// Compiling the base costs time. So unless `must_compare` is set, only stored warnings of the base are compared.
fn not_in_base(
    compiler: &Compiler<'_>,
    project: &WorkspacePath,
    present: &[CompilerWarning],
    must_compare: bool,
) -> Vec<CompilerWarning> {
    let base = &compiler.attempt.request.base;
    let of_tree = |tree: &Overlay| match tree.is_empty() {
        true => Some(present.to_vec()),
        false => warnings_of(compiler, project, tree, must_compare),
    };

    // A warning is old if every tree without the work has it, and one side of a merge has it.
    let mut earlier = Vec::from_iter(base.without_work.iter().filter_map(of_tree));
    let of_sides = Vec::from_iter(base.sides.iter().filter_map(of_tree));
    if !of_sides.is_empty() {
        earlier.push(of_sides.concat());
    }

    if earlier.is_empty() {
        let candidates = if must_compare { present } else { &[] };
        return about_the_change(candidates, &compiler.attempt.changes);
    }

    let new = Vec::from_iter(earlier.iter().flat_map(|before| new_since(before, present)));
    present
        .iter()
        .filter(|warning| new.contains(warning))
        .cloned()
        .collect()
}

/// Returns the warnings of an earlier tree, or `None` if they are not stored and the tree is not compiled.
fn warnings_of(
    compiler: &Compiler<'_>,
    project: &WorkspacePath,
    tree: &Overlay,
    may_compile: bool,
) -> Option<Vec<CompilerWarning>> {
    let attempt = compiler.attempt;

    if let Ok(lines) = fs::read_to_string(directory(attempt).join(attempt.key_of(project, tree))) {
        return Some(warnings::read(&lines, attempt.runner.root().location()));
    }
    if !may_compile {
        return None;
    }

    let copy = attempt.runner.copy(CopyKind::Earlier, tree).ok()?;
    let compiled = compiler.compile_in(&*copy, project, Extent::Whole).ok()?;
    store(attempt, project, tree, &compiled.warnings);
    Some(compiled.warnings)
}

fn store(
    attempt: &Attempt<'_>,
    project: &WorkspacePath,
    tree: &Overlay,
    found: &[CompilerWarning],
) {
    // If a file was saved meanwhile, these may be the warnings of another tree.
    if !attempt.is_tree_steady() {
        return;
    }

    let directory = directory(attempt);
    let mut files = Vec::from_iter(
        names(&directory)
            .into_iter()
            .map(|name| directory.join(name)),
    );
    files.sort_by_cached_key(|file| file.metadata().and_then(|status| status.modified()).ok());
    for oldest in files.iter().rev().skip(TREES_MAX) {
        fs::remove_file(oldest).ok();
    }

    save(
        &directory.join(attempt.key_of(project, tree)),
        warnings::write(found).as_bytes(),
    );
}

fn directory(attempt: &Attempt<'_>) -> PathBuf {
    attempt.runner.settings().state_dir.join(DIRECTORY)
}

/// Returns the warnings in a changed file or about a changed module. No more can be said without a comparison.
fn about_the_change(found: &[CompilerWarning], changes: &[FileChange]) -> Vec<CompilerWarning> {
    let texts = changes
        .iter()
        .flat_map(|change| [&change.before, &change.after]);
    let modules = Vec::from_iter(texts.flatten().flat_map(|text| module_names(text)));

    let is_about_change = |warning: &&CompilerWarning| {
        changes.iter().any(|change| change.path == warning.file)
            || modules
                .iter()
                .any(|module| mentions(&warning.message, module))
    };
    found.iter().filter(is_about_change).cloned().collect()
}
