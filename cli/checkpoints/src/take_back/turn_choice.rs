//! Which turn an undo means when none is named, and which later ones it passes over.

use super::TakeBackScope;
use crate::authors::Author;
use crate::error::Error;
use crate::history::{Checkpoint, Checkpoints};
use crate::session_work::{Call, SessionWork};
use aiex_contract::TurnNumber;

impl Checkpoints<'_> {
    /// The turn that an undo means when none is named: the last that changed files and was not taken back. With
    /// [`TakeBackScope::AlsoUnknown`] also one that was, if its changes of unknown author are still there.
    pub fn turn_to_undo(
        &mut self,
        work: &SessionWork,
        scope: TakeBackScope,
    ) -> Result<Option<TurnNumber>, Error> {
        let all = self.list()?;
        let has_work = |call: &Call| {
            let mut own = all.iter().filter(|it| it.call_id == call.id);
            !call.texts.is_empty()
                || own.any(|it| {
                    scope != TakeBackScope::Own
                        || it.authors.as_ref().is_some_and(crate::Authors::has_work)
                })
        };
        let newest_first = work.turns.iter().rev();
        for (number, turn) in newest_first.filter(|(_, turn)| turn.undoes.is_none()) {
            let is_due = |call: &Call| has_work(call) && !is_taken_back(call, &all);
            if turn.is_open() && turn.calls.iter().any(is_due)
                || scope == TakeBackScope::AlsoUnknown
                    && self.has_unknown_left(work, *number, &turn.calls, &all)?
            {
                return Ok(Some(*number));
            }
        }
        Ok(None)
    }

    /// Whether an undo of a turn with these `calls` would still revert a change of unknown author.
    fn has_unknown_left(
        &mut self,
        work: &SessionWork,
        turn: TurnNumber,
        calls: &[Call],
        all: &[Checkpoint],
    ) -> Result<bool, Error> {
        let is_of_turn =
            |checkpoint: &&Checkpoint| calls.iter().any(|call| call.id == checkpoint.call_id);
        for checkpoint in all.iter().filter(is_of_turn) {
            // a plan reads the whole tree, so it is made only where it can say yes
            if self.may_have_unknown(checkpoint)? {
                let plan = self.plan_undo(work, turn, TakeBackScope::AlsoUnknown)?;
                let mut changes = plan.changes.iter();
                return Ok(changes.any(|planned| planned.takes_from == Author::Unknown));
            }
        }
        Ok(false)
    }

    /// The turns after `turn` that may have left changes of unknown author, as a killed command does. Newest first.
    pub fn unknown_after(
        &self,
        work: &SessionWork,
        turn: TurnNumber,
    ) -> Result<Vec<TurnNumber>, Error> {
        let (all, mut found) = (self.list()?, Vec::new());
        let later = work.turns.range(turn.saturating_add(1)..);
        for (number, turn) in later.rev().filter(|(_, turn)| turn.is_open()) {
            let calls = turn.calls.iter().filter(|call| !is_taken_back(call, &all));
            for checkpoint in calls.flat_map(|call| all.iter().filter(|it| it.call_id == call.id)) {
                if self.may_have_unknown(checkpoint)? {
                    found.push(*number);
                    break;
                }
            }
        }
        Ok(found)
    }

    fn may_have_unknown(&self, checkpoint: &Checkpoint) -> Result<bool, Error> {
        let (Some(after), Some(authors)) = (checkpoint.after, &checkpoint.authors) else {
            return Ok(true);
        };
        let changes = self
            .own_changes([checkpoint.before, after], self.moves_of(checkpoint))?
            .concat();
        Ok(changes
            .iter()
            .any(|it| !it.is_of_directory() && authors.of(&it.path) == Author::Unknown))
    }
}

fn is_taken_back(call: &Call, all: &[Checkpoint]) -> bool {
    let mut reverts = all.iter().rev().filter_map(|it| it.reverts.as_ref());
    let last = reverts.find(|it| it.call_ids.contains(&call.id));
    last.is_some_and(|it| !it.returns)
}
