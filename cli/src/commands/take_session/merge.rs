//! Plans the merge of a worker's tree, and has each conflict decided by a flag or by the person.

use crate::approval::confirmed;
use crate::args::workers::{PreferredSide, TakeSession};
use crate::commands::checkpoints::with_store;
use crate::error::Error;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::present::checkpoint_diff::{self, PathDiff};
use aiex_checkpoints::{Checkpoint, MergeConflict, MergeSide, ObjectId, Plan};
use aiex_contract::ErrorCode;
use aiex_contract::background::BackgroundStatus;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

pub(super) struct PlannedMerge {
    /// The base, and the worker's.
    pub(super) trees: [ObjectId; 2],
    pub(super) plan: Plan,
    pub(super) diffs: Vec<PathDiff>,
    pub(super) conflicted: BTreeSet<String>,
    /// Sent work that this checkout lacks, and that the merge does not bring.
    pub(super) missing: Vec<String>,
}

impl PlannedMerge {
    pub(super) fn of(
        invocation: &Invocation,
        id: &str,
        status: &BackgroundStatus,
        args: &TakeSession,
    ) -> Result<Self, Error> {
        let by_flag = match args.prefer {
            Some(PreferredSide::Mine) => Some(MergeSide::Ours),
            Some(PreferredSide::Worker) => Some(MergeSide::Theirs),
            None => (args.markers || args.change.dry_run).then_some(MergeSide::Markers),
        };
        let mut answers = BTreeMap::new();
        let (trees, missing) =
            super::sent_work::trees(invocation, id, status, args.with_sent_work)?;
        // the store is not held while the person reads, so each round of answers is followed by a new plan
        loop {
            let mut conflicts = Vec::new();
            let merge = with_store(invocation, |store| {
                let plan = store.plan_merge(trees, &mut |conflict| {
                    let side = answers.get(&conflict).copied().or(by_flag);
                    conflicts.push(conflict);
                    side.unwrap_or(MergeSide::Ours)
                })?;
                let diffs = plan
                    .changes
                    .iter()
                    .filter(|it| !it.change.is_of_directory())
                    .map(|it| checkpoint_diff::of_path(store, &it.change))
                    .collect::<Result<_, _>>()?;
                let conflicted = conflicts
                    .iter()
                    .map(|it| shown(&it.path))
                    .chain(plan.left.iter().map(|it| shown(&it.path)))
                    .collect();
                Ok(Self {
                    trees,
                    plan,
                    diffs,
                    conflicted,
                    missing: missing.clone(),
                })
            })?;
            if let Some(blocked) = merge.plan.left.first().filter(|_| by_flag.is_none()) {
                let message = format!(
                    "nothing was merged: a local file or directory is in the way of {}",
                    shown(&blocked.path)
                );
                return Err(Error::refused(
                    ErrorCode::Conflict,
                    message,
                    "move the conflicting file away, or keep it with --markers or --prefer mine",
                ));
            }
            if by_flag.is_some() || conflicts.iter().all(|it| answers.contains_key(it)) {
                let whole = conflicts
                    .iter()
                    .filter(|it| it.line.is_none() && by_flag == Some(MergeSide::Markers))
                    .map(|it| &it.path);
                for path in whole.chain(merge.plan.left.iter().map(|it| &it.path)) {
                    invocation.output.warn(&format!(
                        "{} cannot be merged, and stays as you have it",
                        shown(path)
                    ));
                }
                return Ok(merge);
            }
            conflicts.retain(|it| !answers.contains_key(it));
            for conflict in conflicts {
                answers.insert(conflict.clone(), merge.ask(invocation, &conflict)?);
            }
        }
    }

    fn ask(&self, invocation: &Invocation, conflict: &MergeConflict) -> Result<MergeSide, Error> {
        let theme = invocation.output.side_theme;
        let place = format!(
            "{}{}",
            shown(&conflict.path),
            conflict.line.map(|it| format!(":{it}")).unwrap_or_default()
        );
        let side =
            |text: &str| String::from_iter(printable(text).lines().map(|it| format!("\n  {it}")));
        let preview = format!(
            "conflict in {}\nyours:{}\nthe worker's:{}",
            theme.place(&place),
            theme.bad(&side(&conflict.ours)),
            theme.good(&side(&conflict.theirs))
        );
        match invocation.block_on(confirmed(invocation, "conflict", &preview))? {
            Some(true) => Ok(MergeSide::Theirs),
            Some(false) => Ok(MergeSide::Ours),
            None => {
                let message = format!(
                    "nothing was merged: you and the worker have made conflicting changes in {}",
                    Vec::from_iter(self.conflicted.clone()).join(", ")
                );
                Err(Error::refused(
                    ErrorCode::Conflict,
                    message,
                    "run this in a terminal to choose, or add --markers, --prefer mine or --prefer worker",
                ))
            }
        }
    }

    /// Gives the checkpoint that takes it back, if anything changed.
    pub(super) fn carry_out(
        &self,
        invocation: &Invocation,
        id: &str,
    ) -> Result<Option<Checkpoint>, Error> {
        with_store(invocation, |store| {
            if !self.conflicted.is_empty() {
                self.trees
                    .iter()
                    .try_for_each(|tree| store.check_received(*tree))?;
                let number = store
                    .keep_received(self.trees, &format!("the worker's files of session {id}"))?;
                invocation.output.note(&format!("the worker's own changes are kept; see them with: aiex show checkpoint {number}"));
            }
            let written = store.carry_out(
                &self.plan,
                &aiex_checkpoints::merge_label(id, &String::from(self.trees[1])),
                "",
            )?;
            match written.left.first() {
                None => Ok(written.checkpoint),
                Some(left) => Err(Error::refused(
                    ErrorCode::Conflict,
                    format!(
                        "{} was saved during the merge and left as it is; other files were merged",
                        shown(&left.path)
                    ),
                    "merge the rest with: aiex take session",
                )),
            }
        })
    }
}

fn shown(path: &Path) -> String {
    path.display().to_string().escape_debug().to_string()
}
