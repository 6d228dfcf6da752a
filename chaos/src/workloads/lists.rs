//! Asks one node for all sessions, again and again. No call is retried: each answer and refusal is that node's own.

use super::Shift;
use super::calls::Caller;
use crate::history::{LIST_LIMIT, ListOutcome, Listed, ListedSession, Record};
use aiex_proto::v1::history_client::HistoryClient;
use aiex_proto::v1::{FindSessionsReply, FindSessionsRequest};
use std::convert::identity;
use std::time::Duration;
use tokio::time::{sleep, timeout};
use tonic::transport::{Channel, Endpoint};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

const GAP: Duration = Duration::from_millis(700);

/// Lists until the shift ends, and once more.
pub(crate) async fn list(node: usize, caller: Caller, shift: Shift) {
    // every other call is that of a released client
    for allows_incomplete in [false, true].into_iter().cycle() {
        sleep(GAP).await;
        let is_after_faults = !shift.goes_on();
        let connected = in_time(connect(&caller)).await;
        let began_us = shift.recorder.now();
        let reply = match connected {
            Ok(channel) => in_time(ask(channel, &caller, allows_incomplete)).await,
            Err(outcome) => Err(outcome),
        };
        let outcome = reply.map_or_else(identity, answered);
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

async fn in_time<T>(call: impl Future<Output = anyhow::Result<T>>) -> Result<T, ListOutcome> {
    match timeout(LIST_LIMIT, call).await {
        Ok(ended) => ended.map_err(|error| ListOutcome::Refused(error.to_string())),
        Err(_) => Err(ListOutcome::NoAnswer),
    }
}

/// A node that starts accepts connections before it serves. That wait is no part of a list's time.
async fn connect(caller: &Caller) -> anyhow::Result<Channel> {
    let endpoint = Endpoint::from_shared(format!("http://{}", caller.address))?;
    let channel = endpoint.connect().await?;
    HealthClient::new(channel.clone())
        .check(with_token(HealthCheckRequest::default(), caller)?)
        .await?;
    Ok(channel)
}

async fn ask(
    channel: Channel,
    caller: &Caller,
    allow_incomplete: bool,
) -> anyhow::Result<FindSessionsReply> {
    let request = FindSessionsRequest {
        allow_incomplete,
        ..FindSessionsRequest::default()
    };
    Ok(HistoryClient::new(channel)
        .find_sessions(with_token(request, caller)?)
        .await?
        .into_inner())
}

fn with_token<T>(message: T, caller: &Caller) -> anyhow::Result<tonic::Request<T>> {
    let mut request = tonic::Request::new(message);
    request
        .metadata_mut()
        .insert("authorization", format!("Bearer {}", caller.token).parse()?);
    Ok(request)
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
