//! A node's side of the quota: holds leases from the ledger and admits reservations from them, in memory.
//!
//! Every `now` is the node's own monotonic clock in microseconds. It has to go on while the machine sleeps
//! (`CLOCK_BOOTTIME`): a lease that slept through its end would be used twice.

mod lease_requests;
mod ledger_session;
mod reservation;
mod tracked_limit;
mod waiting_need;

use std::{
    collections::HashMap,
    hash::{BuildHasherDefault, DefaultHasher},
    sync::mpsc,
};

pub use reservation::{Denied, Outcome, Reservation, Retry};

use ledger_session::LedgerSession;
use tracked_limit::{ReservedAmount, SessionState, TrackedLimit};

use crate::{MAX_KEY_BYTES, ReservationId};

/// Most limits that a node tracks; those not used for a minute are dropped.
pub const MAX_TRACKED_LIMITS: usize = 65_536;

/// What one run of a node's process holds of all limits.
#[derive(Debug)]
pub struct LeaseHolder {
    node: u64,
    run: u64,
    /// Reservations so far.
    number: u64,
    /// By index, which reservations refer to; dropped ones are empty.
    limits: Vec<Option<TrackedLimit>>,
    /// A fixed hasher: nothing here is random.
    indices: HashMap<Box<[u8]>, u32, BuildHasherDefault<DefaultHasher>>,
    free_indices: Vec<u32>,
    /// Indices of limits that a reservation waits for.
    waiting: Vec<u32>,
    /// How many limits the current full report still has to go through.
    sweep: usize,
    session: LedgerSession,
    /// Takes reservations that were dropped without being settled.
    abandoned: (
        mpsc::Sender<Vec<ReservedAmount>>,
        mpsc::Receiver<Vec<ReservedAmount>>,
    ),
}

impl LeaseHolder {
    /// Creates one without leases. `run` has to be higher than in all earlier runs of the node's process, which have
    /// ended.
    pub fn new(node: u64, run: u64) -> Self {
        Self {
            node,
            run,
            number: 0,
            limits: Vec::new(),
            indices: HashMap::default(),
            free_indices: Vec::new(),
            waiting: Vec::new(),
            sweep: 0,
            session: LedgerSession::default(),
            abandoned: mpsc::channel(),
        }
    }

    /// Takes all amounts or none. Keys without a limit are free, once the ledger has said so.
    ///
    /// # Errors
    /// [`Denied`] names the first limit that does not allow it, and says when to try again.
    pub fn reserve(&mut self, wanted: &[(&[u8], u64)], now: u64) -> Result<Reservation, Denied> {
        let taken = self.take_all(wanted, now)?;
        self.number += 1;
        let id = ReservationId {
            node: self.node,
            run: self.run,
            number: self.number,
            ledger_us: self.session.ledger_us,
        };
        Ok(Reservation::new(id, taken, self.abandoned.0.clone()))
    }

    /// Adds amounts to a reservation: all or none. For output that grows longer than was reserved.
    ///
    /// # Errors
    /// [`Denied`] as for [`reserve`](Self::reserve); the reservation stays as it was.
    pub fn extend(
        &mut self,
        reservation: &mut Reservation,
        wanted: &[(&[u8], u64)],
        now: u64,
    ) -> Result<(), Denied> {
        reservation.taken.extend(self.take_all(wanted, now)?);
        Ok(())
    }

    /// Ends a reservation and takes back what was not used.
    pub fn settle(&mut self, mut reservation: Reservation, outcome: Outcome<'_>, now: u64) {
        let taken = std::mem::take(&mut reservation.taken);
        match outcome {
            Outcome::Settled(used) | Outcome::Cancelled(used) => {
                self.close(&taken, now, |key| {
                    let named = used.iter().find(|(name, _)| *name == key);
                    named.map(|(_, amount)| *amount)
                });
            }
            Outcome::Unknown => self.close(&taken, now, |_| None),
            Outcome::Refused => self.close(&taken, now, |_| Some(0)),
        }
    }

    /// Gives back whatever is not reserved, because the process is about to end: what it holds then is lost to the other
    /// nodes for a while. The next requests do it; [`is_retired`](Self::is_retired) tells when the ledger has applied them.
    pub fn retire(&mut self) {
        for limit in self.limits.iter_mut().flatten() {
            limit.retire();
        }
        self.sweep = self.limits.len();
        self.session.is_urgent = true;
    }

    /// Whether the ledger knows that this node holds nothing but what is reserved.
    pub fn is_retired(&self) -> bool {
        self.limits.iter().flatten().all(TrackedLimit::is_reserved)
    }

    /// What could be reserved of a limit right now without asking the ledger.
    pub fn available(&self, key: &[u8], now: u64) -> u64 {
        let limit = self.indices.get(key).and_then(|index| self.limit(*index));
        limit.map_or(0, |limit| limit.available(&self.session.state_at(now)))
    }

    fn take_all(
        &mut self,
        wanted: &[(&[u8], u64)],
        now: u64,
    ) -> Result<Vec<ReservedAmount>, Denied> {
        let state = self.session.state_at(now);
        let mut taken = Vec::with_capacity(wanted.len());
        for (key, amount) in wanted {
            let index = self.index(key, now)?;
            let Some(limit) = self.limits[index as usize].as_mut() else {
                continue;
            };
            match limit.take(index, *amount, &state) {
                Some(part) => taken.push(part),
                None => {
                    let was_waiting = limit.is_waiting();
                    let retry = limit.record_shortage(*amount, &state);
                    if limit.is_waiting() && !was_waiting {
                        self.waiting.push(index);
                        self.session.is_urgent = true;
                    }
                    self.undo(&taken, retry, &state);
                    return Err(Denied {
                        key: key.to_vec(),
                        retry,
                    });
                }
            }
        }
        Ok(taken)
    }

    fn undo(&mut self, taken: &[ReservedAmount], retry: Retry, state: &SessionState) {
        for part in taken {
            if let Some(limit) = self.limit_mut(part.index) {
                limit.undo(part, retry, state);
            }
        }
    }

    /// Ends all parts of a reservation. `used` says how much was used of a key, if that is known.
    fn close(&mut self, taken: &[ReservedAmount], now: u64, used: impl Fn(&[u8]) -> Option<u64>) {
        let state = self.session.state_at(now);
        for (index, part) in taken.iter().enumerate() {
            let Some(limit) = self.limit_mut(part.index) else {
                continue;
            };
            // Extensions took more parts of the same limit; what was used fills one after the other.
            let is_same = |other: &&ReservedAmount| other.index == part.index;
            let before = taken[..index].iter().filter(is_same).map(|t| t.amount);
            let is_last = !taken[index + 1..].iter().any(|other| is_same(&other));
            let here = match used(&limit.key) {
                Some(all) if is_last => all.saturating_sub(before.sum()),
                Some(all) => all.saturating_sub(before.sum()).min(part.amount),
                None => part.amount,
            };
            limit.settle(part, here, &state);
        }
    }

    fn limit(&self, index: u32) -> Option<&TrackedLimit> {
        self.limits.get(index as usize)?.as_ref()
    }

    fn limit_mut(&mut self, index: u32) -> Option<&mut TrackedLimit> {
        self.limits.get_mut(index as usize)?.as_mut()
    }

    /// Returns the index of a key, and starts to track it if it is new.
    fn index(&mut self, key: &[u8], now: u64) -> Result<u32, Denied> {
        if let Some(index) = self.indices.get(key) {
            return Ok(*index);
        }
        let is_full = self.indices.len() >= MAX_TRACKED_LIMITS;
        if is_full || key.len() > MAX_KEY_BYTES {
            return Err(Denied {
                key: key.to_vec(),
                retry: if is_full {
                    Retry::After(tracked_limit::IDLE_US)
                } else {
                    Retry::Never
                },
            });
        }
        let limit = Some(TrackedLimit::new(key.into(), now));
        let index = match self.free_indices.pop() {
            Some(index) => {
                self.limits[index as usize] = limit;
                index
            }
            None => {
                self.limits.push(limit);
                (self.limits.len() - 1) as u32
            }
        };
        self.indices.insert(key.into(), index);
        Ok(index)
    }
}

#[cfg(test)]
mod tests;
