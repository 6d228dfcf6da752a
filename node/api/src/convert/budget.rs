//! Budgets, prices and usage between the wire and `aiex-budget`.

use aiex_budget::{
    BudgetStatus, DatedPrice, Measure, Price, Rates, Team, Unpriced, UsageRow, day_text,
};
use aiex_coordinator::IsolationPolicy;
use aiex_governance::Refusal;
use aiex_proto::v1;

/// Reads a policy; `None` for the usual one.
pub(crate) fn policy_from_wire(name: &str) -> Result<Option<IsolationPolicy>, Refusal> {
    Ok(Some(match name {
        "" => return Ok(None),
        "strict" => IsolationPolicy::Strict,
        "floor" => IsolationPolicy::FLOOR,
        "open" => IsolationPolicy::Open,
        _ => {
            return Err(Refusal::invalid(
                format!("there is no budget policy {name:?}"),
                "policies: strict, floor, open",
            ));
        }
    }))
}

/// Reads what becomes of models without a price; `None` leaves it as it is.
pub(crate) fn unpriced_from_wire(name: &str) -> Result<Option<Unpriced>, Refusal> {
    let known = Unpriced::ALL.into_iter().find(|it| it.name() == name);
    match (name, known) {
        ("", _) => Ok(None),
        (_, Some(known)) => Ok(Some(known)),
        _ => Err(Refusal::invalid(
            format!("{name:?} is not a valid setting for models without a price"),
            "use --unpriced free or --unpriced refuse",
        )),
    }
}

pub(crate) fn standing_to_wire(
    standing: BudgetStatus,
    without_price: Vec<String>,
) -> v1::BudgetStanding {
    let unpriced = match standing.name.measure() {
        Measure::Money => standing.unpriced.name(),
        _ => "",
    };
    let policy = match standing.policy {
        IsolationPolicy::Strict => "strict",
        IsolationPolicy::Floor { .. } => "floor",
        IsolationPolicy::Open => "open",
    };
    v1::BudgetStanding {
        budget: Some(v1::Budget {
            name: standing.name.to_string(),
            amount: standing.amount,
            policy: policy.to_owned(),
            unpriced: unpriced.to_owned(),
        }),
        used: standing.used,
        reserved: standing.reserved,
        resets_unix_ms: standing.resets_unix_ms.unwrap_or_default(),
        possible_overshoot: standing.possible_overshoot,
        without_price,
    }
}

pub(crate) fn price_from_wire(price: &v1::Price) -> Price {
    let step = |step: &v1::LongContextPrice| {
        let rates = Rates {
            input: step.input,
            cache_read: step.cache_read,
            cache_write: step.cache_write,
            cache_write_long: step.cache_write_long,
            output: step.output,
        };
        (step.above_tokens, rates)
    };
    Price {
        rates: Rates {
            input: price.input,
            cache_read: price.cache_read,
            cache_write: price.cache_write,
            cache_write_long: price.cache_write_long,
            output: price.output,
        },
        long_context: price.long_context.iter().map(step).collect(),
        tiers: price.tiers.clone().into_iter().collect(),
        search: price.search,
    }
}

pub(crate) fn price_to_wire(model: &str, dated: &DatedPrice) -> v1::Price {
    let price = &dated.price;
    let step = |(above_tokens, rates): (&u64, &Rates)| v1::LongContextPrice {
        above_tokens: *above_tokens,
        input: rates.input,
        cache_read: rates.cache_read,
        cache_write: rates.cache_write,
        cache_write_long: rates.cache_write_long,
        output: rates.output,
    };
    v1::Price {
        model: model.to_owned(),
        input: price.rates.input,
        cache_read: price.rates.cache_read,
        cache_write: price.rates.cache_write,
        cache_write_long: price.rates.cache_write_long,
        output: price.rates.output,
        long_context: price.long_context.iter().map(step).collect(),
        tiers: price.tiers.clone().into_iter().collect(),
        search: price.search,
        version: dated.version,
        since_unix_ms: dated.since_unix_ms,
    }
}

pub(crate) fn team_to_wire(team: Team) -> v1::Team {
    v1::Team {
        name: team.name,
        members: team.members.into_iter().collect(),
    }
}

pub(crate) fn usage_to_wire(usage: UsageRow) -> v1::UsageRow {
    let (row, figures) = (usage.row, usage.figures);
    v1::UsageRow {
        day: day_text(row.day),
        user: row.user,
        team: row.team,
        model: row.model,
        target: row.target,
        calls: figures.calls,
        input_tokens: figures.input_tokens,
        cached_tokens: figures.cached_tokens,
        output_tokens: figures.output_tokens,
        micro_usd: figures.micro_usd,
        uncertain_calls: figures.uncertain_calls,
        uncertain_micro_usd: figures.uncertain_micro_usd,
        margin_micro_usd: figures.margin_micro_usd,
    }
}

pub(crate) fn refusals_to_wire(UsageRow { row, figures }: UsageRow) -> v1::RefusalRow {
    v1::RefusalRow {
        day: day_text(row.day),
        user: row.user,
        team: row.team,
        model: row.model,
        by_budget: figures.refused_by_budget,
        by_policy: figures.refused_by_policy,
    }
}

pub(crate) fn cost_to_wire(spending: &aiex_session::Spending) -> Option<v1::SessionCost> {
    let days = spending
        .days
        .iter()
        .filter_map(|(day, cost)| Some((day_text(u32::try_from(*day).ok()?), *cost)));
    (spending.calls > 0).then(|| v1::SessionCost {
        micro_usd: spending.micro_usd,
        calls: spending.calls,
        unpriced_calls: spending.unpriced_calls,
        days: days.collect(),
    })
}
