//! Finds the files that a call's rules name: before a program runs, to mask them, and afterwards, to tell what came or went.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use aiex_contract::Restrictions;
use aiex_project::FileRules;
use aiex_sandbox::{Masks, SandboxError, Tier};

use super::Executor;
use crate::{
    FileAccess, ToolOutcome,
    access_log::AccessLog,
    error::{Error, Result},
};

/// Forbidden files that are named at a time.
const BREACHES_MAX: usize = 100;

/// It holds no executor, so a background command can keep it after its call.
pub(super) struct ForbiddenFiles {
    rules: Arc<FileRules>,
    tier: Tier,
    can_move_mounts: bool,
    /// Directories of aiex itself in the project.
    own: Vec<PathBuf>,
}

/// What masks could not prevent, as it is told and recorded.
#[derive(Default)]
pub(super) struct Breaches {
    pub(super) remarks: Vec<String>,
    pub(super) accesses: Vec<FileAccess>,
}

impl ForbiddenFiles {
    pub(super) fn of(tools: &Executor) -> Self {
        let sandbox = tools.sandbox();
        Self {
            rules: Arc::clone(&tools.rules),
            tier: sandbox.tier(),
            can_move_mounts: sandbox.can_move_mounts(),
            own: tools.workspace.project().hidden().collect(),
        }
    }

    /// `tree` is the project, or a copy of it.
    pub(super) fn masks(&self, tree: &Path) -> Result<Masks> {
        if self.tier == Tier::Pod {
            return self.masks_in_pod(tree);
        }
        // a verdict under the policy needs its closed sources to look empty
        if self.rules.are_binding && !self.can_move_mounts {
            return Err(SandboxError::Unenforceable {
                reason: format!(
                    "rules about files need bubblewrap, and the sandbox is `{}`",
                    self.tier.name()
                ),
            }
            .into());
        }
        Ok(Masks::find(
            tree,
            self.own.clone(),
            &self.rules.restrictions,
        )?)
    }

    /// An error for each that came or went since `before`. `counts` gets its path from the project's top.
    pub(super) fn changed_since(
        &self,
        before: &Masks,
        counts: impl Fn(&Path) -> bool,
    ) -> Vec<Error> {
        let project = &self.rules.project;
        let after = match self.masks(project) {
            Ok(after) => after,
            Err(error) => return vec![error],
        };
        let places = before.differences(&after);
        places
            .into_iter()
            .filter(|place| place.strip_prefix(project).is_ok_and(&counts))
            .filter_map(|place| self.refusal(place))
            .collect()
    }

    /// `secrets/*` does not name the directory, but all that is in it.
    fn refusal(&self, place: &Path) -> Option<Error> {
        let itself = self.rules.check_write(place);
        itself
            .and_then(|()| self.rules.check_write(&place.join("*")))
            .err()
            .map(Error::from)
    }

    /// Unreadable files never reach a worker, which itself puts unwritable ones back.
    fn masks_in_pod(&self, tree: &Path) -> Result<Masks> {
        let unreadable = Restrictions {
            unreadable: self.rules.restrictions.unreadable.clone(),
            ..Restrictions::default()
        };
        let (none, found) = (
            Masks::default(),
            Masks::find(tree, Vec::new(), &unreadable)?,
        );
        let has_content = |place: &&Path| {
            place.is_file()
                || ignore::WalkBuilder::new(place)
                    .standard_filters(false)
                    .build()
                    .flatten()
                    .any(|it| it.path().is_file())
        };
        match none.differences(&found).into_iter().find(has_content) {
            None => Ok(Masks::default()),
            Some(place) => Err(SandboxError::Unenforceable {
                reason: format!(
                    "the policy forbids reading {}, but the worker's pod cannot hide it; run aiex take session, then aiex send session",
                    place.display()
                ),
            }.into()),
        }
    }
}

impl Breaches {
    /// `program` says what ran, such as "the command".
    pub(super) fn of(changed: &[Error], program: &str) -> Self {
        let (mut remarks, mut trail) = (Vec::new(), AccessLog::default());
        for breach in changed.iter().take(BREACHES_MAX) {
            trail.refused("write", ".", breach);
            remarks.push(format!(
                "changed while {program} ran, and not undone: {breach}"
            ));
        }
        if changed.len() > BREACHES_MAX {
            let more = changed.len() - BREACHES_MAX;
            remarks.push(format!("{more} more forbidden paths changed"));
        }
        Self {
            remarks,
            accesses: trail.into_records(),
        }
    }

    /// Leaves the outcome's status, as its call may not be the one that wrote them.
    pub(super) fn add_to(self, outcome: &mut ToolOutcome) {
        super::OutcomeBuilder::add_remarks(outcome, &self.remarks);
        outcome.accesses.extend(self.accesses);
    }
}
