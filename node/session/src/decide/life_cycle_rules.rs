//! What a person may do to a session as a whole between its turns.

use crate::command::Rejection;
use crate::state::{State, Status};
use aiex_contract::{Compaction, CompactionStrategy, ErrorCode, Event, Participant};

pub(super) fn unarchive(state: &State, person: &Participant) -> Result<Vec<Event>, Rejection> {
    if person.user != state.owner {
        return Err(Rejection::new(
            ErrorCode::PermissionDenied,
            "only its owner can unarchive a session",
            format!("ask {}, or fork it", state.owner),
        ));
    }
    let is_archived = state.status == Status::Archived;
    Ok(Vec::from_iter(
        is_archived.then_some(Event::SessionUnarchived),
    ))
}

/// Whoever can count tokens fills in the numbers, and drops a compaction that saves none.
pub(super) fn compact(
    state: &State,
    strategy: CompactionStrategy,
) -> Result<Vec<Event>, Rejection> {
    if let Some(turn) = &state.turn {
        return Err(Rejection::conflict(
            format!("turn {} is still running", turn.number),
            "compact after it has ended; a turn compacts automatically when needed",
        ));
    }
    Ok(vec![Event::ConversationCompacted(Compaction {
        strategy,
        ..Compaction::default()
    })])
}
