//! The merges of a worker's files, as the steps that stand for its calls: those record only texts, and ran elsewhere.

use super::Plan;
use crate::history::Checkpoint;
use crate::session_work::SessionWork;
use aiex_contract::TurnNumber;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

const LABEL_START: &str = "take session ";

/// The label of the checkpoint that merges a worker's `tree`.
pub fn merge_label(session_id: &str, tree: &str) -> String {
    format!("{LABEL_START}{session_id} {}", label_end(tree))
}

fn label_end(tree: &str) -> String {
    format!("({tree:.8})")
}

/// True when an undo of a turn or a rewind has reverted this merge, and was not itself undone.
pub fn is_merge_reverted(merge: &Checkpoint, all: &[Checkpoint]) -> bool {
    let later = all.iter().rev().filter(|it| it.number > merge.number);
    later
        .filter_map(|it| it.reverts.as_ref())
        .find(|reverts| reverts.call_ids.contains(&merge.label))
        .is_some_and(|reverts| !reverts.returns)
}

impl Plan {
    /// True when it takes back all of this merge.
    pub fn reverts_merge(&self, merge: &Checkpoint) -> bool {
        let reverts = self.reverts.as_ref();
        reverts.is_some_and(|it| it.call_ids.contains(&merge.label))
    }
}

/// The merges that hold the work of some turns and of no other.
#[derive(Debug, Default)]
pub(super) struct WorkerMerges<'w> {
    pub(super) checkpoints: Vec<&'w Checkpoint>,
    /// The calls that they stand for.
    pub(super) calls: BTreeSet<&'w String>,
}

impl<'w> WorkerMerges<'w> {
    pub(super) fn of(
        work: &'w SessionWork,
        turns: RangeInclusive<TurnNumber>,
        all: &'w [Checkpoint],
    ) -> Self {
        let mut merges = Self::default();
        for stay in work.stays_within(turns) {
            let is_own = |it: &&Checkpoint| {
                let mut ends = stay.taken.iter().map(|tree| label_end(tree));
                it.label.starts_with(LABEL_START) && ends.any(|end| it.label.ends_with(&end))
            };
            let own = Vec::from_iter(all.iter().filter(is_own));
            // without one, the session was taken in another checkout
            if !own.is_empty() {
                let ran_elsewhere = |id: &&String| all.iter().all(|it| it.call_id != **id);
                merges.calls.extend(stay.calls.keys().filter(ran_elsewhere));
                merges.checkpoints.extend(own);
            }
        }
        merges
    }
}
