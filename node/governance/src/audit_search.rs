//! Walks all audit logs at once, from their newest records back. There is no index; an export answers large questions.

use crate::NodeParts;
use crate::Refusal;
use aiex_audit::{AuditRecord, Leaf, RecordId, TILE_WIDTH};
use aiex_journal::LoggedRecord;
use std::collections::BinaryHeap;
use std::time::Duration;
use tokio::time::Instant;

/// Less than a client waits.
const SEARCH_FOR: Duration = Duration::from_secs(20);

/// Shows `visit` the records from `since_unix_ms` on; it may answer with a later time before which nothing matters any
/// more. True when the search ran out of time. With `missing`, shards without a quorum are named there and left out.
pub async fn search(
    services: &NodeParts,
    mut since_unix_ms: i64,
    mut missing: Option<&mut Vec<String>>,
    mut visit: impl FnMut(LoggedRecord, AuditRecord) -> Option<i64>,
) -> Result<bool, Refusal> {
    super::need_level(services)?;
    let (journal, begun, mut unread) = (&services.journal, Instant::now(), BinaryHeap::new());
    let mut leave_out = |error: aiex_journal::Error| {
        let Some(missing) = missing.as_mut().filter(|_| error.is_shard_down()) else {
            return Err(error);
        };
        let reason = error.to_string();
        if !missing.contains(&reason) {
            missing.push(reason);
        }
        Ok(())
    };
    match services.security.trail.flush().await {
        Err(aiex_audit_trail::Error::Log(error)) => leave_out(error)?,
        flushed => flushed?,
    }
    for log in 0..journal.audit_logs() {
        match journal.audit_tree(log).await {
            Ok(tree) => unread.push((i64::MAX, log, tree.size())),
            Err(error) => leave_out(error)?,
        }
    }
    while let Some((_, log, end)) = unread.pop().filter(|(newest, ..)| *newest >= since_unix_ms) {
        if begun.elapsed() > SEARCH_FOR {
            return Ok(true);
        }
        let index = end.saturating_sub(1) / TILE_WIDTH * TILE_WIDTH;

        for logged in journal
            .read_audit(RecordId { log, index }, end - index)
            .await?
        {
            let at = Leaf::parse(&logged.leaf).map_or(0, |leaf| leaf.at_unix_ms);

            if let Some(body) = logged.body.as_ref().filter(|_| at >= since_unix_ms) {
                let record = AuditRecord::decode(body).map_err(Refusal::internal)?;
                since_unix_ms = visit(logged, record).unwrap_or(since_unix_ms);
            }
        }
        if index > 0 {
            unread.push((
                journal.newest_before(RecordId { log, index }).await?,
                log,
                index,
            ));
        }
    }
    Ok(false)
}
