//! `aiex show usage`

use crate::args::{ShowUsage, UsageBy};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::amounts::{bar, dollars, short};
use crate::present::table::table;
use crate::theme::Theme;
use aiex_proto::v1::{ShowUsageRequest, UsageRow};
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(super) fn run(invocation: &Invocation, args: &ShowUsage) -> Result<Exit, Error> {
    let request = ShowUsageRequest { days: args.days };
    let rows = invocation
        .call(async |client| Ok(client.show_usage(request).await?))?
        .rows;
    let (sums, total) = (added_up(&rows, args.by), sum(&rows));
    let document = json!({
        "days": args.days,
        "rows": sums.iter().map(|(name, sum)| document(name, sum)).collect::<Vec<_>>(),
        "total": document("", &total),
    });
    let output = &invocation.output;
    output.either(&document, |theme| text(&sums, &total, args.by, theme))?;
    Ok(Exit::Done)
}

/// What the rows come to for each day, or for each user, team or model, the most expensive first.
fn added_up(rows: &[UsageRow], by: UsageBy) -> Vec<(String, UsageRow)> {
    let mut groups: BTreeMap<&str, Vec<UsageRow>> = BTreeMap::new();
    for row in rows {
        let name = match by {
            UsageBy::Day => &row.day,
            UsageBy::User => &row.user,
            UsageBy::Team => &row.team,
            UsageBy::Model => &row.target,
        };
        groups.entry(name).or_default().push(row.clone());
    }
    let groups = groups.into_iter();
    let mut sums: Vec<_> = groups
        .map(|(name, rows)| (name.to_owned(), sum(&rows)))
        .collect();
    if by != UsageBy::Day {
        sums.sort_by_key(|(_, sum)| std::cmp::Reverse((sum.micro_usd, tokens(sum))));
    }
    sums
}

fn sum(rows: &[UsageRow]) -> UsageRow {
    let sum = |figure: fn(&UsageRow) -> u64| rows.iter().map(figure).fold(0, u64::saturating_add);
    UsageRow {
        calls: sum(|row| row.calls),
        input_tokens: sum(|row| row.input_tokens),
        cached_tokens: sum(|row| row.cached_tokens),
        output_tokens: sum(|row| row.output_tokens),
        micro_usd: sum(|row| row.micro_usd),
        uncertain_calls: sum(|row| row.uncertain_calls),
        uncertain_micro_usd: sum(|row| row.uncertain_micro_usd),
        margin_micro_usd: sum(|row| row.margin_micro_usd),
        ..UsageRow::default()
    }
}

const fn tokens(row: &UsageRow) -> u64 {
    row.input_tokens.saturating_add(row.output_tokens)
}

fn document(name: &str, sum: &UsageRow) -> Value {
    let mut document = json!({
        "calls": sum.calls, "input_tokens": sum.input_tokens, "cached_tokens": sum.cached_tokens,
        "output_tokens": sum.output_tokens, "micro_usd": sum.micro_usd, "uncertain_calls": sum.uncertain_calls,
        "uncertain_micro_usd": sum.uncertain_micro_usd, "margin_micro_usd": sum.margin_micro_usd,
    });
    if !name.is_empty() {
        document["name"] = name.into();
    }
    document
}

/// A table with a bar for each row: money, or tokens where nothing has a price.
fn text(sums: &[(String, UsageRow)], total: &UsageRow, by: UsageBy, theme: Theme) -> String {
    let length = |sum: &UsageRow| match total.micro_usd {
        0 => tokens(sum),
        _ => sum.micro_usd,
    };
    let longest = sums.iter().map(|(_, sum)| length(sum)).max().unwrap_or(0);
    let row = |name: &str, sum: &UsageRow, bar: String| {
        let figures = [sum.input_tokens, sum.cached_tokens, sum.output_tokens].map(short);
        let [input, cached, output] = figures;
        let (calls, cost) = (sum.calls.to_string(), dollars(sum.micro_usd));
        [name.to_owned(), calls, input, cached, output, cost, bar]
    };
    let named = |name: &str| match name {
        "" => "(none)".to_owned(),
        name => name.to_owned(),
    };
    let mut rows: Vec<_> = sums
        .iter()
        .map(|(name, sum)| row(&named(name), sum, bar(length(sum), longest)))
        .collect();
    if sums.len() > 1 {
        rows.push(row("total", total, String::new()));
    }
    let first = match by {
        UsageBy::Day => "DAY",
        UsageBy::User => "USER",
        UsageBy::Team => "TEAM",
        UsageBy::Model => "MODEL",
    };
    let headings = [first, "CALLS", "INPUT", "CACHED", "OUTPUT", "COST", ""];
    let mut text = table(headings, &rows, "no usage", theme);
    if total.uncertain_calls > 0 {
        let [estimated, margin] = [total.uncertain_micro_usd, total.margin_micro_usd].map(dollars);
        text += &format!(
            "\nestimated calls: {}; {estimated} of the cost is an estimate, and up to {margin} more may be charged",
            total.uncertain_calls
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(day: &str, user: &str, target: &str, micro_usd: u64) -> UsageRow {
        UsageRow {
            day: day.to_owned(),
            user: user.to_owned(),
            target: target.to_owned(),
            calls: 3,
            input_tokens: 45_000,
            cached_tokens: 12_000,
            output_tokens: 800,
            micro_usd,
            ..UsageRow::default()
        }
    }

    #[test]
    fn usage_is_added_up_and_drawn() {
        let mut rows = [
            row("2026-12-15", "ana", "openai/gpt", 1_250_000),
            row("2026-12-16", "ana", "openai/gpt", 2_500_000),
            row("2026-12-16", "bob", "anthropic/opus", 5_000_000),
        ];
        (rows[2].uncertain_calls, rows[2].uncertain_micro_usd) = (1, 40_000);
        rows[2].margin_micro_usd = 10_000;
        let told =
            |rows: &[UsageRow], by| text(&added_up(rows, by), &sum(rows), by, Theme::default());
        let all =
            [UsageBy::Day, UsageBy::User, UsageBy::Team, UsageBy::Model].map(|by| told(&rows, by));
        insta::assert_snapshot!(all.join("\n\n"));
        assert_eq!(told(&[], UsageBy::Day), "no usage");
    }
}
