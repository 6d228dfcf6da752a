//! Followers: attached to one session each, over every death and partition, from its first event to its last.

use super::{Shift, Visitor};
use crate::history::{Delivery, Record, digest};
use aiex_client::{OpenSession, SessionStream, StreamItem};
use aiex_proto::v1::GetSessionRequest;
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// How often a quiet follower looks whether the shift is over. Long enough for an attach: a look gives it up.
const LOOK_EVERY: Duration = Duration::from_secs(4);
/// Longest that a follower may need to get to the end once the shift is over.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(40);

/// Follows a session; after the shift, until everything in it was shown.
pub(crate) async fn follow(visitor: Visitor, shift: Shift) {
    let session = shift.sessions[visitor.number as usize % shift.sessions.len()].clone();
    let mut open = OpenSession::new(session.clone(), 0);
    open.reconnect_deadline_ms = 60_000;
    let Ok(mut stream) = SessionStream::open(&visitor.client, open).await else {
        return;
    };
    while shift.goes_on() {
        if !show(&mut stream, &visitor, &shift, &session).await {
            return;
        }
    }
    let deadline = Instant::now() + CATCH_UP_LIMIT;
    while Instant::now() < deadline {
        let request = GetSessionRequest {
            session_id: session.clone(),
            ..GetSessionRequest::default()
        };
        let detail = visitor.client.get(request).await;
        let summary = detail.ok().and_then(|detail| detail.summary);
        if summary.is_some_and(|summary| summary.head_seq == stream.last_seq()) {
            return;
        }
        if !show(&mut stream, &visitor, &shift, &session).await {
            return;
        }
    }
}

/// Records what comes next, if it is an event and comes soon; false when the session cannot be followed any more.
async fn show(stream: &mut SessionStream, visitor: &Visitor, shift: &Shift, session: &str) -> bool {
    let next = timeout(LOOK_EVERY, stream.next()).await;
    if let Ok(Ok(StreamItem::Event(event))) = &next {
        shift.recorder.record(Record::Delivery(Delivery {
            tail: visitor.number,
            session: session.to_owned(),
            seq: event.seq,
            digest: digest(&event.payload_json),
        }));
    }
    !matches!(next, Ok(Err(_)))
}
