//! What a shard would have after a quorum restore, read from the surviving replica before anything is changed.

use super::SessionStore;
use super::audit_log::session_of;
use super::rotation::count_wrappers;
use crate::audit_machine::{self, SealedRecord};
use crate::entry::from_bytes;
use crate::erasure_list::{self, LostErasure};
use crate::error::Error;
use aiex_audit::{Leaf, TILE_WIDTH};
use aiex_coordinator::{ReadFailed, StateReader, Survivor};
use aiex_security::{KeyRing, data_key_of};
use aiex_session::SessionId;

/// What one replica has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SurvivingState {
    /// The time of its newest write; `None` if its audit log is empty.
    pub last_write_unix_ms: Option<i64>,
    pub audit_records: u64,
    /// Its sessions, without those that have been erased.
    pub sessions: u64,
    /// The erasures that it lacks of sessions that it has.
    pub erased_sessions: u64,
    /// True if some of its data is under a key that the cluster has dropped.
    pub needs_dropped_key: bool,
}

impl SessionStore {
    /// Returns `None` if the survivor runs a release that does not show its state.
    ///
    /// # Errors
    /// When the survivor or the metadata group cannot be read.
    pub async fn surviving_state(
        &self,
        survivor: Survivor,
    ) -> Result<Option<SurvivingState>, Error> {
        let ring = self.cluster_keys.refresh().await?;
        let erased = self.erased_in(survivor.shard).await?;
        let read = move |state: &dyn StateReader| describe(state, &ring, &erased);
        Ok(self
            .handle
            .read_survivor(survivor, read)
            .await?
            .transpose()?)
    }
}

fn describe(
    state: &dyn StateReader,
    ring: &KeyRing,
    erased: &[SessionId],
) -> Result<SurvivingState, ReadFailed> {
    let sessions_by_key = count_wrappers(state)?;
    let versions = ring.versions();
    let has_all_session_keys = sessions_by_key
        .keys()
        .all(|key| versions.iter().any(|version| version.id == *key));
    let oldest_data_key = ring.data_keys().map_or(1, |keys| keys.oldest_version());

    let lost_erasures = erasure_list::lost_in(state, erased)?;
    let back = lost_erasures
        .iter()
        .filter(|(_, how)| *how == LostErasure::SessionIsBack);
    let erased_sessions = back.count() as u64;

    Ok(SurvivingState {
        last_write_unix_ms: last_write(state)?,
        audit_records: audit_machine::size(state)?,
        sessions: sessions_by_key
            .values()
            .sum::<u64>()
            .saturating_sub(erased_sessions),
        erased_sessions,
        needs_dropped_key: !has_all_session_keys || has_record_below(state, oldest_data_key)?,
    })
}

/// Every write of a session has an audit record. The last record alone would not do: one from a node's spool arrives late.
fn last_write(state: &dyn StateReader) -> Result<Option<i64>, ReadFailed> {
    let size = audit_machine::size(state)?;
    let first = size.saturating_sub(TILE_WIDTH);
    let time_of = |stored: &Vec<u8>| {
        Some(Leaf::parse(from_bytes::<SealedRecord<'_>>(stored)?.leaf)?.at_unix_ms)
    };

    let records = audit_machine::records(state, first, size - first)?;
    Ok(records.iter().filter_map(time_of).max())
}

/// Says whether an audit record is sealed under a version of the data key below `version`.
fn has_record_below(state: &dyn StateReader, version: u32) -> Result<bool, ReadFailed> {
    let progress = audit_machine::resealing(state)?;
    let has_followed =
        progress.version > version || progress.version == version && progress.next >= progress.end;
    if version == 1 || has_followed {
        return Ok(false);
    }

    let is_below = |stored: &Vec<u8>| {
        from_bytes(stored).is_some_and(|SealedRecord { leaf, body }| {
            !body.is_empty() && session_of(leaf).is_none() && data_key_of(body) < version
        })
    };
    for first in (0..audit_machine::size(state)?).step_by(TILE_WIDTH as usize) {
        if audit_machine::records(state, first, TILE_WIDTH)?
            .iter()
            .any(is_below)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster_keys::KnownRing;
    use crate::entry::to_bytes;
    use crate::in_memory_state::Map;
    use crate::record_key;
    use crate::session_keys::OpenedKeys;
    use aiex_coordinator::StateTx as _;
    use aiex_security::MasterKey;
    use std::sync::Arc;

    fn master() -> Arc<MasterKey> {
        Arc::new(MasterKey::from_bytes(&[1; 32]).unwrap())
    }

    /// Whether the state needs a dropped key: before a rotation, during it, and after its end.
    fn through_a_rotation(state: &Map, first: &KeyRing) -> [bool; 3] {
        let during = first.rotated(5).unwrap();
        let after = during.without_old_keys().unwrap();
        [first, &during, &after].map(|ring| describe(state, ring, &[]).unwrap().needs_dropped_key)
    }

    #[test]
    fn a_session_under_a_dropped_key_is_noticed() {
        let session = SessionId::from_bytes([1; 16]);
        let keys = OpenedKeys::new(Arc::new(KnownRing::first(master())));
        let mut state = Map::default();
        state.put(
            &record_key::wrapped_key(session),
            &keys.create(session).unwrap().0,
        );

        assert_eq!(
            through_a_rotation(&state, &KeyRing::first(master())),
            [false, false, true]
        );
    }

    #[test]
    fn an_audit_record_under_a_dropped_key_is_noticed_and_the_newest_gives_the_time() {
        let ring = KeyRing::first(master()).with_data_keys().unwrap().unwrap();
        let body = &ring.data_keys().unwrap().seal("audit", b"", b"{}").unwrap();
        let mut state = Map::default();
        for leaf in ["900 session.read - digest", "700 session.read - digest"] {
            audit_machine::append(&mut state, &[&to_bytes(&SealedRecord { leaf, body })]);
        }

        assert_eq!(through_a_rotation(&state, &ring), [false, false, true]);
        assert_eq!(last_write(&state).unwrap(), Some(900));
    }
}
