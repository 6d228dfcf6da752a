//! The price lists of LiteLLM and models.dev, and which entry belongs to a target. Entries without token prices are left out.

use crate::commands::create_price::long_context;
use aiex_proto::v1::{LongContextPrice, Price};
use serde_json::Value;
use std::collections::BTreeSet;

/// One entry of a list.
pub(super) struct ListedPrice {
    pub(super) provider: String,
    model: String,
    /// LiteLLM lists it under the model's bare name.
    is_default: bool,
    pub(super) price: Price,
}

/// Input, output, cache read, cache write and long cache write, in millionths of a dollar for a million tokens.
type ListedRates = [Option<u64>; 5];

pub(super) fn read(document: &Value) -> Vec<ListedPrice> {
    let mut list = Vec::new();
    for (name, entry) in fields(document) {
        list.extend(litellm(name, entry));
        list.extend(
            fields(&entry["models"]).filter_map(|(model, entry)| models_dev(name, model, entry)),
        );
    }
    for listed in &mut list {
        listed
            .price
            .long_context
            .sort_by_key(|step| step.above_tokens);
    }
    list
}

/// Returns the entry of the target's provider. If the list does not know that provider, returns the only price that the
/// model has, or its default one.
pub(super) fn find<'a>(
    list: &'a [ListedPrice],
    target: &str,
    renamed: &[(String, String)],
) -> Result<&'a ListedPrice, String> {
    let (ours, model) = target.split_once('/').unwrap_or_default();
    let provider = renamed
        .iter()
        .find(|it| it.0 == ours)
        .map_or(ours, |it| &it.1);
    let offers: Vec<_> = list.iter().filter(|it| it.model == model).collect();
    let first = offers.first().ok_or("the price list has no such model")?;
    let mut found = offers.iter().find(|it| it.provider == provider);
    if provider == ours && !list.iter().any(|it| it.provider == provider) {
        let only = offers
            .iter()
            .all(|it| it.price == first.price)
            .then_some(first);
        found = offers.iter().find(|it| it.is_default).or(only);
    }
    found.copied().ok_or_else(|| {
        let names: BTreeSet<_> = offers.iter().map(|it| it.provider.as_str()).collect();
        format!(
            "add --provider {ours}=NAME with one of {}",
            Vec::from_iter(names).join(", ")
        )
    })
}

fn litellm(name: &str, entry: &Value) -> Option<ListedPrice> {
    let provider = entry["litellm_provider"].as_str()?;
    // these two are split by the kind of model
    let provider = ["vertex_ai", "bedrock_converse"]
        .into_iter()
        .find(|it| provider.starts_with(it))
        .map_or(provider, |it| it.trim_end_matches("_converse"));
    let rates = |entry: &Value, suffix: &str| {
        let rate = |name: &str| scaled(&entry[format!("{name}{suffix}")], 1e12);
        let write = |time: &str| rate(&format!("cache_creation_input_token_cost{time}"));
        [
            rate("input_cost_per_token"),
            rate("output_cost_per_token"),
            rate("cache_read_input_token_cost"),
            write(""),
            write("_above_1hr").max(write("_above_12hr")),
        ]
    };
    let ranges = &entry["tiered_pricing"];
    let mut price = price(rates(&ranges[0], "")).or_else(|| price(rates(entry, "")))?;
    for range in ranges.as_array().into_iter().flatten().skip(1) {
        add_step(
            &mut price,
            scaled(&range["range"][0], 1.0),
            rates(range, ""),
        );
    }
    for suffix in fields(entry).filter_map(|(name, _)| name.strip_prefix("input_cost_per_token")) {
        let thousands = suffix
            .strip_prefix("_above_")
            .and_then(|it| it.strip_suffix("k_tokens"));
        let tokens = thousands.and_then(|it| it.parse::<u64>().ok()?.checked_mul(1_000));
        add_step(&mut price, tokens, rates(entry, suffix));
    }
    for tier in ["flex", "priority", "ultrafast"] {
        add_tier(&mut price, tier, rates(entry, &format!("_{tier}")));
    }
    for (tier, name) in [("fast", "fast"), ("regional", "us")] {
        let factor = scaled(&entry["provider_specific_entry"][name], 1e6);
        price
            .tiers
            .extend(factor.map(|factor| (tier.to_owned(), factor)));
    }
    price.search = fields(&entry["search_context_cost_per_query"])
        .filter_map(|(_, fee)| scaled(fee, 1e6))
        .max();
    let model = name.strip_prefix(&format!("{provider}/"));
    Some(ListedPrice {
        provider: provider.to_owned(),
        model: model.unwrap_or(name).to_owned(),
        is_default: model.is_none(),
        price,
    })
}

fn models_dev(provider: &str, model: &str, entry: &Value) -> Option<ListedPrice> {
    let rates = |cost: &Value| {
        let rate = |name: &str| scaled(&cost[name], 1e6);
        [
            rate("input"),
            rate("output"),
            rate("cache_read"),
            rate("cache_write"),
            None,
        ]
    };
    let cost = &entry["cost"];
    let mut price = price(rates(cost))?;
    for step in cost["tiers"].as_array().into_iter().flatten() {
        add_step(&mut price, scaled(&step["tier"]["size"], 1.0), rates(step));
    }
    if price.long_context.is_empty() {
        add_step(&mut price, Some(200_000), rates(&cost["context_over_200k"]));
    }
    Some(ListedPrice {
        provider: provider.to_owned(),
        model: model.to_owned(),
        is_default: false,
        price,
    })
}

fn price([input, output, read, write, long]: ListedRates) -> Option<Price> {
    Some(Price {
        input: input?,
        output: output?,
        cache_read: read.or(input)?,
        // lists write 0 where writing costs nothing extra
        cache_write: write.max(input)?,
        cache_write_long: long,
        ..Price::default()
    })
}

fn add_step(
    price: &mut Price,
    above_tokens: Option<u64>,
    [input, output, read, write, long]: ListedRates,
) {
    let (Some(tokens), Some(input)) = (above_tokens, input) else {
        return;
    };
    let usual = long_context(price, tokens, input, output.unwrap_or(price.output));
    price
        .long_context
        .retain(|step| step.above_tokens != tokens);
    price.long_context.push(LongContextPrice {
        cache_read: read.unwrap_or(usual.cache_read),
        cache_write: write.unwrap_or(usual.cache_write).max(input),
        cache_write_long: long.or(usual.cache_write_long),
        ..usual
    });
}

/// A tier has one factor: the larger of the input's and the output's.
fn add_tier(price: &mut Price, tier: &str, [input, output, ..]: ListedRates) {
    let factor = |rate: Option<u64>, usual| rate?.checked_mul(1_000_000)?.checked_div(usual);
    let factor = factor(input, price.input).max(factor(output, price.output));
    price
        .tiers
        .extend(factor.map(|factor| (tier.to_owned(), factor)));
}

fn scaled(number: &Value, by: f64) -> Option<u64> {
    number
        .as_f64()
        .filter(|it| *it >= 0.0)
        .map(|it| (it * by).round() as u64)
}

fn fields(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::present::prices::summary;
    use serde_json::json;

    #[test]
    fn litellm_prices_keep_their_surcharges() {
        let list = read(&json!({
            "owl": {"litellm_provider": "maker", "input_cost_per_token": 3e-6, "output_cost_per_token": 9e-6,
                "cache_creation_input_token_cost_above_1hr": 7e-6, "input_cost_per_token_above_64k_tokens": 6e-6,
                "output_cost_per_token_priority": 1.35e-5, "search_context_cost_per_query": {"low": 0.01, "high": 0.03}},
            "shop/owl": {"litellm_provider": "shop", "input_cost_per_token": 4e-6, "output_cost_per_token": 9e-6},
            "shop/auto": {"litellm_provider": "shop", "input_cost_per_token": -1, "output_cost_per_token": -1},
        }));
        assert_eq!(
            summary(&find(&list, "ours/owl", &[]).unwrap().price),
            "$3.00 in, $9.00 out, per million tokens; long cache $7.00; \
             above 64000 tokens $6.00 in, $9.00 out; priority ×1.5; search $0.03"
        );
        assert_eq!(find(&list, "shop/owl", &[]).unwrap().price.input, 4_000_000);
        assert!(find(&list, "shop/auto", &[]).is_err());
    }

    #[test]
    fn one_of_two_prices_must_be_chosen() {
        let offer = |input| {
            json!({"models": {"owl": {"cost": {"input": input, "output": 8, "cache_read": 0.5,
            "tiers": [{"tier": {"type": "context", "size": 1000}, "input": 6, "output": 12}]}}}})
        };
        let list = read(&json!({"east": offer(1), "west": offer(2)}));
        assert!(
            find(&list, "ours/owl", &[])
                .err()
                .unwrap()
                .ends_with("east, west")
        );
        let chosen = find(&list, "ours/owl", &[("ours".into(), "west".into())]).unwrap();
        let step = chosen.price.long_context[0];
        assert_eq!((step.above_tokens, step.cache_read), (1_000, 1_500_000));
    }
}
