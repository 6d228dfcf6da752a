//! A price applied to one attempt: the most that it can cost, and what it did cost. Pure.

use std::sync::Arc;

use aiex_dialect::{CostFactors, Tier, Usage};
use aiex_llm::{Bill, Intent};

use crate::{Figures, Price, Rates, price::MILLION};

/// What a model writes at most, if its route does not say.
const OUTPUT_TOKENS_MAX: u64 = 128_000;
/// What a model reads at most, if its route does not say.
const WINDOW_TOKENS: u64 = 1_050_000;
/// Reserved for the summary of a compaction, which the output limit does not cover.
const SUMMARY_TOKENS: u64 = 16_384;
/// Output limits for a request without one when a budget is short. Nearly every model accepts them.
const LOWER_LIMITS: [u64; 2] = [16_384, 4_096];
/// Such a request leaves room for so many like it.
const PARALLEL_CALLS: u64 = 4;

#[derive(Debug)]
pub(crate) struct Quote {
    price: Arc<Price>,
    factors: CostFactors,
    prompt_tokens: u64,
    /// Of one answer: the request's limit, or else the model's.
    output_tokens: u64,
}

/// A part of a request whose cost is unknown.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum PriceGap<'a> {
    Field(&'a str),
    Tier(Tier),
    Search,
}

impl Quote {
    pub(crate) fn new(price: Arc<Price>, intent: &Intent) -> Self {
        let mut prompt_tokens = intent.input_tokens;
        if intent.cost_factors.has_remote_input {
            prompt_tokens = prompt_tokens.max(intent.route_window_tokens.unwrap_or(WINDOW_TOKENS));
        }
        let output_tokens = intent.output_tokens_max.or(intent.route_output_tokens);
        Self {
            price,
            factors: intent.cost_factors.clone(),
            prompt_tokens,
            output_tokens: output_tokens.unwrap_or(OUTPUT_TOKENS_MAX),
        }
    }

    /// Returns true for a model that costs nothing, whatever it is asked.
    pub(crate) fn is_free(&self) -> bool {
        *self.price == Price::default()
    }

    /// Returns what keeps [`Self::most`] from being a bound.
    pub(crate) fn gap(&self) -> Option<PriceGap<'_>> {
        if let Some(field) = &self.factors.unpriced_field {
            return Some(PriceGap::Field(field));
        }
        if self.factors.searches_max > 0 && self.price.search.is_none() {
            return Some(PriceGap::Search);
        }
        // flex costs less than the standard tier
        let is_open = |tier: &Tier| *tier != Tier::Flex && self.price.factor(*tier).is_none();
        self.tiers(&Usage::default())
            .into_iter()
            .find(is_open)
            .map(PriceGap::Tier)
    }

    /// Returns the output limits to try in turn for a request without one, given what the tightest budgets of money and of
    /// output tokens have left. `None` leaves the request as it is.
    pub(crate) fn output_limits(&self, left_micro_usd: u64, left_tokens: u64) -> Vec<Option<u64>> {
        let lower = LOWER_LIMITS
            .into_iter()
            .filter(|it| *it < self.output_tokens);
        let mut limits: Vec<_> = std::iter::once(None).chain(lower.map(Some)).collect();
        let fits = |limit: &Option<u64>| {
            self.most(*limit) <= left_micro_usd / PARALLEL_CALLS
                && self.most_output_tokens(*limit) <= left_tokens / PARALLEL_CALLS
        };
        limits.split_off(limits.iter().position(fits).unwrap_or(limits.len() - 1))
    }

    /// Returns the most output that the attempt can be billed for.
    pub(crate) fn most_output_tokens(&self, output_limit: Option<u64>) -> u64 {
        let factors = &self.factors;
        let summary = if factors.may_compact {
            SUMMARY_TOKENS
        } else {
            0
        };
        output_limit
            .unwrap_or(self.output_tokens)
            .saturating_add(factors.predicted_tokens)
            .saturating_mul(factors.answers())
            .saturating_add(summary)
    }

    /// Returns the most that the attempt can cost, in millionths of a dollar, if its input is no larger than estimated.
    pub(crate) fn most(&self, output_limit: Option<u64>) -> u64 {
        let factors = &self.factors;
        let mut usage = Usage {
            input: self.prompt_tokens,
            output: self.most_output_tokens(output_limit),
            ..Usage::default()
        };
        if factors.may_compact {
            usage.input = usage.input.saturating_mul(2);
        }
        // a provider may serve a cheaper tier as the standard one
        let factor = product(
            self.tiers(&usage)
                .map(|tier| self.price.factor(tier).max(Some(MILLION))),
        );
        let cost = |rates: &Rates| {
            let long = if factors.has_long_cache {
                rates.long_cache()
            } else {
                0
            };
            let input = rates
                .input
                .max(rates.cache_read)
                .max(rates.cache_write)
                .max(long);
            Rates { input, ..*rates }.of(&usage, factor)
        };
        let tokens = self.price.rates_up_to(usage.input).map(cost).max();
        tokens
            .unwrap_or_default()
            .saturating_add(self.fees(factors.searches_max))
    }

    /// Returns what a bill adds to the sums; `most_micro_usd` is what was reserved.
    pub(crate) fn figures(&self, bill: &Bill, most_micro_usd: u64) -> Figures {
        let (micro_usd, is_exact) = self.cost(bill.usage);
        let known = Figures {
            calls: 1,
            input_tokens: bill.usage.input,
            cached_tokens: bill.usage.cache_read,
            output_tokens: bill.usage.output,
            micro_usd,
            ..Figures::default()
        };
        if bill.outcome.is_certain() && (is_exact || self.is_free()) {
            return known;
        }
        Figures {
            uncertain_calls: 1,
            uncertain_micro_usd: micro_usd,
            margin_micro_usd: most_micro_usd.saturating_sub(micro_usd),
            ..known
        }
    }

    /// Also returns whether the price covers everything that the provider bills.
    fn cost(&self, mut usage: Usage) -> (u64, bool) {
        let (price, factors) = (&self.price, &self.factors);
        // chat completions do not say how long a written prompt is kept
        let assumes_long =
            factors.has_long_cache && usage.cache_write > 0 && usage.cache_write_long == 0;
        if assumes_long {
            usage.cache_write_long = usage.cache_write;
        }
        let rates = price
            .rates_up_to(usage.input)
            .last()
            .unwrap_or(&price.rates);
        let tiers = self.tiers(&usage).map(|tier| price.factor(tier));
        let searches = usage.searches.max(factors.searches_min);
        let doubts = [
            assumes_long,
            usage.cache_write_long > 0 && rates.cache_write_long.is_none(),
            tiers.contains(&None),
            usage.tier.is_none() && factors.tier != Tier::Standard,
            usage.is_sum && *rates != price.rates,
            usage.has_other_tokens,
            // providers have free allowances, and count searches in different ways
            searches > 0,
            factors.is_uncertain || factors.unpriced_field.is_some(),
        ];
        let cost = rates
            .of(&usage, product(tiers))
            .saturating_add(self.fees(searches));
        (cost, !doubts.contains(&true))
    }

    /// The service tier and the geography: as reported, or else as requested.
    fn tiers(&self, usage: &Usage) -> [Tier; 2] {
        let is_regional = usage.is_regional || self.factors.is_regional;
        let geography = if is_regional {
            Tier::Regional
        } else {
            Tier::Standard
        };
        [usage.tier.unwrap_or(self.factors.tier), geography]
    }

    fn fees(&self, searches: u64) -> u64 {
        searches.saturating_mul(self.price.search.unwrap_or_default())
    }
}

fn product(factors: [Option<u64>; 2]) -> u64 {
    let [one, other] = factors.map(|factor| factor.unwrap_or(MILLION));
    one.saturating_mul(other).div_ceil(MILLION)
}

#[cfg(test)]
mod tests;
