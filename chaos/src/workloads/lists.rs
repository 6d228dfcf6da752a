//! Asks one node for all sessions, again and again. No call is retried: each answer and refusal is that node's own.

use super::Shift;
use super::calls::Caller;
use crate::history::{LIST_LIMIT, ListOutcome, Listed, ListedSession, Record};
use aiex_proto::v1::history_client::HistoryClient;
use aiex_proto::v1::{FindSessionsReply, FindSessionsRequest};
use std::time::Duration;
use tokio::time::{sleep, timeout};

const GAP: Duration = Duration::from_millis(700);

/// Lists until the shift ends, and once more.
pub(crate) async fn list(node: usize, caller: Caller, shift: Shift) {
    // every other call is that of a released client
    for allows_incomplete in [false, true].into_iter().cycle() {
        sleep(GAP).await;
        let is_after_faults = !shift.goes_on();
        let began_us = shift.recorder.now();
        let outcome = match timeout(LIST_LIMIT, ask(&caller, allows_incomplete)).await {
            Ok(Ok(reply)) => answered(reply),
            Ok(Err(error)) => ListOutcome::Refused(error.to_string()),
            Err(_) => ListOutcome::NoAnswer,
        };
        shift.recorder.record(Record::Listed(Listed {
            node,
            began_us,
            allows_incomplete,
            is_after_faults,
            outcome,
        }));
        if is_after_faults {
            return;
        }
    }
}

async fn ask(caller: &Caller, allow_incomplete: bool) -> anyhow::Result<FindSessionsReply> {
    let endpoint = tonic::transport::Endpoint::from_shared(format!("http://{}", caller.address))?;
    let mut request = tonic::Request::new(FindSessionsRequest {
        allow_incomplete,
        ..FindSessionsRequest::default()
    });
    request
        .metadata_mut()
        .insert("authorization", format!("Bearer {}", caller.token).parse()?);
    Ok(HistoryClient::new(endpoint.connect().await?)
        .find_sessions(request)
        .await?
        .into_inner())
}

fn answered(reply: FindSessionsReply) -> ListOutcome {
    let sessions = reply.sessions.into_iter().map(|summary| {
        (
            summary.session_id,
            ListedSession {
                shard: summary.shard,
                head: summary.head_seq,
            },
        )
    });
    ListOutcome::Answered {
        sessions: sessions.collect(),
        missing: reply.missing,
    }
}
