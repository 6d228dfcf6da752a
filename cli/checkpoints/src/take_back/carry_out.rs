//! Makes the changes of a plan. A path that was saved since the plan was made stays.

use super::plan::{Left, Plan, Planned, Reason};
use crate::authors::Authors;
use crate::draft::Draft;
use crate::error::{AtPath as _, Error};
use crate::history::{Checkpoint, Checkpoints, PLANNED};
use crate::object_store::{ObjectId, replace};
use crate::restore::restore;
use crate::tree::{PathChange, TreeEntry};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// What came of a plan.
#[derive(Debug, Default)]
pub struct Restored {
    /// It as a step, to take it back; `None` when nothing differed.
    pub checkpoint: Option<Checkpoint>,
    /// Planned, and left as they are after all.
    pub left: Vec<Left>,
}

impl Checkpoints<'_> {
    /// Changes the working tree as planned. What it is now becomes a checkpoint first.
    ///
    /// `call_id` is that of an undo's call, which has put the texts back already; else it is empty.
    pub fn carry_out(
        &mut self,
        plan: &Plan,
        label: &str,
        call_id: &str,
    ) -> Result<Restored, Error> {
        if plan.changes.is_empty() {
            return Ok(Restored::default());
        }
        let paths = BTreeSet::from_iter(plan.changes.iter().map(|it| it.change.path.clone()));
        let before = self.present_with(None, &paths)?;
        let mut present = Draft::of(&self.objects, before)?;
        let (mut due, mut saved) = (Vec::new(), BTreeSet::new());
        for planned in &plan.changes {
            let change = &planned.change;
            let now = present.get(&self.objects, &change.path)?;
            let content = |it: &Option<TreeEntry>| it.as_ref().and_then(TreeEntry::content);
            let is_directory =
                |it: &Option<TreeEntry>| it.as_ref().and_then(TreeEntry::entries).is_some();
            let lacks_only_mode = content(&now).is_some()
                && content(&now) == content(&change.after)
                || is_directory(&now) && is_directory(&change.after);
            if now == change.before || now == change.after || lacks_only_mode {
                let change = PathChange {
                    before: now,
                    ..change.clone()
                };
                due.push(Planned { change, ..*planned });
            } else {
                saved.insert(change.path.clone());
            }
        }
        let (target, blocked) = self.drafted(before, &due)?;
        let target = target.store(&mut self.objects)?;
        self.objects.commit()?;
        // damage on the way there or back shows before anything changes
        for change in self.changes(before, target)? {
            for content in change
                .before
                .iter()
                .chain(&change.after)
                .filter_map(TreeEntry::content)
            {
                self.content(content)?;
            }
        }
        let mut authors = Authors::default();
        for planned in &due {
            authors.insert(&planned.change.path, planned.takes_from);
        }
        let begun = self.write(Checkpoint {
            reverts: plan.reverts.clone(),
            ..self.next(label, call_id, before)?
        })?;
        let kept = restore(&self.objects, &self.config.root, Some(before), target)?;
        let left = saved.into_iter().chain(blocked).chain(kept);
        let left = left.map(|path| Left {
            path,
            reason: Reason::ChangedSince,
        });
        Ok(Restored {
            checkpoint: self.conclude(begun.number, [before, target], authors)?,
            left: left.collect(),
        })
    }

    /// The tree with these changes, and the paths at which something is in their way.
    pub(crate) fn drafted(
        &self,
        tree: ObjectId,
        changes: &[Planned],
    ) -> Result<(Draft, BTreeSet<PathBuf>), Error> {
        let mut draft = Draft::of(&self.objects, tree)?;
        let mut blocked = BTreeSet::new();
        // a directory is emptied before it goes, and made before it is filled
        let (going, coming): (Vec<_>, Vec<_>) =
            changes.iter().map(|it| &it.change).partition(|it| {
                let is_directory =
                    |it: &Option<TreeEntry>| it.as_ref().and_then(TreeEntry::entries).is_some();
                it.after.is_none() || is_directory(&it.before) && !is_directory(&it.after)
            });
        let filled = BTreeSet::from_iter(coming.iter().flat_map(|it| it.path.ancestors().skip(1)));
        for change in going.into_iter().rev().chain(coming) {
            let is_needed = change.after.is_none() && filled.contains(&*change.path);
            if is_needed || !draft.set(&self.objects, &change.path, change.after.clone())? {
                blocked.insert(change.path.clone());
            }
        }
        Ok((draft, blocked))
    }

    /// Keeps the contents of the latest plan from being pruned while somebody is asked.
    pub(super) fn spare(&mut self, plan: Plan) -> Result<Plan, Error> {
        self.objects.commit()?;
        let sides = plan
            .changes
            .iter()
            .flat_map(|it| it.change.before.iter().chain(&it.change.after));
        let contents = Vec::from_iter(sides.filter_map(TreeEntry::content));
        let path = self.config.store.join(PLANNED);
        replace(&path, &serde_json::to_vec(&contents).at(&path)?).map(|()| plan)
    }
}
