//! The views that Phoenix finds by the name of a controller: `OrderController` has `OrderHTML` for the format `html`.

use super::call_options::option_of;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::Directive;

pub(super) const CONTROLLER: &str = "Controller";

/// What is assumed where `formats:` cannot be read. Older versions have one view for all formats.
const USUAL: [(Option<&str>, &str); 3] = [
    (Some("html"), "HTML"),
    (Some("json"), "JSON"),
    (None, "View"),
];

/// How the name of a view ends, and the format that it renders; `None` for all.
pub(super) struct ViewEnding {
    pub(super) format: Option<String>,
    pub(super) suffix: String,
}

/// The `use Phoenix.Controller` that holds in a module.
pub(super) fn phoenix_use(graph: &CodeGraph, module: &str) -> Option<Directive> {
    let mut used = graph.uses_of(module).into_iter();
    used.find(|it| it.module == "Phoenix.Controller")
}

/// What the names of a controller's views begin with; `None` for other modules.
pub(super) fn stem<'n>(graph: &CodeGraph, module: &'n str) -> Option<&'n str> {
    let whole = || phoenix_use(graph, module).map(|_| module);
    module.strip_suffix(CONTROLLER).or_else(whole)
}

/// The endings by `formats: [:html, json: "View"]`.
pub(super) fn endings(graph: &CodeGraph, controller: &str) -> Vec<ViewEnding> {
    let written = phoenix_use(graph, controller).and_then(|used| option_of(&used, "formats"));
    let usual = USUAL.iter().map(|(format, suffix)| ViewEnding {
        format: format.map(str::to_owned),
        suffix: (*suffix).to_owned(),
    });
    written
        .and_then(|list| listed(&list))
        .unwrap_or_else(|| usual.collect())
}

/// The controller that finds a view by its own name, and the endings by which it does.
pub(super) fn controller_of(graph: &CodeGraph, view: &str) -> Option<(String, Vec<ViewEnding>)> {
    let mut parts = view.char_indices().map(|(at, _)| view.split_at(at));
    parts.find_map(|(start, suffix)| {
        let names = [format!("{start}{CONTROLLER}"), start.to_owned()];
        let is_controller =
            |name: &String| graph.module(name).is_some() && stem(graph, name) == Some(start);
        let controller = names.into_iter().find(is_controller)?;
        let mut endings = endings(graph, &controller);
        endings.retain(|ending| ending.suffix == suffix);
        (!endings.is_empty()).then_some((controller, endings))
    })
}

fn listed(list: &str) -> Option<Vec<ViewEnding>> {
    let items = list.strip_prefix('[')?.strip_suffix(']')?.split(',');
    let items = items.map(str::trim).filter(|item| !item.is_empty());
    let endings = items.map(|item| {
        let (format, suffix) = match item.split_once(':')? {
            ("", format) => (format, format.to_uppercase()),
            (format, suffix) => {
                let suffix = suffix.trim().strip_prefix('"')?.strip_suffix('"')?;
                (format, suffix.to_owned())
            }
        };
        let format = Some(format.to_owned());
        Some(ViewEnding { format, suffix })
    });
    endings.collect()
}
