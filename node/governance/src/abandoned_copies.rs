//! Erases what an import or a fork left when it failed halfway. No list has shown it, and its caller got an error.

use crate::legal_holds::hold_of;
use crate::{NodeParts, Refusal};
use aiex_audit::AuditRecord;
use aiex_coordinator::Owner;
use aiex_session::{Actor, EventStore as _};
use std::sync::Arc;
use std::time::Duration;

const LOOK_EVERY: Duration = Duration::from_secs(600);
/// Far longer than a copy and its retries take.
const ABANDONED_AFTER_MS: i64 = 86_400_000;

/// Each node for the shards that it leads. Ends with the node.
pub(super) async fn erase_regularly(services: Arc<NodeParts>) {
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        if let Err(refusal) = erase_abandoned(&services).await {
            tracing::warn!(
                reason = refusal.message,
                "could not remove an unfinished import or fork; will retry"
            );
        }
    }
}

async fn erase_abandoned(services: &NodeParts) -> Result<(), Refusal> {
    let journal = &services.journal;
    let Some(now_unix_ms) = services.coordinator.clock().retention_unix_ms() else {
        return Ok(());
    };
    for (session, since) in journal.unfinished().await? {
        let is_due = now_unix_ms - since > ABANDONED_AFTER_MS
            && journal.is_audited()
            && services.coordinator.owner(journal.shard_of(session)) == Owner::Here;
        if !is_due || hold_of(services, session).await?.is_some() {
            continue;
        }
        // An older node shows it, so somebody may have worked in it.
        if journal.head(session).await? > 0
            && journal.summary(session).await?.updated_unix_ms <= since
        {
            let mut record = AuditRecord {
                session: session.to_string(),
                user: Actor::Node.to_string(),
                ..AuditRecord::new("", services.now_unix_ms())
            };
            record.add(serde_json::json!({"reason": "an import or fork did not finish"}));
            journal.erase(session, record).await?;
        }
        journal.set_unfinished(session, None).await?;
    }
    Ok(())
}
