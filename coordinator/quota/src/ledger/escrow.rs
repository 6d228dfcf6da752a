//! Escrow for budgets and for requests in flight: a node keeps what it was given for its whole escrow session.
//!
//! Money that a process held when it ended may be spent. It is stranded until the node's journal refunds it, an operator
//! releases it, or the escrow session would have ended; then it is free and recorded as possible overshoot.

use serde::{Deserialize, Serialize};

use super::{
    header::{LedgerHeader, RequestContext},
    limit_state::{LimitState, NodeShare, StrandedAmount},
};
use crate::{
    Error, Floor, Grant, GrantKind, LimitKind, LimitReport, Rate,
    timing::{ISOLATION_US, with_margin},
};

/// What was spent of a budget in the current period.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BudgetPeriod {
    pub(super) period: u64,
    pub(super) spent: u64,
    pub(super) possible_overshoot: u64,
}

impl BudgetPeriod {
    /// Begins a period. What nodes hold stays with them and counts in the new one.
    pub(super) fn reset(&mut self, period: u64) -> Result<(), Error> {
        if period <= self.period {
            return Err(Error::Stale);
        }
        *self = Self {
            period,
            ..Self::default()
        };
        Ok(())
    }
}

impl LimitState {
    pub(super) fn advance_escrow(&mut self, header: &LedgerHeader) {
        let is_money = matches!(self.limit.kind, LimitKind::Budget { .. });
        for share in &mut self.shares {
            let member = header.member(share.node);
            if !member.is_some_and(|member| member.has_tenure(share.session_id, header.now)) {
                let held = share.account.held();
                if is_money && held > 0 {
                    share.stranded = StrandedAmount {
                        amount: share.stranded.amount.saturating_add(held),
                        last_heard: share.last_heard,
                        escrow_session: share.session_id,
                    };
                }
                (share.account, share.prefetch) = Default::default();
            }
            let stranded = share.stranded;
            let is_released =
                member.is_some_and(|member| stranded.escrow_session <= member.released);
            if is_released || header.now >= stranded.last_heard + with_margin(ISOLATION_US) {
                self.budget.possible_overshoot += stranded.amount;
                share.stranded = StrandedAmount::default();
            }
        }
    }

    pub(super) fn serve_escrow(
        &mut self,
        header: &LedgerHeader,
        context: &RequestContext,
        report: &LimitReport,
        share: &mut NodeShare,
    ) -> Grant {
        let (spent, _) = share.report(&report.account);
        self.budget.spent = self.budget.spent.saturating_add(spent);
        if report.is_dropped && context.is_up_to_date {
            share.account = Default::default();
        }
        let free = self
            .unassigned()
            .saturating_sub(share.account.held())
            .saturating_sub(share.stranded.amount);
        // Never much at once: what a node holds is lost to the others while it is silent.
        let chunk = free / (2 * header.active_count());
        let is_scarce = self.is_scarce(chunk, 1);
        let mut given = 0;
        if !context.is_repeated && !report.is_dropped {
            given = report.due(free);
            if !is_scarce {
                given = given.max(report.prefetch.min(chunk));
            }
            share.give(given);
        }
        Grant {
            key: report.key.clone(),
            class: match self.limit.kind {
                LimitKind::InFlight { .. } => GrantKind::InFlight,
                LimitKind::Budget { .. } | LimitKind::Rate { .. } => GrantKind::Budget,
            },
            account: share.account,
            floor: Floor::default(),
            most: self.limit.amount(),
            is_scarce,
            borrows_floor: false,
            is_exhausted: given < report.need && !context.is_repeated,
            left: free - given,
            refill_rate: Rate::default(),
        }
    }

    /// What no node holds.
    pub(super) fn unassigned(&self) -> u64 {
        let gone = self.budget.spent.saturating_add(self.held());
        let gone = gone.saturating_add(self.stranded());
        self.limit.amount().saturating_sub(gone)
    }

    /// What processes held that ended without a report.
    pub(super) fn stranded(&self) -> u64 {
        let amounts = self.shares.iter().map(|share| share.stranded.amount);
        amounts.fold(0, u64::saturating_add)
    }

    /// Frees stranded money that is known not to be spent.
    pub(super) fn find_stranded(&mut self, node: u64, amount: u64) {
        if let Some(share) = self.shares.iter_mut().find(|share| share.node == node) {
            let stranded = &mut share.stranded.amount;
            *stranded = stranded.saturating_sub(amount);
        }
    }
}
