//! Seals the records of the audit logs anew, under the newest data key. Their leaves stay, and so do all proofs.
//!
//! A log first retires the older keys, so that nothing can appear under them behind the search. How far the search is
//! stands in the log's own state: whoever looks after it next goes on there.

use super::SessionStore;
use super::audit_log::{PURPOSE, group_of, session_of};
use crate::audit_machine::{self, Resealing, SealedRecord};
use crate::entry::{Entry, Resealed, from_bytes, to_bytes};
use crate::error::Error;
use aiex_coordinator::{MAX_ENTRY_BYTES, ReadFailed, StateReader};
use aiex_security::{DataKeys, data_key_of};
use serde_bytes::Bytes;

/// Records read at once. One entry at a time is under way, which is all the rate limit that it needs.
const PAGE_RECORDS: u64 = 512;
/// An entry takes no more records once it has this much.
const PAGE_BYTES: usize = MAX_ENTRY_BYTES / 4;

impl SessionStore {
    /// Does all of one log, unless another node or a later rotation takes it over.
    pub(super) async fn reseal_log(&self, log: u32, keys: &DataKeys) -> Result<(), Error> {
        let (group, version) = (group_of(log), keys.newest().version);
        if self
            .handle
            .read_group(group, audit_machine::resealing)
            .await??
            .version
            < version
        {
            let retire = to_bytes(&Entry::RetireDataKeys { below: version });
            self.commit_record(group, retire).await?;
        }
        loop {
            let (known, records) = self.handle.read_group(group, next_page).await??;
            if known.version != version || records.is_empty() {
                return Ok(());
            }
            let entry = resealed(keys, log, known, &records)?;
            if !self.commit_record(group, entry).await? {
                return Ok(());
            }
        }
    }

    /// Counts the audit records that may still be under an older data key; `None` when none is and none can come to be.
    ///
    /// # Errors
    /// Those of the groups.
    pub async fn records_to_reseal(&self, keys: &DataKeys) -> Result<Option<u64>, Error> {
        let (version, mut left) = (keys.newest().version, None);
        let count = move |state: &dyn StateReader| {
            Ok::<_, ReadFailed>(match audit_machine::resealing(state)? {
                known if known.version < version => Some(audit_machine::size(state)?),
                known => Some(known.end.saturating_sub(known.next)).filter(|left| *left > 0),
            })
        };
        for log in (0..self.audit_logs()).filter(|_| keys.is_rotating()) {
            if let Some(records) = self.handle.read_group(group_of(log), count).await?? {
                *left.get_or_insert(0) += records;
            }
        }
        Ok(left)
    }
}

fn next_page(state: &dyn StateReader) -> Result<(Resealing, Vec<Vec<u8>>), ReadFailed> {
    let known = audit_machine::resealing(state)?;
    let count = PAGE_RECORDS.min(known.end.saturating_sub(known.next));
    Ok((known, audit_machine::records(state, known.next, count)?))
}

/// The entry for as many of `records` as fit.
fn resealed(
    keys: &DataKeys,
    log: u32,
    known: Resealing,
    records: &[Vec<u8>],
) -> Result<Vec<u8>, Error> {
    let (mut bodies, mut bytes, mut next) = (Vec::new(), 0, known.next);
    let is_due = |SealedRecord { leaf, body }: &SealedRecord<'_>| {
        !body.is_empty() && session_of(leaf).is_none() && data_key_of(body) < known.version
    };
    for stored in records {
        if let Some(SealedRecord { leaf, body }) = from_bytes(stored).filter(is_due) {
            bytes += body.len();
            if bytes > PAGE_BYTES && !bodies.is_empty() {
                break;
            }
            match keys.open(PURPOSE, leaf.as_bytes(), body) {
                Ok(plain) => bodies.push((next, keys.seal(PURPOSE, leaf.as_bytes(), &plain)?)),
                // Its key does not open it, so keeping that for it would save nothing.
                Err(error) => {
                    tracing::error!(log, index = next, %error, "an audit record is damaged, and is left as it is");
                }
            }
        }
        next += 1;
    }
    let bodies = bodies
        .iter()
        .map(|(index, body)| (*index, Bytes::new(body)));
    Ok(to_bytes(&Entry::Reseal(Resealed {
        version: known.version,
        first: known.next,
        next,
        bodies: bodies.collect(),
    })))
}
