//! `aiex show budget NAME`

use super::json_replies;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::amounts::of_budget;
use crate::present::table::{pairs, time};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::ListBudgetsRequest;

pub(super) fn run(invocation: &Invocation, name: &str) -> Result<Exit, Error> {
    let listed =
        invocation.call(async |client| Ok(client.list_budgets(ListBudgetsRequest {}).await?))?;
    let is_it = |budget: &aiex_proto::v1::Budget| budget.name == name;
    let mut budgets = listed.budgets.into_iter();
    let standing = budgets.find(|standing| standing.budget.as_ref().is_some_and(is_it));
    let standing = standing.ok_or_else(|| {
        let message = format!("there is no budget {name}, or you may not see it");
        Error::refused(ErrorCode::NotFound, message, "see: aiex list budgets")
    })?;
    let document = json_replies::standing(&standing);
    invocation.output.either(&document, |theme| {
        let budget = standing.budget.clone().unwrap_or_default();
        let amount = |amount| of_budget(name, amount);
        let comes_back = match standing.resets_unix_ms {
            0 => "steadily".to_owned(),
            ends => format!("at {}", time(ends, &time_zone())),
        };
        let without_price = match (standing.without_price.join(", "), &*budget.unpriced) {
            (models, _) if models.is_empty() => None,
            (models, "refuse") => Some(format!("refused: {models}")),
            (models, _) => Some(format!("not counted: {models}")),
        };
        let mut rows = vec![
            ("budget", budget.name),
            ("amount", amount(budget.amount)),
            ("used", amount(standing.used)),
            ("reserved", amount(standing.reserved)),
            ("resets", comes_back),
            ("partition policy", budget.policy),
            ("possible overshoot", amount(standing.possible_overshoot)),
        ];
        rows.extend(without_price.map(|models| ("models without a price", models)));
        pairs(&rows, theme)
    })?;
    Ok(Exit::Done)
}
