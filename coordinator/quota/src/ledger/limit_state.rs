//! The state of one limit: the limit itself, what is left, and each node's share.

use serde::{Deserialize, Serialize};

use super::{
    escrow::BudgetPeriod,
    header::{LedgerHeader, RequestContext},
    rate_pool::RatePool,
};
use crate::{
    Error, Floor, Grant, LeaseAccount, Limit, LimitKind, LimitReport, LimitUsage, ReservationId,
};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LimitState {
    pub(super) limit: Limit,
    /// For rates.
    pub(super) pool: RatePool,
    /// For budgets.
    pub(super) budget: BudgetPeriod,
    /// The largest recent reservation.
    largest_reservation: u64,
    pub(super) shares: Vec<NodeShare>,
}

/// What one node holds of a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct NodeShare {
    pub(super) node: u64,
    /// The lease session or escrow session in which the node may use the account.
    pub(super) session_id: u64,
    pub(super) account: LeaseAccount,
    /// When the account was opened.
    pub(super) since: u64,
    /// When the node last reported on it.
    pub(super) last_heard: u64,
    /// Largest floor that it may be using.
    pub(super) floor: Floor,
    /// What it expects to need before its next report.
    pub(super) prefetch: u64,
    pub(super) stranded: StrandedAmount,
}

/// Money that a node held when its escrow session ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StrandedAmount {
    pub(super) amount: u64,
    /// When the node last reported on it.
    pub(super) last_heard: u64,
    /// The last escrow session in which some of it was held.
    pub(super) escrow_session: u64,
}

impl LimitState {
    pub(super) fn new(limit: Limit, now: u64) -> Self {
        Self {
            limit,
            pool: RatePool::full(limit.amount(), now),
            budget: BudgetPeriod::default(),
            largest_reservation: 0,
            shares: Vec::new(),
        }
    }

    /// Whether `limit` is of the same kind, so that the state carries over.
    pub(super) fn is_like(&self, limit: &Limit) -> bool {
        std::mem::discriminant(&self.limit.kind) == std::mem::discriminant(&limit.kind)
    }

    /// Replaces the limit. What nodes hold under the old one stays with them until their leases end.
    pub(super) fn replace(&mut self, limit: Limit) {
        let lowered = self.limit.amount().saturating_sub(limit.amount());
        self.pool.shrink(lowered);
        self.limit = limit;
    }

    /// Advances to the ledger's time: refills, and takes back what has expired.
    pub(super) fn advance(&mut self, header: &LedgerHeader) {
        match self.limit.kind {
            LimitKind::Rate { rate, burst } => self.advance_rate(rate, burst, header),
            LimitKind::Budget { .. } | LimitKind::InFlight { .. } => self.advance_escrow(header),
        }
        self.shares.retain(|share| {
            share.account.lease != 0 || share.floor != Floor::default() || share.stranded.amount > 0
        });
    }

    /// Applies a node's report and grants what the node may use.
    pub(super) fn serve(
        &mut self,
        header: &mut LedgerHeader,
        context: &RequestContext,
        report: &LimitReport,
    ) -> Grant {
        self.largest_reservation = report
            .largest_reservation
            .max(self.largest_reservation - self.largest_reservation / 16);
        let session_id = match self.limit.kind {
            LimitKind::Rate { .. } => context.lease_session,
            LimitKind::Budget { .. } | LimitKind::InFlight { .. } => context.escrow_session,
        };
        let found = self.shares.iter().position(|s| s.node == context.node);
        let mut share = match found {
            Some(index) => self.shares.swap_remove(index),
            None => NodeShare::none(context.node),
        };
        if share.account.lease == 0 && !report.is_dropped {
            share.account.lease = header.next_serial();
            (share.session_id, share.since) = (session_id, header.now);
        }
        share.last_heard = header.now;
        let grant = match self.limit.kind {
            LimitKind::Rate { rate, burst } => {
                self.serve_rate((rate, burst), header, context, report, &mut share)
            }
            LimitKind::Budget { .. } | LimitKind::InFlight { .. } => {
                self.serve_escrow(header, context, report, &mut share)
            }
        };
        self.shares.push(share);
        self.shares.sort_unstable_by_key(|share| share.node);
        grant
    }

    /// Whether so little is left that none should be leased ahead of need.
    pub(super) fn is_scarce(&self, free: u64, nodes: u64) -> bool {
        free < nodes.saturating_mul(self.largest_reservation)
    }

    /// What nodes hold and have not spent, as far as the ledger knows.
    pub(super) fn held(&self) -> u64 {
        let held = self.shares.iter().map(|share| share.account.held());
        held.fold(0, u64::saturating_add)
    }

    /// Gives back what an ended process reserved and did not use.
    pub(super) fn refund(&mut self, id: &ReservationId, amount: u64) {
        match self.limit.kind {
            LimitKind::Rate { .. } => self.pool.refund(amount, id.ledger_us),
            LimitKind::Budget { .. } => self.find_stranded(id.node, amount),
            LimitKind::InFlight { .. } => {}
        }
    }

    pub(super) fn reset(&mut self, period: u64) -> Result<(), Error> {
        match self.limit.kind {
            LimitKind::Budget { .. } => self.budget.reset(period),
            _ => Err(Error::NoLimit),
        }
    }

    /// Lowers what is left to what the provider reports.
    pub(super) fn lower(&mut self, level: u64) -> Result<(), Error> {
        match self.limit.kind {
            LimitKind::Rate { .. } => {
                let free = self.pool.allowance().saturating_sub(self.held());
                self.pool.spend(free.saturating_sub(level));
                Ok(())
            }
            _ => Err(Error::NoLimit),
        }
    }

    pub(super) fn usage(&self) -> LimitUsage {
        let held = self.held();
        let free = match self.limit.kind {
            LimitKind::Rate { .. } => self.pool.allowance().saturating_sub(held),
            LimitKind::Budget { .. } | LimitKind::InFlight { .. } => self.unassigned(),
        };
        LimitUsage {
            limit: self.limit,
            free,
            held,
            owned: self.shares.iter().map(|share| share.floor.burst).sum(),
            period: self.budget.period,
            spent: self.budget.spent,
            stranded: self.stranded(),
            possible_overshoot: self.budget.possible_overshoot,
        }
    }
}

impl NodeShare {
    fn none(node: u64) -> Self {
        Self {
            node,
            session_id: 0,
            account: LeaseAccount::default(),
            since: 0,
            last_heard: 0,
            floor: Floor::default(),
            prefetch: 0,
            stranded: StrandedAmount::default(),
        }
    }

    /// Applies a report and returns the increase of `spent` and `credited`. A report on another lease is ignored.
    pub(super) fn report(&mut self, reported: &LeaseAccount) -> (u64, u64) {
        if reported.lease != self.account.lease {
            return (0, 0);
        }
        let known = self.account;
        self.account.spent = known.spent.max(reported.spent);
        self.account.returned = known.returned.max(reported.returned);
        self.account.credited = known.credited.max(reported.credited);
        (
            self.account.spent - known.spent,
            self.account.credited - known.credited,
        )
    }

    /// Grants `amount` more; what the node overspent is counted already.
    pub(super) fn give(&mut self, amount: u64) {
        let debt = self.account.balance().min(0).unsigned_abs();
        self.account.granted = self.account.granted.saturating_add(amount + debt);
    }
}

impl LimitReport {
    /// The part of `free` that goes to waiting reservations.
    pub(super) fn due(&self, free: u64) -> u64 {
        if free >= self.smallest_need {
            self.need.min(free)
        } else {
            0
        }
    }
}
