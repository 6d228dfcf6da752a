//! Legal holds, and which sessions they keep from being erased.

use crate::NodeParts;
use crate::Refusal;
use aiex_proto::v1::Hold;
use aiex_session::{EventStore, SessionId, StoreError};
use std::collections::HashSet;

/// In the register: by the name of a hold, its session or nothing.
pub const HOLDS: &str = "holds";

pub async fn holds(services: &NodeParts) -> Result<Vec<Hold>, Refusal> {
    let text = |bytes| String::from_utf8(bytes).unwrap_or_default();
    let entries = services.coordinator.registry_list(HOLDS).await?;
    Ok(entries
        .into_iter()
        .map(|entry| Hold {
            name: text(entry.key),
            session_id: text(entry.value),
        })
        .collect())
}

/// A hold on all sessions, on this one, or on one that was forked from it: the audit records of a fork's earlier turns are
/// its parent's.
pub async fn hold_of(services: &NodeParts, session: SessionId) -> Result<Option<Hold>, Refusal> {
    // an imported document can name any parent
    let mut seen = HashSet::new();
    for hold in holds(services).await? {
        if hold.session_id.is_empty() {
            return Ok(Some(hold));
        }
        let mut next: Option<SessionId> = hold.session_id.parse().ok();
        while let Some(held) = next.filter(|held| seen.insert(*held)) {
            if held == session {
                return Ok(Some(hold));
            }
            next = match services.journal.summary(held).await {
                Err(StoreError::NotFound) => None,
                summary => summary?.forked_from.map(|point| point.session),
            };
        }
    }
    Ok(None)
}
