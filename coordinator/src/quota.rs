//! Limits of the whole cluster: set from any node, and reserved under from memory.
//!
//! The ledger of `aiex-quota` is part of the metadata group; this module feeds it with time, members and the nodes' reports.
//! What a key stands for is known to the crates above.

mod admission;
mod lease_refresh;
mod ledger_clock;
mod ledger_state;
mod periods;
mod running_sums;

use std::{sync::Arc, time::Duration};

use aiex_quota::{
    IsolationPolicy, LedgerCommand, LedgerReply, Limit, LimitKind, LimitUsage, Outcome, Reservation,
};
use bytes::Bytes;

pub(crate) use admission::{Admission, now_us};
pub(crate) use lease_refresh::{refresh_leases, refresh_limits, watch_limits};
pub(crate) use ledger_clock::run_ledger_clock;
pub(crate) use ledger_state::{QuotaEntry, apply, read_usage};
pub use running_sums::{Addition, SUMS_PER_ADDITION, SUMS_READ_MAX, Sum};

use crate::{
    Error, Handle,
    change_records::{unless_record_refused, with_record},
    group_factory::METADATA,
    local_node::LocalNode,
    metadata,
};
use ledger_state::read_limits;

/// The level of the cluster at which every node can read the ledger.
const LEVEL: u32 = 2;

/// Keys of limits, and an amount of each.
pub type Amounts = [(Vec<u8>, u64)];

/// The quota of the cluster, seen from one node. Clones are the same.
#[derive(Clone)]
pub struct Quota {
    handle: Handle,
}

/// What was reserved for one piece of work. Whoever does the work owns it and ends it once; one that is dropped counts as
/// used in full.
#[must_use = "settle it, or all of it counts as used"]
pub struct Reserved {
    admission: Arc<Admission>,
    /// `None` where nothing was limited.
    reservation: Option<Reservation>,
}

impl Quota {
    pub(crate) fn new(handle: Handle) -> Self {
        Self { handle }
    }

    /// Sets the limit of `key`, or changes it. What is spent of a budget stays spent. Every node obeys it as soon as it has
    /// heard of it, which takes milliseconds; this one at once.
    ///
    /// # Errors
    /// [`Error::Quota`] says what is wrong with it, [`Error::Placement`] which node has a release that knows no limits;
    /// those of [`Handle::propose`].
    pub async fn set_limit(
        &self,
        key: &[u8],
        kind: LimitKind,
        policy: IsolationPolicy,
    ) -> Result<(), Error> {
        let local = self.handle.local()?;
        local.reach_level(LEVEL).await?;
        let version = next_number(&local).await?;
        let limit = Limit {
            kind,
            policy,
            version,
        };
        change(
            &local,
            LedgerCommand::Set {
                key: key.to_vec(),
                limit,
            },
        )
        .await
    }

    /// Removes the limit of `key`, if there is one.
    ///
    /// # Errors
    /// Those of [`Handle::propose`].
    pub async fn remove_limit(&self, key: &[u8]) -> Result<(), Error> {
        let key = key.to_vec();
        change(&self.handle.local()?, LedgerCommand::Remove { key }).await
    }

    /// Returns every limit and how it is used, in the order of the keys.
    ///
    /// # Errors
    /// As [`Handle::read`].
    pub async fn limits(&self) -> Result<Vec<(Vec<u8>, LimitUsage)>, Error> {
        let local = self.handle.local()?;
        Ok(local
            .read(METADATA, |state| read_usage(state, None))
            .await??)
    }

    /// Returns how the limit of `key` is used, if there is one.
    ///
    /// # Errors
    /// As [`Handle::read`].
    pub async fn usage(&self, key: &[u8]) -> Result<Option<LimitUsage>, Error> {
        let (local, key) = (self.handle.local()?, key.to_vec());
        let read = local.read(METADATA, move |state| read_usage(state, Some(&key)));
        Ok(read.await??.pop().map(|(_, usage)| usage))
    }

    /// Returns how the limit of `key` is used as this node has it: without asking anybody, and perhaps a moment old.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when the node is stopping, [`Error::Storage`] when its disk failed.
    pub async fn usage_local(&self, key: &[u8]) -> Result<Option<LimitUsage>, Error> {
        let (local, key) = (self.handle.local()?, key.to_vec());
        let read = local
            .metadata
            .read_local(move |state| read_usage(state, Some(&key)));
        Ok(read.await??.pop().map(|(_, usage)| usage))
    }

    /// The ends of the limited keys that differ from `end` only by the case of ASCII letters.
    pub fn spellings(&self, end: &str) -> Vec<String> {
        let limits = self.handle.local().ok().and_then(|it| it.quota.known());
        let ends = limits
            .iter()
            .flat_map(|it| it.keys.iter())
            .filter_map(|key| key.get(key.len().checked_sub(end.len())?..));
        ends.filter(|it| it.eq_ignore_ascii_case(end.as_bytes()))
            .map(|it| String::from_utf8_lossy(it).into_owned())
            .collect()
    }

    /// Tells which keys have a limit, as far as this node knows; all of them while it knows nothing.
    pub fn limited(&self) -> impl Fn(&[u8]) -> bool + use<> {
        let limits = self.handle.local().ok().and_then(|it| it.quota.known());
        move |key| {
            limits
                .as_ref()
                .is_none_or(|limits| limits.keys.contains(key))
        }
    }

    /// Lowers what is left of a rate, because somebody else counts it too and says so.
    ///
    /// # Errors
    /// [`Error::Quota`] if there is no such rate; those of [`Handle::propose`].
    pub async fn lower(&self, key: &[u8], level: u64) -> Result<(), Error> {
        let key = key.to_vec();
        done(propose(&self.handle.local()?, &LedgerCommand::Lower { key, level }).await?)
    }

    /// Frees the money that a dead node held, before its time. It may have been spent, and is noted as possible overshoot.
    ///
    /// # Errors
    /// [`Error::Quota`] if no such node takes part; those of [`Handle::propose`].
    pub async fn release(&self, node: u64) -> Result<(), Error> {
        done(propose(&self.handle.local()?, &LedgerCommand::Release { node }).await?)
    }

    /// Gives back what this node holds and has not reserved, because its process is about to end; otherwise the others miss
    /// it for ten minutes. Returns when the ledger knows, which may be never: give it a limit.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when the node has stopped.
    pub async fn retire(&self) -> Result<(), Error> {
        self.handle.local()?.quota.retire().await;
        Ok(())
    }

    /// Takes all amounts or none. Keys without a limit are free. Usually answers from memory; waits up to `patience` for
    /// more from the ledger, or for time to pass.
    ///
    /// # Errors
    /// [`Error::LimitReached`] names the limit and when to try again; at once, where the ledger was asked for more and has not
    /// answered in time, unless it had too little earlier in this wait. [`Error::Unavailable`] says that this node has never
    /// heard from the ledger.
    pub async fn reserve(&self, amounts: &Amounts, patience: Duration) -> Result<Reserved, Error> {
        let admission = Arc::clone(&self.handle.local()?.quota);
        let mut reservation = None;
        admission
            .reserve(amounts, patience, &mut reservation)
            .await?;
        Ok(Reserved {
            admission,
            reservation,
        })
    }
}

impl Reserved {
    /// Takes more: all or none. For output that grows longer than was reserved.
    ///
    /// # Errors
    /// As [`Quota::reserve`]; what was reserved before stays.
    pub async fn extend(&mut self, amounts: &Amounts, patience: Duration) -> Result<(), Error> {
        let Self {
            admission,
            reservation,
        } = self;
        admission.reserve(amounts, patience, reservation).await
    }

    /// Ends it with what was used, and gives back the rest. Keys that are not named count as used in full.
    pub fn settle(mut self, used: &Amounts) {
        let used: Vec<_> = used
            .iter()
            .map(|(key, amount)| (&key[..], *amount))
            .collect();
        self.end(Outcome::Settled(&used));
    }

    /// Ends it unused: the work was refused or never began.
    pub fn give_back(mut self) {
        self.end(Outcome::Refused);
    }

    fn end(&mut self, outcome: Outcome<'_>) {
        if let Some(reservation) = self.reservation.take() {
            self.admission.settle(reservation, outcome);
        }
    }
}

impl std::fmt::Debug for Reserved {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Reserved").field(&self.reservation).finish()
    }
}

/// Changes the ledger, and lets this node know the limits as they are then. Safe to repeat.
async fn change(local: &Arc<LocalNode>, command: LedgerCommand) -> Result<(), Error> {
    done(propose(local, &command).await?)?;
    let limits = local
        .read(METADATA, |state| read_limits(state, None))
        .await??;
    if let Some(limits) = limits {
        local.quota.update_limits(limits);
    }
    Ok(())
}

/// What the ledger refused.
fn done(answer: LedgerReply) -> Result<(), Error> {
    match answer {
        LedgerReply::Refused(error) => Err(error.into()),
        LedgerReply::Done | LedgerReply::Leases(_) => Ok(()),
    }
}

/// Proposes a command that may be repeated, as all of them may.
async fn propose(local: &Arc<LocalNode>, command: &LedgerCommand) -> Result<LedgerReply, Error> {
    let answer = local
        .propose_once(METADATA, with_record(encode(command)?))
        .await
        .and_then(unless_record_refused)?;
    Ok(LedgerReply::decode(&answer)?)
}

/// Returns a number above all that were returned before, in the whole cluster.
async fn next_number(local: &Arc<LocalNode>) -> Result<u64, Error> {
    let answer = local
        .propose_once(METADATA, entry(QuotaEntry::Draw)?)
        .await?;
    let number = answer[..].try_into().map(u64::from_be_bytes);
    number.map_err(|_| aiex_quota::Error::Unreadable.into())
}

fn encode(command: &LedgerCommand) -> Result<Bytes, Error> {
    entry(QuotaEntry::Change(command.encode()))
}

fn entry(entry: QuotaEntry) -> Result<Bytes, Error> {
    let encoded = postcard::to_stdvec(&metadata::MetadataCommand::Quota(entry));
    encoded.map(Bytes::from).map_err(|e| Error::Storage {
        reason: format!("could not encode a budget or rate limit change: {e}"),
    })
}
