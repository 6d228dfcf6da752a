//! How many tokens a route's model makes of what we count, learnt from the usage that its provider reports.

use aiex_context::Assembled;
use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// In a shorter prompt, what a provider adds around the messages weighs too much.
const COUNTED_MIN: u64 = 4_000;
/// Beyond these, in percent, the provider reports something else, such as only what its cache did not have.
const PLAUSIBLE: RangeInclusive<u64> = 80..=200;
/// A ratio moves in steps of so many percent: each move may change what a prompt begins with.
const STEP: u32 = 5;
/// A report counts as one of so many.
const SMOOTHING: u32 = 4;

/// The model's tokens for 100 of ours.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TokenRatio(u32);

impl TokenRatio {
    const SAME: Self = Self(100);

    /// How many tokens we may count in a prompt that may have this many of the model's.
    pub(crate) fn counted_max(self, tokens_max: u32) -> u32 {
        let counted = u64::from(tokens_max) * 100 / u64::from(self.0);
        counted.try_into().unwrap_or(u32::MAX)
    }

    pub(crate) fn estimate(self, counted: u64) -> u64 {
        counted.saturating_mul(self.0.into()) / 100
    }

    /// Gives a prompt its numbers in the model's tokens.
    pub(crate) fn apply(self, prompt: &mut Assembled, tokens_max: u32) {
        for item in &mut prompt.items {
            item.tokens = self
                .estimate(item.tokens.into())
                .try_into()
                .unwrap_or(u32::MAX);
        }
        prompt.total_tokens = prompt.items.iter().map(|item| item.tokens).sum();
        prompt.budget_tokens = tokens_max;
        if self != Self::SAME {
            prompt.tokenizer += &format!(" × {}.{:02}", self.0 / 100, self.0 % 100);
        }
    }
}

/// By route.
#[derive(Debug, Default)]
pub struct TokenRatios(Mutex<HashMap<String, Learnt>>);

#[derive(Debug)]
struct Learnt {
    average_per_mille: u32,
    in_use: TokenRatio,
}

impl TokenRatios {
    /// The model's tokens for 100 of ours, once its provider has reported any.
    pub fn percent(&self, model: &str) -> Option<u32> {
        self.known().get(model).map(|it| it.in_use.0)
    }

    /// Continues from what [`Self::percent`] gave before a restart.
    pub fn restore(&self, model: &str, percent: u32) {
        self.learn(model, COUNTED_MIN, COUNTED_MIN * u64::from(percent) / 100);
    }

    pub(crate) fn of(&self, model: &str) -> TokenRatio {
        self.known()
            .get(model)
            .map_or(TokenRatio::SAME, |it| it.in_use)
    }

    pub(crate) fn learn(&self, model: &str, counted: u64, reported: u64) {
        let per_mille = reported.saturating_mul(1_000) / counted.max(1);
        if counted < COUNTED_MIN || !PLAUSIBLE.contains(&(per_mille / 10)) {
            return;
        }
        let (per_mille, mut known) = (per_mille as u32, self.known());
        let learnt = known.entry(model.to_owned()).or_insert(Learnt {
            average_per_mille: per_mille,
            in_use: TokenRatio::SAME,
        });
        learnt.average_per_mille =
            (learnt.average_per_mille * (SMOOTHING - 1) + per_mille) / SMOOTHING;
        let percent = learnt.average_per_mille / 10;
        if percent.abs_diff(learnt.in_use.0) >= STEP {
            learnt.in_use = TokenRatio((percent + STEP / 2) / STEP * STEP);
        }
    }

    fn known(&self) -> MutexGuard<'_, HashMap<String, Learnt>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_what_is_plausible_and_does_not_flutter() {
        let ratios = TokenRatios::default();
        let after = |counted, reported| {
            ratios.learn("m", counted, reported);
            ratios.of("m").0
        };
        assert_eq!(
            [after(500, 900), after(10_000, 300), after(10_000, 0)],
            [100; 3]
        );
        assert_eq!(after(10_000, 12_400), 125);
        assert_eq!([after(10_000, 12_000), after(10_000, 13_000)], [125; 2]);
        let later = [(); 20].map(|()| after(10_000, 10_900));
        assert_eq!(later[19], 110);
        assert_eq!(ratios.of("m").counted_max(110_000), 100_000);
        assert_eq!(ratios.of("other"), TokenRatio::SAME);
    }
}
