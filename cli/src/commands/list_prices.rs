//! `aiex list prices`

use super::json_replies;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::amounts::dollars;
use crate::present::prices::surcharges;
use crate::present::table::{table, time};
use aiex_proto::v1::{ListPricesRequest, Price};
use serde_json::json;

pub(super) fn run(invocation: &Invocation, history: bool) -> Result<Exit, Error> {
    let request = ListPricesRequest { history };
    let prices = invocation
        .call(async |client| Ok(client.list_prices(request).await?))?
        .prices;
    let document = json!({"prices": prices.iter().map(json_replies::price).collect::<Vec<_>>()});
    invocation.output.either(&document, |theme| {
        let zone = time_zone();
        let row = |price: &Price| {
            let figures = [
                price.input,
                price.cache_read,
                price.cache_write,
                price.output,
            ];
            let [input, read, write, output] = figures.map(dollars);
            let since = if price.version == 0 {
                "built in".to_owned()
            } else {
                time(price.since_unix_ms, &zone)
            };
            let version = price.version.to_string();
            [
                price.model.clone(),
                input,
                read,
                write,
                output,
                version,
                since,
                surcharges(price).join("; "),
            ]
        };
        let rows: Vec<_> = prices.iter().map(row).collect();
        let headings = [
            "MODEL",
            "INPUT",
            "CACHE READ",
            "CACHE WRITE",
            "OUTPUT",
            "VERSION",
            "SINCE",
            "",
        ];
        table(
            headings,
            &rows,
            "no prices: every model counts as free",
            theme,
        )
    })?;
    Ok(Exit::Done)
}
