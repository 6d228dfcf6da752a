//! What models cost, in millionths of a dollar for a million tokens. What has no price costs nothing, see [`crate::Unpriced`].

use std::collections::BTreeMap;

use aiex_dialect::{Tier, Usage};
use serde::{Deserialize, Serialize};

use crate::Error;

/// Tokens that a rate is for, and the factor that changes nothing.
pub(crate) const MILLION: u64 = 1_000_000;
/// Most steps of one price by the length of the prompt.
const STEPS_MAX: usize = 8;

/// What one model costs. Releases before 0.3.0 read only the four usual rates of its stored form.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Price {
    /// Of a short prompt in the standard tier.
    #[serde(flatten)]
    pub rates: Rates,
    /// The rates of a whole call whose prompt has more than so many tokens.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub long_context: BTreeMap<u64, Rates>,
    /// What the rates are multiplied by, in millionths, by [`Tier::name`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tiers: BTreeMap<String, u64>,
    /// Of one web search, in millionths of a dollar.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<u64>,
}

/// Prices of tokens, in millionths of a dollar for a million.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rates {
    /// Of tokens that the model reads and no cache has.
    pub input: u64,
    /// Of those that the provider still had from an earlier call.
    pub cache_read: u64,
    /// Of those that it keeps for later ones.
    pub cache_write: u64,
    /// Of those that it keeps for an hour or longer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cache_write_long: Option<u64>,
    /// Of tokens that it writes, thinking too.
    pub output: u64,
}

impl Price {
    pub(crate) fn check(&self) -> Result<(), Error> {
        let tiers = Tier::PRICED.map(Tier::name);
        if let Some(name) = self.tiers.keys().find(|it| !tiers.contains(&it.as_str())) {
            return Err(Error::Price(format!(
                "there is no service tier {name:?}; tiers: {}",
                tiers.join(", ")
            )));
        }
        if self.long_context.len() > STEPS_MAX {
            return Err(Error::Price(format!(
                "a model price may have at most {STEPS_MAX} long-context steps (--above)"
            )));
        }
        Ok(())
    }

    /// Returns the rates of prompts up to this length; the last ones apply to the length itself.
    pub(crate) fn rates_up_to(&self, prompt_tokens: u64) -> impl Iterator<Item = &Rates> {
        let steps = self.long_context.range(..prompt_tokens);
        std::iter::once(&self.rates).chain(steps.map(|(_, rates)| rates))
    }

    /// Returns a tier's factor in millionths, if the price has one.
    pub(crate) fn factor(&self, tier: Tier) -> Option<u64> {
        if tier == Tier::Standard {
            return Some(MILLION);
        }
        self.tiers.get(tier.name()).copied()
    }
}

impl Rates {
    /// Without a rate of its own, a long cache counts as twice a short one: no less than OpenAI and Anthropic charge.
    pub(crate) fn long_cache(&self) -> u64 {
        let assumed = self.cache_write.max(self.input).saturating_mul(2);
        self.cache_write_long.unwrap_or(assumed)
    }

    /// Returns what the tokens cost with `factor`, in millionths of a dollar; a begun one counts as one, as providers count.
    pub(crate) fn of(&self, usage: &Usage, factor: u64) -> u64 {
        let cached = usage.cache_read.saturating_add(usage.cache_write);
        let parts = [
            (usage.input.saturating_sub(cached), self.input),
            (usage.cache_read, self.cache_read),
            (
                usage.cache_write.saturating_sub(usage.cache_write_long),
                self.cache_write,
            ),
            (usage.cache_write_long, self.long_cache()),
            (usage.output, self.output),
        ];
        let cost = |(tokens, price): (u64, u64)| u128::from(tokens) * u128::from(price);
        let sum = parts.into_iter().map(cost).fold(0, u128::saturating_add);
        let sum = sum.saturating_mul(factor.into());
        u64::try_from(sum.div_ceil((MILLION * MILLION).into())).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_form_extends_the_released_one() {
        let released = r#"{"input":4,"cache_read":1,"cache_write":5,"output":9}"#;
        let mut price: Price = serde_json::from_str(released).unwrap();
        assert_eq!(serde_json::to_string(&price).unwrap(), released);
        price.long_context.insert(7, price.rates);
        let stored = serde_json::to_string(&price).unwrap();
        assert_eq!(serde_json::from_str::<Price>(&stored).unwrap(), price);
        assert_eq!(serde_json::from_str::<Rates>(&stored).unwrap(), price.rates);
    }

    #[test]
    fn cached_tokens_have_their_own_price_and_nothing_is_rounded_away() {
        let price = Rates {
            cache_write_long: None,
            input: 1_250_000,
            cache_read: 125_000,
            cache_write: 2_000_000,
            output: 10_000_000,
        };
        for (input, cache_read, cache_write, output, expected) in [
            (1_000_000, 0, 0, 0, 1_250_000),
            (1_000_000, 1_000_000, 0, 0, 125_000),
            (1_000, 400, 0, 200, 750 + 50 + 2_000),
            (1_000, 400, 100, 0, 625 + 50 + 200),
            (1, 0, 0, 0, 2),
            (0, 0, 0, 0, 0),
            (u64::MAX, 0, 0, u64::MAX, u64::MAX),
        ] {
            let usage = Usage {
                input,
                cache_read,
                cache_write,
                output,
                ..Usage::default()
            };
            assert_eq!(price.of(&usage, MILLION), expected, "{usage:?}");
        }
    }
}
