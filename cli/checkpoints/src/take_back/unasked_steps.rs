//! Takes back commands that nobody was asked about: at once when one needs a yes after all, or with Git's state.

use super::Reason;
use super::steps::StepSource;
use crate::authors::Author;
use crate::error::Error;
use crate::history::{Checkpoint, Checkpoints};

impl Checkpoints<'_> {
    /// Reverts the command that has just ended, and removes its checkpoint, as if the command had never run.
    ///
    /// Returns false if that is not possible, because a change may be somebody else's. The checkpoint then stays.
    pub fn revert_command(&mut self, checkpoint: &Checkpoint) -> Result<bool, Error> {
        // Git's state has been put back already, so what Git brought into the tree goes too.
        let mut checkpoint = checkpoint.clone();
        self.count_moves_as_work(&mut checkpoint)?;

        let all = self.list()?;
        let situation = self.situation(&[StepSource::of(&checkpoint)], &all, None)?;
        let plan = self.merged(&situation, |author| author == Author::Aiex)?;

        // What others saved is meant to stay. So is output that no checkpoint keeps, such as that of ExUnit.
        let is_harmless = |reason| matches!(reason, Reason::SavedMeanwhile | Reason::NotKept);
        if !plan.left.iter().all(|left| is_harmless(left.reason)) {
            return Ok(false);
        }

        let restored = self.carry_out(&plan, "revert a command that needs a yes", "")?;
        if !restored.left.is_empty() {
            return Ok(false);
        }

        // The older checkpoint goes first. A crash in between then leaves only a record of what was restored.
        self.remove(checkpoint.number)?;
        if let Some(reverting) = restored.checkpoint {
            self.remove(reverting.number)?;
        }
        Ok(true)
    }

    /// Makes what a switch, a merge or a stash brought count as the step's own work. An undo keeps such changes while
    /// the commits stay, but it has to revert them when Git's state goes back too.
    pub(super) fn count_moves_as_work(&self, checkpoint: &mut Checkpoint) -> Result<(), Error> {
        let moves = self.moves_of(checkpoint).to_vec();
        checkpoint.moves.clear();
        let Some(authors) = &mut checkpoint.authors else {
            return Ok(());
        };

        for moved in moves {
            for change in self.changes(moved.before, moved.after)? {
                for path in change.path.ancestors() {
                    if authors.of(path) == Author::Unknown {
                        authors.insert(path, Author::Aiex);
                    }
                }
            }
        }
        Ok(())
    }
}
