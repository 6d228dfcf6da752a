//! One limit as a node tracks it: its lease, its floor and what is reserved.

use super::{ledger_session::LedgerSession, reservation::Retry, waiting_need::WaitingNeed};
use crate::{
    Floor, Grant, GrantKind, LeaseAccount, LeaseResponse, LimitReport, Rate,
    mutant::{self, Mutant},
    rate::Refill,
    timing::{LEASE_US, REFRESH_US},
};

/// After this much time without use a limit is no longer tracked.
pub(super) const IDLE_US: u64 = 60_000_000;
/// How often the node asks whether the ledger takes back tokens of an idle floor.
const PROBE_US: u64 = 2_000_000;
/// Shortest time after which an empty limit is asked again.
const MIN_WAIT_US: u64 = 100_000;
/// The same for a budget: money that others do not need may come back.
const BUDGET_WAIT_US: u64 = 1_000_000;

/// The time, and which sessions with the ledger are alive at that time.
#[derive(Clone, Copy, Debug)]
pub(super) struct SessionState {
    pub(super) now: u64,
    /// The session whose leases are still valid.
    pub(super) lease_session: Option<u64>,
    /// The session in which the node still holds budgets, places and floors.
    pub(super) escrow_session: Option<u64>,
    /// Whether the ledger has left more than one request without a response.
    pub(super) is_silent: bool,
    /// The numbers of the next request, and of the newest one whose response was applied.
    pub(super) next_request: u64,
    pub(super) last_response: u64,
}

/// What a reservation took of one limit.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReservedAmount {
    pub(super) index: u32,
    class: GrantKind,
    lease: u64,
    pub(super) amount: u64,
    /// How much of it came from the floor.
    floor: u64,
}

#[derive(Debug)]
pub(super) struct TrackedLimit {
    pub(super) key: Box<[u8]>,
    /// Unknown until the first response.
    class: Option<GrantKind>,
    account: LeaseAccount,
    /// The lease session or escrow session of the account.
    session_id: u64,
    /// Reserved and not settled; for money and places, which count as spent only then.
    unsettled: u64,
    /// Reservations that are not settled, of any kind.
    reservations: u32,
    /// What the last report said was spent.
    reported: u64,
    floor: Floor,
    floor_level: u64,
    floor_refill: Refill,
    floor_at: u64,
    most: u64,
    is_scarce: bool,
    borrows_floor: bool,
    /// When the ledger had too little, how much was left, and how fast it refills.
    empty: Option<(u64, u64, Rate)>,
    need: WaitingNeed,
    /// Asked for since the last refresh, and the usual amount between two.
    asked: u64,
    demand: u64,
    largest_reservation: u64,
    used_at: u64,
    reported_at: u64,
    /// The last request that reported on it, and the last of those whose response was applied.
    reported_in: u64,
    granted_in: u64,
    limits_version: u64,
    is_dropped: bool,
}

impl TrackedLimit {
    pub(super) fn new(key: Box<[u8]>, now: u64) -> Self {
        Self {
            key,
            class: None,
            account: LeaseAccount::default(),
            session_id: 0,
            unsettled: 0,
            reservations: 0,
            reported: 0,
            floor: Floor::default(),
            floor_level: 0,
            floor_refill: Refill::default(),
            floor_at: now,
            most: 0,
            is_scarce: false,
            borrows_floor: false,
            empty: None,
            need: WaitingNeed::default(),
            asked: 0,
            demand: 0,
            largest_reservation: 0,
            used_at: now,
            reported_at: 0,
            reported_in: 0,
            granted_in: 0,
            limits_version: 0,
            is_dropped: false,
        }
    }

    pub(super) fn available(&self, state: &SessionState) -> u64 {
        match self.class {
            None => 0,
            Some(GrantKind::Free) => u64::MAX,
            Some(GrantKind::Rate | GrantKind::OpenRate) => {
                self.leased(state) + self.floor_available(state)
            }
            Some(GrantKind::Budget | GrantKind::InFlight)
                if state.escrow_session == Some(self.session_id) =>
            {
                self.account.held().saturating_sub(self.unsettled)
            }
            Some(GrantKind::Budget | GrantKind::InFlight) => 0,
        }
    }

    /// Takes an amount, if there is enough.
    pub(super) fn take(
        &mut self,
        index: u32,
        amount: u64,
        state: &SessionState,
    ) -> Option<ReservedAmount> {
        self.need.stop_awaiting(state);
        let class = self.class?;
        let mut floor = 0;
        match class {
            GrantKind::Free => {}
            GrantKind::Rate | GrantKind::OpenRate => {
                let leased = self.leased(state).min(amount);
                floor = amount - leased;
                if floor > 0 {
                    self.fill_floor(state.now);
                    if self.floor_available(state) < floor {
                        return None;
                    }
                    self.floor_level -= floor;
                }
                self.account.spent += leased;
            }
            GrantKind::Budget | GrantKind::InFlight => {
                if self.available(state) < amount {
                    return None;
                }
                self.unsettled += amount;
            }
        }
        self.reservations += 1;
        self.need.record_served(amount, state);
        self.record_demand(amount, state);
        Some(ReservedAmount {
            index,
            class,
            lease: self.account.lease,
            amount,
            floor,
        })
    }

    /// Records a reservation that did not fit, and returns when to retry it.
    pub(super) fn record_shortage(&mut self, amount: u64, state: &SessionState) -> Retry {
        if self.class.is_some() && amount > self.most {
            return Retry::Never;
        }
        let lack = amount - self.available(state).min(amount);
        if let Some(wait) = self.wait(lack, state.now) {
            self.record_demand(amount, state);
            return Retry::After(wait);
        }
        self.used_at = state.now;
        self.is_dropped = false;
        self.need.add(amount, state);
        // Only a rate comes back by itself. A time for anything else would be told as "used up".
        let has_floor = matches!(self.class, Some(GrantKind::Rate | GrantKind::OpenRate));
        if state.is_silent && has_floor {
            // When the floor may have it, or the ledger may be back.
            Retry::After(self.floor.rate.time_for(lack).clamp(REFRESH_US, LEASE_US))
        } else {
            Retry::Ask
        }
    }

    /// How long the ledger cannot have enough.
    fn wait(&self, lack: u64, now: u64) -> Option<u64> {
        let (at, left, refill_rate) = self.empty?;
        let more = lack.checked_sub(left).filter(|more| *more > 0)?;
        let span = match self.class? {
            GrantKind::Rate | GrantKind::OpenRate => refill_rate.time_for(more).max(MIN_WAIT_US),
            GrantKind::InFlight | GrantKind::Free => MIN_WAIT_US,
            GrantKind::Budget => BUDGET_WAIT_US,
        };
        let until = at.saturating_add(span);
        until.checked_sub(now).filter(|wait| *wait > 0)
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.need.is_unreported()
    }

    /// Undoes a part of a reservation that was denied for another limit.
    pub(super) fn undo(&mut self, reserved: &ReservedAmount, retry: Retry, state: &SessionState) {
        if retry == Retry::Ask {
            self.need.await_response(state);
        }
        self.reservations -= 1;
        match reserved.class {
            GrantKind::Free => {}
            GrantKind::Rate | GrantKind::OpenRate => {
                self.account.spent -= reserved.amount - reserved.floor;
                self.floor_level += reserved.floor;
            }
            GrantKind::Budget | GrantKind::InFlight => self.unsettled -= reserved.amount,
        }
    }

    /// Ends a part of a reservation that used so much.
    pub(super) fn settle(&mut self, reserved: &ReservedAmount, used: u64, state: &SessionState) {
        self.reservations -= 1;
        if self.class != Some(reserved.class) {
            return;
        }
        match reserved.class {
            GrantKind::Free => {}
            GrantKind::Rate | GrantKind::OpenRate if used > reserved.amount => {
                // A debt, if there is not enough left.
                self.account.spent += used - reserved.amount;
            }
            GrantKind::Rate | GrantKind::OpenRate => self.refund(reserved.amount - used, state),
            GrantKind::Budget | GrantKind::InFlight if reserved.lease != self.account.lease => {}
            GrantKind::Budget => {
                self.unsettled -= reserved.amount;
                self.account.spent += used;
            }
            GrantKind::InFlight => self.unsettled -= reserved.amount,
        }
    }

    /// Takes back a part of a rate: into what was spent since the last report, where the ledger has not counted it; then
    /// into the floor; the rest is for the ledger.
    fn refund(&mut self, amount: u64, state: &SessionState) {
        let unreported = if state.lease_session == Some(self.session_id) {
            amount.min(self.account.spent - self.reported)
        } else {
            0
        };
        self.account.spent -= unreported;
        self.fill_floor(state.now);
        let rest = amount - unreported;
        let owned = rest.min(self.floor.burst - self.floor_level);
        self.floor_level += owned;
        self.account.credited += rest - owned;
    }

    /// What is left of the lease.
    fn leased(&self, state: &SessionState) -> u64 {
        if state.lease_session == Some(self.session_id) {
            self.account.held()
        } else {
            0
        }
    }

    /// What is in the floor, if it may be used.
    fn floor_available(&self, state: &SessionState) -> u64 {
        let is_for_silence = self.class == Some(GrantKind::OpenRate);
        if state.escrow_session.is_some() && !(is_for_silence && state.lease_session.is_some()) {
            self.floor_after(state.now).0
        } else {
            0
        }
    }

    fn floor_after(&self, now: u64) -> (u64, Refill) {
        let mut refill = self.floor_refill;
        let elapsed = now.saturating_sub(self.floor_at);
        let level = self.floor_level + refill.after(elapsed, self.floor.rate);
        if level < self.floor.burst {
            (level, refill)
        } else {
            // A full bucket keeps no part of a unit either.
            (self.floor.burst, Refill::default())
        }
    }

    fn fill_floor(&mut self, now: u64) {
        (self.floor_level, self.floor_refill) = self.floor_after(now);
        self.floor_at = self.floor_at.max(now);
    }

    fn record_demand(&mut self, amount: u64, state: &SessionState) {
        self.asked = self.asked.saturating_add(amount);
        self.largest_reservation = self.largest_reservation.max(amount);
        self.used_at = state.now;
        self.is_dropped = false;
    }

    /// Builds the report on this limit, if there is anything new. A refresh also looks at what has been used since the last one.
    pub(super) fn report(
        &mut self,
        session: &LedgerSession,
        is_refresh: bool,
        now: u64,
    ) -> Option<LimitReport> {
        let state = session.state_at(now);
        self.fill_floor(now);
        if is_refresh {
            self.demand = self.demand.midpoint(self.asked);
            self.asked = 0;
            self.largest_reservation -= self.largest_reservation / 16;
        }
        self.is_dropped |= now >= self.used_at + IDLE_US && self.reservations == 0;
        let account_before = self.account;
        if self.is_dropped {
            (self.floor, self.floor_level) = Default::default();
            self.give_back(0);
        } else if session.is_responding && !self.need.is_pending() {
            // A node that is cut off keeps what it has.
            let stored = if self.is_scarce { 0 } else { 2 * self.demand };
            self.give_back(stored);
            self.lend(self.demand);
        }
        let is_news = self.class.is_none()
            || self.is_waiting()
            || self.is_dropped
            || self.account.balance() != 0
            || self.account != account_before
            || self.account.spent != self.reported
            || self.demand > 0
            || self.limits_version != session.limits_version
            || self.reported_in > self.granted_in
            || self.floor != Floor::default() && now >= self.reported_at + PROBE_US;
        if !is_news {
            return None;
        }
        self.reported = self.account.spent;
        (self.reported_at, self.reported_in) = (now, state.next_request);
        let available = self.available(&state);
        let usual = match self.class {
            Some(GrantKind::Budget) => 4 * self.demand,
            _ => self.demand + self.demand / 3,
        };
        let lack = self.need.report(available, &state);
        Some(LimitReport {
            key: self.key.to_vec(),
            account: self.account,
            floor: self.floor,
            need: lack.sum,
            smallest_need: lack.smallest,
            prefetch: usual.saturating_sub(available),
            largest_reservation: self.largest_reservation,
            is_dropped: self.is_dropped,
        })
    }

    /// Gives back what is left above `stored`.
    fn give_back(&mut self, stored: u64) {
        let idle = self.account.held().saturating_sub(self.unsettled);
        self.account.returned += idle.saturating_sub(stored);
    }

    /// Lends the ledger what the floor holds above `stored`, if it takes any.
    fn lend(&mut self, stored: u64) {
        if self.borrows_floor && self.class == Some(GrantKind::Rate) {
            let lent = self.floor_level.saturating_sub(stored);
            self.account.credited += lent;
            if !mutant::is_on(Mutant::FloorLentTwice) {
                self.floor_level -= lent;
            }
        }
    }

    /// Applies a grant from the ledger.
    pub(super) fn apply_grant(&mut self, grant: &Grant, response: &LeaseResponse, now: u64) {
        self.fill_floor(now);
        self.floor = grant.floor;
        self.floor_level = self.floor_level.min(grant.floor.burst);
        if self.account.lease == grant.account.lease {
            self.account.granted = self.account.granted.max(grant.account.granted);
        } else {
            self.account = grant.account;
            self.reported = grant.account.spent;
            self.unsettled = 0;
        }
        self.class = Some(grant.class);
        self.most = grant.most;
        self.is_scarce = grant.is_scarce;
        self.borrows_floor = grant.borrows_floor;
        if grant.is_exhausted {
            self.empty = Some((now, grant.left, grant.refill_rate));
        } else {
            // A request that asked for nothing is never refused.
            self.empty.take_if(|(_, left, _)| grant.left > *left);
        }
        self.granted_in = response.seq;
        self.limits_version = response.limits_version;
        self.session_id = match grant.class {
            GrantKind::Free | GrantKind::Rate | GrantKind::OpenRate => response.lease_session,
            GrantKind::Budget | GrantKind::InFlight => response.escrow_session,
        };
    }

    /// Stops to track the limit unless it is in use, however recently it was used.
    pub(super) fn retire(&mut self) {
        self.is_dropped |= !self.is_reserved();
    }

    pub(super) fn is_reserved(&self) -> bool {
        self.reservations > 0
    }

    /// Whether the ledger has confirmed that this node no longer uses the limit.
    pub(super) fn is_forgotten(&self) -> bool {
        self.is_dropped && self.reservations == 0 && self.account.lease == 0
    }
}
