//! Lets old audit records expire, unless a legal hold stands.

use super::legal_holds::holds;
use crate::NodeParts;
use crate::Refusal;
use std::sync::Arc;
use std::time::Duration;

const HOUR_MS: f64 = 3_600_000.0;

/// Looks once an hour, more often for a retention below a day. Ends at once when records are kept for ever.
pub(super) async fn expire_old_records(services: Arc<NodeParts>) {
    let days = services.security.audit.retain_days;
    if days <= 0.0 {
        return;
    }
    loop {
        tokio::time::sleep(Duration::from_millis(
            (days * HOUR_MS).clamp(500.0, HOUR_MS) as u64,
        ))
        .await;
        let Some(now_unix_ms) = services.coordinator.clock().retention_unix_ms() else {
            continue;
        };
        let before_unix_ms = now_unix_ms.saturating_sub((days * 24.0 * HOUR_MS) as i64);
        if let Err(refusal) = expire(&services, before_unix_ms).await {
            tracing::warn!(
                reason = refusal.message,
                "could not remove expired audit records; will retry"
            );
        }
    }
}

async fn expire(services: &NodeParts, before_unix_ms: i64) -> Result<(), Refusal> {
    for log in services.journal.own_audit_logs() {
        // any hold stops all: who read a session may stand in any log
        while holds(services).await?.is_empty()
            && services
                .journal
                .expire_audit(log, before_unix_ms, services.now_unix_ms())
                .await?
        {}
    }
    Ok(())
}
