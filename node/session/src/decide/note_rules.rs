//! Notes: anybody who may write the session leaves them, at any time, once per request.

use super::{check_id, need_user};
use crate::command::{Actor, Rejection};
use crate::state::{State, text_digest};
use aiex_contract::{ErrorCode, Event};

/// Longest note, in bytes.
pub const NOTE_BYTES_MAX: usize = 8 << 10;

/// True when the request left this very note before.
pub(super) fn is_repeat(state: &State, request_id: &str, text: &str) -> bool {
    let known = state.notes.of_request(request_id);
    known.is_some_and(|known| known.text_digest == text_digest(text))
}

pub(super) fn add_note(
    state: &State,
    request_id: String,
    text: String,
    actor: &Actor,
) -> Result<Vec<Event>, Rejection> {
    need_user(actor, "leave a note")?;
    check_id("request id", &request_id)?;
    if text.trim().is_empty() {
        let hint = "provide some text";
        return Err(Rejection::invalid("the note is empty", hint));
    }
    if text.len() > NOTE_BYTES_MAX {
        return Err(Rejection::new(
            ErrorCode::LimitReached,
            format!(
                "the note has {} bytes, over the limit of {NOTE_BYTES_MAX}",
                text.len()
            ),
            "shorten it, or link to the rest",
        ));
    }
    if let Some(known) = state.notes.of_request(&request_id) {
        return Err(Rejection::conflict(
            format!(
                "request {request_id} already added another note, event {}",
                known.seq
            ),
            "use a new request id for a new note",
        ));
    }
    Ok(vec![Event::NoteAdded { request_id, text }])
}
