//! What the reservations that wait for the ledger need of one limit.
//!
//! They all try again after every response, and a slow ledger has several requests to answer. Counted naively, one call would
//! get several shares, which other nodes then lack.

use std::collections::VecDeque;

use super::{ledger_session::MAX_SENT, tracked_limit::SessionState};

#[derive(Debug, Default)]
pub(super) struct WaitingNeed {
    /// The sum of those that were denied since the response `counted_after`.
    sum: u64,
    counted_after: u64,
    /// The largest such sum that is not reported yet.
    unreported: u64,
    smallest: u64,
    /// Requests without a response: the number of each, and what it asked for.
    requested: VecDeque<(u64, u64)>,
    /// The request whose response a reservation waits for, until one tries again or a report is built after it.
    awaited_request: Option<u64>,
}

/// What to ask the ledger for.
pub(super) struct Lack {
    pub(super) sum: u64,
    pub(super) smallest: u64,
}

impl WaitingNeed {
    pub(super) fn add(&mut self, amount: u64, state: &SessionState) {
        self.recount_after_response(state);
        self.smallest = if self.is_unreported() {
            self.smallest.min(amount)
        } else {
            amount
        };
        self.sum = self.sum.saturating_add(amount);
        self.unreported = self.unreported.max(self.sum);
        self.await_response(state);
    }

    pub(super) fn is_unreported(&self) -> bool {
        self.unreported > 0
    }

    /// Records that a reservation will want this limit after the next request's response.
    pub(super) fn await_response(&mut self, state: &SessionState) {
        self.awaited_request = Some(state.next_request);
    }

    /// Records that the awaited response, if it has arrived, has had its chance to be used.
    pub(super) fn stop_awaiting(&mut self, state: &SessionState) {
        self.awaited_request
            .take_if(|awaited| *awaited <= state.last_response);
    }

    /// Records that a reservation got `amount`. It may be one that was denied before the last response.
    pub(super) fn record_served(&mut self, amount: u64, state: &SessionState) {
        self.recount_after_response(state);
        self.unreported = self.unreported.saturating_sub(amount).max(self.sum);
    }

    /// Whether a reservation may still come for what the node holds. The report that follows a response is often built
    /// before the reservation has its turn.
    pub(super) fn is_pending(&self) -> bool {
        self.is_unreported() || self.awaited_request.is_some()
    }

    /// Returns what is neither `available` nor requested already, and counts it as part of the next request.
    pub(super) fn report(&mut self, available: u64, state: &SessionState) -> Lack {
        self.stop_awaiting(state);
        self.requested.retain(|(request, _)| {
            *request > state.last_response && *request + MAX_SENT as u64 > state.next_request
        });
        let requested = self.requested.iter().map(|(_, amount)| *amount);
        let expected = requested.fold(available, u64::saturating_add);
        let sum = self.unreported.saturating_sub(expected);
        (self.sum, self.unreported) = (0, 0);
        if sum > 0 {
            self.requested.push_back((state.next_request, sum));
        }
        Lack {
            sum,
            smallest: self.smallest.saturating_sub(available).min(sum),
        }
    }

    fn recount_after_response(&mut self, state: &SessionState) {
        if self.counted_after != state.last_response {
            (self.sum, self.counted_after) = (0, state.last_response);
        }
    }
}
