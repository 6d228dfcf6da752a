//! `aiex create budget WHAT AMOUNT`

use super::json_replies;
use crate::args::{BudgetSubject, CreateBudget, micro_dollars};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::{amounts, unpriced_models};
use aiex_proto::v1::{Budget, SetBudgetRequest};

pub(super) fn run(invocation: &Invocation, args: &CreateBudget) -> Result<Exit, Error> {
    let budget = budget(args)?;
    let request = SetBudgetRequest {
        budget: Some(budget.clone()),
    };
    let set = invocation.call(async |client| Ok(client.set_budget(request).await?))?;
    let output = &invocation.output;
    let mut document = json_replies::budget(&budget);
    if args.measure == "money" {
        document["without_price"] = set.without_price.clone().into();
    }
    output.either(&document, |_| budget.name.clone())?;
    let amount = amounts::of_budget(&budget.name, budget.amount);
    output.note(&format!("limited to {amount}"));
    for line in unpriced_models::told(&set.without_price, budget.unpriced == "refuse") {
        output.warn(&line);
    }
    Ok(Exit::Done)
}

/// What the contract calls it.
fn budget(args: &CreateBudget) -> Result<Budget, Error> {
    if args.unpriced.is_some() && args.measure != "money" {
        let message = format!("--unpriced does not apply to {}", args.measure);
        return Err(Error::usage(message, "omit it, or create a money budget"));
    }
    let amount = match args.measure.as_str() {
        "money" => micro_dollars(&args.amount),
        _ => args
            .amount
            .parse()
            .map_err(|_| "write a whole number".to_owned()),
    };
    let amount = amount.map_err(|hint| {
        let message = format!(
            "{:?} is not a valid amount of {}",
            args.amount, args.measure
        );
        Error::usage(message, hint)
    })?;
    let BudgetSubject {
        team,
        user,
        token,
        model,
    } = &args.subject;
    let subjects = [
        ("team", team),
        ("user", user),
        ("token", token),
        ("model", model),
    ];
    let subject = subjects
        .into_iter()
        .find_map(|(kind, name)| Some(format!("{kind}:{}", name.as_ref()?)));
    let subject = subject.unwrap_or_else(|| "all".to_owned());
    let window = args.per.as_deref().unwrap_or("moment");
    Ok(Budget {
        name: format!("{}/{window}/{subject}", args.measure),
        amount,
        policy: args.policy.clone(),
        unpriced: args.unpriced.clone().unwrap_or_default(),
    })
}
