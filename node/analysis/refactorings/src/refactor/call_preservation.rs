//! The proof of a move between modules: afterwards the project calls what it called before.

use super::{Plan, apply, parsed, text_of};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use aiex_syntax::source_provider::SourceText;
use std::collections::HashSet;
use std::sync::Arc;

/// Builds the graph of the changed project and compares the calls. `moved` gives the new module of a chunk that moves.
///
/// Gives the reason when they differ.
pub(super) fn same_calls(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    plan: &Plan,
    moved: impl Fn(&str) -> Option<String>,
) -> Result<Result<(), &'static str>, Error> {
    let mut files = Vec::new();
    let edited: HashSet<&str> = plan.edits.iter().map(|edit| edit.path.as_str()).collect();
    for file in graph.files() {
        if !edited.contains(file.path.as_str()) {
            files.push(Arc::new(file.clone()));
        }
    }
    for edit in &plan.edits {
        let text = if edit.is_new() {
            String::new()
        } else {
            text_of(sources, &edit.path)?.into_owned()
        };
        let Some(after) = apply(&text, &edit.splices) else {
            return Ok(Err("two edits overlap"));
        };
        if parsed(&edit.path, &after).is_err() {
            return Ok(Err("the result would not parse"));
        }
        files.push(Arc::new(analyze_file(&edit.path, &after)));
    }
    let after = CodeGraph::build(&files);
    let same = calls(graph, moved) == calls(&after, |_| None);
    Ok(same
        .then_some(())
        .ok_or("a call would resolve to a different function afterwards"))
}

fn calls(graph: &CodeGraph, moved: impl Fn(&str) -> Option<String>) -> Vec<(String, String, u8)> {
    let edges = graph.edges().map(|edge| {
        let module = moved(edge.to_chunk).unwrap_or_else(|| edge.to_module.to_owned());
        (module, edge.call.function.clone(), edge.call.arity)
    });
    let mut all: Vec<_> = edges.collect();
    all.sort_unstable();
    all
}
