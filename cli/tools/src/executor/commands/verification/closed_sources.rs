//! Sources that the policy closes are empty in the sandbox. They are read here instead, without running anything, and the
//! verdict tells their paths and nothing of their texts.

use std::{collections::BTreeMap, sync::Arc};

use aiex_contract::{ClosedFiles, StepStatus};
use aiex_project::{Root, WalkFilter, WorkspacePath, walk};
use aiex_verify::{is_compiled, mentions, module_names, skip_rest, step, stop_at};

use super::{broken_project::AS_BEFORE, verifier::Verifier};
use crate::{FileChange, Obstacle, Verdict, VerdictStep};

/// Uses of removed code that a verdict lists.
const USES_MAX: usize = 10;
/// What the compiler and the runtime say of a module that is not there.
const ABSENT: [&str; 3] = ["is not available", "is not loaded", "is undefined"];
const REMEDY: &str = "run mix test yourself; the rules are in: aiex show policy";

impl Verifier<'_> {
    /// Corrects a verdict that was given without the closed sources.
    pub(super) fn with_closed_sources(&self, changes: &[FileChange], verdict: &mut Verdict) {
        let rules = &self.tools.rules.restrictions.unreadable;
        let compile = verdict.steps.iter().position(|it| it.name == "compile");
        let Some(compile) = compile.filter(|_| !rules.is_empty()) else {
            return;
        };
        let workspace = self.tools.workspace.under(&Arc::default());
        let root = workspace.project();
        let found = walk(root, &WorkspacePath::root(), WalkFilter::Sources).unwrap_or_default();
        let mut sources = Vec::from_iter(found.files.iter().map(WorkspacePath::as_str));
        sources.retain(|path| is_compiled(path));
        let closed = ClosedFiles::among(sources.iter().copied(), rules);
        let Some(remark) = closed.remark() else {
            return;
        };
        let mut unseen = sources.clone();
        unseen.retain(|path| closed.explanation(path).is_some());
        let uses = self.uses_of_removed(changes, &closed, &unseen, &|| texts(root, &sources));
        let steps = &mut verdict.steps;
        if !uses.is_empty() {
            let told = format!("the change leaves code that will fail at run time:\n{uses}");
            let duration_ms = steps[compile].duration_ms;
            steps.truncate(compile);
            steps.push(step("compile", StepStatus::Failed, told, duration_ms));
            return skip_rest(
                steps,
                "a file restricted by the policy uses code that the change removes",
            );
        }
        let modules = texts(root, &unseen).into_values();
        let modules = Vec::from_iter(modules.flat_map(|text| module_names(&text)));
        match steps.iter().position(|step| may_lack(step, &modules)) {
            Some(at) => {
                let VerdictStep {
                    name, detail: said, ..
                } = steps.remove(at);
                steps.truncate(at);
                let cause = format!("the check needs files restricted by the policy. {remark}");
                let remedy = REMEDY.to_owned();
                let obstacle = Obstacle { cause, remedy };
                steps.push(aiex_verify::unchecked_step(&name, obstacle.clone()));
                stop_at(steps, obstacle);
                steps[at].detail = said;
            }
            None => {
                let detail = &mut steps[compile].detail;
                *detail = format!("{detail}\n{remark}").trim_start().to_owned();
            }
        }
    }

    /// A line for each.
    fn uses_of_removed(
        &self,
        changes: &[FileChange],
        closed: &ClosedFiles,
        unseen: &[&str],
        project: &dyn Fn() -> BTreeMap<String, String>,
    ) -> String {
        let Some(syntax) = &self.tools.config.syntax else {
            return String::new();
        };
        let uses = syntax.left_behind(changes, unseen, project).into_iter();
        let lines = uses.take(USES_MAX).map(|(path, name)| {
            let why = closed.explanation(&path).unwrap_or_default();
            format!("{path} uses {name}, which is gone; changing that file is {why}")
        });
        Vec::from_iter(lines).join("\n")
    }
}

/// True for a step that may have gone otherwise with the modules of the closed files.
fn may_lack(step: &VerdictStep, modules: &[String]) -> bool {
    let is_about_one = |line: &str| {
        ABSENT.iter().any(|said| line.contains(said))
            && modules.iter().any(|module| mentions(line, module))
    };
    match step.status {
        StepStatus::Failed => step.detail.lines().any(is_about_one),
        // it was broken before, or it only is without them
        StepStatus::Skipped => !modules.is_empty() && step.detail.starts_with(AS_BEFORE),
        _ => false,
    }
}

fn texts(root: &Root, paths: &[&str]) -> BTreeMap<String, String> {
    let read = |path: &str| {
        Some(
            root.read_text(&WorkspacePath::parse(path).ok()?)
                .ok()?
                .content,
        )
    };
    let texts = paths
        .iter()
        .filter_map(|it| Some(((*it).to_owned(), read(it)?)));
    texts.collect()
}
