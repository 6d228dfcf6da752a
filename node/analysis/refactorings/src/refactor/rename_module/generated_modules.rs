//! Modules that a macro defines below the name of the module it stands in. No `defmodule` shows them, but code names them.

use crate::error::Error;
use crate::refactor::name_occurrences::enclosing_module;
use crate::refactor::{parsed, text_of};
use aiex_graph::CodeGraph;
use aiex_reading::otp::is_router;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{argument_nodes, call_name, do_block, slice, walk};
use tree_sitter::Node;

/// What follows the module's name in theirs: `Helpers` of a router, `Version` of a paper trail, `Note` of `embeds_one :note, Note do`.
pub(super) fn below(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    name: &str,
) -> Result<Vec<String>, Error> {
    let Some((module, file)) = graph.module(name) else {
        return Ok(Vec::new());
    };
    let mut found = Vec::new();
    if is_router(module) && graph.module(&format!("{name}.Helpers")).is_none() {
        found.push("Helpers".to_owned());
    }
    let has_versions = graph
        .uses_of(name)
        .iter()
        .any(|used| used.options.contains("AshPaperTrail.Resource"));
    if has_versions && graph.module(&format!("{name}.Version")).is_none() {
        found.push("Version".to_owned());
    }
    let text = text_of(sources, &file.path)?;
    if !text.contains("embeds_") {
        return Ok(found);
    }
    walk(parsed(&file.path, &text)?.root_node(), |node| {
        if embed(node, &text).is_some() && enclosing_module(file, node.start_byte()) == Some(name) {
            let around = std::iter::successors(Some(node), Node::parent);
            let mut parts: Vec<&str> = around.filter_map(|it| embed(it, &text)).collect();
            parts.reverse();
            found.push(parts.join("."));
        }
        true
    });
    Ok(found)
}

/// The name of an embed that is defined in place.
fn embed<'s>(node: Node<'_>, text: &'s str) -> Option<&'s str> {
    let is_embed = matches!(call_name(node, text)?, "embeds_one" | "embeds_many");
    do_block(node).filter(|_| is_embed)?;
    Some(slice(*argument_nodes(node).get(1)?, text))
}
