//! How a model counts tokens, learnt from what its provider says it used.
//!
//! Sizes are guessed before anybody tells, and stay guesses for calls that are broken off. Each vocabulary cuts text
//! differently, so guesses are off by the same share again and again; that share is what is learnt.

use std::collections::BTreeMap;
use std::sync::Mutex;

use super::target::lock;

/// Weight of the newest answer in the moving averages.
const NEWEST: f64 = 0.125;
/// Shares beyond these are no vocabulary's: something else was counted.
const SHARES: (f64, f64) = (0.25, 4.0);
/// Below so many guessed tokens, what every call costs hides the share.
const GUESS_MIN: u64 = 16;

/// The share of the true tokens in guessed ones, of input and output.
pub(super) struct TokenScale(Mutex<[f64; 2]>);

impl Default for TokenScale {
    fn default() -> Self {
        Self(Mutex::new([1.0; 2]))
    }
}

impl super::Gateway {
    /// The shares of input and output, by target, where something was learnt.
    pub fn token_shares(&self) -> BTreeMap<String, [f64; 2]> {
        let all = self
            .inner
            .targets
            .iter()
            .map(|(name, it)| (name.clone(), *lock(&it.token_scale.0)));
        all.filter(|it| it.1 != [1.0; 2]).collect()
    }

    /// Continues from what [`Self::token_shares`] gave before a restart.
    pub fn restore_token_shares(&self, known: &BTreeMap<String, [f64; 2]>) {
        for (name, target) in &self.inner.targets {
            if let Some(shares) = known.get(name) {
                *lock(&target.token_scale.0) = shares.map(|it| it.clamp(SHARES.0, SHARES.1));
            }
        }
    }
}

impl TokenScale {
    /// Gives the tokens to expect for guesses of input and output.
    pub(super) fn expected(&self, guessed: [u64; 2]) -> [u64; 2] {
        let shares = *lock(&self.0);
        [0, 1].map(|side| (guessed[side] as f64 * shares[side]).ceil() as u64)
    }

    /// Learns from an answer whose true figures are known.
    pub(super) fn learn(&self, guessed: [u64; 2], told: [u64; 2]) {
        let mut shares = lock(&self.0);
        for side in [0, 1] {
            if guessed[side] >= GUESS_MIN && told[side] > 0 {
                let share = told[side] as f64 / guessed[side] as f64;
                shares[side] += NEWEST * (share.clamp(SHARES.0, SHARES.1) - shares[side]);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn guesses_come_near_what_is_told() {
        let scale = TokenScale::default();
        assert_eq!(scale.expected([100, 7]), [100, 7]);
        for _ in 0..60 {
            scale.learn([100, 40], [150, 20]);
        }
        assert_eq!(scale.expected([200, 40]), [300, 21]);
    }

    #[test]
    fn small_and_absurd_answers_teach_little() {
        let scale = TokenScale::default();
        scale.learn([3, 3], [900, 900]);
        assert_eq!(scale.expected([100, 100]), [100, 100]);
        for _ in 0..100 {
            scale.learn([100, 100], [1 << 40, 0]);
        }
        let [input, output] = scale.expected([100, 100]);
        assert!(input <= 400 && output == 100, "{input} {output}");
    }
}
