//! A project that does not compile: whether the change is to blame, and what can be judged all the same.

use super::{
    super::{super::Executor, project_copy::Copy},
    compile::{Extent, Pass, Stopped, leaves},
};
use crate::{access_log::AccessLog, path::WorkspacePath};
use aiex_verification::{
    is_same_failure, telling_line,
    warnings::{self, CompilerWarning, new_since},
};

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

impl Executor {
    /// Turns a failure that was there before the change into a reason to skip the step, after a look at the files that
    /// do compile.
    pub(super) fn unless_as_before(
        &self,
        project: &WorkspacePath,
        stopped: Stopped,
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> Stopped {
        let (text, otherwise) = match stopped {
            // a change that is to stay unchecked, and claims to keep the meaning, is looked at as far as possible
            Stopped::Blocked(blocked)
                if self.config.policy.allow_unchecked && !pass.terms.claim.is_empty() =>
            {
                let copy = self.copy_before(pass.changes).ok();
                return match copy.map(|copy| self.judge_part(project, &copy, pass, trail)) {
                    Some(PartialBuild::Worse(text)) => Stopped::Failed(text),
                    _ => Stopped::Blocked(blocked),
                };
            }
            Stopped::Blocked(_) | Stopped::AsBefore(_) => return stopped,
            Stopped::Doubtful(text, otherwise) => (text, Some(otherwise)),
            Stopped::Failed(text) => (text, None),
        };
        // who edits by hand or by a model mends the file next; only a plan must not fall with old errors
        if pass.changes.iter().any(|it| text.contains(&it.path))
            && !pass.terms.put_back
            && otherwise.is_none()
        {
            return Stopped::Failed(text);
        }
        if pass
            .changes
            .iter()
            .all(|change| change.before == change.after)
        {
            return otherwise.map_or(Stopped::Failed(text), Stopped::Blocked);
        }
        let Ok(copy) = self.copy_before(pass.changes) else {
            return Stopped::Failed(text);
        };
        let before = self.compile(project, Extent::Whole, pass, Some(&copy), trail);
        let before = match (before, otherwise) {
            (Err(Stopped::Failed(before)), None) => before,
            (Err(Stopped::Doubtful(before, _)), Some(otherwise))
                if is_same_failure(&before, &text) =>
            {
                return Stopped::Blocked(otherwise);
            }
            _ => return Stopped::Failed(text),
        };
        match self.judge_part(project, &copy, pass, trail) {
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
        pass: &Pass<'_>,
        trail: &mut AccessLog,
    ) -> PartialBuild {
        let Ok(now) = self.compile(project, Extent::WhatDoes, pass, None, trail) else {
            return PartialBuild::Unknown;
        };
        if !now.against.is_empty() {
            return PartialBuild::Worse(warnings::list(&now.against));
        }
        let Ok(before) = self.compile(project, Extent::WhatDoes, pass, Some(copy), trail) else {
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
