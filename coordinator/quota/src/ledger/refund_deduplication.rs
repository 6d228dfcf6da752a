//! Deduplicates refunds.
//!
//! Records: `a‖id` for each, and `o‖position` for the order in which they are dropped. None is dropped before its
//! repetition would be refused as too late.

use super::{RecordStore, header::LedgerHeader, too_many};
use crate::{
    Error, ReservationId,
    error::TooMany,
    message::{decode, encode},
    timing::ISOLATION_US,
};

/// Most refunds that are remembered.
const MAX_REFUNDS: u64 = 16_384;

/// Records a refund; false if it was counted before.
pub(super) fn record_refund(
    records: &mut impl RecordStore,
    header: &mut LedgerHeader,
    id: &ReservationId,
) -> Result<bool, Error> {
    let is_late = |id: &ReservationId| id.ledger_us.saturating_add(ISOLATION_US) < header.now;
    if is_late(id) {
        return Err(Error::Late);
    }
    let key = [b"a", &encode(id)[..]].concat();
    if records.get(&key).is_some() {
        return Ok(false);
    }
    let place = header.refunds % MAX_REFUNDS;
    let order = [b"o", &place.to_be_bytes()[..]].concat();
    if let Some(oldest) = records.get(&order) {
        if !is_late(&decode(&oldest)?) {
            return Err(too_many(TooMany::Refunds, MAX_REFUNDS));
        }
        records.delete(&[b"a", &oldest[..]].concat());
    }
    records.put(&order, &encode(id));
    records.put(&key, &[]);
    header.refunds += 1;
    Ok(true)
}
