//! The keys that a replica's latest entries changed, so that an incremental backup need not read the whole state.
//!
//! One record for each applied batch, written with it: `2 ‖ offset u64 BE` → `after u64 ‖ upto u64 ‖ (length u32 ‖ key)*`,
//! little-endian. The offset counts the bytes of all records before, which bounds the log. It is this replica's own: no
//! snapshot and no backup has it, and a release that does not know it leaves a gap, which is seen.

use std::{collections::BTreeSet, sync::Arc};

use bytes::Buf as _;
use rocksdb::{BoundColumnFamily, ReadOptions, WriteBatch};

use crate::{EntrySpan, Error, StateChange};

/// First byte of the keys, behind those of the machine.
const PREFIX: u8 = 2;
/// Bytes of records that a replica keeps.
const KEPT_BYTES: u64 = if cfg!(test) { 4 << 10 } else { 32 << 20 };
/// Older ones are removed once in this many bytes.
const TRIM_BYTES: u64 = KEPT_BYTES / 8;
/// What a record costs on the disk beside its value.
const RECORD_OVERHEAD: u64 = 24;

/// Bounds an iterator to the records.
pub(super) fn read_options() -> ReadOptions {
    let mut options = ReadOptions::default();
    options.set_iterate_range([PREFIX].as_slice()..[PREFIX + 1].as_slice());
    options.fill_cache(false);
    options
}

/// Returns the offset behind a record.
pub(super) fn end_of(key: &[u8], record: &[u8]) -> u64 {
    let offset = key.last_chunk().copied().map_or(0, u64::from_be_bytes);
    offset + record.len() as u64 + RECORD_OVERHEAD
}

/// Adds the record of `entries` at `offset` to `batch`, and returns the offset behind it.
pub(super) fn append(
    batch: &mut WriteBatch,
    family: &Arc<BoundColumnFamily<'_>>,
    offset: u64,
    entries: EntrySpan,
    changes: &[StateChange],
) -> u64 {
    let keys = changes.iter().map(|change| match change {
        StateChange::Put(key, _) | StateChange::Delete(key) => key,
    });
    let size: usize = keys.clone().map(|key| 4 + key.len()).sum();
    let mut record = Vec::with_capacity(16 + size);
    record.extend(entries.after.to_le_bytes());
    record.extend(entries.upto.to_le_bytes());
    for key in keys {
        record.extend((key.len() as u32).to_le_bytes());
        record.extend_from_slice(key);
    }
    let end = end_of(&key_at(offset), &record);
    if offset > KEPT_BYTES && end / TRIM_BYTES > offset / TRIM_BYTES {
        batch.delete_range_cf(family, key_at(0), key_at(offset - KEPT_BYTES));
    }
    batch.put_cf(family, key_at(offset), record);
    end
}

/// Returns the keys of the records that cover `entries`, or `None` if there is a gap. `records` come newest first.
pub(super) fn keys_of(
    entries: EntrySpan,
    mut records: impl Iterator<Item = Result<Box<[u8]>, Error>>,
) -> Result<Option<Vec<Vec<u8>>>, Error> {
    if entries.after > entries.upto {
        return Ok(None);
    }
    let (mut keys, mut upto) = (BTreeSet::new(), entries.upto);
    while upto > entries.after {
        let record = records.next().transpose()?;
        match record.and_then(|record| decode(&record, &mut keys)) {
            Some(span) if span.upto == upto => upto = span.after,
            _ => return Ok(None),
        }
    }
    Ok(Some(keys.into_iter().collect()))
}

fn decode(mut record: &[u8], keys: &mut BTreeSet<Vec<u8>>) -> Option<EntrySpan> {
    let after = record.try_get_u64_le().ok()?;
    let upto = record.try_get_u64_le().ok()?;
    while !record.is_empty() {
        let length = record.try_get_u32_le().ok()?;
        keys.insert(record.split_off(..length as usize)?.to_vec());
    }
    Some(EntrySpan { after, upto })
}

fn key_at(offset: u64) -> [u8; 9] {
    let mut key = [PREFIX; 9];
    key[1..].copy_from_slice(&offset.to_be_bytes());
    key
}
