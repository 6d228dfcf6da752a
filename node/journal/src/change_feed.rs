//! Which sessions of a shard changed last: a ring of numbered changes, so that a node's index reads only those.
//!
//! It holds ids and nothing else. A reader that is behind by more than the ring begins anew.

use crate::entry::{from_bytes, to_bytes};
use crate::record_key;
use aiex_coordinator::{ReadFailed, StateReader, StateTx};
use aiex_session::SessionId;
use std::collections::BTreeSet;

/// As many as [`record_key::change`] has slots.
const RING: u64 = 1 << 16;
const PAGE_CHANGES: u64 = 4096;

pub(crate) fn begin(tx: &mut dyn StateTx) {
    if count(tx).unwrap_or_default().is_none() {
        tx.put(record_key::CHANGE_COUNT, &to_bytes(&0_u64));
    }
}

/// Does nothing before the feed is begun: earlier releases apply the same entries.
pub(crate) fn note(tx: &mut dyn StateTx, session: SessionId) {
    if let Some(number) = count(tx).unwrap_or_default() {
        tx.put(
            &record_key::change(number),
            &to_bytes(&(number, session.as_bytes())),
        );
        tx.put(record_key::CHANGE_COUNT, &to_bytes(&(number + 1)));
    }
}

/// How many changes there were; `None` without a feed.
pub(crate) fn count(state: &dyn StateReader) -> Result<Option<u64>, ReadFailed> {
    Ok(state
        .try_get(record_key::CHANGE_COUNT)?
        .and_then(|stored| from_bytes(&stored)))
}

/// The sessions of the changes from number `next` up to `count`; `None` when some of those are overwritten.
pub(crate) fn since(
    state: &dyn StateReader,
    mut next: u64,
    count: u64,
) -> Result<Option<BTreeSet<SessionId>>, ReadFailed> {
    let mut changed = BTreeSet::new();
    while next < count {
        let wanted = (count - next).min(RING - next % RING).min(PAGE_CHANGES);
        let page = state.try_scan(
            record_key::CHANGES,
            &record_key::change(next),
            wanted as usize,
        )?;
        if page.is_empty() {
            return Ok(None);
        }
        for (_, change) in page {
            let Some((number, session)) = from_bytes::<(u64, [u8; 16])>(&change) else {
                return Ok(None);
            };
            if number != next {
                return Ok(None);
            }
            changed.insert(SessionId::from_bytes(session));
            next += 1;
        }
    }
    Ok(Some(changed))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::in_memory_state::Map;

    #[test]
    fn a_reader_gets_what_changed_or_hears_that_it_is_too_far_behind() {
        let mut state = Map::default();
        let id = |number: u64| SessionId::from_bytes(u128::from(number).to_be_bytes());
        note(&mut state, id(0));
        assert_eq!(count(&state).unwrap(), None);
        begin(&mut state);
        (0..RING + 2).for_each(|number| note(&mut state, id(number)));
        begin(&mut state);
        assert_eq!(count(&state).unwrap(), Some(RING + 2));
        let over_the_end = (RING - 2..RING + 2).map(id).collect();
        assert_eq!(
            since(&state, RING - 2, RING + 2).unwrap(),
            Some(over_the_end)
        );
        assert_eq!(
            since(&state, 2, RING + 2)
                .unwrap()
                .map(|changed| changed.len() as u64),
            Some(RING)
        );
        assert_eq!(since(&state, 1, RING + 2).unwrap(), None);
    }
}
