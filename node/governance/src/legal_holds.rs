//! Legal holds, and which sessions they keep from being erased.

use crate::NodeParts;
use crate::Refusal;
use aiex_proto::v1::Hold;
use aiex_session::{EventStore, SessionId, StoreError, is_header};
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

/// A hold on all sessions, on this one, or on one that may descend from it: the audit records of a fork's earlier turns
/// are its ancestors'.
pub async fn hold_of(services: &NodeParts, session: SessionId) -> Result<Option<Hold>, Refusal> {
    for hold in holds(services).await? {
        if hold.session_id.is_empty() {
            return Ok(Some(hold));
        }
        if let Ok(held) = hold.session_id.parse::<SessionId>()
            && may_descend_from(services, held, session).await?
        {
            return Ok(Some(hold));
        }
    }
    Ok(None)
}

/// A session and its ancestors, as far as they are known.
#[derive(Default)]
struct Lineage {
    sessions: HashSet<SessionId>,
    /// The oldest of them, if the cluster no longer has it, or never had. Nothing says which session it was forked from.
    missing: Option<SessionId>,
}

/// True when `held` is `session` or descends from it, or when an erasure has made that impossible to rule out.
async fn may_descend_from(
    services: &NodeParts,
    held: SessionId,
    session: SessionId,
) -> Result<bool, StoreError> {
    let known = lineage(services, held).await?;
    if known.sessions.contains(&session) {
        return Ok(true);
    }
    let Some(missing) = known.missing else {
        return Ok(false);
    };
    // A fork keeps the times and authors of what it inherits, so it begins as its ancestors do.
    let inherited = beginning(services, held).await?;
    if inherited.is_none() || beginning(services, session).await? != inherited {
        return Ok(false);
    }
    // Another descendant of the missing session is not among that one's ancestors.
    let candidate = lineage(services, session).await?;
    Ok(!candidate.sessions.contains(&missing))
}

async fn lineage(services: &NodeParts, session: SessionId) -> Result<Lineage, StoreError> {
    let mut known = Lineage::default();
    let mut next = Some(session);
    // an imported document can name any parent, so the line may be a circle
    while let Some(ancestor) = next.filter(|ancestor| known.sessions.insert(*ancestor)) {
        next = match services.journal.summary(ancestor).await {
            Err(StoreError::NotFound) => {
                known.missing = Some(ancestor);
                None
            }
            summary => summary?.forked_from.map(|point| point.session),
        };
    }
    Ok(known)
}

/// The time and author of the first event that a fork would inherit; `None` without one, or without the session.
async fn beginning(
    services: &NodeParts,
    session: SessionId,
) -> Result<Option<(i64, String)>, StoreError> {
    let mut after = 0;
    loop {
        // one at a time: a damaged event further on must not prevent an erasure
        let next = match services.journal.read(session, after, 1).await {
            Err(StoreError::NotFound) => None,
            events => events?.pop(),
        };
        let Some(recorded) = next else {
            return Ok(None);
        };
        if !is_header(&recorded.event) {
            return Ok(Some((recorded.at_unix_ms, recorded.actor)));
        }
        after = recorded.seq;
    }
}
