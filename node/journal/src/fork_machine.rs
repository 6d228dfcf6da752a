//! Which forks read events of which parents, as a part of their shard's state. Deterministic, like the machine that calls it.
//!
//! Such a fork is in the slot of its parent, so one log orders all that happens to both, and a backup holds both as of
//! one moment.

use crate::entry::{ApplyResult, from_bytes, to_bytes};
use crate::record_key;
use aiex_coordinator::{ReadFailed, StateReader, StateTx};
use aiex_session::{Seq, SessionId};
use serde::{Deserialize, Serialize};

/// The events of a fork that only its parent has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SharedRange {
    pub(crate) parent: [u8; 16],
    /// Those before it have been copied.
    pub(crate) first: Seq,
    pub(crate) last: Seq,
    /// The [`aiex_session::SharedPast`], under the fork's key.
    #[serde(with = "serde_bytes")]
    pub(crate) sealed: Vec<u8>,
}

pub(crate) fn shared_range(
    state: &dyn StateReader,
    fork: SessionId,
) -> Result<Option<SharedRange>, ReadFailed> {
    Ok(state
        .try_get(&record_key::shared_range(fork))?
        .and_then(|stored| from_bytes(&stored)))
}

/// One of the forks that read events of this session.
pub(crate) fn first_fork(
    state: &dyn StateReader,
    parent: SessionId,
) -> Result<Option<SessionId>, ReadFailed> {
    let prefix = record_key::forks(parent);
    let first = state.try_scan(&prefix, &[], 1)?.pop();
    Ok(first.and_then(|(key, _)| record_key::session_after(&prefix, &key)))
}

pub(crate) fn link(tx: &mut dyn StateTx, fork: SessionId, range: &SharedRange) {
    let parent = SessionId::from_bytes(range.parent);
    tx.put(&record_key::shared_range(fork), &to_bytes(range));
    tx.put(&record_key::fork(parent, fork), &[1]);
}

pub(crate) fn unlink(tx: &mut dyn StateTx, fork: SessionId) {
    if let Some(range) = shared_range(tx, fork).unwrap_or_default() {
        tx.delete(&record_key::shared_range(fork));
        tx.delete(&record_key::fork(SessionId::from_bytes(range.parent), fork));
    }
}

/// Gives a fork its own copies of shared events. Takes effect if they are the next ones.
pub(crate) fn copy_shared(
    tx: &mut dyn StateTx,
    fork: SessionId,
    first: Seq,
    events: &[&[u8]],
) -> ApplyResult {
    let next = first.saturating_add(events.len() as Seq);
    let range = shared_range(tx, fork)
        .unwrap_or_default()
        .filter(|range| range.first == first && next <= range.last + 1);
    let Some(mut range) = range else {
        return ApplyResult::Refused;
    };
    for (event, seq) in events.iter().zip(first..) {
        tx.put(&record_key::event(fork, seq), event);
    }
    range.first = next;
    if next > range.last {
        unlink(tx, fork);
    } else {
        link(tx, fork, &range);
    }
    ApplyResult::Done
}
