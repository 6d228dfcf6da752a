//! `aiex list refusals`

use crate::args::ListRefusals;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::table;
use aiex_proto::v1::ShowUsageRequest;
use serde_json::json;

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
