//! The quota ledger as a part of the metadata group's state.
//!
//! Keys: `qn` the last number drawn; `qs` and `qw` the sums ([`super::running_sums`]); the ledger's own records with a `q` before them.

use std::collections::{BTreeMap, BTreeSet};

use aiex_consensus::{ReadFailed, StateReader, StateTx};
use aiex_quota::{HEADER_RECORD, LIMIT_RECORDS, Ledger, LimitUsage, MAX_LIMITS, RecordStore};
use aiex_storage::KeyValue;
use serde::{Deserialize, Serialize};

use super::running_sums::{self, Addition};

const LEDGER: &[u8] = b"q";
const NUMBER: &[u8] = b"qn";

/// A quota entry of the metadata log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum QuotaEntry {
    /// An encoded command of the ledger; the answer is the ledger's.
    Change(Vec<u8>),
    /// Returns a number above all that were returned before, as eight bytes: the id of a run, of a clock source or of a
    /// version.
    Draw,
    /// Adds to the sums.
    Add(Addition),
}

/// The limits that there are, as one replica shows them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Limits {
    pub(super) limits_version: u64,
    pub(super) keys: BTreeSet<Vec<u8>>,
}

/// The ledger's records among the others of the group.
struct BlobStatus<'a>(&'a mut dyn StateTx);

impl RecordStore for BlobStatus<'_> {
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.0.get(&prefixed(key))
    }

    fn put(&mut self, key: &[u8], value: &[u8]) {
        self.0.put(&prefixed(key), value);
    }

    fn delete(&mut self, key: &[u8]) {
        self.0.delete(&prefixed(key));
    }
}

pub(crate) fn apply(tx: &mut dyn StateTx, entry: &QuotaEntry) -> Vec<u8> {
    match entry {
        QuotaEntry::Change(command) => Ledger::over(BlobStatus(tx)).apply_bytes(command),
        QuotaEntry::Draw => {
            let last = tx.get(NUMBER).and_then(|number| number.try_into().ok());
            let next = last.map_or(0, u64::from_be_bytes) + 1;
            tx.put(NUMBER, &next.to_be_bytes());
            next.to_be_bytes().to_vec()
        }
        QuotaEntry::Add(addition) => running_sums::apply(tx, addition),
    }
}

/// Returns the limits, unless they are still those of version `known`.
pub(super) fn read_limits(
    state: &dyn StateReader,
    known: Option<u64>,
) -> Result<Option<Limits>, ReadFailed> {
    let limits_version = Ledger::over(header(state)?).limits_version();
    if known == Some(limits_version) {
        return Ok(None);
    }
    let keys = limit_records(state)?.map(|(key, _)| key).collect();
    Ok(Some(Limits {
        limits_version,
        keys,
    }))
}

/// Returns the ledger's members.
pub(super) fn read_members(state: &dyn StateReader) -> Result<BTreeSet<u64>, ReadFailed> {
    Ok(Ledger::over(header(state)?).members().into_iter().collect())
}

/// Whether the ledger needs no ticks.
pub(super) fn is_at_rest(state: &dyn StateReader) -> Result<bool, ReadFailed> {
    // while nodes report, the header says so
    if !Ledger::over(header(state)?).is_at_rest([]) {
        return Ok(false);
    }
    let (ledger, keys) = copy_of_ledger(state, limit_records(state)?.collect())?;
    Ok(ledger.is_at_rest(keys.iter().map(Vec::as_slice)))
}

/// Returns how each limit is used, in the order of the keys; all of them, or the one of `key`.
pub(crate) fn read_usage(
    state: &dyn StateReader,
    key: Option<&[u8]>,
) -> Result<Vec<(Vec<u8>, LimitUsage)>, ReadFailed> {
    let records: Vec<_> = match key {
        Some(key) => {
            let record = state.try_get(&prefixed(&[LIMIT_RECORDS, key].concat()))?;
            record
                .map(|record| (key.to_vec(), record))
                .into_iter()
                .collect()
        }
        None => limit_records(state)?.collect(),
    };
    let (ledger, keys) = copy_of_ledger(state, records)?;
    let used = |key: Vec<u8>| ledger.usage(&key).map(|usage| (key, usage));
    Ok(keys.into_iter().filter_map(used).collect())
}

/// A ledger with the limits of `records`, and their keys.
fn copy_of_ledger(
    state: &dyn StateReader,
    records: Vec<(Vec<u8>, Vec<u8>)>,
) -> Result<(Ledger<impl RecordStore>, Vec<Vec<u8>>), ReadFailed> {
    let mut copied = header(state)?;
    let keys: Vec<_> = records.iter().map(|(key, _)| key.clone()).collect();
    copied.extend(
        records
            .into_iter()
            .map(|(key, record)| ([LIMIT_RECORDS, &key].concat(), record)),
    );
    Ok((Ledger::over(copied), keys))
}

fn header(state: &dyn StateReader) -> Result<BTreeMap<Vec<u8>, Vec<u8>>, ReadFailed> {
    let record = state.try_get(&prefixed(HEADER_RECORD))?;
    let record = record.map(|record| (HEADER_RECORD.to_vec(), record));
    Ok(record.into_iter().collect())
}

/// The records of the limits by the limits' keys.
fn limit_records(state: &dyn StateReader) -> Result<impl Iterator<Item = KeyValue>, ReadFailed> {
    let prefix = prefixed(LIMIT_RECORDS);
    let records = state.try_scan(&prefix, &[], MAX_LIMITS as usize)?;
    let length = prefix.len();
    Ok(records
        .into_iter()
        .map(move |(key, record)| (key[length..].to_vec(), record)))
}

fn prefixed(key: &[u8]) -> Vec<u8> {
    [LEDGER, key].concat()
}
