//! Calls under the cluster's restrictions. Each gets a view of the executor of its own, so calls may run side by side.

use std::{path::PathBuf, sync::Arc};

use aiex_contract::Restrictions;
use aiex_project::FileRules;
use aiex_sandbox::{Access, Finished, Job, Masks, Mount};

use super::{
    Executor,
    forbidden_files::{Breaches, ForbiddenFiles},
};
use crate::{
    ToolCall, ToolOutcome,
    error::{Error, Result},
};

impl Executor {
    /// Does what [`Self::run`] does, under restrictions that hold for this call alone.
    pub fn execute_restricted(&self, call: &ToolCall, restrictions: &Restrictions) -> ToolOutcome {
        self.for_call(restrictions).run(call)
    }

    /// Runs a job with masks wherever it sees the project, and says what they could not prevent.
    pub(super) fn run_masked(&self, job: &Job, progress: &dyn Fn(&str)) -> Result<Finished> {
        let before = self.project_masks()?;
        let job = self.with_masks(job.clone(), before.as_ref())?;
        let mut finished = self.sandbox().run(&job, progress)?;
        self.note_breaches(before, &mut finished);
        Ok(finished)
    }

    /// The job with masks wherever it sees the project.
    pub(super) fn masked(&self, job: Job) -> Result<Job> {
        self.with_masks(job, self.project_masks()?.as_ref())
    }

    /// `None` where no rule is about files.
    pub(super) fn project_masks(&self) -> Result<Option<Masks>> {
        self.uses_masks()
            .then(|| ForbiddenFiles::of(self).masks(&self.rules.project))
            .transpose()
    }

    fn uses_masks(&self) -> bool {
        self.rules.are_binding || !self.rules.is_empty() && self.sandbox().tier().can_hide_files()
    }

    pub(super) fn with_masks(&self, mut job: Job, masks: Option<&Masks>) -> Result<Job> {
        if !job.sees_history && self.hides_history() {
            self.take_history_from(&mut job);
        }
        if let Some(masks) = masks {
            let empty = self.empty_file()?;
            job.mounts = masks.over(&job.mounts, &empty);
            // such a file cannot be opened there, where it would look empty
            for mount in job
                .mounts
                .iter_mut()
                .filter(|mount| mount.from == empty && !self.sandbox().can_move_mounts())
            {
                *mount = Mount::same(&mount.to, Access::Hidden);
            }
        }
        Ok(job)
    }

    /// Records the forbidden files that came or went since the masks were found.
    pub(super) fn note_breaches(&self, before: Option<Masks>, finished: &mut Finished) {
        let Some(before) = before else { return };
        let changed = ForbiddenFiles::of(self).changed_since(&before, |_| true);
        let breaches = Breaches::of(&changed, "the command");
        for remark in &breaches.remarks {
            finished.remark(remark);
        }
        finished.broke_rules = !changed.is_empty();
        finished.accesses.extend(breaches.accesses);
    }

    /// The mount of a copy of the project, followed by its masks.
    pub(super) fn masked_copy(&self, copy: Mount) -> Result<Vec<Mount>> {
        // the copy has empty files in the place of unreadable ones
        if !self.uses_masks() || !self.rules.are_binding && !self.sandbox().can_move_mounts() {
            return Ok(vec![copy]);
        }
        let masks = ForbiddenFiles::of(self).masks(&copy.from)?;
        Ok(masks.over(&[copy], &self.empty_file()?))
    }

    pub(super) fn empty_file(&self) -> Result<PathBuf> {
        let file = self.config.state_dir.join("sandbox/empty");
        // its time stays, or Mix would compile anew for each command
        let made = std::fs::File::options()
            .append(true)
            .create(true)
            .open(&file);
        made.map_err(|error| Error::io("preparing the sandbox", error))?;
        Ok(file)
    }

    /// Returns the executor that plans or runs one call of the session.
    pub(super) fn for_call(&self, restrictions: &Restrictions) -> Self {
        let mut executor = self.under(restrictions);

        // Deny lists and hooks restrain the model. An undo is the user's own action, and must restore every byte.
        if self.memory().is_undo {
            let policy = &mut executor.config.policy;
            policy.deny_list = Default::default();
            policy.ask_list = Default::default();
            policy.hooks.clear();
        }
        executor
    }

    pub(super) fn under(&self, restrictions: &Restrictions) -> Self {
        let rules = Arc::new(FileRules {
            project: self.config.project_root.clone(),
            restrictions: restrictions.clone(),
            are_binding: !restrictions.unreadable.is_empty() || !restrictions.unwritable.is_empty(),
            closes_history: !restrictions.unreadable.is_empty(),
            guards_history: false,
        });
        Self {
            workspace: self.workspace.under(&rules),
            rules,
            ..self.clone()
        }
    }
}
