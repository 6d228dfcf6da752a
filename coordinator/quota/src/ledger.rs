//! The replicated ledger: who holds how much of which limit.
//!
//! A state machine over records, so that a command reads and writes only what it names. The same on every replica: no
//! clock, no randomness, no order of a hash map. Time passes only by [`LedgerCommand::Tick`].

mod escrow;
mod header;
mod limit_state;
mod rate_lease;
mod rate_pool;
mod record_store;
mod refund_deduplication;

pub use record_store::RecordStore;

use header::{LedgerHeader, MemberState};
use limit_state::LimitState;

use crate::{
    Error, Floor, Grant, GrantKind, LeaseAccount, LeaseRequest, LeaseResponse, LedgerCommand,
    LedgerReply, Limit, MAX_AMOUNT, MAX_KEY_BYTES, MAX_KEYS, Rate, ReservationId, error::TooMany,
    message,
};

/// Most limits of a ledger.
pub const MAX_LIMITS: u64 = 65_536;

/// What has not changed after a hundred years never will.
const REST_HORIZON_US: u64 = 100 * 365 * 86_400 * 1_000_000;

/// Prefix of the record of each limit; the limit's key follows.
pub const LIMIT_RECORDS: &[u8] = b"l";
/// Key of the ledger's header record, which every command reads.
pub const HEADER_RECORD: &[u8] = b"r";

/// The ledger's state machine, over records that the caller replicates.
#[derive(Clone, Debug, Default)]
pub struct Ledger<R> {
    records: R,
}

/// How a limit is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitUsage {
    /// What it says.
    pub limit: Limit,
    /// Left for anybody.
    pub free: u64,
    /// Held by nodes and not reported as spent.
    pub held: u64,
    /// Most that the nodes' floors hold together; rates only.
    pub owned: u64,
    /// The period that was begun last, or 0 before the first; budgets only.
    pub period: u64,
    /// Spent in this period; budgets only.
    pub spent: u64,
    /// Held by processes that ended without a report; budgets only.
    pub stranded: u64,
    /// Freed although it may have been spent; budgets only.
    pub possible_overshoot: u64,
}

impl<R: RecordStore> Ledger<R> {
    /// The ledger that is kept in `records`; empty ones are a new ledger.
    pub fn over(records: R) -> Self {
        Self { records }
    }

    /// Applies proposed bytes and returns the bytes for the proposer. Never panics.
    pub fn apply_bytes(&mut self, entry: &[u8]) -> Vec<u8> {
        let answer = match LedgerCommand::decode(entry) {
            Ok(command) => self.apply(&command),
            Err(error) => LedgerReply::Refused(error),
        };
        answer.encode()
    }

    /// Applies a command.
    pub fn apply(&mut self, command: &LedgerCommand) -> LedgerReply {
        match self.try_apply(command) {
            Ok(answer) => answer,
            Err(error) => LedgerReply::Refused(error),
        }
    }

    /// How a limit is used right now, if there is one of that key.
    pub fn usage(&self, key: &[u8]) -> Option<LimitUsage> {
        self.usage_at(key, &self.header().ok()?)
    }

    /// Whether time would change nothing of the limits `keys`: no node reports, nothing is left to expire, and all rates
    /// are full. Ticks may then pause until another command is applied. To pause at any other moment is safe too, as it is
    /// while there is no leader, but holds back what is due.
    pub fn is_at_rest<'a>(&self, keys: impl IntoIterator<Item = &'a [u8]>) -> bool {
        let Some(header) = self.header().ok().filter(LedgerHeader::is_at_rest) else {
            return false;
        };
        let mut later = header.clone();
        later.now += REST_HORIZON_US;
        keys.into_iter()
            .all(|key| self.usage_at(key, &header) == self.usage_at(key, &later))
    }

    /// The active members, in order.
    pub fn members(&self) -> Vec<u64> {
        self.header()
            .map_or_else(|_| Vec::new(), |r| r.active_members())
    }

    /// Counts the changes of the limits.
    pub fn limits_version(&self) -> u64 {
        self.header().map_or(0, |header| header.limits_version)
    }

    fn usage_at(&self, key: &[u8], header: &LedgerHeader) -> Option<LimitUsage> {
        let mut limit_state = self.limit_state(key).ok()??;
        limit_state.advance(header);
        Some(limit_state.usage())
    }

    fn try_apply(&mut self, command: &LedgerCommand) -> Result<LedgerReply, Error> {
        let mut header = self.header()?;
        let answer = match command {
            LedgerCommand::Tick {
                clock_source,
                reading_us,
            } => {
                header.tick(*clock_source, *reading_us);
                LedgerReply::Done
            }
            LedgerCommand::Lease(request) => LedgerReply::Leases(self.lease(&mut header, request)?),
            LedgerCommand::Set { key, limit } => self.set(&mut header, key, *limit)?,
            LedgerCommand::Remove { key } => {
                if self.limit_state(key)?.is_some() {
                    self.records.delete(&limit_key(key));
                    header.limits = header.limits.saturating_sub(1);
                    header.limits_version += 1;
                }
                LedgerReply::Done
            }
            LedgerCommand::Join { node } => header.join(*node)?,
            LedgerCommand::Leave { node, stopped } => {
                let state = if *stopped {
                    MemberState::Stopped
                } else {
                    MemberState::Leaving
                };
                header.leave(*node, state)
            }
            LedgerCommand::Release { node } => header.release(*node)?,
            LedgerCommand::Reset { key, period } => {
                self.change(&header, key, |limit_state| limit_state.reset(*period))?
            }
            LedgerCommand::Lower { key, level } => {
                self.change(&header, key, |limit_state| limit_state.lower(*level))?
            }
            LedgerCommand::Refund { id, amounts } => self.refund(&mut header, id, amounts)?,
        };
        self.records.put(HEADER_RECORD, &message::encode(&header));
        Ok(answer)
    }

    fn set(
        &mut self,
        header: &mut LedgerHeader,
        key: &[u8],
        limit: Limit,
    ) -> Result<LedgerReply, Error> {
        if key.len() > MAX_KEY_BYTES {
            return Err(too_many(TooMany::KeyBytes, MAX_KEY_BYTES as u64));
        }
        if limit.amount() > MAX_AMOUNT {
            return Err(Error::Amount {
                amount: limit.amount(),
            });
        }
        let limit_state = match self.limit_state(key)? {
            Some(limit_state) if limit_state.limit.version >= limit.version => {
                return if limit_state.limit == limit {
                    Ok(LedgerReply::Done)
                } else {
                    Err(Error::Stale)
                };
            }
            Some(mut limit_state) if limit_state.is_like(&limit) => {
                limit_state.advance(header);
                limit_state.replace(limit);
                limit_state
            }
            Some(_) => LimitState::new(limit, header.now),
            None if header.limits >= MAX_LIMITS => {
                return Err(too_many(TooMany::Limits, MAX_LIMITS));
            }
            None => {
                header.limits += 1;
                LimitState::new(limit, header.now)
            }
        };
        header.limits_version += 1;
        self.keep(key, &limit_state);
        Ok(LedgerReply::Done)
    }

    fn lease(
        &mut self,
        header: &mut LedgerHeader,
        request: &LeaseRequest,
    ) -> Result<LeaseResponse, Error> {
        if request.reports.len() > MAX_KEYS {
            return Err(too_many(TooMany::Keys, MAX_KEYS as u64));
        }
        let context = header.accept(request)?;
        let mut grants = Vec::with_capacity(request.reports.len());
        for report in &request.reports {
            let grant = match self.limit_state(&report.key)? {
                Some(mut limit_state) => {
                    limit_state.advance(header);
                    let grant = limit_state.serve(header, &context, report);
                    self.keep(&report.key, &limit_state);
                    grant
                }
                None => Grant::free(report.key.clone()),
            };
            grants.push(grant);
        }
        Ok(LeaseResponse {
            seq: request.seq,
            ledger_us: header.now,
            limits_version: header.limits_version,
            lease_session: context.lease_session,
            escrow_session: context.escrow_session,
            grants,
        })
    }

    fn refund(
        &mut self,
        header: &mut LedgerHeader,
        id: &ReservationId,
        amounts: &[(Vec<u8>, u64)],
    ) -> Result<LedgerReply, Error> {
        if amounts.len() > MAX_KEYS {
            return Err(too_many(TooMany::Keys, MAX_KEYS as u64));
        }
        if refund_deduplication::record_refund(&mut self.records, header, id)? {
            for (key, amount) in amounts {
                if let Some(mut limit_state) = self.limit_state(key)? {
                    limit_state.advance(header);
                    limit_state.refund(id, *amount);
                    self.keep(key, &limit_state);
                }
            }
        }
        Ok(LedgerReply::Done)
    }

    fn change(
        &mut self,
        header: &LedgerHeader,
        key: &[u8],
        change: impl FnOnce(&mut LimitState) -> Result<(), Error>,
    ) -> Result<LedgerReply, Error> {
        let mut limit_state = self.limit_state(key)?.ok_or(Error::NoLimit)?;
        limit_state.advance(header);
        change(&mut limit_state)?;
        self.keep(key, &limit_state);
        Ok(LedgerReply::Done)
    }

    fn header(&self) -> Result<LedgerHeader, Error> {
        match self.records.get(HEADER_RECORD) {
            Some(bytes) => message::decode(&bytes),
            None => Ok(LedgerHeader::default()),
        }
    }

    fn limit_state(&self, key: &[u8]) -> Result<Option<LimitState>, Error> {
        let stored = self.records.get(&limit_key(key));
        stored.map(|bytes| message::decode(&bytes)).transpose()
    }

    fn keep(&mut self, key: &[u8], limit_state: &LimitState) {
        self.records
            .put(&limit_key(key), &message::encode(limit_state));
    }
}

fn limit_key(key: &[u8]) -> Vec<u8> {
    [LIMIT_RECORDS, key].concat()
}

fn too_many(what: TooMany, most: u64) -> Error {
    Error::TooMany { what, most }
}

impl Grant {
    /// The answer where there is no limit.
    fn free(key: Vec<u8>) -> Self {
        Self {
            key,
            class: GrantKind::Free,
            account: LeaseAccount::default(),
            floor: Floor::default(),
            most: MAX_AMOUNT,
            is_scarce: false,
            borrows_floor: false,
            is_exhausted: false,
            left: MAX_AMOUNT,
            refill_rate: Rate::default(),
        }
    }
}

#[cfg(test)]
mod tests;
