//! The oracle: one bucket and one budget that see everything at the moment it happens.

use crate::Rate;

const SECOND_US: i128 = 1_000_000;

/// A token bucket as a provider would run it, counted in units × microseconds.
#[derive(Clone, Debug)]
pub(super) struct Ideal {
    per_second: i128,
    burst: i128,
    /// What is missing to a full one.
    debt: i128,
    at: u64,
    /// Admitted without refunds.
    pub(super) net: i128,
}

impl Ideal {
    pub(super) fn new(per_second: u64, burst: u64) -> Self {
        Self {
            per_second: per_second.into(),
            burst: i128::from(burst) * SECOND_US,
            debt: 0,
            at: 0,
            net: 0,
        }
    }

    pub(super) fn rate(&self) -> Rate {
        Rate::per_second(self.per_second as u64)
    }

    pub(super) fn burst(&self) -> u64 {
        (self.burst / SECOND_US) as u64
    }

    /// How many units more than allowed would be admitted if so much were now; one unit is left to rounding.
    pub(super) fn excess(&mut self, amount: u64, now: u64) -> Option<u64> {
        let elapsed = i128::from(now - self.at);
        self.at = now;
        self.debt = (self.debt - elapsed * self.per_second).max(0);
        let above = self.debt + i128::from(amount) * SECOND_US - self.burst;
        (above > SECOND_US).then_some((above / SECOND_US) as u64)
    }

    pub(super) fn admit(&mut self, amount: u64) {
        self.debt += i128::from(amount) * SECOND_US;
        self.net += i128::from(amount);
    }

    pub(super) fn refund(&mut self, amount: u64) {
        self.debt = (self.debt - i128::from(amount) * SECOND_US).max(0);
        self.net -= i128::from(amount);
    }
}

#[test]
fn the_ideal_bucket_finds_one_unit_too_many() {
    let mut ideal = Ideal::new(10, 100);
    assert_eq!(ideal.excess(100, 0), None);
    ideal.admit(100);
    assert_eq!(ideal.excess(10, 1_000_000), None);
    assert_eq!(ideal.excess(12, 1_000_000), Some(2));
}
