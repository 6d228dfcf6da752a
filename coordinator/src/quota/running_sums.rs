//! Running sums of the cluster, such as what was used by whom, under opaque keys.
//!
//! No limit looks at them. A writer numbers its additions, and each counts once, so that any of them may be repeated after a
//! crash.
//!
//! Keys: `qs‖key` a sum, `qw‖writer` the number of its last addition.

use aiex_consensus::{ReadFailed, StateReader, StateTx};
use aiex_quota::LedgerReply;
use serde::{Deserialize, Serialize};

use super::{LEVEL, Quota, QuotaEntry, done, entry};
use crate::{Error, group_factory::METADATA};

/// Most sums that one addition changes.
pub const SUMS_PER_ADDITION: usize = 1_024;
/// Most sums that are read at once.
pub const SUMS_READ_MAX: usize = 65_536;
/// Most old sums that one addition removes.
const FORGOTTEN_AT_ONCE: usize = 256;

const SUMS: &[u8] = b"qs";
const WRITERS: &[u8] = b"qw";

/// A key and its figures; what the figures mean is known to the crates above.
pub type Sum = (Vec<u8>, Vec<u64>);

/// What one writer adds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addition {
    /// Names the writer for ever.
    pub writer: [u8; 16],
    /// Grows by one with every addition of the writer.
    pub number: u64,
    /// Added figure by figure.
    pub sums: Vec<Sum>,
    /// Sums whose keys are below this are not wanted any more.
    pub forget_below: Vec<u8>,
}

impl Quota {
    /// Adds to the sums of the cluster, once however often it is called with the same number.
    ///
    /// # Errors
    /// [`Error::TooLarge`] above [`SUMS_PER_ADDITION`]; those of [`crate::Handle::propose`].
    pub async fn add(&self, addition: &Addition) -> Result<(), Error> {
        let count = addition.sums.len();
        if count > SUMS_PER_ADDITION {
            return Err(Error::TooLarge {
                what: "an addition",
                size: count,
                limit: SUMS_PER_ADDITION,
            });
        }
        let local = self.handle.local()?;
        if local.table().feature_level < LEVEL {
            local.reach_level(LEVEL).await?;
        }
        let added = entry(QuotaEntry::Add(addition.clone()))?;
        done(LedgerReply::decode(
            &local.propose_once(METADATA, added).await?,
        )?)
    }

    /// Returns the sums whose keys are not below `from` and below `to`, in their order; at most [`SUMS_READ_MAX`].
    ///
    /// # Errors
    /// As [`crate::Handle::read`].
    pub async fn sums(&self, from: &[u8], to: &[u8]) -> Result<Vec<Sum>, Error> {
        let (from, to) = (from.to_vec(), to.to_vec());
        let read = move |state: &dyn StateReader| between(state, &from, &to);
        Ok(self.handle.local()?.read(METADATA, read).await??)
    }
}

pub(super) fn apply(tx: &mut dyn StateTx, addition: &Addition) -> Vec<u8> {
    let writer = [WRITERS, &addition.writer].concat();
    let last = tx.get(&writer).and_then(|number| number.try_into().ok());
    if last.map_or(0, u64::from_be_bytes) < addition.number {
        tx.put(&writer, &addition.number.to_be_bytes());
        for (key, figures) in &addition.sums {
            let key = [SUMS, key].concat();
            let sum = tx.get(&key).map(|sum| read(&sum)).unwrap_or_default();
            tx.put(&key, &write(&added(sum, figures)));
        }
        forget(tx, &addition.forget_below);
    }
    LedgerReply::Done.encode()
}

fn added(mut sum: Vec<u64>, figures: &[u64]) -> Vec<u64> {
    sum.resize(sum.len().max(figures.len()), 0);
    for (sum, figure) in sum.iter_mut().zip(figures) {
        *sum = sum.saturating_add(*figure);
    }
    sum
}

fn forget(tx: &mut dyn StateTx, below: &[u8]) {
    if below.is_empty() {
        return;
    }
    let end = [SUMS, below].concat();
    for (key, _) in tx.scan_prefix(SUMS, &[], FORGOTTEN_AT_ONCE) {
        if key >= end {
            return;
        }
        tx.delete(&key);
    }
}

fn between(state: &dyn StateReader, from: &[u8], to: &[u8]) -> Result<Vec<Sum>, ReadFailed> {
    let (start, end) = ([SUMS, from].concat(), [SUMS, to].concat());
    let found = state.try_scan(SUMS, &start, SUMS_READ_MAX)?.into_iter();
    let found = found.take_while(|(key, _)| *key < end);
    Ok(found
        .map(|(key, sum)| (key[SUMS.len()..].to_vec(), read(&sum)))
        .collect())
}

fn read(sum: &[u8]) -> Vec<u64> {
    postcard::from_bytes(sum).unwrap_or_default()
}

fn write(sum: &[u64]) -> Vec<u8> {
    // Numbers into memory cannot fail.
    postcard::to_stdvec(sum).unwrap_or_default()
}
