//! Chance that a seed repeats.

/// A permuted congruential generator (PCG-XSH-RR).
#[derive(Clone, Debug)]
pub(super) struct Dice(u64);

impl Dice {
    pub(super) fn new(seed: u64) -> Self {
        let mut dice = Self(seed.wrapping_mul(2).wrapping_add(1));
        dice.roll();
        dice
    }

    fn roll(&mut self) -> u32 {
        let old = self.0;
        self.0 = old
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        let mixed = ((old >> 18) ^ old) >> 27;
        (mixed as u32).rotate_right((old >> 59) as u32)
    }

    /// A number from `low` up to, and without, `high`.
    pub(super) fn within(&mut self, low: u64, high: u64) -> u64 {
        let wide = (u64::from(self.roll()) << 32) | u64::from(self.roll());
        low + wide % (high - low).max(1)
    }

    /// Happens `permille` times out of a thousand.
    pub(super) fn happens(&mut self, permille: u64) -> bool {
        self.within(0, 1_000) < permille
    }

    /// Around `middle`: mostly less, now and then several times as much.
    pub(super) fn around(&mut self, middle: u64) -> u64 {
        let quarter = (middle / 4).max(1);
        (0..3).fold(
            quarter,
            |size, _| {
                if self.happens(500) { size * 2 } else { size }
            },
        ) + self.within(0, quarter)
    }
}
