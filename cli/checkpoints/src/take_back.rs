//! Undo, rewind and restore: a plan first, which says whose work goes and what stays, then that plan and no more.

mod carry_out;
pub(crate) mod decide;
mod lines;
mod merge;
mod new_names;
mod plan;
mod steps;
mod turn_choice;
mod unasked_steps;
mod work_base;
mod worker_merges;

pub use carry_out::Restored;
pub use lines::without_edits;
pub use merge::{MergeConflict, MergeSide};
pub use plan::{HeadMoved, Left, Plan, Planned, Reason, Reverts};
pub use work_base::WorkStep;
pub use worker_merges::{is_merge_reverted, merge_label};

use crate::authors::Author;
use crate::draft::Draft;
use crate::error::Error;
use crate::history::{Checkpoint, Checkpoints};
use crate::object_store::{ObjectId, Objects};
use crate::session_work::SessionWork;
use crate::tree::{PathChange, TreeEntry};
use aiex_contract::TurnNumber;
use aiex_project_files::Head;
use decide::{Decision, PathVersion, Texts, decide};
use new_names::keep_new_names;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use steps::{AttributedStep, StepSource, alone};
use worker_merges::WorkerMerges;

/// How much is taken back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum TakeBackScope {
    /// What is known to be Aiex's work, merged into the present.
    Own,
    /// Also what changed while a step ran and has no known author.
    AlsoUnknown,
    /// Every file becomes what it was before the first step.
    WholeTree,
}

impl TakeBackScope {
    fn takes(self, author: Author) -> bool {
        match self {
            Self::Own => author == Author::Aiex,
            Self::AlsoUnknown => author != Author::Others,
            Self::WholeTree => true,
        }
    }
}

/// The steps of a plan with the tree as it is.
struct Situation {
    steps: Vec<AttributedStep>,
    present: ObjectId,
}

/// The changes of one path, oldest first, each with the place of its step.
type PathHistory<'s> = Vec<(usize, &'s PathChange, Author)>;

impl Checkpoints<'_> {
    /// Plans to take back one turn.
    pub fn plan_undo(
        &mut self,
        work: &SessionWork,
        turn: TurnNumber,
        scope: TakeBackScope,
    ) -> Result<Plan, Error> {
        self.plan_turns(work, turn..=turn, scope, |_| false)
    }

    /// Plans to take back a turn and all later ones, with the undos and rewinds since.
    ///
    /// # Errors
    /// [`Error::NoTree`] for the whole tree when no checkpoint has it.
    pub fn plan_rewind(
        &mut self,
        work: &SessionWork,
        turn: TurnNumber,
        scope: TakeBackScope,
    ) -> Result<Plan, Error> {
        let calls = Vec::from_iter(work.turns.range(turn..).flat_map(|(_, it)| &it.calls));
        let ids = BTreeSet::from_iter(calls.iter().map(|call| &call.id));
        let of_session = BTreeSet::from_iter(
            work.turns
                .values()
                .flat_map(|it| &it.calls)
                .map(|call| &call.id),
        );
        let first = self
            .list()?
            .into_iter()
            .find(|it| ids.contains(&it.call_id));
        let reverts_one = |it: &Checkpoint| {
            let is_later = first.as_ref().is_some_and(|first| first.number < it.number);
            let mut reverted = it.reverts.iter().flat_map(|it| &it.call_ids);
            !ids.contains(&it.call_id)
                && reverted.any(|id| ids.contains(id) || is_later && of_session.contains(id))
        };
        self.plan_turns(work, turn..=TurnNumber::MAX, scope, reverts_one)
    }

    /// Plans to take back an undo or a rewind, given as the checkpoint that it left.
    pub fn plan_return(
        &mut self,
        rewind: &Checkpoint,
        scope: TakeBackScope,
    ) -> Result<Plan, Error> {
        let all = self.list()?;
        let sources = [StepSource::of(rewind)];
        let mut plan = if scope == TakeBackScope::WholeTree {
            self.whole_tree(&sources, &all, rewind.before)?
        } else {
            let situation = self.situation(&sources, &all, None)?;
            self.merged(&situation, |_| true)?
        };
        plan.head_moved = self.head_moved(rewind);
        plan.reverts = rewind.reverts.clone().map(|it| Reverts {
            returns: !it.returns,
            ..it
        });
        self.spare(plan)
    }

    /// Plans to make the whole tree what it was after a checkpoint's step, or before it.
    pub fn plan_restore(&mut self, checkpoint: &Checkpoint, before: bool) -> Result<Plan, Error> {
        let all = self.list()?;
        let first = checkpoint.number + u64::from(!before && checkpoint.after.is_some());
        let is_of_session = |it: &&Checkpoint| !it.call_id.is_empty() || it.reverts.is_some();
        let later = all
            .iter()
            .filter(|it| it.number >= first)
            .filter(is_of_session);
        let sources = Vec::from_iter(later.map(StepSource::of));
        let tree = if before {
            checkpoint.before
        } else {
            checkpoint.tree()
        };
        let mut plan = self.whole_tree(&sources, &all, tree)?;
        plan.head_moved = self.head_moved(checkpoint);
        self.spare(plan)
    }

    fn plan_turns(
        &mut self,
        work: &SessionWork,
        turns: RangeInclusive<TurnNumber>,
        scope: TakeBackScope,
        between: impl Fn(&Checkpoint) -> bool,
    ) -> Result<Plan, Error> {
        let mut all = self.list()?;
        for checkpoint in &mut all {
            if work.calls_with_undone_git.contains(&checkpoint.call_id) {
                self.count_moves_as_work(checkpoint)?;
            }
        }
        let calls = Vec::from_iter(work.turns.range(turns.clone()).flat_map(|it| &it.1.calls));
        let merges = WorkerMerges::of(work, turns, &all);
        let mut unmerged = calls.clone();
        unmerged.retain(|call| !merges.calls.contains(&call.id));
        let sources = StepSource::of_calls(&unmerged, &all, |other| {
            between(other)
                || merges
                    .checkpoints
                    .iter()
                    .any(|it| it.number == other.number)
        });
        let Some(first) = sources.first() else {
            return Ok(Plan::default());
        };
        let mut plan = if scope == TakeBackScope::WholeTree {
            self.whole_tree(
                &sources,
                &all,
                first.checkpoint.ok_or(Error::NoTree)?.before,
            )?
        } else {
            let mut situation = self.situation(&sources, &all, None)?;
            self.keep_resolutions(&mut situation.steps);
            self.merged(&situation, |author| scope.takes(author))?
        };
        plan.head_moved = first.checkpoint.and_then(|it| self.head_moved(it));
        let call_ids = sources
            .iter()
            .flat_map(|it| it.checkpoint)
            .map(|it| &it.call_id);
        let with_texts = calls
            .iter()
            .filter(|it| !it.texts.is_empty())
            .map(|it| &it.id);
        let call_ids = call_ids
            .chain(with_texts)
            .chain(merges.checkpoints.iter().map(|merge| &merge.label));
        let call_ids = BTreeSet::from_iter(call_ids.filter(|id| !id.is_empty()));
        plan.reverts = Some(Reverts {
            call_ids: call_ids.into_iter().cloned().collect(),
            returns: false,
        });
        self.spare(plan)
    }

    /// The present has every path that the steps changed, also one that is ignored.
    fn situation(
        &mut self,
        sources: &[StepSource<'_>],
        all: &[Checkpoint],
        also: Option<ObjectId>,
    ) -> Result<Situation, Error> {
        let mut paths = BTreeSet::from_iter(sources.iter().flat_map(|it| it.evidence.paths()));
        for checkpoint in sources.iter().flat_map(|it| it.checkpoint) {
            let changes = self.changes(checkpoint.before, checkpoint.tree())?;
            paths.extend(changes.into_iter().map(|change| change.path));
        }
        let present = self.present_with(also, &paths)?;
        let steps = sources.iter().map(|it| self.step(*it, all, present));
        Ok(Situation {
            steps: steps.collect::<Result<_, _>>()?,
            present,
        })
    }

    /// Takes the changes of some authors out of the present.
    fn merged(
        &mut self,
        situation: &Situation,
        takes: impl Fn(Author) -> bool,
    ) -> Result<Plan, Error> {
        let mut present = Draft::of(&self.objects, situation.present)?;
        let histories = situation.histories();
        let mut plan = Plan::default();
        for (path, history) in &histories {
            let now = present.get(&self.objects, path)?;
            let (taken, kept): (Vec<_>, Vec<_>) =
                history.iter().partition(|(.., author)| takes(*author));
            let versions = Vec::from_iter(taken.iter().map(|&&(_, it, _)| [&it.before, &it.after]));
            let (after, reason) = match decide(&versions, &now, &mut self.objects)? {
                Decision::Conflict(left_out @ Some(TreeEntry::LeftOut)) => {
                    (left_out, Some(Reason::NotKept))
                }
                Decision::Conflict(after) if situation.is_ignored(path) => {
                    (after, Some(Reason::IgnoredChangedSince))
                }
                Decision::Conflict(after) => (after, Some(Reason::ChangedSince)),
                Decision::Becomes(after) => {
                    let stays = kept.iter().filter(|(step, it, _)| {
                        !situation.steps[*step].is_take_back
                            && it.before != after
                            && !it.is_of_directory()
                    });
                    let reason =
                        stays
                            .map(|(.., author)| *author)
                            .min()
                            .map(|author| match author {
                                Author::Others => Reason::SavedMeanwhile,
                                Author::Unknown | Author::Aiex => Reason::AuthorUnknown,
                            });
                    (after, reason)
                }
            };
            if let Some(reason) = reason {
                plan.leave(path, reason);
            }
            if after != now {
                let takes_from = taken.iter().map(|(.., author)| *author).max();
                plan.push(path, now, after, takes_from.unwrap_or(Author::Aiex));
            }
        }
        let (_, blocked) = self.drafted(situation.present, &plan.changes)?;
        plan.drop_blocked(&blocked, Reason::ChangedSince);
        keep_new_names(&mut plan, &histories);
        let (_, blocked) = self.drafted(situation.present, &plan.changes)?;
        plan.drop_blocked(&blocked, Reason::ChangedSince);
        plan.leave_unkept(&situation.steps);
        Ok(plan)
    }

    /// A path counts as Aiex's when taking back its work alone would make the same of it.
    fn whole_tree(
        &mut self,
        sources: &[StepSource<'_>],
        all: &[Checkpoint],
        tree: ObjectId,
    ) -> Result<Plan, Error> {
        let situation = self.situation(sources, all, Some(tree))?;
        let own = self.merged(&situation, |author| author == Author::Aiex)?;
        let own = BTreeMap::from_iter(
            own.changes
                .iter()
                .map(|it| (&it.change.path, &it.change.after)),
        );
        let mut changes = self.changes(situation.present, tree)?;
        let mut sides = [
            Draft::of(&self.objects, situation.present)?,
            Draft::of(&self.objects, tree)?,
        ];
        // an ignored file comes into checkpoints with the first step that writes it
        for (path, history) in situation.histories() {
            // it may be a database that the person's own server has open
            if history
                .iter()
                .all(|(step, ..)| situation.steps[*step].is_beside)
            {
                continue;
            }
            let [now, then] = sides.each_mut().map(|side| side.get(&self.objects, path));
            let (now, first) = (now?, &history[0].1.before);
            if then? == Some(TreeEntry::LeftOut) && now != Some(TreeEntry::LeftOut) && now != *first
            {
                changes.push(PathChange {
                    path: path.to_owned(),
                    before: now,
                    after: first.clone(),
                });
            }
        }
        changes.sort_by(|one, other| one.path.cmp(&other.path));
        let mut plan = Plan::default();
        for change in changes.into_iter().map(alone) {
            let is_own = own.get(&change.path) == Some(&&change.after);
            let takes_from = if is_own { Author::Aiex } else { Author::Others };
            plan.changes.push(Planned { change, takes_from });
        }
        let (_, blocked) = self.drafted(situation.present, &plan.changes)?;
        plan.changes.retain(|it| !blocked.contains(&it.change.path));
        let out_of_reach =
            crate::tree::out_of_reach(&self.objects, Path::new(""), situation.present, tree)?;
        for path in blocked.iter().chain(&out_of_reach) {
            plan.leave(path, Reason::NotKept);
        }
        plan.leave_unkept(&situation.steps);
        Ok(plan)
    }

    fn head_moved(&self, since: &Checkpoint) -> Option<HeadMoved> {
        let (from, to) = (since.head.clone()?, Head::of(&self.config.root)?);
        (from != to).then_some(HeadMoved { from, to })
    }
}

impl Situation {
    fn is_ignored(&self, path: &Path) -> bool {
        self.steps
            .iter()
            .any(|it| it.ignored.contains(&crate::authors::key(path)))
    }

    fn histories(&self) -> BTreeMap<&Path, PathHistory<'_>> {
        let mut histories = BTreeMap::<_, PathHistory<'_>>::new();
        for (place, step) in self.steps.iter().enumerate() {
            for (change, author) in &step.changes {
                histories
                    .entry(&*change.path)
                    .or_default()
                    .push((place, change, *author));
            }
        }
        histories
    }
}

impl Plan {
    fn push(&mut self, path: &Path, before: PathVersion, after: PathVersion, takes_from: Author) {
        let change = PathChange {
            path: path.to_owned(),
            before,
            after,
        };
        self.changes.push(Planned { change, takes_from });
    }

    fn leave(&mut self, path: &Path, reason: Reason) {
        self.left.push(Left {
            path: path.to_owned(),
            reason,
        });
    }

    fn leave_unkept(&mut self, steps: &[AttributedStep]) {
        for path in BTreeSet::from_iter(steps.iter().flat_map(|step| &step.lost)) {
            self.leave(Path::new(path), Reason::Lost);
        }
        for path in BTreeSet::from_iter(steps.iter().flat_map(|step| &step.unkept)) {
            self.leave(Path::new(path), Reason::NotKept);
        }
    }

    /// A directory that stays for what others put into it is not worth a word.
    fn drop_blocked(&mut self, blocked: &BTreeSet<PathBuf>, reason: Reason) {
        let dropped = Vec::from_iter(
            self.changes
                .extract_if(.., |it| blocked.contains(&it.change.path)),
        );
        for Planned { change, .. } in dropped {
            if !change.is_of_directory() {
                self.leave(&change.path, reason);
            }
        }
    }
}

impl Texts for Objects {
    fn text(&self, id: ObjectId) -> Result<Option<String>, Error> {
        let text = String::from_utf8(self.get(id)?).ok();
        Ok(text.filter(|text| !text.contains('\0')))
    }

    fn keep(&mut self, text: &str) -> Result<ObjectId, Error> {
        self.put(text.as_bytes())
    }
}
