//! The list of all erased sessions. It is kept outside the shards, because a quorum restore can take an erasure back.
//!
//! An entry is a record in the metadata group's audit log, appended as a batch that is named after the session. A log keeps
//! the names of its batches for ever, so the list needs no format of its own, and nodes of release 0.5.0 replicate it.

use crate::audit_machine::{self, SealedRecord, batch_key};
use crate::entry::{Head, from_bytes};
use crate::record_key;
use aiex_audit::Leaf;
use aiex_coordinator::{ReadFailed, StateReader};
use aiex_session::SessionId;

/// The action of an entry's record, which says who erased the session and why.
pub(crate) const ACTION: &str = "erasure.completed";
const BATCH_PREFIX: &str = "erased/";
/// Keys or records that are read at once.
const PAGE: usize = 1024;

/// How a shard contradicts the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LostErasure {
    /// The shard has the session again.
    SessionIsBack,
    /// The shard lost the session together with its erasure, so only the tombstone is missing.
    SessionIsUnknown,
}

/// The name of the batch that lists `session`.
pub(crate) fn batch_of(session: SessionId) -> String {
    format!("{BATCH_PREFIX}{session}")
}

/// Returns every erased session. Reads the metadata group.
pub(crate) fn all(metadata: &dyn StateReader) -> Result<Vec<SessionId>, ReadFailed> {
    let prefix = batch_key(BATCH_PREFIX);
    let session_of = |key: &[u8]| {
        str::from_utf8(key.strip_prefix(&prefix[..])?)
            .ok()?
            .parse::<SessionId>()
            .ok()
    };

    let (mut sessions, mut start) = (Vec::new(), Vec::new());
    loop {
        let page = metadata.try_scan(&prefix, &start, PAGE)?;
        let Some((last, _)) = page.last() else {
            return Ok(sessions);
        };
        start = [last.as_slice(), &[0]].concat();
        sessions.extend(page.iter().filter_map(|(key, _)| session_of(key)));
    }
}

/// Reads the metadata group.
pub(crate) fn contains(metadata: &dyn StateReader, session: SessionId) -> Result<bool, ReadFailed> {
    Ok(metadata.try_get(&batch_key(&batch_of(session)))?.is_some())
}

/// Reads the metadata group.
pub(crate) fn is_empty(metadata: &dyn StateReader) -> Result<bool, ReadFailed> {
    Ok(metadata
        .try_scan(&batch_key(BATCH_PREFIX), &[], 1)?
        .is_empty())
}

/// Says whether the metadata group's log has an entry of the list among its records from `first` on.
pub(crate) fn has_grown_since(metadata: &dyn StateReader, first: u64) -> Result<bool, ReadFailed> {
    let is_entry = |stored: &Vec<u8>| {
        let leaf =
            from_bytes::<SealedRecord<'_>>(stored).and_then(|record| Leaf::parse(record.leaf));
        leaf.is_some_and(|leaf| leaf.action == ACTION)
    };
    for start in (first..audit_machine::size(metadata)?).step_by(PAGE) {
        if audit_machine::records(metadata, start, PAGE as u64)?
            .iter()
            .any(is_entry)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns those of the `erased` sessions whose erasure their `shard` does not have.
pub(crate) fn lost_in(
    shard: &dyn StateReader,
    erased: &[SessionId],
) -> Result<Vec<(SessionId, LostErasure)>, ReadFailed> {
    let mut lost = Vec::new();
    for page in erased.chunks(PAGE) {
        let keys = Vec::from_iter(page.iter().copied().map(record_key::head));
        for (&session, stored) in page.iter().zip(shard.get_many(&keys)?) {
            match stored.and_then(|stored| from_bytes::<Head>(&stored)) {
                Some(head) if head.is_erased() => {}
                Some(_) => lost.push((session, LostErasure::SessionIsBack)),
                None => lost.push((session, LostErasure::SessionIsUnknown)),
            }
        }
    }
    Ok(lost)
}
