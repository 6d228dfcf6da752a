//! What replies of models cost: as recorded, or else at today's prices. Unknown is not zero.

use crate::present::amounts::{dollars, short};
use aiex_client::Client;
use aiex_contract::Usage;
use aiex_executor::Replies;
use aiex_proto::v1::{ListModelsRequest, ListPricesRequest, ModelInfo, Price};

/// The cluster's routes and prices; the default knows none.
#[derive(Debug, Default)]
pub(crate) struct PriceList {
    routes: Vec<ModelInfo>,
    prices: Vec<Price>,
}

impl PriceList {
    pub(crate) async fn fetch(client: &Client) -> Result<Self, aiex_client::Error> {
        let (routes, prices) = tokio::try_join!(
            client.list_models(ListModelsRequest {}),
            client.list_prices(ListPricesRequest::default())
        )?;
        Ok(Self {
            routes: routes.models,
            prices: prices.prices,
        })
    }

    /// Millionths of a dollar; `None` when a model has no price, or a provider told no usage.
    pub(crate) fn of(&self, replies: &Replies) -> Option<u64> {
        let calls = replies
            .usage
            .iter()
            .flat_map(|(key, calls)| calls.iter().map(move |it| (key, it)));
        let costs = calls.map(|((route, provider), usage)| {
            if usage.micro_usd.is_some() {
                return usage.micro_usd;
            }
            let route = self.routes.iter().find(|it| it.name == *route)?;
            let target = route
                .targets
                .iter()
                .find(|it| it.split('/').next() == Some(provider))?;
            let price = self.prices.iter().find(|it| it.model == *target)?;
            (*usage != Usage::default()).then(|| cost(usage, price))
        });
        costs.sum()
    }
}

/// `$0.0123`, or `unknown`.
pub(crate) fn amount(micro_dollars: Option<u64>) -> String {
    micro_dollars.map_or_else(|| "unknown".to_owned(), dollars)
}

/// `12.3 k tokens in, 450 out · cost $0.12`.
pub(crate) fn line(usage: &Usage, micro_dollars: Option<u64>) -> String {
    let (input, output) = (short(usage.input_tokens), short(usage.output_tokens));
    format!(
        "{input} tokens in, {output} out · cost {}",
        micro_dollars.map_or_else(|| amount(None), in_cents)
    )
}

fn in_cents(micro_dollars: u64) -> String {
    const CENT: u64 = 10_000;
    match micro_dollars {
        1..CENT => "under $0.01".to_owned(),
        _ => dollars(micro_dollars.saturating_add(CENT / 2) / CENT * CENT),
    }
}

fn cost(usage: &Usage, price: &Price) -> u64 {
    let cached = usage
        .cache_read_tokens
        .saturating_add(usage.cache_write_tokens);
    let steps = price
        .long_context
        .iter()
        .filter(|it| usage.input_tokens > it.above_tokens);
    let rates = steps.max_by_key(|it| it.above_tokens).map_or(
        [
            price.input,
            price.cache_read,
            price.cache_write,
            price.output,
        ],
        |it| [it.input, it.cache_read, it.cache_write, it.output],
    );
    let parts = [
        usage.input_tokens.saturating_sub(cached),
        usage.cache_read_tokens,
        usage.cache_write_tokens,
        usage.output_tokens,
    ];
    let each = parts
        .iter()
        .zip(rates)
        .map(|(tokens, rate)| tokens.saturating_mul(rate));
    each.fold(0, u64::saturating_add).div_ceil(1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_prompt_has_the_long_context_price() {
        let long = aiex_proto::v1::LongContextPrice {
            above_tokens: 100,
            input: 2_000_000,
            ..Default::default()
        };
        let prices = PriceList {
            routes: vec![ModelInfo {
                name: "large".into(),
                targets: vec!["p/m".into()],
                ..Default::default()
            }],
            prices: vec![Price {
                model: "p/m".into(),
                input: 1_000_000,
                long_context: vec![long],
                ..Default::default()
            }],
        };
        let mut replies = Replies::default();
        let calls = [80, 100, 101].map(|input_tokens| Usage {
            input_tokens,
            ..Usage::default()
        });
        replies
            .usage
            .insert(("large".into(), "p".into()), calls.into());
        assert_eq!(prices.of(&replies), Some(80 + 100 + 202));
    }
}
