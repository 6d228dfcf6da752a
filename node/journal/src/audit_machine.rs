//! A group's audit log as a part of its state. Deterministic, like the machine that calls it.
//!
//! Keys: `AN` the number of records; `AL ‖ index` a record; `AF ‖ size` the tree's frontier and the newest time behind
//! each full tile, so that both cost one tile at any size; `AB ‖ batch` a batch that is in; `AX` the first record that
//! has not expired; `AK` how far the records are sealed under the newest data key.

use crate::entry::{ApplyResult, Resealed, from_bytes, to_bytes};
use aiex_audit::{Frontier, Leaf, TILE_WIDTH, leaf_hash};
use aiex_coordinator::{ReadFailed, StateReader, StateTx};
use aiex_security::data_key_of;
use serde::{Deserialize, Serialize};

const SIZE: &[u8] = b"AN";
const RECORDS: &[u8] = b"AL";
const FRONTIERS: &[u8] = b"AF";
const BATCHES: &[u8] = b"AB";
const UNEXPIRED: &[u8] = b"AX";
const RESEALING: &[u8] = b"AK";
/// Records that one entry lets expire.
const EXPIRED_AT_ONCE: u64 = 2_048;

/// A record as it is stored.
#[derive(Serialize, Deserialize)]
pub(crate) struct SealedRecord<'a> {
    pub(crate) leaf: &'a str,
    /// Sealed to the leaf; empty once it has expired.
    #[serde(with = "serde_bytes")]
    pub(crate) body: &'a [u8],
}

/// Only the records from `next` to `end` may be under a data key below `version`.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Resealing {
    pub(crate) version: u32,
    pub(crate) next: u64,
    pub(crate) end: u64,
}

pub(crate) fn resealing(state: &dyn StateReader) -> Result<Resealing, ReadFailed> {
    Ok(state
        .try_get(RESEALING)?
        .and_then(|stored| from_bytes(&stored))
        .unwrap_or_default())
}

/// False when one of these records of the data key is under a retired version.
pub(crate) fn accepts(state: &dyn StateTx, records: &[&[u8]]) -> bool {
    let oldest = resealing(state).unwrap_or_default().version;
    let mut records = records
        .iter()
        .filter_map(|stored| from_bytes::<SealedRecord<'_>>(stored));
    records.all(|record| data_key_of(record.body) >= oldest)
}

pub(crate) fn has_batch(state: &dyn StateTx, batch: &str) -> bool {
    state.get(&batch_key(batch)).is_some()
}

/// The key that is there, for ever, once `batch` is in the log.
pub(crate) fn batch_key(batch: &str) -> Vec<u8> {
    [BATCHES, batch.as_bytes()].concat()
}

pub(crate) fn retire_data_keys(tx: &mut dyn StateTx, version: u32) -> ApplyResult {
    if version > resealing(tx).unwrap_or_default().version {
        let end = size(tx).unwrap_or_default();
        tx.put(
            RESEALING,
            &to_bytes(&Resealing {
                version,
                next: 0,
                end,
            }),
        );
    }
    ApplyResult::Done
}

/// Takes effect if it goes on where the last one ended. No leaf changes, and a body that has expired stays away.
pub(crate) fn reseal(tx: &mut dyn StateTx, page: &Resealed<'_>) -> ApplyResult {
    let known = resealing(tx).unwrap_or_default();
    if (known.version, known.next) != (page.version, page.first) {
        return ApplyResult::Refused;
    }
    for (index, body) in &page.bodies {
        let key = numbered(RECORDS, *index);
        if let Some(stored) = tx.get(&key)
            && let Some(record) = from_bytes::<SealedRecord<'_>>(&stored)
            && !record.body.is_empty()
        {
            tx.put(&key, &to_bytes(&SealedRecord { body, ..record }));
        }
    }
    let next = page.next;
    tx.put(RESEALING, &to_bytes(&Resealing { next, ..known }));
    ApplyResult::Done
}

pub(crate) fn append(tx: &mut dyn StateTx, records: &[&[u8]]) {
    let mut size = size(tx).unwrap_or_default();
    for record in records {
        tx.put(&numbered(RECORDS, size), record);
        size += 1;
        if size.is_multiple_of(TILE_WIDTH)
            && let Some(tree) = grown(tx, size - TILE_WIDTH, size).unwrap_or_default()
        {
            tx.put(&numbered(FRONTIERS, size), &to_bytes(&tree));
        }
    }
    tx.put(SIZE, &to_bytes(&size));
}

pub(crate) fn append_once(tx: &mut dyn StateTx, batch: &str, records: &[&[u8]]) -> ApplyResult {
    if !has_batch(tx, batch) {
        tx.put(&batch_key(batch), &[1]);
        append(tx, records);
    }
    ApplyResult::Done
}

/// Drops bodies from the oldest on, up to the first record that is not older; refused when there is none.
pub(crate) fn expire(tx: &mut dyn StateTx, before_unix_ms: i64, tombstone: &[u8]) -> ApplyResult {
    let first = number(tx, UNEXPIRED).unwrap_or_default();
    let mut has_dropped = false;
    let mut next = first;
    while next < first + EXPIRED_AT_ONCE
        && let Some(stored) = tx.get(&numbered(RECORDS, next))
        && let Some(record) = from_bytes::<SealedRecord<'_>>(&stored)
        && let Some(leaf) = Leaf::parse(record.leaf).filter(|leaf| leaf.at_unix_ms < before_unix_ms)
    {
        if !leaf.is_tombstone() {
            tx.put(
                &numbered(RECORDS, next),
                &to_bytes(&SealedRecord {
                    body: &[],
                    ..record
                }),
            );
            has_dropped = true;
        }
        next += 1;
    }
    tx.put(UNEXPIRED, &to_bytes(&next));
    if !has_dropped {
        return ApplyResult::Refused;
    }
    append(tx, &[tombstone]);
    ApplyResult::Done
}

pub(crate) fn size(state: &dyn StateReader) -> Result<u64, ReadFailed> {
    number(state, SIZE)
}

/// The tree of the first `size` records; `None` when there are fewer.
pub(crate) fn tree_at(state: &dyn StateReader, size: u64) -> Result<Option<Frontier>, ReadFailed> {
    Ok(grown(state, size - size % TILE_WIDTH, size)?.map(|(tree, _)| tree))
}

/// The newest time among them. A log is in the order of arrival, and records of a node that was cut off come late.
pub(crate) fn newest_at(state: &dyn StateReader, size: u64) -> Result<Option<i64>, ReadFailed> {
    Ok(grown(state, size - size % TILE_WIDTH, size)?.map(|(_, newest)| newest))
}

/// Encoded [`SealedRecord`]s.
pub(crate) fn records(
    state: &dyn StateReader,
    first: u64,
    count: u64,
) -> Result<Vec<Vec<u8>>, ReadFailed> {
    if count == 0 {
        return Ok(Vec::new());
    }
    let pairs = state.try_scan(RECORDS, &numbered(RECORDS, first), count as usize)?;
    Ok(pairs.into_iter().map(|(_, record)| record).collect())
}

fn grown(
    state: &dyn StateReader,
    from: u64,
    to: u64,
) -> Result<Option<(Frontier, i64)>, ReadFailed> {
    let start = match from {
        0 => Some((Frontier::default(), i64::MIN)),
        _ => state
            .try_get(&numbered(FRONTIERS, from))?
            .and_then(|stored| from_bytes(&stored)),
    };
    let records = records(state, from, to - from)?;
    Ok(start.and_then(|(mut tree, mut newest)| {
        for stored in records {
            let leaf = from_bytes::<SealedRecord<'_>>(&stored)?.leaf;
            tree.push(leaf_hash(leaf));
            newest = newest.max(Leaf::parse(leaf)?.at_unix_ms);
        }
        (tree.size() == to).then_some((tree, newest))
    }))
}

fn number(state: &dyn StateReader, key: &[u8]) -> Result<u64, ReadFailed> {
    Ok(state
        .try_get(key)?
        .and_then(|stored| from_bytes(&stored))
        .unwrap_or_default())
}

fn numbered(kind: &[u8], number: u64) -> Vec<u8> {
    [kind, &number.to_be_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::in_memory_state::Map;

    #[test]
    fn sealing_anew_revives_no_expired_body_and_skips_no_record() {
        let mut state = Map::default();
        let stored = |leaf, body| to_bytes(&SealedRecord { leaf, body });
        let [first, second, tombstone] = [
            "1 key.write - digest",
            "5 key.write - digest",
            "6 audit.expired 2 digest",
        ];
        append(
            &mut state,
            &[&stored(first, b"old"), &stored(second, b"old")],
        );
        retire_data_keys(&mut state, 2);
        assert!(!accepts(&state, &[&stored(first, b"old")]));
        assert!(accepts(&state, &[&stored(first, b"\x02\0\0\0\x02new")]));
        expire(&mut state, 2, &stored(tombstone, b"new"));
        let page = |version, first| Resealed {
            version,
            first,
            next: 2,
            bodies: [0, 1]
                .map(|index| (index, serde_bytes::Bytes::new(b"new")))
                .into(),
        };
        let results = [page(1, 0), page(2, 1), page(2, 0), page(2, 0)];
        let done = results.map(|page| reseal(&mut state, &page) == ApplyResult::Done);
        assert_eq!(done, [false, false, true, false]);
        assert_eq!(
            records(&state, 0, 2).unwrap(),
            [stored(first, b""), stored(second, b"new")]
        );
        retire_data_keys(&mut state, 2);
        assert_eq!(
            (
                resealing(&state).unwrap().next,
                resealing(&state).unwrap().end
            ),
            (2, 2)
        );
    }

    #[test]
    fn the_tree_is_known_at_every_size_after_repeats_and_expiry() {
        let (mut state, mut tree, mut trees) = (Map::default(), Frontier::default(), Vec::new());
        let stored = |leaf: &str| {
            to_bytes(&SealedRecord {
                leaf,
                body: b"body",
            })
        };
        for at in 0..520 {
            let leaf = format!("{at} session.read - digest");
            append_once(&mut state, &leaf, &[&stored(&leaf)]);
            append_once(&mut state, &leaf, &[&stored(&leaf)]);
            tree.push(leaf_hash(&leaf));
            trees.push(tree.clone());
        }
        let tombstone = stored("600 audit.expired 300 digest");
        assert_eq!(expire(&mut state, 300, &tombstone), ApplyResult::Done);
        assert_eq!(expire(&mut state, 300, &tombstone), ApplyResult::Refused);
        assert_eq!(
            records(&state, 0, 600)
                .unwrap()
                .iter()
                .filter(|it| it.ends_with(b"body"))
                .count(),
            221
        );
        for size in [1, 255, 256, 257, 512, 520] {
            assert_eq!(
                tree_at(&state, size).unwrap().as_ref(),
                Some(&trees[size as usize - 1])
            );
        }
        assert_eq!(tree_at(&state, 522).unwrap(), None);
        append(&mut state, &[&stored("1 came.late - digest")[..]; 300]);
        assert_eq!(newest_at(&state, 800).unwrap(), Some(600));
    }
}
