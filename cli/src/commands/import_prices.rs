//! `aiex import prices FILE`

mod price_lists;

use super::{create_price, json_replies};
use crate::args::ImportPrices;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::present::prices::summary;
use aiex_proto::v1::{ListModelsRequest, ListPricesRequest, Price};
use price_lists::ListedPrice;
use serde_json::json;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read as _;

/// Largest price list.
const FILE_BYTES_MAX: u64 = 64 << 20;

pub(super) fn run(invocation: &Invocation, args: &ImportPrices) -> Result<Exit, Error> {
    let list = read(invocation, args)?;
    let output = &invocation.output;
    let (mut lines, mut prices, mut skipped) = (Vec::new(), Vec::new(), Vec::new());
    invocation.call(async |client| {
        let routes = client.list_models(ListModelsRequest {}).await?.models;
        let known = client
            .list_prices(ListPricesRequest::default())
            .await?
            .prices;
        let targets = routes.into_iter().flat_map(|route| route.targets);
        let targets: BTreeSet<_> = targets.filter(|it| !it.starts_with("offline/")).collect();
        check_providers(args, &targets)?;
        for target in targets {
            let listed = match price_lists::find(&list, &target, &args.providers) {
                Ok(listed) => listed,
                Err(reason) => {
                    output.warn(&printable(&format!("skipped {target}: {reason}")));
                    skipped.push(target);
                    continue;
                }
            };
            let before = known.iter().find(|it| it.model == target);
            let mut price = Price {
                model: target,
                version: before.map_or(0, |it| it.version),
                since_unix_ms: before.map_or(0, |it| it.since_unix_ms),
                ..listed.price.clone()
            };
            let is_changed = before != Some(&price);
            lines.push(format!(
                "{} (from {}): {}",
                price.model,
                printable(&listed.provider),
                summary(&price)
            ));
            lines.extend(before.map(|it| {
                if is_changed {
                    format!("  was: {}", summary(it))
                } else {
                    "  unchanged".to_owned()
                }
            }));
            if is_changed && !args.dry_run {
                price.version = create_price::set(&client, &price).await?;
            }
            let mut document = json_replies::price(&price);
            document
                .as_object_mut()
                .map(|fields| fields.remove("since_unix_ms"));
            document["changed"] = is_changed.into();
            prices.push(document);
        }
        Ok(())
    })?;
    if prices.is_empty() {
        return Err(Error::usage(
            "the price list has none of the configured models",
            "see: aiex list models",
        ));
    }
    let document = json!({"prices": prices, "skipped": skipped, "dry_run": args.dry_run});
    output.either(&document, |_| lines.join("\n"))?;
    if args.dry_run {
        output.note("dry run: no price was set");
    }
    Ok(Exit::Done)
}

fn check_providers(args: &ImportPrices, targets: &BTreeSet<String>) -> Result<(), Error> {
    for (name, _) in &args.providers {
        if !targets.iter().any(|it| it.starts_with(&format!("{name}/"))) {
            return Err(Error::usage(
                format!("no model route uses a provider {name:?}"),
                "see: aiex list models",
            ));
        }
    }
    Ok(())
}

fn read(invocation: &Invocation, args: &ImportPrices) -> Result<Vec<ListedPrice>, Error> {
    let mut text = String::new();
    File::open(invocation.environment.cwd.join(&args.file))
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_string(&mut text))
        .map_err(|error| Error::file("read", &args.file, &error))?;
    let wrong = |why: &str| {
        let hint = "use LiteLLM's model_prices_and_context_window.json, or api.json of models.dev";
        Error::usage(format!("{} {why}", args.file.display()), hint)
    };
    if text.len() as u64 > FILE_BYTES_MAX {
        return Err(wrong(&format!("is larger than {FILE_BYTES_MAX} bytes")));
    }
    let document = serde_json::from_str(text.trim_start_matches('\u{feff}'));
    let list =
        price_lists::read(&document.map_err(|error| wrong(&format!("is not JSON: {error}")))?);
    if list.is_empty() {
        return Err(wrong("has no prices"));
    }
    Ok(list)
}
