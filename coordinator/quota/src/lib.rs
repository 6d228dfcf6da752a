//! Quota for the whole cluster: a replicated ledger leases it to nodes, which then admit requests locally.
//!
//! * [`Ledger`] is a state machine for a replicated log. It knows limits by opaque keys and what each node holds of them.
//! * [`LeaseHolder`] is a node's side. It reserves all amounts or none, in memory, and talks to the ledger about twice a
//!   second, for all limits at once; more often only while a reservation waits, and not at all after a minute without one.
//!
//! Whatever happens to messages, machines and clocks (drift up to a hundredth), what is admitted of a [`LimitKind::Rate`] net of
//! refunds stays below `burst + rate × time` in any span of time, and what is admitted of a [`LimitKind::Budget`] below its cap.
//! Policy [`IsolationPolicy::Open`] gives that up for one limit, and freeing the money of a dead node records what it may cost. The
//! simulator in this crate's tests is the proof; it plays clusters in trouble against buckets that see everything at once.
//!
//! Pure: no clock, no files, no runtime, no randomness. No models, prices or users either: keys get their meaning above.
//!
//! # How to plug it in
//!
//! 1. Give the log's state machine a [`RecordStore`] over its state and pass entries to [`Ledger::apply_bytes`].
//! 2. The leader proposes a [`LedgerCommand::Tick`] every [`TICK_US`] unless [`Ledger::is_at_rest`], a [`LedgerCommand::Join`] or
//!    [`LedgerCommand::Leave`] for each change of the members, and a [`LedgerCommand::Reset`] when a budget's period ends.
//! 3. Each node keeps a [`LeaseHolder`] behind a lock, proposes what [`LeaseHolder::next_request`] returns, and passes the
//!    response to [`LeaseHolder::apply_response`]. Reservations that were denied with [`Retry::Ask`] are then tried again.
//!
//! ```
//! use std::collections::BTreeMap;
//! use aiex_quota::{
//!     IsolationPolicy, LeaseHolder, Ledger, LedgerCommand, LedgerReply, Limit, LimitKind, Outcome, Rate, Retry,
//! };
//!
//! // The replicated side; a map stands for the replicated state.
//! let mut ledger = Ledger::over(BTreeMap::new());
//! ledger.apply(&LedgerCommand::Join { node: 1 });
//! let kind = LimitKind::Rate { rate: Rate::per_minute(100_000), burst: 20_000 };
//! let limit = Limit { kind, policy: IsolationPolicy::FLOOR, version: 1 };
//! ledger.apply(&LedgerCommand::Set { key: b"team/tokens".to_vec(), limit });
//!
//! // A node's side; `now` is its monotonic clock in microseconds.
//! let mut holder = LeaseHolder::new(1, 1);
//! let wanted = [(&b"team/tokens"[..], 3_000)];
//! let denied = holder.reserve(&wanted, 0).unwrap_err();
//! assert_eq!(denied.retry, Retry::Ask);
//!
//! let request = holder.next_request(0).unwrap();
//! let bytes = ledger.apply_bytes(&LedgerCommand::Lease(request).encode());
//! let Ok(LedgerReply::Leases(response)) = LedgerReply::decode(&bytes) else { panic!() };
//! holder.apply_response(&response, 1_000);
//!
//! let reservation = holder.reserve(&wanted, 1_000).unwrap();
//! holder.settle(reservation, Outcome::Settled(&[(b"team/tokens", 1_200)]), 900_000);
//! ```

mod error;
mod lease_holder;
mod ledger;
mod limit;
mod message;
mod mutant;
mod rate;
mod timing;

pub use error::{Error, TooMany};
pub use lease_holder::{Denied, LeaseHolder, MAX_TRACKED_LIMITS, Outcome, Reservation, Retry};
pub use ledger::{HEADER_RECORD, LIMIT_RECORDS, Ledger, LimitUsage, MAX_LIMITS, RecordStore};
pub use limit::{IsolationPolicy, Limit, LimitKind, MAX_AMOUNT, MAX_KEY_BYTES};
pub use message::{
    Floor, Grant, GrantKind, LeaseAccount, LeaseRequest, LeaseResponse, LedgerCommand, LedgerReply,
    LimitReport, MAX_KEYS, ReservationId,
};
pub use rate::Rate;
pub use timing::{ISOLATION_US, LEASE_US, REFRESH_US, TICK_MAX_US, TICK_US};

#[cfg(test)]
mod tests;
