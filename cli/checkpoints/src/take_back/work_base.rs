//! The base of a session's work: the working tree with the very steps taken back that an undo takes back.

use super::decide::{PathVersion, Texts as _, reverse, runs};
use super::lines::without_edits;
use super::steps::{AttributedStep, StepSource, alone};
use super::{Situation, TakeBackScope};
use crate::authors::Author;
use crate::base_tree::{BaseTree, Blob, Overlay};
use crate::draft::Draft;
use crate::error::Error;
use crate::history::Checkpoints;
use crate::object_store::ObjectId;
use crate::session_work::SessionWork;
use crate::tree::{PathChange, TreeEntry};
use aiex_contract::TurnNumber;
use aiex_project_files::Head;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;

/// Earlier merges count as part of the base.
const MERGES_MAX: usize = 8;

/// A checkpoint of a session.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WorkStep {
    pub number: u64,
    pub call_id: String,
    /// Whether changes of unknown author are the session's, as those of a command are.
    pub scope: TakeBackScope,
}

/// Changes that lead to a tree.
#[derive(Debug, Clone)]
struct Layer {
    changes: Vec<PathChange>,
    tree: ObjectId,
    /// Of a merge: the changes that lead there from its other side.
    from_other_side: Option<Vec<PathChange>>,
}

impl Checkpoints<'_> {
    /// A step that still runs, or whose program died, has all that changed until the next checkpoint.
    pub fn base_of_steps(&mut self, steps: &[WorkStep]) -> Result<BaseTree, Error> {
        let found = Vec::from_iter(steps.iter().filter_map(|step| {
            let checkpoint = self.read(step.number).ok()?;
            (checkpoint.call_id == step.call_id).then_some((checkpoint, step.scope))
        }));
        let open = found
            .iter()
            .filter(|(checkpoint, _)| checkpoint.after.is_none());
        let following = Vec::from_iter(
            open.filter_map(|(checkpoint, _)| self.read(checkpoint.number + 1).ok()),
        );
        let (sources, scopes): (Vec<_>, Vec<_>) = found
            .iter()
            .map(|(checkpoint, scope)| (StepSource::of(checkpoint), *scope))
            .unzip();
        // an edit that still runs may have named an ignored file
        let running = found
            .last()
            .filter(|(checkpoint, _)| checkpoint.after.is_none());
        let situation = self.situation(
            &sources,
            &following,
            running.map(|(checkpoint, _)| checkpoint.before),
        )?;
        Ok(BaseTree {
            is_whole: found.len() == steps.len(),
            ..self.base_in(&situation, &scopes)?
        })
    }

    /// Of one turn, or of all. Calls that ran elsewhere are known by their texts.
    pub fn base_of_turns(
        &mut self,
        work: &SessionWork,
        only: Option<TurnNumber>,
    ) -> Result<BaseTree, Error> {
        let all = self.list()?;
        let turns = work
            .turns
            .iter()
            .filter(|(number, _)| only.is_none_or(|only| only == **number));
        let calls = Vec::from_iter(turns.flat_map(|(_, turn)| &turn.calls));
        let situation =
            self.situation(&StepSource::of_calls(&calls, &all, |_| false), &all, None)?;
        self.base_in(
            &situation,
            &vec![TakeBackScope::AlsoUnknown; situation.steps.len()],
        )
    }

    /// Where all that differs from a stored tree is the work.
    pub fn base_at(&mut self, tree: ObjectId) -> Result<BaseTree, Error> {
        let present = self.present(Some(tree))?;
        let layer = Layer {
            changes: self.files_changed(tree, present)?,
            tree: present,
            from_other_side: None,
        };
        Ok(BaseTree::whole(self.without_layers([&layer], present)?))
    }

    fn base_in(
        &mut self,
        situation: &Situation,
        scopes: &[TakeBackScope],
    ) -> Result<BaseTree, Error> {
        let (layers, since_move) = self.layers(&situation.steps, scopes)?;
        let is_work = |layer: &&Layer| layer.from_other_side.is_none();
        let mut base =
            BaseTree::whole(self.without_layers(layers.iter().filter(is_work), situation.present)?);
        // a repair that stayed on another branch must not excuse a new failure on this one
        if layers[..since_move].iter().any(|layer| is_work(&layer)) {
            let recent = self.without_layers(&layers[since_move..], situation.present)?;
            if !recent.is_empty() && recent != base.without_work[0] {
                base.without_work.push(recent);
            }
        }
        if layers.iter().all(|layer| is_work(&layer)) {
            return Ok(base);
        }
        let ours = self.without_layers(&layers, situation.present)?;
        // else the merges were aborted, or left behind
        if ours != base.without_work[0] {
            base.sides.push(ours);
            for (at, merge) in layers.iter().enumerate() {
                let Some(changes) = merge.from_other_side.clone() else {
                    continue;
                };
                let theirs = Layer {
                    changes,
                    tree: merge.tree,
                    from_other_side: None,
                };
                let path = layers[..at]
                    .iter()
                    .filter(is_work)
                    .chain([&theirs])
                    .chain(&layers[at + 1..]);
                base.sides
                    .push(self.without_layers(path, situation.present)?);
            }
        }
        Ok(base)
    }

    /// The work and the merges in their order, and how many of them came before Git's last move.
    fn layers(
        &self,
        steps: &[AttributedStep],
        scopes: &[TakeBackScope],
    ) -> Result<(Vec<Layer>, usize), Error> {
        let mut layers = Vec::new();
        let mut since_move = 0;
        let mut merges_left = steps
            .iter()
            .flat_map(|step| &step.moves)
            .filter(|(_, moved)| moved.other_side.is_some())
            .count();
        let branch_now = Head::of(&self.config.root).and_then(|head| head.branch);
        for (at, (step, scope)) in steps.iter().zip(scopes).enumerate() {
            let work = |part: &[(PathChange, Author)], tree| {
                let taken = part
                    .iter()
                    .filter(|(change, author)| scope.takes(*author) && !change.is_of_directory());
                let changes = Vec::from_iter(taken.map(|(change, _)| change.clone()));
                (!changes.is_empty()).then_some(Layer {
                    changes,
                    tree,
                    from_other_side: None,
                })
            };
            let mut start = 0;
            for (end, moved) in &step.moves {
                layers.extend(work(&step.changes[start..*end], moved.before));
                if let Some(side) = moved.other_side {
                    merges_left -= 1;
                    if merges_left < MERGES_MAX {
                        layers.push(Layer {
                            changes: self.files_changed(moved.before, moved.after)?,
                            tree: moved.after,
                            from_other_side: Some(self.files_changed(side, moved.after)?),
                        });
                    }
                }
                start = *end;
                since_move = layers.len();
            }
            layers.extend(work(&step.changes[start..], step.tree));
            let next_branch = steps.get(at + 1).map_or(&branch_now, |next| &next.branch);
            if step.moves.is_empty() && step.branch != *next_branch {
                since_move = layers.len();
            }
        }
        Ok((layers, since_move))
    }

    fn files_changed(&self, before: ObjectId, after: ObjectId) -> Result<Vec<PathChange>, Error> {
        let changes = self.changes(before, after)?.into_iter();
        Ok(changes
            .filter(|change| !change.is_of_directory())
            .map(alone)
            .collect())
    }

    fn without_layers<'l>(
        &mut self,
        layers: impl IntoIterator<Item = &'l Layer>,
        present: ObjectId,
    ) -> Result<Overlay, Error> {
        let mut tree = Draft::of(&self.objects, present)?;
        let mut histories: BTreeMap<PathBuf, Vec<[&PathVersion; 2]>> = BTreeMap::new();
        let mut last_seen = BTreeMap::new();
        for layer in layers {
            for change in &layer.changes {
                histories
                    .entry(change.path.clone())
                    .or_default()
                    .push([&change.before, &change.after]);
                last_seen.insert(&change.path, change.after.is_some().then_some(layer.tree));
            }
        }
        // others may have renamed a file since
        let mut renames = HashMap::new();
        for (path, seen) in last_seen {
            let (Some(seen), None) = (seen, tree.get(&self.objects, path)?) else {
                continue;
            };
            let renamed = renames
                .entry(seen)
                .or_insert_with(|| self.moves(seen, present).unwrap_or_default());
            if let Some(new) = renamed.get(path) {
                let earlier = histories.remove(path).unwrap_or_default();
                histories
                    .entry(new.clone())
                    .or_default()
                    .splice(..0, earlier);
            }
        }
        let mut overlay = Overlay::new();
        for (path, history) in histories {
            let now = tree.get(&self.objects, &path)?;
            let mut version = now.clone();
            for [before, after] in runs(&history).into_iter().rev() {
                version = self.without_change(before, after, version)?;
            }
            if version != now {
                overlay.insert(
                    crate::authors::key(&path),
                    Blob::read(&self.objects, version.as_ref())?,
                );
            }
        }
        Ok(overlay)
    }

    fn without_change(
        &mut self,
        before: &PathVersion,
        after: &PathVersion,
        now: PathVersion,
    ) -> Result<PathVersion, Error> {
        if let Some(earlier) = reverse(before, after, &now, &mut self.objects)? {
            return Ok(earlier);
        }
        let [old, new, present] = [before, after, &now].map(|version| {
            let content = version.as_ref().and_then(TreeEntry::content);
            content.map_or(Ok(None), |id| self.objects.text(id))
        });
        let (Some(TreeEntry::File { mode, .. }), Some(present)) = (&now, present?) else {
            return Ok(now);
        };
        Ok(match without_edits(&[[old?, new?]], Some(present)) {
            Some(text) => Some(TreeEntry::File {
                mode: *mode,
                content: self.objects.keep(&text)?,
            }),
            None => before.clone(),
        })
    }
}
