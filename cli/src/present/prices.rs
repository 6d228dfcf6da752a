//! Prices in words.

use super::amounts::dollars;
use aiex_proto::v1::Price;
use std::collections::BTreeMap;

/// `$2.00 in, $10.00 out, per million tokens`, and every part that differs from its default.
pub(crate) fn summary(price: &Price) -> String {
    let [input, output] = [price.input, price.output].map(dollars);
    let mut parts = vec![format!("{input} in, {output} out, per million tokens")];
    for (name, rate) in [("read", price.cache_read), ("write", price.cache_write)] {
        if rate != price.input {
            parts.push(format!("cache {name} {}", dollars(rate)));
        }
    }
    parts.extend(surcharges(price));
    parts.join("; ")
}

/// What a price has beyond its four rates.
pub(crate) fn surcharges(price: &Price) -> Vec<String> {
    let mut parts = Vec::from_iter(
        price
            .cache_write_long
            .map(|it| format!("long cache {}", dollars(it))),
    );
    for step in &price.long_context {
        let [input, output] = [step.input, step.output].map(dollars);
        parts.push(format!(
            "above {} tokens {input} in, {output} out",
            step.above_tokens
        ));
    }
    for (tier, factor) in BTreeMap::from_iter(&price.tiers) {
        parts.push(format!("{tier} ×{}", *factor as f64 / 1e6));
    }
    parts.extend(price.search.map(|it| format!("search {}", dollars(it))));
    parts
}
