//! Deletes this node's seeds: those of erased sessions at once, and those that nobody uses after a while.
//!
//! It also runs after workers were turned off.

use crate::services::Services;
use crate::tasks::computing;
use aiex_governance::Refusal;
use aiex_journal::{ErasureWatch, GoneSessions};
use aiex_session::SessionId;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::sleep;

const EVICT_EVERY: Duration = Duration::from_secs(3_600);
/// Many erasures in a row then share one walk over the cache.
const PAUSE_BETWEEN_WALKS: Duration = Duration::from_millis(250);
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// Ends with the node.
pub(super) async fn run(services: &Services) {
    tokio::join!(follow_erasures(services), evict_regularly(services));
}

/// For a part that was just stored: its session may have been erased, and the cache cleaned, during the upload.
pub(super) async fn forget_if_erased(
    services: &Services,
    session: SessionId,
) -> Result<(), Refusal> {
    let erasures = ErasureWatch::new(services.coordinator.clone());
    let gone = erasures.erased_among(BTreeSet::from([session])).await?;
    if gone.sessions.is_empty() {
        return Ok(());
    }
    forget(services, gone).await
}

async fn follow_erasures(services: &Services) {
    let mut erasures = ErasureWatch::new(services.coordinator.clone());
    while erasures.changed().await.is_ok() {
        let forget_erased = async || {
            let gone = erasures.erased_among(senders(services).await?).await?;
            forget(services, gone).await
        };
        while let Err(refusal) = forget_erased().await {
            tracing::error!(
                reason = refusal.message,
                "could not delete the workers' seeds of erased sessions; will retry"
            );
            sleep(RETRY_AFTER).await;
        }
        sleep(PAUSE_BETWEEN_WALKS).await;
    }
}

async fn evict_regularly(services: &Services) {
    let erasures = ErasureWatch::new(services.coordinator.clone());
    loop {
        let cache = services.workers.seeds.clone();
        let now = services.coordinator.clock().retention_time();
        computing(move || cache.evict(now)).await.ok();

        let forget_missing = async {
            let gone = erasures.missing_among(senders(services).await?).await;
            forget(services, gone).await
        };
        if let Err(refusal) = forget_missing.await {
            tracing::warn!(
                reason = refusal.message,
                "could not delete the workers' seeds of sessions that no longer exist; will retry"
            );
        }
        sleep(EVICT_EVERY).await;
    }
}

async fn senders(services: &Services) -> Result<BTreeSet<SessionId>, Refusal> {
    let cache = services.workers.seeds.clone();
    let senders = computing(move || cache.senders())
        .await?
        .map_err(Refusal::internal)?;
    Ok(senders.iter().filter_map(|id| id.parse().ok()).collect())
}

async fn forget(services: &Services, gone: GoneSessions) -> Result<(), Refusal> {
    let cache = services.workers.seeds.clone();
    let sessions = gone.sessions.iter().map(ToString::to_string).collect();
    let forgotten = computing(move || cache.forget(&sessions, gone.has_any_erasure)).await?;
    forgotten.map_err(Refusal::internal)
}
