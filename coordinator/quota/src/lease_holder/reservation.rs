//! Reservations: how they end, and why they are denied.

use std::sync::mpsc;

use thiserror::Error;

use super::tracked_limit::ReservedAmount;
use crate::ReservationId;

/// Amounts reserved for one piece of work; ends exactly once.
///
/// Whoever does the work owns it and passes it to [`LeaseHolder::settle`](crate::LeaseHolder::settle). One that is dropped
/// instead counts as [`Outcome::Unknown`].
#[derive(Debug)]
#[must_use = "settle it, or all of it counts as used"]
pub struct Reservation {
    id: ReservationId,
    pub(super) taken: Vec<ReservedAmount>,
    abandoned: mpsc::Sender<Vec<ReservedAmount>>,
}

/// How the reserved work ended. Keys that are not named count as used in full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome<'a> {
    /// It used this much, by key.
    Settled(&'a [(&'a [u8], u64)]),
    /// It was broken off and had used this much.
    Cancelled(&'a [(&'a [u8], u64)]),
    /// Nobody knows what it used.
    Unknown,
    /// The provider refused it and charged nothing.
    Refused,
}

/// A limit did not allow a reservation.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error(
    "the limit {} does not allow this request; {retry}",
    String::from_utf8_lossy(key)
)]
pub struct Denied {
    /// The limit.
    pub key: Vec<u8>,
    /// What to do about it.
    pub retry: Retry,
}

/// When a denied reservation may succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// After the ledger's next response; [`LeaseHolder::next_request`](crate::LeaseHolder::next_request) asks at once.
    Ask,
    /// After so many microseconds.
    After(u64),
    /// Never: the limit is smaller than the amount.
    Never,
}

impl std::fmt::Display for Retry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Ask => f.write_str("more quota is being requested"),
            Self::After(us) => write!(f, "try again in {} ms", us.div_ceil(1_000)),
            Self::Never => f.write_str("send a smaller request"),
        }
    }
}

impl Reservation {
    pub(super) fn new(
        id: ReservationId,
        taken: Vec<ReservedAmount>,
        abandoned: mpsc::Sender<Vec<ReservedAmount>>,
    ) -> Self {
        Self {
            id,
            taken,
            abandoned,
        }
    }

    /// Its id in the whole cluster, for the journal.
    pub fn id(&self) -> ReservationId {
        self.id
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        if !self.taken.is_empty() {
            // Without a holder there is nothing left to settle.
            let _ = self.abandoned.send(std::mem::take(&mut self.taken));
        }
    }
}
