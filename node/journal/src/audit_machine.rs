//! A group's audit log as a part of its state. Deterministic, like the machine that calls it.
//!
//! Keys: `AN` the number of records; `AL ‖ index` a record; `AF ‖ size` the tree's frontier and the newest time behind
//! each full tile, so that both cost one tile at any size; `AB ‖ batch` a batch that is in; `AX` the first record that
//! has not expired.

use crate::entry::{ApplyResult, from_bytes, to_bytes};
use aiex_audit::{Frontier, Leaf, TILE_WIDTH, leaf_hash};
use aiex_coordinator::{StateReader, StateTx};
use serde::{Deserialize, Serialize};

const SIZE: &[u8] = b"AN";
const RECORDS: &[u8] = b"AL";
const FRONTIERS: &[u8] = b"AF";
const BATCHES: &[u8] = b"AB";
const UNEXPIRED: &[u8] = b"AX";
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

pub(crate) fn append(tx: &mut dyn StateTx, records: &[&[u8]]) {
    let mut size = size(tx);
    for record in records {
        tx.put(&numbered(RECORDS, size), record);
        size += 1;
        if size.is_multiple_of(TILE_WIDTH)
            && let Some(tree) = grown(tx, size - TILE_WIDTH, size)
        {
            tx.put(&numbered(FRONTIERS, size), &to_bytes(&tree));
        }
    }
    tx.put(SIZE, &to_bytes(&size));
}

pub(crate) fn append_once(tx: &mut dyn StateTx, batch: &str, records: &[&[u8]]) -> ApplyResult {
    let key = [BATCHES, batch.as_bytes()].concat();
    if tx.get(&key).is_none() {
        tx.put(&key, &[1]);
        append(tx, records);
    }
    ApplyResult::Done
}

/// Drops bodies from the oldest on, up to the first record that is not older; refused when there is none.
pub(crate) fn expire(tx: &mut dyn StateTx, before_unix_ms: i64, tombstone: &[u8]) -> ApplyResult {
    let (first, mut has_dropped) = (number(tx, UNEXPIRED), false);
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

pub(crate) fn size(state: &dyn StateReader) -> u64 {
    number(state, SIZE)
}

/// The tree of the first `size` records; `None` when there are fewer.
pub(crate) fn tree_at(state: &dyn StateReader, size: u64) -> Option<Frontier> {
    Some(grown(state, size - size % TILE_WIDTH, size)?.0)
}

/// The newest time among them. A log is in the order of arrival, and records of a node that was cut off come late.
pub(crate) fn newest_at(state: &dyn StateReader, size: u64) -> Option<i64> {
    Some(grown(state, size - size % TILE_WIDTH, size)?.1)
}

/// Encoded [`SealedRecord`]s.
pub(crate) fn records(state: &dyn StateReader, first: u64, count: u64) -> Vec<Vec<u8>> {
    if count == 0 {
        return Vec::new();
    }
    let pairs = state.scan_prefix(RECORDS, &numbered(RECORDS, first), count as usize);
    pairs.into_iter().map(|(_, record)| record).collect()
}

fn grown(state: &dyn StateReader, from: u64, to: u64) -> Option<(Frontier, i64)> {
    let (mut tree, mut newest) = match from {
        0 => (Frontier::default(), i64::MIN),
        _ => from_bytes(&state.get(&numbered(FRONTIERS, from))?)?,
    };
    for stored in records(state, from, to - from) {
        let leaf = from_bytes::<SealedRecord<'_>>(&stored)?.leaf;
        tree.push(leaf_hash(leaf));
        newest = newest.max(Leaf::parse(leaf)?.at_unix_ms);
    }
    (tree.size() == to).then_some((tree, newest))
}

fn number(state: &dyn StateReader, key: &[u8]) -> u64 {
    state
        .get(key)
        .and_then(|stored| from_bytes(&stored))
        .unwrap_or_default()
}

fn numbered(kind: &[u8], number: u64) -> Vec<u8> {
    [kind, &number.to_be_bytes()].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::in_memory_state::Map;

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
                .iter()
                .filter(|it| it.ends_with(b"body"))
                .count(),
            221
        );
        for size in [1, 255, 256, 257, 512, 520] {
            assert_eq!(
                tree_at(&state, size).as_ref(),
                Some(&trees[size as usize - 1])
            );
        }
        assert_eq!(tree_at(&state, 522), None);
        append(&mut state, &[&stored("1 came.late - digest")[..]; 300]);
        assert_eq!(newest_at(&state, 800), Some(600));
    }
}
