//! Views that Phoenix assumes where no option names one: `ShopWeb.ErrorView` of an endpoint, `ShopWeb.LayoutView` of controllers.

use super::Renamed;
use crate::error::Error;
use crate::refactor::call_options::option_of;
use crate::refactor::controller_views::phoenix_use;
use crate::refactor::rename_module::{WHAT, renamed as after};
use crate::refactor::text_of;
use aiex_graph::CodeGraph;

/// Refuses a rename after which a default names no module.
pub(super) fn check(renamed: Renamed<'_>) -> Result<(), Error> {
    if renamed.old.ends_with(".ErrorView") || renamed.uses("Phoenix.Endpoint") {
        error_view(renamed)?;
    }
    let Some(namespace) = renamed.old.strip_suffix(".LayoutView") else {
        return Ok(());
    };
    let graph = renamed.graph;
    let assumes = |name: &&String| {
        let used = phoenix_use(graph, name).filter(|_| name.starts_with(namespace));
        used.is_some_and(|used| {
            let has = |key| option_of(&used, key).is_some();
            !has("layouts") && (has("namespace") || !has("formats"))
        })
    };
    match graph.modules().map(|(it, _)| &it.name).find(assumes) {
        None => Ok(()),
        Some(controller) => {
            let hint = "set the layout in `use Phoenix.Controller, layouts: [html: …]` first";
            Err(refuse(graph, controller, renamed.old, hint))
        }
    }
}

fn error_view(renamed: Renamed<'_>) -> Result<(), Error> {
    let graph = renamed.graph;
    for file in graph.files().filter(|it| it.path.contains("config/")) {
        if text_of(renamed.sources, &file.path)?.contains("render_errors") {
            return Ok(());
        }
    }
    let default = |endpoint: &str| {
        let namespace = endpoint.split('.').next().unwrap_or(endpoint);
        format!("{namespace}.ErrorView")
    };
    let is_endpoint = |name: &&String| {
        let mut used = graph.uses_of(name).into_iter();
        used.any(|it| it.module == "Phoenix.Endpoint")
    };
    for endpoint in graph.modules().map(|(it, _)| &it.name).filter(is_endpoint) {
        let view = default(endpoint);
        let is_lost = after(renamed.all, &view) != default(after(renamed.all, endpoint));
        if is_lost && graph.module(&view).is_some() {
            let hint =
                "name the view in `render_errors:` of the endpoint's configuration, then rename";
            return Err(refuse(graph, endpoint, &view, hint));
        }
    }
    Ok(())
}

fn refuse(graph: &CodeGraph, finder: &str, view: &str, hint: &'static str) -> Error {
    let place = graph.module(finder);
    let place = place.map(|(it, file)| format!("{}:{}", file.path, it.span.start_line));
    Error::Refused {
        what: WHAT,
        reason: format!("Phoenix derives the name {view} from {finder}"),
        place: place.unwrap_or_default(),
        hint,
    }
}
