//! The ledger's header: its clock, its members and its counters.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::too_many;
use crate::{
    Error, LeaseRequest, LedgerReply,
    error::TooMany,
    timing::{ISOLATION_US, LEASE_US, TICK_MAX_US, with_margin},
};

/// Most members, with those that have left and not given everything up yet.
const MAX_MEMBERS: usize = 256;

/// The state that every command reads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LedgerHeader {
    /// The ledger's time, in microseconds. Never runs faster than real time.
    pub(super) now: u64,
    clock_source: u64,
    reading: u64,
    /// The last id that was given to a lease or a session.
    serial: u64,
    /// Counts changes of the limits.
    pub(super) limits_version: u64,
    pub(super) limits: u64,
    /// Refunds of ended processes so far.
    pub(super) refunds: u64,
    members: BTreeMap<u64, Member>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Member {
    pub(super) state: MemberState,
    run: u64,
    seq: u64,
    /// When its last request was applied.
    last_heard: u64,
    /// Its last request was built no earlier than this.
    built_after: u64,
    /// The session that its rates are leased in.
    lease_session: u64,
    /// The session that it holds budgets and places in.
    escrow_session: u64,
    /// Money that it held in this escrow session or before is released, spent or not.
    pub(super) released: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum MemberState {
    Active,
    /// Has left the cluster, but its process may still run.
    Leaving,
    /// Has left the cluster, and its process has ended.
    Stopped,
}

/// The member that sent a lease request, and how the request relates to its earlier ones.
#[derive(Clone, Copy, Debug)]
pub(super) struct RequestContext {
    pub(super) node: u64,
    pub(super) lease_session: u64,
    pub(super) escrow_session: u64,
    /// Whether this request was applied before.
    pub(super) is_repeated: bool,
    /// Whether the node had the response to its previous request, so that no older response can change what it uses.
    pub(super) is_up_to_date: bool,
    /// What it reports for the first time happened after this.
    pub(super) since: u64,
}

impl LedgerHeader {
    /// Advances the ledger's time by what has passed on the clock of `clock_source`.
    pub(super) fn tick(&mut self, clock_source: u64, reading: u64) {
        if self.clock_source == clock_source {
            let elapsed = reading.saturating_sub(self.reading);
            self.now += elapsed.min(TICK_MAX_US);
            self.reading = self.reading.max(reading);
        } else {
            (self.clock_source, self.reading) = (clock_source, reading);
        }
        let now = self.now;
        self.members.retain(|_, member| {
            member.state == MemberState::Active
                || now < member.last_heard + with_margin(ISOLATION_US)
        });
    }

    /// Whether every lease has ended, and no member is on its way out.
    pub(super) fn is_at_rest(&self) -> bool {
        self.members.values().all(|member| {
            member.state == MemberState::Active && !member.has_lease(member.lease_session, self.now)
        })
    }

    pub(super) fn next_serial(&mut self) -> u64 {
        self.serial += 1;
        self.serial
    }

    pub(super) fn member(&self, node: u64) -> Option<&Member> {
        self.members.get(&node)
    }

    /// The number of active members, at least one.
    pub(super) fn active_count(&self) -> u64 {
        let is_active = |member: &&Member| member.state == MemberState::Active;
        self.members.values().filter(is_active).count().max(1) as u64
    }

    /// The active members.
    pub(super) fn active_members(&self) -> Vec<u64> {
        let members = self.members.iter();
        let active_count = members.filter(|(_, member)| member.state == MemberState::Active);
        active_count.map(|(node, _)| *node).collect()
    }

    pub(super) fn join(&mut self, node: u64) -> Result<LedgerReply, Error> {
        if self.members.len() >= MAX_MEMBERS && !self.members.contains_key(&node) {
            return Err(too_many(TooMany::Members, MAX_MEMBERS as u64));
        }
        let new = Member {
            state: MemberState::Active,
            run: 0,
            seq: 0,
            last_heard: self.now,
            built_after: self.now,
            lease_session: 0,
            escrow_session: 0,
            released: 0,
        };
        self.members.entry(node).or_insert(new).state = MemberState::Active;
        Ok(LedgerReply::Done)
    }

    pub(super) fn leave(&mut self, node: u64, state: MemberState) -> LedgerReply {
        if let Some(member) = self.members.get_mut(&node) {
            member.state = state;
        }
        LedgerReply::Done
    }

    pub(super) fn release(&mut self, node: u64) -> Result<LedgerReply, Error> {
        let released = self.serial;
        let member = self.members.get_mut(&node);
        let member = member.ok_or(Error::NotMember { node })?;
        (member.released, member.escrow_session) = (released, 0);
        Ok(LedgerReply::Done)
    }

    /// Records a member's request, and opens new sessions where the old ones have ended.
    pub(super) fn accept(&mut self, request: &LeaseRequest) -> Result<RequestContext, Error> {
        let (now, node, serial) = (self.now, request.node, self.serial);
        let member = self.members.get_mut(&node);
        let member = member
            .filter(|member| member.state == MemberState::Active)
            .ok_or(Error::NotMember { node })?;
        if (request.run, request.seq) < (member.run, member.seq) {
            return Err(Error::Stale);
        }
        let is_new_run = request.run > member.run;
        let is_repeated = (request.run, request.seq) == (member.run, member.seq);
        let is_up_to_date = !is_new_run && request.last_response == member.seq;
        let context = |member: &Member, since| RequestContext {
            node,
            lease_session: member.lease_session,
            escrow_session: member.escrow_session,
            is_repeated,
            is_up_to_date,
            since,
        };
        if is_repeated {
            return Ok(context(member, member.built_after));
        }
        if is_new_run || now >= member.last_heard + with_margin(LEASE_US) {
            member.lease_session = serial + 1;
        }
        if is_new_run
            || member.escrow_session == 0
            || now >= member.last_heard + with_margin(ISOLATION_US)
        {
            member.escrow_session = serial + 2;
        }
        self.serial += 2;
        let since = member.built_after;
        // It applied the response to the last request before it built this one.
        if is_up_to_date {
            member.built_after = member.last_heard;
        }
        (member.run, member.seq, member.last_heard) = (request.run, request.seq, now);
        Ok(context(member, since))
    }
}

impl Member {
    /// Whether it may still use what it leased in this session.
    pub(super) fn has_lease(&self, lease_session: u64, now: u64) -> bool {
        self.state != MemberState::Stopped
            && self.lease_session == lease_session
            && now < self.last_heard + with_margin(LEASE_US)
    }

    /// Whether it may still use the budgets and places that it got in this session.
    pub(super) fn has_tenure(&self, escrow_session: u64, now: u64) -> bool {
        self.state != MemberState::Stopped
            && self.escrow_session == escrow_session
            && now < self.last_heard + with_margin(ISOLATION_US)
    }
}
