//! The JSON of what the cluster answers. `aiex-proto` derives it, but for the replies here that have another shape.

use aiex_proto::v1::{BudgetStanding, InspectNodeReply, Price, ProfileStack, SessionEvent};
use serde_json::{Value, json};

/// With its keys in alphabetical order.
pub(super) fn derived(reply: &impl serde::Serialize) -> Value {
    json!(reply)
}

pub(super) fn event(event: &SessionEvent) -> Value {
    json!({
        "seq": event.seq, "at_unix_ms": event.at_unix_ms, "actor": event.actor,
        "schema_version": event.schema_version, "event": embedded(&event.payload_json),
    })
}

/// Profiles are folded stacks, as other tools for flame graphs read them.
pub(super) fn inspection(node: &InspectNodeReply) -> Value {
    let folded = |stacks: &[ProfileStack]| -> Value {
        let line = |stack: &ProfileStack| {
            let names: Vec<_> = stack
                .functions
                .iter()
                .map(|name| name.replace(';', ","))
                .collect();
            format!("{} {}", names.join(";"), stack.weight)
        };
        stacks.iter().map(line).collect()
    };
    json!({
        "node_id": node.node_id, "memory": node.memory, "slow_calls": node.slow_calls,
        "cpu": folded(&node.cpu), "heap": folded(&node.heap), "heap_undercounted": node.heap_undercounted,
    })
}

pub(super) fn standing(standing: &BudgetStanding) -> Value {
    let mut document = derived(&standing.budget.clone().unwrap_or_default());
    document["used"] = standing.used.into();
    document["reserved"] = standing.reserved.into();
    document["resets_unix_ms"] = standing.resets_unix_ms.into();
    document["possible_overshoot"] = standing.possible_overshoot.into();
    if document["name"]
        .as_str()
        .is_some_and(|name| name.starts_with("money/"))
    {
        let budget = standing.budget.as_ref();
        document["unpriced"] = budget.map(|it| it.unpriced.clone()).into();
        document["without_price"] = standing.without_price.clone().into();
    }
    document
}

pub(super) fn price(price: &Price) -> Value {
    let mut document = json!({
        "model": price.model, "input": price.input, "cache_read": price.cache_read,
        "cache_write": price.cache_write, "output": price.output, "version": price.version,
        "since_unix_ms": price.since_unix_ms,
    });
    for (name, rate) in [
        ("cache_write_long", price.cache_write_long),
        ("search", price.search),
    ] {
        if let Some(rate) = rate {
            document[name] = rate.into();
        }
    }
    for (tier, factor) in std::collections::BTreeMap::from_iter(&price.tiers) {
        document["tiers"][tier] = json!(factor);
    }
    for step in &price.long_context {
        document["long_context"][step.above_tokens.to_string()] = json!({
            "input": step.input, "cache_read": step.cache_read, "cache_write": step.cache_write,
            "cache_write_long": step.cache_write_long, "output": step.output,
        });
    }
    document
}

/// JSON that came as text; null when there is none.
pub(super) fn embedded(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or(Value::Null)
}
