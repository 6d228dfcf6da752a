//! What other files say of a module: the routes that lead to it, the supervisors that start it, its Mix application.

use super::{Fact, Reader, fact, shortened};
use aiex_graph::mix_file::{is_mix_file, mix_file_above, read_mix_file};
use aiex_reading::module_facts::{FileAnalysis, ModuleInfo};
use aiex_reading::otp::{self, ModuleFacts, Route, RoutedRequest, is_router, is_supervisor};
use aiex_syntax::chunk::{Chunk, ChunkKind};

/// The application of a file, where the project has several Mix projects.
pub(super) fn application(reader: &Reader<'_>, file: &FileAnalysis) -> Option<Fact> {
    let mut mix_files = reader.graph.files().filter(|it| is_mix_file(&it.path));
    mix_files.nth(1)?;
    let mix = mix_file_above(reader.graph, &file.path)?;
    let (name, line) = read_mix_file(&reader.sources.text(mix)?).application?;
    Some(fact(
        format!("It belongs to the application `{name}`."),
        mix,
        line,
    ))
}

/// Requests that routers lead to a module.
pub(super) fn requests(reader: &Reader<'_>, module: &str) -> Vec<Fact> {
    let to_fact = |router: &str, path: &str, route: &Route, request: &RoutedRequest| {
        let place = request.action.as_ref().map_or_else(
            || "is routed here".to_owned(),
            |it| format!("is routed to `:{it}`"),
        );
        fact(
            format!("{} {place} by `{router}`", asked(route, request)),
            path,
            route.line,
        )
    };
    shortened(routed(reader, module, &to_fact), "requests")
}

/// Requests that routers lead to one function, as an action of its controller.
pub(super) fn requests_of(reader: &Reader<'_>, chunk: &Chunk, arity: u8) -> Vec<Fact> {
    let is_public = matches!(&chunk.kind, ChunkKind::Function { function } if function.is_public());
    // With one of these the module itself decides what an action leads to.
    let decides = ["call", "action"]
        .iter()
        .any(|name| reader.graph.function(&chunk.module, name, 2).is_some());
    if !is_public || arity != 2 || decides {
        return Vec::new();
    }
    let to_fact = |router: &str, path: &str, route: &Route, request: &RoutedRequest| {
        let is_own = request.action.as_ref() == Some(&chunk.name);
        let text = format!("{} is routed here by `{router}`", asked(route, request));
        is_own.then(|| fact(text, path, route.line))
    };
    let facts = routed(reader, &chunk.module, &to_fact);
    shortened(facts.into_iter().flatten().collect(), "requests")
}

/// `` `GET /orders/:id` ``, with its host where the router asks for one.
fn asked(route: &Route, request: &RoutedRequest) -> String {
    let host = route
        .host
        .as_ref()
        .map_or_else(String::new, |host| format!(" on the host `{host}`"));
    format!("`{} {}`{host}", request.method, request.path)
}

fn routed<T>(
    reader: &Reader<'_>,
    module: &str,
    to_fact: &dyn Fn(&str, &str, &Route, &RoutedRequest) -> T,
) -> Vec<T> {
    let mut out = Vec::new();
    for (path, router) in declared(reader, module, is_router) {
        let routes = router.routes.iter();
        for route in routes.filter(|route| route.handler.as_deref() == Some(module)) {
            let requests = route.requests();
            out.extend(
                requests
                    .iter()
                    .map(|request| to_fact(&router.module, path, route, request)),
            );
        }
    }
    out
}

/// Supervisors that have a module among their children.
pub(super) fn supervisors(reader: &Reader<'_>, module: &str) -> Vec<Fact> {
    let mut out = Vec::new();
    for (path, supervisor) in declared(reader, module, is_supervisor) {
        let Some(tree) = &supervisor.supervision else {
            continue;
        };
        let strategy = tree.strategy.as_ref().map_or_else(String::new, |strategy| {
            format!(" with the strategy `{strategy}`")
        });
        let children = tree.children.iter();
        out.extend(
            children
                .filter(|child| child.module.as_deref() == Some(module))
                .map(|child| {
                    let text = format!("`{}` supervises it{strategy}.", supervisor.module);
                    fact(text, path, child.line)
                }),
        );
    }
    shortened(out, "supervisors")
}

/// Run-time facts of those modules that may name another one. Only files that could are read: scripts and tests are not.
fn declared<'g>(
    reader: &Reader<'g>,
    module: &str,
    can_declare: impl Fn(&ModuleInfo) -> bool,
) -> Vec<(&'g str, ModuleFacts)> {
    let last = module.rsplit('.').next().unwrap_or(module);
    let candidates = reader
        .graph
        .modules()
        .filter(|(info, file)| file.path.ends_with(".ex") && can_declare(info));
    let facts = candidates.filter_map(|(info, file)| {
        let text = reader.sources.text(&file.path)?;
        if info.name == module || !text.contains(last) {
            return None;
        }
        let mut all = otp::facts(file, &text).into_iter();
        let own = all.find(|facts| facts.module == info.name)?;
        Some((file.path.as_str(), own))
    });
    facts.collect()
}
