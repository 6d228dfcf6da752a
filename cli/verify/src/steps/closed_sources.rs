//! Corrects a verdict for the sources that the policy closes, and that are therefore empty in the sandbox.
//!
//! These sources are read here without running anything. The verdict names their paths, and shows none of their text.

use std::{collections::BTreeMap, sync::Arc};

use aiex_contract::{ClosedFiles, Obstacle, StepStatus, Verdict, VerdictStep};
use aiex_project::{Root, WalkFilter, WorkspacePath, walk};

use super::compile::AS_BEFORE;
use crate::{
    attempt::Attempt, is_compiled, mentions, module_names, skip_rest, step, stop_at, unchecked_step,
};

/// A verdict lists at most this many uses of removed code.
const USES_MAX: usize = 10;
/// What the compiler and the running code say about a module that is not there.
const ABSENT: [&str; 3] = ["is not available", "is not loaded", "is undefined"];
const REMEDY: &str = "run mix test yourself; the rules are in: aiex show policy";

pub(crate) fn correct(attempt: &Attempt<'_>, verdict: &mut Verdict) {
    let rules = &attempt.runner.file_rules().restrictions.unreadable;
    let steps = &mut verdict.steps;
    let compile = steps.iter().position(|step| step.name == "compile");
    let Some(compile) = compile.filter(|_| !rules.is_empty()) else {
        return;
    };

    let unrestricted = attempt.runner.workspace().under(&Arc::default());
    let root = unrestricted.project();
    let found = walk(root, &WorkspacePath::root(), WalkFilter::Sources).unwrap_or_default();
    let mut sources = Vec::from_iter(found.files.iter().map(WorkspacePath::as_str));
    sources.retain(|path| is_compiled(path));

    let closed = ClosedFiles::among(sources.iter().copied(), rules);
    let Some(remark) = closed.remark() else {
        return;
    };
    let mut closed_paths = sources.clone();
    closed_paths.retain(|path| closed.explanation(path).is_some());

    let uses = uses_of_removed_code(attempt, &closed, &closed_paths, &|| {
        read_all(root, &sources)
    });
    if !uses.is_empty() {
        let detail = format!(
            "the change leaves code that will fail at run time:\n{}",
            uses.join("\n")
        );
        let duration_ms = steps[compile].duration_ms;

        steps.truncate(compile);
        steps.push(step("compile", StepStatus::Failed, detail, duration_ms));
        return skip_rest(
            steps,
            "a file restricted by the policy uses code that the change removes",
        );
    }

    let closed_texts = read_all(root, &closed_paths).into_values();
    let modules = Vec::from_iter(closed_texts.flat_map(|text| module_names(&text)));
    match steps.iter().position(|step| may_lack(step, &modules)) {
        Some(position) => mark_unchecked(steps, position, &remark),
        None => {
            let detail = &mut steps[compile].detail;
            *detail = format!("{detail}\n{remark}").trim_start().to_owned();
        }
    }
}

/// Marks the step at `position` and all later steps as not checked. That step keeps its detail.
fn mark_unchecked(steps: &mut Vec<VerdictStep>, position: usize, remark: &str) {
    let obstacle = Obstacle {
        cause: format!("the check needs files restricted by the policy. {remark}"),
        remedy: REMEDY.to_owned(),
    };

    let VerdictStep { name, detail, .. } = steps.remove(position);
    steps.truncate(position);
    steps.push(VerdictStep {
        detail,
        ..unchecked_step(&name, obstacle.clone())
    });
    stop_at(steps, obstacle);
}

/// Returns one line for each use. `read_project` is only called if the change removes something.
fn uses_of_removed_code(
    attempt: &Attempt<'_>,
    closed: &ClosedFiles,
    closed_paths: &[&str],
    read_project: &dyn Fn() -> BTreeMap<String, String>,
) -> Vec<String> {
    let Some(syntax) = &attempt.runner.settings().syntax else {
        return Vec::new();
    };

    let uses = syntax.left_behind(&attempt.changes, closed_paths, read_project);
    let lines = uses.into_iter().take(USES_MAX).map(|(path, name)| {
        let why = closed.explanation(&path).unwrap_or_default();
        format!("{path} uses {name}, which is gone; changing that file is {why}")
    });
    lines.collect()
}

/// Returns true for a step that might have gone differently with the modules of the closed files.
fn may_lack(step: &VerdictStep, modules: &[String]) -> bool {
    let names_absent_module = |line: &str| {
        ABSENT.iter().any(|words| line.contains(words))
            && modules.iter().any(|module| mentions(line, module))
    };

    match step.status {
        StepStatus::Failed => step.detail.lines().any(names_absent_module),
        // The project may have been broken before, or it may only be broken without the closed files.
        StepStatus::Skipped => !modules.is_empty() && step.detail.starts_with(AS_BEFORE),
        StepStatus::Passed => false,
    }
}

fn read_all(root: &Root, paths: &[&str]) -> BTreeMap<String, String> {
    let read = |path: &&str| {
        let file = root.read_text(&WorkspacePath::parse(path).ok()?).ok()?;
        Some(((*path).to_owned(), file.content))
    };
    paths.iter().filter_map(read).collect()
}
