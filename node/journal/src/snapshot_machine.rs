//! The snapshots of a session as a part of its shard's state: the first, the last, and fewer the older they are.
//!
//! The n-th replaces the last one whose number ends with as many zero bits. So 1,000 snapshots leave 11, and whoever
//! goes back by some of them finds one at most four times as far back.

use crate::entry::{ApplyResult, from_bytes, to_bytes};
use crate::record_key;
use aiex_coordinator::{ReadFailed, StateReader, StateTx};
use aiex_session::{Seq, SessionId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Default, Serialize, Deserialize)]
struct KeptSnapshots {
    taken: u64,
    /// The last event that each covers, by its place.
    heads: BTreeMap<u8, Seq>,
}

pub(crate) fn keep(
    tx: &mut dyn StateTx,
    session: SessionId,
    head: Seq,
    sealed: &[u8],
) -> ApplyResult {
    if tx.get(&record_key::wrapped_key(session)).is_none() {
        return ApplyResult::Refused;
    }
    let mut kept = kept(tx, session).unwrap_or_default();
    let place = kept.taken.trailing_zeros() as u8;
    kept.taken += 1;
    kept.heads.insert(place, head);
    tx.put(&record_key::snapshot(session, place), sealed);
    tx.put(&record_key::snapshots(session), &to_bytes(&kept));
    ApplyResult::Done
}

/// The newest that covers no event after `until`.
pub(crate) fn newest(
    state: &dyn StateReader,
    session: SessionId,
    until: Seq,
) -> Result<Option<Vec<u8>>, ReadFailed> {
    let heads = kept(state, session)?.heads.into_iter();
    let newest = heads
        .filter(|(_, head)| *head <= until)
        .max_by_key(|(_, head)| *head);
    newest.map_or(Ok(None), |(place, _)| {
        state.try_get(&record_key::snapshot(session, place))
    })
}

pub(crate) fn delete(tx: &mut dyn StateTx, session: SessionId) {
    for place in kept(tx, session).unwrap_or_default().heads.into_keys() {
        tx.delete(&record_key::snapshot(session, place));
    }
    tx.delete(&record_key::snapshots(session));
}

fn kept(state: &dyn StateReader, session: SessionId) -> Result<KeptSnapshots, ReadFailed> {
    let stored = state.try_get(&record_key::snapshots(session))?;
    Ok(stored
        .and_then(|bytes| from_bytes(&bytes))
        .unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::in_memory_state::Map;

    #[test]
    fn few_are_kept_and_none_is_much_further_back_than_wanted() {
        let (mut state, id) = (Map::default(), SessionId::from_bytes([1; 16]));
        state.put(&record_key::wrapped_key(id), b"key");
        for head in 1..=1000 {
            keep(&mut state, id, head, &to_bytes(&head));
            for until in (1..=head).rev().step_by(37) {
                let found: Seq = from_bytes(&newest(&state, id, until).unwrap().unwrap()).unwrap();
                assert!(found <= until && head - found <= 4 * (head - until));
            }
        }
        assert_eq!(newest(&state, id, 0).unwrap(), None);
        assert_eq!(state.0.len(), 2 + 11);
        delete(&mut state, id);
        assert_eq!(state.0.len(), 1);
    }
}
