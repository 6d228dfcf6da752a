//! Functions of views that Phoenix calls by a name which no call in the graph shows.

use super::call_options::option_of;
use super::controller_views::{controller_of, phoenix_use};
use super::module_references::{last, names_in};
use super::name_occurrences::FunctionGroup;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::CallForm;

/// How the names of views usually end.
const ENDINGS: [&str; 3] = ["HTML", "JSON", "View"];

/// Why a function must keep its name and module, and the place of the `render` that asks for it, if there is one.
pub(super) fn reason(
    graph: &CodeGraph,
    subject: &FunctionGroup,
) -> Option<(String, Option<String>)> {
    let is_view = ENDINGS.iter().any(|it| subject.module.ends_with(it));
    if subject.name == "render" && subject.accepts(2) && is_view {
        let reason = "Phoenix calls it by this name for templates that have no function";
        return Some((reason.to_owned(), None));
    }
    if !subject.accepts(1) {
        return None;
    }
    if subject.name == "app" && is_default_layout(graph, &subject.module) {
        let reason = "Phoenix calls it by this name, as `layouts:` gives only its module";
        return Some((reason.to_owned(), None));
    }
    let (controller, _) = controller_of(graph, &subject.module)?;
    let (_, file) = graph.module(&controller)?;
    let renders = file.calls.iter().filter(|call| {
        call.form == CallForm::Named
            && call.from_module == controller
            && call.function == subject.name
    });
    let renders: Vec<_> = renders.filter(|call| call.arity == 1).collect();
    let mut modules = renders.iter().map(|call| call.module.as_deref());
    let is_followed = is_view || modules.any(|it| it == Some(&subject.module));
    let render = renders.first().filter(|_| !is_followed)?;
    let reason = format!("`render` may find it by this name, through the formats of {controller}");
    Some((reason, Some(format!("{}:{}", file.path, render.line))))
}

/// Whether `layouts: [html: Module]` names the module without a template.
fn is_default_layout(graph: &CodeGraph, module: &str) -> bool {
    let quoted = graph.files().flat_map(|file| &file.quoted);
    let quoted = quoted.map(|it| it.directive.clone());
    let quoted = quoted.filter(|it| it.module == "Phoenix.Controller");
    let written = graph
        .modules()
        .filter_map(|(it, _)| phoenix_use(graph, &it.name));
    let mut layouts = quoted
        .chain(written)
        .filter_map(|it| option_of(&it, "layouts"));
    layouts.any(|list| {
        let mut names = names_in(&list);
        names.any(|(at, name)| last(name) == last(module) && !list[..at].ends_with('{'))
    })
}
