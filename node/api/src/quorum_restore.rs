//! `restore quorum`: says what would be lost, records the restore, lets the coordinator do it, and repeats erasures.

use crate::services::Services;
use aiex_audit::{QuorumRestore, ShortenedLog};
use aiex_coordinator::{Error as ShardError, NodeId, ShardId, Survivor};
use aiex_governance::{Refusal, call_audit};
use aiex_journal::SurvivingState;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{RestoreQuorumReply, SurvivingReplica};
use futures_util::future::{join_all, try_join_all};
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// How long the answer waits for the erasures. The holders of the shards go on after that.
const ERASED_WITHIN: Duration = Duration::from_secs(15);
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// A shard that has lost its majority, and what it would continue from.
struct PlannedShard {
    survivor: Survivor,
    state: Option<SurvivingState>,
    blocked_since_unix_ms: Option<i64>,
}

/// Changes nothing.
pub(crate) async fn preview(
    services: &Services,
    lost: &BTreeSet<NodeId>,
) -> Result<RestoreQuorumReply, Refusal> {
    Ok(RestoreQuorumReply {
        survivors: plan(services, lost).await?.iter().map(to_wire).collect(),
        is_erasing: false,
    })
}

pub(crate) async fn carry_out(
    services: &Services,
    lost: &BTreeSet<NodeId>,
) -> Result<RestoreQuorumReply, Refusal> {
    let shards = plan(services, lost).await?;
    record(services, &shards).await?;
    services.coordinator.restore_quorum(lost).await?;

    let erasures = shards
        .iter()
        .map(|shard| repeat_erasures(services, shard.survivor.shard));
    let is_erasing = timeout(ERASED_WITHIN, join_all(erasures)).await.is_err();
    Ok(RestoreQuorumReply {
        survivors: shards.iter().map(to_wire).collect(),
        is_erasing,
    })
}

async fn plan(services: &Services, lost: &BTreeSet<NodeId>) -> Result<Vec<PlannedShard>, Refusal> {
    let survivors = services.coordinator.plan_quorum_restore(lost).await?;
    try_join_all(
        survivors
            .into_iter()
            .map(|survivor| plan_shard(services, survivor)),
    )
    .await
}

async fn plan_shard(services: &Services, survivor: Survivor) -> Result<PlannedShard, Refusal> {
    let state = services.journal.surviving_state(survivor).await?;

    // Release 0.5.0 dropped old keys without waiting for every replica.
    if state.is_some_and(|state| state.needs_dropped_key) {
        return Err(Refusal::new(
            ErrorCode::Conflict,
            format!(
                "shard {} cannot continue from {}: that replica missed a key rotation, and its data is encrypted with a key that no longer exists",
                survivor.shard.0, survivor.node
            ),
            "restore a backup; one from `aiex create backup FILE --allow-incomplete` keeps the other shards as they are now. See docs/runbooks/restore.md",
        ));
    }

    let blocked_since_unix_ms = match services.coordinator.check_quorum(survivor.shard) {
        Err(ShardError::ShardDown { since, .. }) => {
            Some(services.now_unix_ms() - since.as_millis() as i64)
        }
        _ => None,
    };
    Ok(PlannedShard {
        survivor,
        state,
        blocked_since_unix_ms,
    })
}

/// Tells auditors which logs go back, and how far.
async fn record(services: &Services, shards: &[PlannedShard]) -> Result<(), Refusal> {
    if !services.journal.is_audited() {
        return Ok(());
    }
    let logs = Vec::from_iter(shards.iter().map(|shard| ShortenedLog {
        log: u32::from(shard.survivor.shard.0) + 1,
        records_kept: shard.state.map_or(0, |state| state.audit_records),
    }));
    let by = call_audit::of_success().ok_or_else(|| {
        Refusal::invalid(
            "a request to restore the quorum cannot be forwarded between nodes",
            "send the request to a node's client port",
        )
    })?;

    let (batch, record) = (
        uuid::Uuid::now_v7().to_string(),
        QuorumRestore::record(by, &logs),
    );
    Ok(services
        .journal
        .append_to_metadata_log(&batch, &record)
        .await?)
}

/// Tries until it succeeds: a node without a replica learns only after a moment that the shard works again.
async fn repeat_erasures(services: &Services, shard: ShardId) {
    while let Err(error) = services
        .journal
        .repeat_lost_erasures(shard, services.now_unix_ms())
        .await
    {
        tracing::debug!(%shard, %error, "could not repeat the shard's erasures yet");
        sleep(RETRY_AFTER).await;
    }
}

fn to_wire(shard: &PlannedShard) -> SurvivingReplica {
    SurvivingReplica {
        shard: shard.survivor.shard.0.into(),
        node_id: shard.survivor.node.to_string(),
        last_log_index: shard.survivor.last_log_index,
        last_write_unix_ms: shard.state.and_then(|state| state.last_write_unix_ms),
        blocked_since_unix_ms: shard.blocked_since_unix_ms,
        sessions: shard.state.map(|state| state.sessions),
        erased_sessions: shard.state.map(|state| state.erased_sessions),
    }
}
