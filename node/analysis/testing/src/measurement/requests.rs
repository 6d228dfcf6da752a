//! Tests that reach a module by a request. They name a path and no function, so no call leads from them to it.

use aiex_graph::CodeGraph;
use aiex_reading::module_facts::{FileAnalysis, ModuleInfo};
use std::collections::{BTreeSet, HashSet, VecDeque};

/// Most callers that are followed from the functions of one module.
const CALLERS_MAX: usize = 2_000;
/// What `use MyAppWeb` is given by modules that a request runs.
#[rustfmt::skip]
const WEB_KINDS: [&str; 7] = [":controller", ":live_view", ":live_component", ":html", ":view", ":router", ":channel"];
/// What such modules use directly.
#[rustfmt::skip]
const WEB_LIBRARIES: [&str; 8] = [
    "Phoenix.Controller", "Phoenix.LiveView", "Phoenix.LiveComponent", "Phoenix.Component", "Phoenix.Router",
    "Phoenix.Channel", "Plug.Router", "Plug.Builder",
];
/// What tests make requests with.
const CLIENTS: [&str; 4] = [
    "Phoenix.ConnTest",
    "Phoenix.LiveViewTest",
    "Phoenix.ChannelTest",
    "Plug.Test",
];

/// The test files that make requests which may run a module.
#[derive(Default)]
pub(super) struct RequestTests<'g> {
    /// Those that are named after a module on the way, or all where none is.
    pub(super) likely: Vec<&'g str>,
    /// The others. Only a run tells which paths they request.
    pub(super) possible: Vec<&'g str>,
}

/// Finds none if no request can run the module.
pub(super) fn request_tests<'g>(graph: &'g CodeGraph, module: &str) -> RequestTests<'g> {
    let entries = web_callers(graph, module);
    if entries.is_empty() {
        return RequestTests::default();
    }
    let is_near = |file: &FileAnalysis| {
        let mut pairs = file
            .modules
            .iter()
            .flat_map(|test| entries.iter().map(move |it| (test, it)));
        pairs.any(|(test, entry)| is_named_after(&test.name, entry))
    };
    let tests = graph.files().filter(|file| makes_requests(graph, file));
    let (near, others): (Vec<_>, Vec<_>) = tests.partition(|file| is_near(file));
    let groups = if near.is_empty() {
        [others, near]
    } else {
        [near, others]
    };
    let [likely, possible] =
        groups.map(|files| files.into_iter().map(|file| file.path.as_str()).collect());
    RequestTests { likely, possible }
}

/// `PageControllerTest` is named after `PageController`, and `ProductLiveTest` after `ProductLive.Index`.
pub(super) fn is_named_after(test: &str, module: &str) -> bool {
    test.strip_suffix("Test").is_some_and(|tested| {
        let rest = module.strip_prefix(tested);
        rest.is_some_and(|rest| {
            rest.is_empty() || (rest.starts_with('.') && tested.ends_with("Live"))
        })
    })
}

/// The modules that requests run and that call the module, or are it.
fn web_callers<'g>(graph: &'g CodeGraph, module: &str) -> BTreeSet<&'g str> {
    let mut queue: VecDeque<_> = graph.functions_of(module).into();
    let mut seen: HashSet<&str> = queue.iter().map(|it| it.id.as_str()).collect();
    let mut found = BTreeSet::new();
    while let Some(chunk) = queue.pop_front() {
        let info = graph.module(&chunk.module).map(|(info, _)| info);
        found.extend(info.filter(|it| is_web(it)).map(|it| it.name.as_str()));
        for edge in graph.callers_of_chunk(&chunk.id) {
            if seen.len() < CALLERS_MAX && seen.insert(&edge.call.from_chunk) {
                queue.extend(graph.chunk(&edge.call.from_chunk).map(|(it, _)| it));
            }
        }
    }
    found
}

fn is_web(info: &ModuleInfo) -> bool {
    let mut used = info.uses.iter();
    used.any(|it| {
        WEB_KINDS.contains(&it.options.trim()) || WEB_LIBRARIES.contains(&it.module.as_str())
    })
}

fn makes_requests(graph: &CodeGraph, file: &FileAnalysis) -> bool {
    let own = file
        .modules
        .iter()
        .flat_map(|it| it.uses.iter().chain(&it.imports));
    let templates = own.clone().filter_map(|it| graph.module(&it.module));
    let brought = templates
        .flat_map(|(_, file)| &file.quoted)
        .map(|it| &it.directive);
    file.path.ends_with("_test.exs")
        && own
            .chain(brought)
            .any(|it| CLIENTS.contains(&it.module.as_str()))
}
