//! The node's session with the ledger: requests without a response yet, and until when leases last.

use std::collections::VecDeque;

use super::tracked_limit::SessionState;
use crate::{
    LeaseResponse,
    mutant::{self, Mutant},
    timing::{ISOLATION_US, LEASE_US, REFRESH_US},
};

/// After this long without a response another request is sent.
const RETRY_US: u64 = REFRESH_US / 2;
/// Most requests whose responses are still accepted.
pub(super) const MAX_SENT: usize = 16;

#[derive(Debug, Default)]
pub(super) struct LedgerSession {
    /// The number of the newest request.
    pub(super) seq: u64,
    /// The newest request whose response was applied.
    pub(super) last_response: u64,
    /// Requests without a response, and when they were sent.
    sent: VecDeque<(u64, u64)>,
    /// Whether a response has arrived since the last request was sent, be it to an earlier one.
    pub(super) is_responding: bool,
    lease_until: u64,
    tenure_until: u64,
    /// When the last full report was due.
    refreshed: u64,
    /// Whether a reservation waits for the next response.
    pub(super) is_urgent: bool,
    /// The newest time of the ledger.
    pub(super) ledger_us: u64,
    /// The version of the limits in the last response.
    pub(super) limits_version: u64,
    /// The sessions of the last response.
    pub(super) lease_session: u64,
    pub(super) escrow_session: u64,
}

impl LedgerSession {
    pub(super) fn state_at(&self, now: u64) -> SessionState {
        SessionState {
            now,
            lease_session: Some(self.lease_session).filter(|_| now < self.lease_until),
            escrow_session: Some(self.escrow_session).filter(|_| now < self.tenure_until),
            is_silent: now >= self.lease_until && self.sent.len() > 1,
            next_request: self.seq + 1,
            last_response: self.last_response,
        }
    }

    pub(super) fn is_refresh_due(&self, now: u64) -> bool {
        self.seq == 0 || now >= self.refreshed + REFRESH_US
    }

    /// Whether every request has had its response.
    pub(super) fn is_caught_up(&self) -> bool {
        self.last_response == self.seq
    }

    /// Whether it is time to send a request.
    pub(super) fn is_due(&self, now: u64) -> bool {
        let is_waiting = matches!(self.sent.back(), Some((_, at)) if now < at + RETRY_US);
        !is_waiting && (self.is_urgent || self.is_refresh_due(now))
    }

    /// Records that a request is sent, and returns its number.
    pub(super) fn send(&mut self, now: u64) -> u64 {
        if self.is_refresh_due(now) {
            self.refreshed = now;
        }
        self.is_urgent = false;
        self.is_responding = false;
        self.seq += 1;
        if self.sent.len() >= MAX_SENT {
            self.sent.pop_front();
        }
        self.sent.push_back((self.seq, now));
        self.seq
    }

    /// Accepts a response; false if it is late or repeated.
    pub(super) fn accept_response(&mut self, response: &LeaseResponse, now: u64) -> bool {
        let is_answered = |(seq, _): &(u64, u64)| *seq == response.seq;
        let Some(index) = self.sent.iter().position(is_answered) else {
            return false;
        };
        let (_, mut from) = self.sent[index];
        if mutant::is_on(Mutant::LeaseFromAnswer) {
            from = now;
        }
        self.sent.drain(..=index);
        self.last_response = response.seq;
        self.is_responding = true;
        self.ledger_us = self.ledger_us.max(response.ledger_us);
        self.limits_version = response.limits_version;
        (self.lease_session, self.escrow_session) =
            (response.lease_session, response.escrow_session);
        self.lease_until = self.lease_until.max(from + LEASE_US);
        self.tenure_until = self.tenure_until.max(from + ISOLATION_US);
        true
    }
}
