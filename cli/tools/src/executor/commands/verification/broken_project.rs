//! A project that does not compile: whether the change is to blame, and what can be judged all the same.

use aiex_checkpoints::Overlay;
use aiex_project::WorkspacePath;
use aiex_verify::{
    VerdictPurpose, is_same_failure,
    obstacles::Blocked,
    telling_line,
    warnings::{self, CompilerWarning, new_since},
};

use super::{
    super::project_copy::Copy,
    compile::{Extent, Stopped},
    new_warnings::leaves,
    verifier::Verifier,
};
use crate::access_log::AccessLog;

/// What the reason begins with for which the compile step is skipped.
pub(super) const AS_BEFORE: &str = "the project did not compile before, either";

/// What the files that do compile say.
enum PartialBuild {
    /// The change brought this.
    Worse(String),
    /// With the first error, which is an old one.
    AsBefore(Option<CompilerWarning>),
    /// None of them compiles by itself.
    Unknown,
}

impl Verifier<'_> {
    /// Turns a failure that was there before the change into a reason to skip the step, after a look at the files that
    /// do compile.
    pub(super) fn unless_as_before(
        &self,
        project: &WorkspacePath,
        stopped: Stopped,

        trail: &mut AccessLog,
    ) -> Stopped {
        let (text, otherwise) = match stopped {
            // a change that is to stay unchecked, and claims to keep the meaning, is looked at as far as possible
            Stopped::Blocked(blocked)
                if self.tools.config.policy.allow_unchecked && !self.requested.claim.is_empty() =>
            {
                let copy = self
                    .compared_trees()
                    .first()
                    .and_then(|tree| self.tools.copy_before(tree).ok());
                return match copy.map(|copy| self.judge_part(project, &copy, trail)) {
                    Some(PartialBuild::Worse(text)) => Stopped::Failed(text),
                    _ => Stopped::Blocked(blocked),
                };
            }
            Stopped::Blocked(_) | Stopped::AsBefore(_) => return stopped,
            Stopped::Doubtful(text, otherwise) => (text, Some(otherwise)),
            Stopped::Failed(text) => (text, None),
        };
        // who edits by hand or by a model mends the file next; only a plan must not fall with old errors
        if self.changes.iter().any(|it| text.contains(&it.path))
            && self.purpose() != VerdictPurpose::Refactoring
            && otherwise.is_none()
        {
            return Stopped::Failed(text);
        }
        if self.requested.base.paths().next().is_none() {
            return otherwise.map_or(Stopped::Failed(text), Stopped::Blocked);
        }
        let mut found = Stopped::Failed(text.clone());
        for tree in self.compared_trees() {
            if matches!(found, Stopped::Failed(_)) {
                found = self.compare_failure(project, tree, text.clone(), otherwise.clone(), trail);
            }
        }
        found
    }

    fn compare_failure(
        &self,
        project: &WorkspacePath,
        tree: &Overlay,
        text: String,
        otherwise: Option<Blocked>,
        trail: &mut AccessLog,
    ) -> Stopped {
        let Ok(copy) = self.tools.copy_before(tree) else {
            return Stopped::Failed(text);
        };
        let before = self.compile(project, Extent::Whole, Some(&copy), trail);
        let before = match (before, otherwise) {
            (Err(Stopped::Failed(before)), None) => before,
            (Err(Stopped::Doubtful(before, _)), Some(otherwise))
                if is_same_failure(&before, &text) =>
            {
                return Stopped::Blocked(otherwise);
            }
            _ => return Stopped::Failed(text),
        };
        match self.judge_part(project, &copy, trail) {
            PartialBuild::Worse(text) => Stopped::Failed(text),
            PartialBuild::AsBefore(Some(error)) => {
                as_before(&format!("{}:{}", error.file, error.line))
            }
            // not the fault of any Elixir file: the same words are all there is to go by
            PartialBuild::AsBefore(None) | PartialBuild::Unknown => match telling_line(&text) {
                told if told == telling_line(&before) => {
                    as_before(told.as_deref().unwrap_or("no reason given"))
                }
                _ => Stopped::Failed(text),
            },
        }
    }

    fn judge_part(
        &self,
        project: &WorkspacePath,
        copy: &Copy,

        trail: &mut AccessLog,
    ) -> PartialBuild {
        let Ok(now) = self.compile(project, Extent::WhatDoes, None, trail) else {
            return PartialBuild::Unknown;
        };
        if !now.against.is_empty() {
            return PartialBuild::Worse(warnings::list(&now.against));
        }
        let Ok(before) = self.compile(project, Extent::WhatDoes, Some(copy), trail) else {
            return PartialBuild::Unknown;
        };
        let errors = new_since(&before.errors, &now.errors);
        if !errors.is_empty() {
            return PartialBuild::Worse(warnings::list(&errors));
        }
        let mut breaking = new_since(&before.warnings, &now.warnings);
        breaking.retain(CompilerWarning::breaks);
        if !breaking.is_empty() {
            return PartialBuild::Worse(leaves(&warnings::list(&breaking)));
        }
        PartialBuild::AsBefore(now.errors.into_iter().next())
    }
}

fn as_before(reason: &str) -> Stopped {
    Stopped::AsBefore(format!("{AS_BEFORE} ({reason})"))
}
