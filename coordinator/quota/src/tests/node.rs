//! A simulated machine: its clock, its holder, and the requests that run or wait there.

use std::collections::BTreeMap;

use super::seeded_random::Dice;
use crate::{LeaseHolder, Reservation};

/// One request of a client.
#[derive(Clone, Debug)]
pub(super) struct Request {
    /// What it reserves, by the index of the limit.
    pub(super) amounts: Vec<(usize, u64)>,
    /// How much of that it will use, out of a thousand.
    pub(super) used: u64,
    pub(super) takes_us: u64,
    pub(super) tries: u8,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) holder: LeaseHolder,
    pub(super) run: u64,
    pub(super) is_up: bool,
    /// The last pause.
    paused: (u64, u64),
    /// What the clock started with, and how fast it is in millionths.
    booted: u64,
    drift: i64,
    /// Whether its clock stops in a pause, which is a mistake, and what it has missed before the last one.
    stops: bool,
    missed: u64,
    pub(super) running: BTreeMap<u64, (Reservation, Request)>,
    pub(super) waiting: Vec<Request>,
}

impl Node {
    pub(super) fn new(index: usize, drifts: bool, dice: &mut Dice) -> Self {
        Self {
            holder: LeaseHolder::new(index as u64, 1),
            run: 1,
            is_up: true,
            paused: (0, 0),
            booted: dice.within(0, 1 << 40),
            drift: if drifts {
                // Half of them at the very edge of what is allowed.
                (dice.within(0, 40_001) as i64 - 20_000).clamp(-10_000, 10_000)
            } else {
                0
            },
            stops: false,
            missed: 0,
            running: BTreeMap::new(),
            waiting: Vec::new(),
        }
    }

    /// Makes its clock one that stops in a pause.
    pub(super) fn break_clock(&mut self) {
        self.stops = true;
    }

    /// What its clock shows.
    pub(super) fn clock(&self, now: u64) -> u64 {
        let now = now - self.missed(now);
        let drift = now as i64 * self.drift / 1_000_000;
        (self.booted + now).saturating_add_signed(drift)
    }

    fn missed(&self, now: u64) -> u64 {
        let (from, until) = self.paused;
        if self.stops {
            self.missed + now.clamp(from, until) - from
        } else {
            0
        }
    }

    pub(super) fn pause(&mut self, now: u64, until: u64) {
        self.missed = self.missed(now);
        self.paused = (now, until);
    }

    pub(super) fn paused_until(&self) -> u64 {
        self.paused.1
    }

    pub(super) fn works(&self, now: u64) -> bool {
        self.is_up && now >= self.paused.1
    }
}
