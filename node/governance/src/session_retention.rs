//! Archives sessions that nobody works in, and erases those that have been archived for long, unless a legal hold stands.
//!
//! Each node does so for the shards that it leads.

use super::legal_holds::hold_of;
use crate::NodeParts;
use crate::Refusal;
use aiex_audit::AuditRecord;
use aiex_coordinator::Owner;
use aiex_session::{Actor, EventStore, ListPlace, SessionId, SessionQuery};
use serde_json::json;
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

const HOUR_MS: f64 = 3_600_000.0;
/// Sessions that one round archives at most: each is at work for a minute afterwards.
const ARCHIVED_MAX: usize = 2_000;
/// A private node seldom lives for an hour.
const FIRST_LOOK_AFTER: Duration = Duration::from_secs(20);
const PAGE_SESSIONS: usize = 1_000;

/// Looks soon after the start and then once an hour, more often for an age below a day. Ends at once when sessions are kept for ever.
pub(super) async fn retire_old_sessions(services: Arc<NodeParts>) {
    let config = services.agent.config();
    let (archive_days, erase_days) = (config.archive_after_days, config.erase_archived_after_days);
    let set = [archive_days, erase_days]
        .into_iter()
        .filter(|days| *days > 0.0);
    let Some(shortest) = set.reduce(f64::min) else {
        return;
    };
    let pause = Duration::from_millis((shortest * HOUR_MS).clamp(500.0, HOUR_MS) as u64);
    for pause in std::iter::once(pause.min(FIRST_LOOK_AFTER)).chain(std::iter::repeat(pause)) {
        tokio::time::sleep(pause).await;
        for outcome in [
            archive(&services, archive_days).await,
            erase(&services, erase_days).await,
        ] {
            if let Err(refusal) = outcome {
                tracing::warn!(
                    reason = refusal.message,
                    "could not apply session retention; will retry"
                );
            }
        }
    }
}

async fn archive(services: &NodeParts, days: f64) -> Result<(), Refusal> {
    for session in own_older_than(services, days, "idle")
        .await?
        .into_iter()
        .take(ARCHIVED_MAX)
    {
        // one that cannot be read must not keep the others open
        if let Err(error) = services.agent.archive_as(Actor::Node, session).await {
            tracing::warn!(%session, %error, "could not archive an old session");
        }
    }
    Ok(())
}

async fn erase(services: &NodeParts, days: f64) -> Result<(), Refusal> {
    if !services.journal.is_audited() {
        return Ok(());
    }
    for session in own_older_than(services, days, "archived").await? {
        // one that cannot be read must not keep the others
        if let Err(refusal) = erase_one(services, session, days).await {
            tracing::warn!(%session, reason = refusal.message, "could not erase an old session");
        }
    }
    Ok(())
}

async fn erase_one(services: &NodeParts, session: SessionId, days: f64) -> Result<(), Refusal> {
    // anew for each, and after copying: either may take long, and an erasure cannot be undone
    let is_due = async || {
        let is_held = hold_of(services, session).await?.is_some();
        let summary = services.journal.summary(session).await?;
        let is_old = summary.state() == "archived"
            && moment_before(services, days)
                .is_some_and(|moment| summary.updated_unix_ms <= moment);
        Ok::<_, Refusal>(is_old && !is_held)
    };
    if !is_due().await? {
        return Ok(());
    }
    let mut record = AuditRecord {
        session: session.to_string(),
        user: Actor::Node.to_string(),
        ..AuditRecord::new("", services.now_unix_ms())
    };
    record.add(json!({"reason": format!("agent.erase_archived_after_days = {days}")}));
    note_erasure(services, record.clone());
    if services.journal.copy_into_forks(session).await? && !is_due().await? {
        return Ok(());
    }
    services.journal.erase(session, record).await?;
    Ok(())
}

/// Records that an erasure begins: it may fail, or its node may die, while it copies events into forks.
pub fn note_erasure(services: &NodeParts, by: AuditRecord) {
    services.security.trail.note(AuditRecord {
        action: "erasure.started".to_owned(),
        ..by
    });
}

async fn own_older_than(
    services: &NodeParts,
    days: f64,
    state: &'static str,
) -> Result<Vec<SessionId>, Refusal> {
    let mut found = Vec::new();
    let Some(moment) = moment_before(services, days) else {
        return Ok(found);
    };
    let mut after = (days > 0.0).then(|| ListPlace {
        rank: Reverse(moment),
        session: SessionId::from_bytes([0; 16]),
    });
    let cluster = &services.coordinator;
    let table = cluster.table();
    let shards = table.shards().map(|(shard, _)| shard);
    let led = Vec::from_iter(shards.filter(|shard| {
        cluster.owner(*shard) == Owner::Here && cluster.check_quorum(*shard).is_ok()
    }));
    while after.is_some() {
        let query = SessionQuery {
            include_archived: state == "archived",
            // a fork from before 0.4.0 has the time of its last event in the parent
            filter: Some(Arc::new(move |summary| {
                summary.state() == state && summary.created_unix_ms <= moment
            })),
            after,
            limit: PAGE_SESSIONS,
            ..SessionQuery::default()
        };
        let page = services.journal.find_in(led.clone(), query).await?;
        found.extend(page.sessions.into_iter().map(|(session, _)| session));
        after = page.next;
    }
    Ok(found)
}

/// Returns the time before which a session is that old, or `None` while this node is unsure of the time.
fn moment_before(services: &NodeParts, days: f64) -> Option<i64> {
    let now_unix_ms = services.coordinator.clock().retention_unix_ms()?;
    Some(now_unix_ms.saturating_sub((days * 24.0 * HOUR_MS) as i64))
}
