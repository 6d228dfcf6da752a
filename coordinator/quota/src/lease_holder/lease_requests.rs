//! Builds the node's lease requests, one for all limits, and applies the ledger's responses.

use super::LeaseHolder;
use crate::{LeaseRequest, LeaseResponse, MAX_KEYS};

/// Most limits that one request goes through; admissions wait for that long.
const MAX_LOOKS: usize = 4_096;

impl LeaseHolder {
    /// Returns the next [`LeaseRequest`] for the ledger, if it is time for one. Send it at once: leases count from `now`.
    ///
    /// Ask after a reservation was denied with [`Retry::Ask`](crate::Retry::Ask), after each response, and about every
    /// [`TICK_US`](crate::TICK_US).
    pub fn next_request(&mut self, now: u64) -> Option<LeaseRequest> {
        while let Ok(taken) = self.abandoned.1.try_recv() {
            self.close(&taken, now, |_| None);
        }
        if self.is_idle() {
            return None;
        }
        if self.session.is_refresh_due(now) {
            self.sweep = self.limits.len();
        }
        self.session.is_urgent |= self.sweep > 0;
        if !self.session.is_due(now) {
            return None;
        }
        let late = self.waiting.split_off(self.waiting.len().min(MAX_KEYS));
        let waiting = std::mem::replace(&mut self.waiting, late);
        let mut reports = Vec::new();
        // What does not fit goes into the next request.
        let end = self.sweep.saturating_sub(MAX_LOOKS);
        while self.sweep > end && reports.len() + waiting.len() < MAX_KEYS {
            self.sweep -= 1;
            if let Some(limit) = &mut self.limits[self.sweep] {
                reports.extend(limit.report(&self.session, true, now));
            }
        }
        for index in waiting {
            if let Some(limit) = self.limits[index as usize].as_mut()
                && limit.is_waiting()
            {
                reports.extend(limit.report(&self.session, false, now));
            }
        }
        let last_response = self.session.last_response;
        Some(LeaseRequest {
            node: self.node,
            run: self.run,
            seq: self.session.send(now),
            last_response,
            reports,
        })
    }

    /// Whether there will be no request until a reservation is denied: this node tracks no limit, and the ledger knows of
    /// this run, which ends the sessions of the one before.
    pub fn is_idle(&self) -> bool {
        self.indices.is_empty() && self.session.seq > 0 && self.session.is_caught_up()
    }

    /// Applies the ledger's response to a request. Late and repeated ones are ignored.
    pub fn apply_response(&mut self, response: &LeaseResponse, now: u64) {
        if !self.session.accept_response(response, now) {
            return;
        }
        for grant in &response.grants {
            let Some(index) = self.indices.get(&grant.key[..]).copied() else {
                continue;
            };
            let Some(limit) = self.limit_mut(index) else {
                continue;
            };
            limit.apply_grant(grant, response, now);
            if limit.is_forgotten() {
                self.indices.remove(&grant.key[..]);
                self.limits[index as usize] = None;
                self.free_indices.push(index);
            }
        }
    }
}
