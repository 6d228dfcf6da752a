//! Readers: how far is a session? Asked of any node, the answer must be of now.

use super::{Shift, Visitor};
use crate::history::{HeadRead, Record};
use crate::seed::Random;
use aiex_proto::v1::GetSessionRequest;
use std::time::Duration;
use tokio::time::sleep;

/// Mean time between two looks of a reader.
const GAP_MS: u64 = 200;

/// Reads until the shift ends. A look without an answer says nothing and is not recorded.
pub(crate) async fn read(visitor: Visitor, shift: Shift) {
    let mut random = Random::new(visitor.seed, &format!("reader {}", visitor.number));
    while shift.goes_on() {
        let session = &shift.sessions[random.index(shift.sessions.len())];
        let request = GetSessionRequest {
            session_id: session.clone(),
            ..GetSessionRequest::default()
        };
        let began_us = shift.recorder.now();
        let detail = visitor.client.get(request).await;
        if let Some(summary) = detail.ok().and_then(|detail| detail.summary) {
            shift.recorder.record(Record::HeadRead(HeadRead {
                session: session.clone(),
                began_us,
                ended_us: shift.recorder.now(),
                head: summary.head_seq,
            }));
        }
        sleep(Duration::from_millis(random.below(2 * GAP_MS))).await;
    }
}
