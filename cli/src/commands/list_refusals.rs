//! `aiex list refusals`

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::table;
use aiex_proto::v1::ShowUsageRequest;
use serde_json::json;

/// List model calls that a budget or the policy refused, by UTC day
#[derive(Debug, clap::Args)]
pub(crate) struct ListRefusals {
    /// Days to include, counting today
    #[arg(long, value_name = "NUMBER", default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=400))]
    days: u32,
}

pub(super) fn run(invocation: &Invocation, args: &ListRefusals) -> Result<Exit, Error> {
    let wanted = ShowUsageRequest { days: args.days };
    let refusals = invocation
        .call(async |client| Ok(client.show_usage(wanted).await?))?
        .refusals;
    invocation
        .output
        .either(&json!({"refusals": refusals}), |theme| {
            let rows = refusals.iter().cloned().map(|it| {
                [
                    it.day,
                    it.user,
                    it.model,
                    it.by_budget.to_string(),
                    it.by_policy.to_string(),
                ]
            });
            table(
                ["DAY", "USER", "MODEL", "BY BUDGET", "BY POLICY"],
                &Vec::from_iter(rows),
                "no refused model calls were recorded",
                theme,
            )
        })?;
    Ok(Exit::Done)
}
