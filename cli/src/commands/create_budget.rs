//! `aiex create budget WHAT AMOUNT`

use super::json_replies;
use crate::args::{BudgetSubject, CreateBudget, micro_dollars};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::{amounts, unpriced_models};
use aiex_proto::v1::{Budget, ListBudgetsRequest, SetBudgetReply, SetBudgetRequest};

const USUAL_POLICY: &str = "floor";

pub(super) fn run(invocation: &Invocation, args: &CreateBudget) -> Result<Exit, Error> {
    let mut budget = budget(args)?;
    // a node before 0.3.0 does not say what it replaces
    let listed_before = if budget.policy.is_empty() {
        stored(invocation, &budget.name)?
    } else {
        None
    };
    let request = SetBudgetRequest {
        budget: Some(budget.clone()),
    };
    let set = invocation.call(async |client| Ok(client.set_budget(request).await?))?;
    let output = &invocation.output;
    if !set.name.is_empty() {
        budget.name.clone_from(&set.name);
    } else if args.subject.user.is_some() && args.subject.model.is_some() {
        output.warn("this budget is not enforced until the nodes are upgraded");
    }
    if budget.policy.is_empty() {
        let before = set.before.as_ref().and_then(|it| it.budget.as_ref());
        let before = before.or(listed_before.as_ref());
        budget.policy = before.map_or(USUAL_POLICY, |it| &it.policy).to_owned();
        if budget.policy != USUAL_POLICY {
            restore_policy(invocation, &budget)?;
        }
    }
    if args.subject.token.is_some() {
        output.warn("a token's budget limits only gateway calls; to limit sessions, use --user");
    }
    let mut document = json_replies::derived(&budget);
    if args.measure == "money" {
        document["without_price"] = set.without_price.clone().into();
    }
    if let Some(uncounted) = set.uncounted {
        document["uncounted"] = uncounted.into();
    }
    output.either(&document, |_| budget.name.clone())?;
    let amount = amounts::of_budget(&budget.name, budget.amount);
    output.note(&format!("limited to {amount}{}", change(&set)));
    for line in unpriced_models::told(&set.without_price, budget.unpriced == "refuse") {
        output.warn(&line);
    }
    Ok(Exit::Done)
}

fn stored(invocation: &Invocation, name: &str) -> Result<Option<Budget>, Error> {
    let request = ListBudgetsRequest {};
    let listed = invocation.call(async |client| Ok(client.list_budgets(request).await?))?;
    let mut budgets = listed.budgets.into_iter().filter_map(|it| it.budget);
    Ok(budgets.find(|it| it.name == name))
}

/// A node before 0.5.0 resets a policy that is omitted.
fn restore_policy(invocation: &Invocation, wanted: &Budget) -> Result<(), Error> {
    if stored(invocation, &wanted.name)?.is_some_and(|it| it.policy != wanted.policy) {
        let budget = Some(wanted.clone());
        invocation
            .call(async |client| Ok(client.set_budget(SetBudgetRequest { budget }).await?))?;
    }
    Ok(())
}

/// What the limit was, and what counts towards it.
fn change(set: &SetBudgetReply) -> String {
    let amount = |amount| amounts::of_budget(&set.name, amount);
    match (&set.before, set.uncounted) {
        (Some(before), _) => {
            let limit = before.budget.as_ref().map_or(0, |it| it.amount);
            format!(
                " (was {}); {} already used still counts",
                amount(limit),
                amount(before.used)
            )
        }
        (None, Some(used @ 1..)) => format!(
            " from now on; {} already used in this period does not count",
            amount(used)
        ),
        (None, _) => " from now on".to_owned(),
    }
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
        .filter_map(|(kind, name)| Some(format!("{kind}:{}", name.as_ref()?)));
    let subject = subject.reduce(|user, model| format!("{user},{model}"));
    let subject = subject.unwrap_or_else(|| "all".to_owned());
    let window = args.per.as_deref().unwrap_or("moment");
    // an empty one stays as it is; other periods have no use for it
    let omitted_policy = if matches!(window, "minute" | "hour") {
        ""
    } else {
        USUAL_POLICY
    };
    Ok(Budget {
        name: format!("{}/{window}/{subject}", args.measure),
        amount,
        policy: args
            .policy
            .clone()
            .unwrap_or_else(|| omitted_policy.to_owned()),
        unpriced: args.unpriced.clone().unwrap_or_default(),
    })
}
