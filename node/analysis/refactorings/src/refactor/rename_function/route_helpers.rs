//! Helpers that Phoenix makes of routes: `Routes.page_path(conn, :about)` names an action of `PageController`.

use super::super::module_references::last;
use super::super::name_occurrences::FunctionGroup;
use super::super::rename_preconditions::chunk_of;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::CallForm;
use aiex_syntax::names::underscore;
use aiex_syntax::{call_name, remote_name};
use tree_sitter::Node;

/// Whether a call that gets the subject's name as an atom is the helper of a route to it.
pub(super) fn leads_to(
    graph: &CodeGraph,
    text: &str,
    call: Node<'_>,
    subject: &FunctionGroup,
) -> bool {
    let name = call_name(call, text).or_else(|| Some(remote_name(call, text)?.1));
    let helper = name.and_then(|name| {
        let path = name.strip_suffix("_path");
        path.or_else(|| name.strip_suffix("_url"))
    });
    let controller = last(&subject.module);
    let (Some(helper), Some(stem)) = (helper, controller.strip_suffix("Controller")) else {
        return false;
    };
    let resource = underscore(stem);
    let is_of_controller = helper
        .strip_suffix(resource.as_str())
        .is_some_and(|above| above.is_empty() || above.ends_with('_'));
    // Of two controllers with this name it may be the other one.
    let is_only = || {
        let mut modules = graph.modules().map(|(module, _)| &module.name);
        modules.all(|it| *it == subject.module || last(it) != controller)
    };
    is_of_controller && is_only() && has_route(graph, subject)
}

fn has_route(graph: &CodeGraph, subject: &FunctionGroup) -> bool {
    let chunk = chunk_of(graph, subject);
    let mut edges = chunk
        .map_or_else(Vec::new, |it| graph.callers_of_chunk(&it.id))
        .into_iter();
    edges.any(|edge| edge.call.form == CallForm::Route)
}
