//! Moves a budget into another period, ahead or back, and says how much is spent in it.
//!
//! The ledger only knows how to begin a later period with nothing spent, and replicas of the last release must apply every
//! entry alike. So both other steps are made of commands that they know.

use std::sync::Arc;

use aiex_quota::{
    Floor, LeaseAccount, LeaseRequest, LedgerCommand, LedgerReply, Limit, LimitKind, LimitReport,
};

use super::{Quota, change, done, next_number, propose};
use crate::{Error, local_node::LocalNode};

/// The member of the ledger that reports what was spent before a period began. No node has this id.
const BOOKKEEPER: u64 = u64::MAX;

impl Quota {
    /// Begins the period `period` of a budget, in which `spent` is spent already. A period that has begun does not begin
    /// again, and neither does an earlier one, so any node may say it.
    ///
    /// # Errors
    /// [`Error::Quota`] if there is no such budget; those of [`crate::Handle::propose`].
    pub async fn begin_period(&self, key: &[u8], period: u64, spent: u64) -> Result<(), Error> {
        let local = self.handle.local()?;
        if spent == 0 {
            return reset(&local, key, period).await.map(drop);
        }

        // The lease is opened first, so that the budget looks unused only between two entries.
        done(propose(&local, &LedgerCommand::Join { node: BOOKKEEPER }).await?)?;
        let run = next_number(&local).await?;
        let account = report(&local, (run, 1), key, LeaseAccount::default()).await?;
        if reset(&local, key, period).await? {
            report(&local, (run, 2), key, LeaseAccount { spent, ..account }).await?;
        }

        let leave = LedgerCommand::Leave {
            node: BOOKKEEPER,
            stopped: true,
        };
        done(propose(&local, &leave).await?)
    }

    /// Makes a budget forget a period after `latest`, with what was spent and leased in it, so that any period can begin.
    ///
    /// The ledger forgets all that when a limit changes its kind, so the budget becomes [`LimitKind::InFlight`] for a moment.
    /// It keeps its amount, and another call finishes one that was interrupted there.
    ///
    /// # Errors
    /// [`Error::Quota`] if somebody sets the budget at the same time; those of [`crate::Handle::propose`].
    pub async fn forget_period_after(&self, key: &[u8], latest: u64) -> Result<(), Error> {
        let local = self.handle.local()?;
        // Drawn before the read, so that an amount that is set after the read has a higher version, and wins.
        let versions = [next_number(&local).await?, next_number(&local).await?];
        let Some(usage) = self.usage(key).await? else {
            return Ok(());
        };
        let cap = match usage.limit.kind {
            LimitKind::Budget { cap } if usage.period > latest => cap,
            LimitKind::InFlight { most } => most,
            LimitKind::Budget { .. } | LimitKind::Rate { .. } => return Ok(()),
        };

        let kinds = [LimitKind::InFlight { most: cap }, LimitKind::Budget { cap }];
        for (kind, version) in kinds.into_iter().zip(versions) {
            let limit = Limit {
                kind,
                version,
                ..usage.limit
            };
            let key = key.to_vec();
            done(propose(&local, &LedgerCommand::Set { key, limit }).await?)?;
        }
        Ok(())
    }
}

/// Returns false if that period, or a later one, had begun already.
async fn reset(local: &Arc<LocalNode>, key: &[u8], period: u64) -> Result<bool, Error> {
    let key = key.to_vec();
    match change(local, LedgerCommand::Reset { key, period }).await {
        Ok(()) => Ok(true),
        Err(Error::Quota(aiex_quota::Error::Stale)) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Sends the bookkeeper's account of one budget, asks for nothing, and returns the account as the ledger has it.
async fn report(
    local: &Arc<LocalNode>,
    (run, seq): (u64, u64),
    key: &[u8],
    account: LeaseAccount,
) -> Result<LeaseAccount, Error> {
    let request = LeaseRequest {
        node: BOOKKEEPER,
        run,
        seq,
        last_response: seq - 1,
        reports: vec![LimitReport {
            key: key.to_vec(),
            account,
            floor: Floor::default(),
            need: 0,
            smallest_need: 0,
            prefetch: 0,
            largest_reservation: 0,
            is_dropped: false,
        }],
    };
    let grant = match propose(local, &LedgerCommand::Lease(request)).await? {
        LedgerReply::Leases(mut response) => response.grants.pop(),
        LedgerReply::Refused(error) => return Err(error.into()),
        LedgerReply::Done => None,
    };
    Ok(grant.ok_or(aiex_quota::Error::Unreadable)?.account)
}
