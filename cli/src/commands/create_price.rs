//! `aiex create price PROVIDER/MODEL`

use super::json_replies;
use crate::args::CreatePrice;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::prices::{summary, surcharges};
use aiex_client::Client;
use aiex_proto::v1::{ListPricesRequest, LongContextPrice, Price, SetPriceRequest};

pub(super) fn run(invocation: &Invocation, args: CreatePrice) -> Result<Exit, Error> {
    let mut price = Price {
        model: args.model,
        input: args.input,
        cache_read: args.cache_read.unwrap_or(args.input),
        cache_write: args.cache_write.unwrap_or(args.input),
        output: args.output,
        cache_write_long: args.cache_write_long,
        tiers: args.tiers.into_iter().collect(),
        search: args.search,
        ..Price::default()
    };
    for (tokens, input, output) in args.above {
        price
            .long_context
            .push(long_context(&price, tokens, input, output));
    }
    let (before, version) = invocation.call(async |client| {
        let before = current(&client, &price.model).await?;
        Ok((before, set(&client, &price).await?))
    })?;
    price.version = version;
    let mut document = json_replies::price(&price);
    // Only the cluster knows since when.
    if let Some(fields) = document.as_object_mut() {
        fields.remove("since_unix_ms");
    }
    let output = &invocation.output;
    output.either(&document, |_| {
        format!("{}: {}", price.model, summary(&price))
    })?;
    match before {
        Some(before) if before.version == version => output.note("unchanged"),
        Some(before) => output.note(&format!("was: {}", summary(&before))),
        None => {}
    }
    Ok(Exit::Done)
}

/// Sets a price and returns its version. Fails if the node dropped a part of it, as those before 0.3.0 do.
pub(super) async fn set(client: &Client, price: &Price) -> Result<u64, Error> {
    let request = SetPriceRequest {
        price: Some(price.clone()),
    };
    let version = client.set_price(request).await?.version;
    let is_plain = |price: &Price| surcharges(price).is_empty();
    if !is_plain(price)
        && current(client, &price.model)
            .await?
            .is_some_and(|it| is_plain(&it))
    {
        let message = format!(
            "the node stored only the four basic prices (input, output, cache read and write) of {}",
            price.model
        );
        return Err(Error::usage(
            message,
            "upgrade the nodes, then set the price again",
        ));
    }
    Ok(version)
}

/// A step for long prompts, whose cache rates rise as its input rate does.
pub(super) fn long_context(
    price: &Price,
    above_tokens: u64,
    input: u64,
    output: u64,
) -> LongContextPrice {
    let scaled = |rate: u64| {
        rate.saturating_mul(input)
            .checked_div(price.input)
            .unwrap_or(input)
    };
    LongContextPrice {
        above_tokens,
        input,
        cache_read: scaled(price.cache_read),
        cache_write: scaled(price.cache_write),
        cache_write_long: price.cache_write_long.map(scaled),
        output,
    }
}

async fn current(client: &Client, model: &str) -> Result<Option<Price>, Error> {
    let prices = client
        .list_prices(ListPricesRequest::default())
        .await?
        .prices;
    Ok(prices.into_iter().find(|it| it.model == model))
}
