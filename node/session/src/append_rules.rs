//! What every store asks of an append, and how a rewritten past becomes appends.

use crate::codec::encode;
use crate::event_store::{Append, ExpectedSeq, StoreError, UNCLAIMED, UNNAMED};
use crate::{APPEND_BYTES_MAX, APPEND_EVENTS_MAX, NAME_BYTES_MAX};
use aiex_contract::{Content, Event, Recorded, SessionId};

/// Bytes that the name of a blob takes in an event, at most.
const BLOB_NAME_BYTES: usize = 128;

/// Most bytes of an answer, a call or an outcome, and of all of them in one append. Nobody can make those smaller.
const WORK_BYTES_MAX: usize = 16 << 20;
const ALL_WORK_BYTES_MAX: usize = 64 << 20;

/// Encodes the events, once for their size, their digest and their seal.
///
/// Checks the limits: 1 to [`APPEND_EVENTS_MAX`] events of [`APPEND_BYTES_MAX`] together, contents
/// that go to the blob store not counted. What models and tools produce has higher limits of its own.
///
/// # Errors
/// [`StoreError::Invalid`] or [`StoreError::TooLarge`].
pub fn encode_append(append: &Append) -> Result<Vec<Vec<u8>>, StoreError> {
    if append.events.is_empty() {
        return Err(StoreError::Invalid("it has no events".to_owned()));
    }
    let needs_name = append.expected == ExpectedSeq::Any;
    if needs_name && append.request_id == UNNAMED || append.request_id.len() > NAME_BYTES_MAX {
        let why = format!("the request id is not 1 to {NAME_BYTES_MAX} bytes long");
        return Err(StoreError::Invalid(why));
    }
    check_limit(append.events.len(), APPEND_EVENTS_MAX, "events")?;
    let (mut bytes, mut work_bytes) = (0, 0);
    let mut payloads = Vec::with_capacity(append.events.len());
    for event in &append.events {
        let payload = encoded(event)?;
        let size = if event.has_large_content() {
            inline_bytes(event)?
        } else {
            payload.len()
        };
        if is_work(event) {
            check_limit(size, WORK_BYTES_MAX, "bytes")?;
            work_bytes += size;
        } else {
            bytes += size;
        }
        payloads.push(payload);
    }
    check_limit(work_bytes, ALL_WORK_BYTES_MAX, "bytes")?;
    check_limit(bytes, APPEND_BYTES_MAX, "bytes")?;
    Ok(payloads)
}

/// Digest of what a request appends: the encoded events alone, so that a retry at another time is the same request.
pub fn request_digest(payloads: &[Vec<u8>]) -> [u8; 32] {
    let mut hasher = blake3::Hasher::new();
    for payload in payloads {
        hasher.update(&(payload.len() as u64).to_le_bytes());
        hasher.update(payload);
    }
    *hasher.finalize().as_bytes()
}

/// Cuts recorded events into large appends that keep each event's time and author, for forks and imports.
///
/// Appended in order behind the event before the first, they give the same events back. Their request ids are
/// derived from `request_id`, so that the whole can be repeated after a failure.
///
/// # Errors
/// [`StoreError::TooLarge`] when a single event is over the limit of an append.
pub fn appends_of(
    session: SessionId,
    events: impl IntoIterator<Item = Recorded>,
    request_id: &str,
) -> Result<Vec<Append>, StoreError> {
    let mut appends: Vec<Append> = Vec::new();
    let mut bytes = 0;
    for recorded in events {
        let size = inline_bytes(&recorded.event)?;
        let limit = if is_work(&recorded.event) {
            WORK_BYTES_MAX
        } else {
            APPEND_BYTES_MAX
        };
        check_limit(size, limit, "bytes")?;
        // the first stands alone: the audit log says of it that a session was created, of the others that they are copies
        let fits = recorded.seq > 2
            && bytes + size <= APPEND_BYTES_MAX
            && appends
                .last()
                .is_some_and(|last| last.events.len() < APPEND_EVENTS_MAX);
        if !fits {
            bytes = 0;
            let after = recorded.seq.saturating_sub(1);
            appends.push(Append {
                session,
                owner_epoch: UNCLAIMED,
                expected: ExpectedSeq::Exact(after),
                request_id: format!("{request_id}/after-{after}"),
                actor: recorded.actor.clone(),
                at_unix_ms: recorded.at_unix_ms,
                events: Vec::new(),
                origins: Vec::new(),
                decisions: Vec::new(),
            });
        }
        bytes += size;
        if let Some(last) = appends.last_mut() {
            last.origins.push((recorded.at_unix_ms, recorded.actor));
            last.events.push(recorded.event);
        }
    }
    Ok(appends)
}

const fn is_work(event: &Event) -> bool {
    matches!(
        event,
        Event::ModelReplied { .. }
            | Event::ToolCallIntended { .. }
            | Event::ToolCallFinished { .. }
    )
}

/// Bytes of the event as stored, its large contents replaced by their names.
fn inline_bytes(event: &Event) -> Result<usize, StoreError> {
    if !event.has_large_content() {
        return Ok(encoded(event)?.len());
    }
    let mut event = event.clone();
    let mut names = 0;
    for content in event.contents_mut() {
        if content.is_large() {
            *content = Content::Inline(String::new());
            names += BLOB_NAME_BYTES;
        }
    }
    Ok(encoded(&event)?.len() + names)
}

fn encoded(event: &Event) -> Result<Vec<u8>, StoreError> {
    encode(event).map_err(|error| StoreError::Invalid(error.to_string()))
}

const fn check_limit(actual: usize, limit: usize, unit: &'static str) -> Result<(), StoreError> {
    if actual > limit {
        return Err(StoreError::TooLarge {
            actual,
            limit,
            unit,
        });
    }
    Ok(())
}
