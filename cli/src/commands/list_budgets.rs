//! `aiex list budgets`

use super::json_replies;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::amounts::{bar, of_budget};
use crate::present::table::{table, time};
use crate::present::unpriced_models;
use crate::theme::Theme;
use aiex_proto::v1::{BudgetStanding, ListBudgetsRequest};
use jiff::tz::TimeZone;
use serde_json::json;
use std::collections::BTreeSet;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let budgets = invocation
        .call(async |client| Ok(client.list_budgets(ListBudgetsRequest {}).await?))?
        .budgets;
    let document =
        json!({"budgets": budgets.iter().map(json_replies::standing).collect::<Vec<_>>()});
    let output = &invocation.output;
    output.either(&document, |theme| text(&budgets, &time_zone(), theme))?;
    Ok(Exit::Done)
}

fn text(budgets: &[BudgetStanding], zone: &TimeZone, theme: Theme) -> String {
    let row = |standing: &BudgetStanding| {
        let budget = standing.budget.clone().unwrap_or_default();
        let percent = u128::from(standing.used) * 100 / u128::from(budget.amount.max(1));
        let resets = match standing.resets_unix_ms {
            0 => "steadily".to_owned(),
            ends => time(ends, zone),
        };
        [
            budget.name.clone(),
            of_budget(&budget.name, standing.used),
            of_budget(&budget.name, standing.reserved),
            of_budget(&budget.name, budget.amount),
            resets,
            format!("{percent:>3} % {}", bar(standing.used, budget.amount)),
        ]
    };
    let rows: Vec<_> = budgets.iter().map(row).collect();
    let headings = ["BUDGET", "USED", "RESERVED", "OF", "RESETS", ""];
    let shown = table(headings, &rows, "no budgets: nothing is limited", theme);
    let uncounted = |refused| {
        let alike = move |standing: &&BudgetStanding| {
            let unpriced = standing
                .budget
                .as_ref()
                .map(|budget| budget.unpriced.as_str());
            (unpriced == Some("refuse")) == refused
        };
        let named = budgets.iter().filter(alike);
        let named: BTreeSet<_> = named.flat_map(|it| it.without_price.clone()).collect();
        unpriced_models::told(&Vec::from_iter(named), refused)
    };
    let lines = [vec![shown], uncounted(false), uncounted(true)].concat();
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_proto::v1::Budget;

    #[test]
    fn budgets_are_told_in_the_units_of_people() {
        let standing = |name: &str, amount, used, resets_unix_ms| BudgetStanding {
            budget: Some(Budget {
                name: name.to_owned(),
                amount,
                ..Budget::default()
            }),
            used,
            reserved: 10_000,
            resets_unix_ms,
            ..BudgetStanding::default()
        };
        let month_ends = 1_798_761_600_000;
        let budgets = [
            standing("money/month/all", 500_000_000, 123_456_789, month_ends),
            standing("requests/minute/user:ana", 60_000, 6_000, 0),
        ];
        insta::assert_snapshot!(text(&budgets, &TimeZone::UTC, Theme::default()));
    }

    #[test]
    fn money_says_what_it_cannot_count() {
        let standing = |name: &str, unpriced: &str| BudgetStanding {
            budget: Some(Budget {
                name: name.to_owned(),
                unpriced: unpriced.to_owned(),
                ..Budget::default()
            }),
            without_price: vec!["p/x".to_owned()],
            ..BudgetStanding::default()
        };
        let budgets = [
            standing("money/month/all", "free"),
            standing("money/day/all", "free"),
            standing("money/day/user:ana", "refuse"),
        ];
        let shown = text(&budgets, &TimeZone::UTC, Theme::default());
        let lines: Vec<&str> = shown.lines().skip(4).collect();
        let [free, refused] = lines[..] else {
            panic!("{shown}");
        };
        assert!(free.contains("no price for p/x: its cost is not counted"));
        assert!(refused.contains("no price for p/x: its calls are refused"));
    }
}
