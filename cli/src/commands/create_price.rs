//! `aiex create price PROVIDER/MODEL`

use super::json_replies;
use crate::args::CreatePrice;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::amounts::dollars;
use aiex_proto::v1::{Price, SetPriceRequest};

pub(super) fn run(invocation: &Invocation, args: CreatePrice) -> Result<Exit, Error> {
    let mut price = Price {
        model: args.model,
        input: args.input,
        cache_read: args.cache_read.unwrap_or(args.input),
        cache_write: args.cache_write.unwrap_or(args.input),
        output: args.output,
        ..Price::default()
    };
    let request = SetPriceRequest {
        price: Some(price.clone()),
    };
    let set = invocation.call(async |client| Ok(client.set_price(request).await?))?;
    price.version = set.version;
    let mut document = json_replies::price(&price);
    // Only the cluster knows since when.
    if let Some(fields) = document.as_object_mut() {
        fields.remove("since_unix_ms");
    }
    invocation.output.either(&document, |_| {
        let [input, output] = [price.input, price.output].map(dollars);
        format!(
            "{}: {input} in, {output} out, per million tokens",
            price.model
        )
    })?;
    Ok(Exit::Done)
}
