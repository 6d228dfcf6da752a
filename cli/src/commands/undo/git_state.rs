//! The part of an undo that concerns Git: what auto mode did to commits, branches, stashes and the index.

use crate::error::Error;
use crate::invocation::Invocation;
use aiex_checkpoints::SessionWork;
use aiex_executor::tool_host;
use aiex_proto::code::ErrorCode;
use aiex_tools::GitUndo;

/// Returns the turn to undo, and what its unasked calls did in Git.
///
/// `turn` is the turn that the user has named, or else the last one that changed files. With `may_choose`, a later turn
/// that only changed Git's state takes its place, as long as that change can still be undone.
pub(super) fn choose(
    invocation: &Invocation,
    work: &SessionWork,
    turn: Option<u32>,
    may_choose: bool,
) -> Result<(Option<u32>, Option<GitUndo>), Error> {
    let place = invocation.tools_place(&invocation.workplace()?, &invocation.settings(None)?);
    let executor = tool_host::open(place)?;

    for (number, call_ids) in work.open_turns() {
        if Some(number) == turn {
            return Ok((turn, executor.git().plan_undo(&call_ids)));
        }
        if may_choose
            && Some(number) > turn
            && let Some(git) = executor.git().plan_undo(&call_ids)
            && git.obstacle.is_none()
        {
            return Ok((Some(number), Some(git)));
        }
    }
    Ok((turn, None))
}

pub(super) fn carry_out(git: &GitUndo, turn: u32) -> Result<(), Error> {
    git.carry_out().map_err(|error| {
        Error::refused(
            ErrorCode::Conflict,
            format!("the files were restored, but Git's state was not: {error}"),
            format!("when no other Git command runs, repeat: aiex undo --turn {turn}"),
        )
    })
}
