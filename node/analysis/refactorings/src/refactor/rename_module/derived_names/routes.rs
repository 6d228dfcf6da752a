//! A router derives names from the modules of its routes: `order_path` for helpers, `"order_id"` inside nested resources.

use super::{Kept, Renamed, refuse, word};
use crate::error::Error;
use crate::refactor::call_options::{option_of, with_option};
use crate::refactor::controller_views::CONTROLLER;
use crate::refactor::{parsed, text_of};
use aiex_graph::CodeGraph;
use aiex_reading::otp::{Route, is_router, routing};
use aiex_syntax::names::underscore;
use aiex_syntax::{argument_nodes, do_block, keyword_value};
use tree_sitter::Node;

pub(super) fn keep(renamed: Renamed<'_>, kept: &mut Kept) -> Result<(), Error> {
    let graph = renamed.graph;
    for (router, file) in graph.modules().filter(|(module, _)| is_router(module)) {
        let used = graph.uses_of(&router.name);
        if file.has_error || used.iter().any(|it| it.module == "Plug.Router") {
            continue;
        }
        let mut options = used.iter().filter_map(|it| option_of(it, "helpers"));
        let has_helpers = options.all(|it| it != "false");
        let text = text_of(renamed.sources, &file.path)?;
        let tree = parsed(&file.path, &text)?;
        let routes = routing(file, router, tree.root_node(), &text).routes;
        for route in routes
            .iter()
            .filter(|it| it.handler.as_deref() == Some(renamed.old))
        {
            let at = route.handler_start as usize;
            let handler = tree.root_node().named_descendant_for_byte_range(at, at + 1);
            let Some(call) = handler.and_then(|it| it.parent()?.parent()) else {
                continue;
            };
            let Some(option) = option(renamed, route, (call, &text), has_helpers) else {
                continue;
            };
            let before = argument_nodes(call)
                .iter()
                .take_while(|it| it.start_byte() <= at)
                .count();
            let positional = before + usize::from(route.verb != "resources");
            let splice = with_option(call, positional, &text, &option).ok_or_else(|| {
                let reason = format!(
                    "this route derives `{option}` from the name of {}",
                    renamed.old
                );
                let hint = "set that option explicitly on the route, then rename the module";
                refuse((&file.path, &text, at), reason, hint)
            })?;
            kept.add(&file.path, splice);
        }
    }
    Ok(())
}

/// The option that keeps a name which the route derives, if anything depends on it.
fn option(
    renamed: Renamed<'_>,
    route: &Route,
    (call, text): (Node<'_>, &str),
    has_helpers: bool,
) -> Option<String> {
    let has = |key| keyword_value(call, key, text).is_some();
    let is_live = route.verb == "live";
    let name = if is_live { live_name } else { resource_name };
    let (old, new) = (name(renamed.old), name(renamed.new));
    if old == new || old.is_empty() || route.verb == "forward" {
        return None;
    }
    let names_helper = has_helpers && !has("as");
    // A live route with an action does not compile unless it has a name.
    let is_needed = names_helper && (new.is_empty() || calls_helper(renamed.graph, &old));
    if route.verb == "resources" {
        let is_needed = is_needed || do_block(call).is_some();
        return (is_needed && !has("name")).then(|| format!("name: \"{old}\""));
    }
    let has_action = route.action.as_ref().is_some_and(|it| it.starts_with(':'));
    (is_needed && (has_action || !is_live)).then(|| format!("as: :{old}"))
}

/// `order` of `ShopWeb.OrderController`.
fn resource_name(module: &str) -> String {
    word(module.strip_suffix(CONTROLLER).unwrap_or(module))
}

/// `order_index` of `ShopWeb.OrderLive.Index`; empty when no part ends with `Live`.
fn live_name(module: &str) -> String {
    let parts = module.split('.').skip_while(|part| !part.ends_with("Live"));
    let words = parts.map(|part| underscore(part.strip_suffix("Live").unwrap_or(part)));
    let words: Vec<String> = words.filter(|word| !word.is_empty()).collect();
    words.join("_")
}

/// Whether the project calls a helper with this name in it: `admin_order_item_path`.
fn calls_helper(graph: &CodeGraph, name: &str) -> bool {
    let part = format!("_{name}_");
    graph.files().any(|file| {
        file.calls.iter().any(|call| {
            let function = &call.function;
            (function.ends_with("_path") || function.ends_with("_url"))
                && format!("_{function}").contains(&part)
                && graph.leads_nowhere(file, call)
        })
    })
}
