//! The tools that only read: their descriptions, and the answers that come from the code graph.

use crate::{OfferedTool, ToolReply};
use aiex_analysis::refactor::target_at;
use aiex_analysis::{
    Chunk, ChunkKind, CodeGraph, SourceText, Target, explain, findings, render_markdown,
};
use aiex_contract::ClosedFiles;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// Answered by whoever has the search index.
pub const SEARCH: &str = "search_code";
/// Answered by whoever knows the caller.
pub const BUDGET: &str = "budget";
/// Offered by whoever has the working tree.
pub const CREATE_TESTS: &str = "create_tests";
/// Hits of one search.
pub const HITS_MAX: u32 = 20;

/// The schema of arguments that name one piece of code.
pub fn target_schema() -> Value {
    one_text(
        "target",
        "A file (lib/shop/cart.ex), a module (Shop.Cart) or a function (Shop.Cart.total/1)",
    )
}

/// All of them.
pub fn tools() -> Vec<OfferedTool> {
    let below = json!({"path": {"type": "string", "description": "A file or directory; the whole project unless given"}});
    let tools = [
        (
            SEARCH,
            "Finds the Elixir functions, tests and types that a question is about, best first.",
            one_text("query", "Words or names"),
        ),
        (
            "explain_code",
            "Says what code is for, what it offers, who uses it and what looks risky.",
            target_schema(),
        ),
        (
            "find_references",
            "Lists the calls of a function, or of all in a module or file, with aliases and imports resolved.",
            target_schema(),
        ),
        (
            "affected_tests",
            "Lists the tests whose calls reach some code.",
            target_schema(),
        ),
        (
            "list_findings",
            "Lists likely mistakes in Elixir code, each with its fix.",
            json!({"type": "object", "properties": below}),
        ),
        (
            BUDGET,
            "Says how much of each budget for models is used.",
            json!({"type": "object", "properties": {}}),
        ),
    ];
    tools
        .map(|(name, description, input_schema)| OfferedTool {
            name,
            description,
            input_schema,
            read_only: true,
        })
        .into()
}

/// True for the name of a tool that only other agents have.
pub fn is_tool(name: &str) -> bool {
    names().any(|it| it == name)
}

/// The names of the tools that only other agents have.
pub fn names() -> impl Iterator<Item = &'static str> {
    tools().into_iter().map(|it| it.name).chain([CREATE_TESTS])
}

/// Reads an argument that must be a text.
///
/// # Errors
/// Words for the model when it is not.
pub fn text<'a>(arguments: &'a Value, name: &str) -> Result<&'a str, String> {
    arguments[name]
        .as_str()
        .ok_or_else(|| format!("the argument `{name}` is required and must be a string"))
}

/// Puts each on a line, or says that there is none.
pub fn listed(lines: impl IntoIterator<Item = String>) -> String {
    let lines = Vec::from_iter(lines);
    if lines.is_empty() {
        "none".to_owned()
    } else {
        lines.join("\n")
    }
}

/// Answers any of [`tools`] but [`SEARCH`] and [`BUDGET`], from a graph without the `closed` files.
pub fn answer(
    name: &str,
    arguments: &Value,
    graph: &CodeGraph,
    sources: &dyn SourceText,
    closed: &ClosedFiles,
) -> ToolReply {
    let named = arguments["target"].as_str().or(arguments["path"].as_str());
    if let Some(denial) = named.and_then(|named| closed.denial(named)) {
        return Err(denial);
    }
    from_graph(name, arguments, graph, sources)
        .map(|answer| closed.noted(answer))
        .map_err(|failure| closed.noted(failure))
}

fn from_graph(
    name: &str,
    arguments: &Value,
    graph: &CodeGraph,
    sources: &dyn SourceText,
) -> ToolReply {
    if name == "list_findings" {
        return findings_below(
            arguments["path"].as_str().unwrap_or_default(),
            graph,
            sources,
        );
    }
    let named = text(arguments, "target")?;
    let target = target_at(graph, sources, named).map_or_else(|| graph.resolve_any(named), Ok);
    let target = target.map_err(|unresolved| unresolved.to_string())?;
    let functions = functions(graph, &target).into_iter();
    let places: BTreeSet<(&str, u32, String)> = match name {
        "explain_code" => return Ok(render_markdown(&explain(graph, sources, &target))),
        "find_references" => functions
            .flat_map(|function| graph.callers_of_chunk(&function.id))
            .map(|edge| {
                let call = edge.call;
                (
                    edge.path,
                    call.line,
                    format!(
                        "{} calls {}.{}/{}",
                        call.from_module, edge.to_module, call.function, call.arity
                    ),
                )
            })
            .chain(indirect_references(graph, &target))
            .collect(),
        _ => functions
            .flat_map(|it| graph.tests_reaching(&it.module, &it.name, it.arity.1))
            .map(|reach| {
                (
                    reach.path,
                    reach.test.spans.first().map_or(1, |span| span.start_line),
                    reach.test.name.clone(),
                )
            })
            .collect(),
    };
    Ok(listed(
        places
            .into_iter()
            .map(|(path, line, what)| format!("{path}:{line} {what}")),
    ))
}

fn findings_below(path: &str, graph: &CodeGraph, sources: &dyn SourceText) -> ToolReply {
    let below = if path == "." {
        ""
    } else {
        path.trim_start_matches("./")
    };
    let is_below = |path: &str| std::path::Path::new(path).starts_with(below);
    if !graph.files().any(|file| is_below(&file.path)) {
        return Err(format!(
            "there is no Elixir file at {path}; paths begin at the project's root"
        ));
    }
    let found = findings::of_project(graph, sources)
        .into_iter()
        .filter(|it| is_below(&it.path));
    let (copies, others): (Vec<_>, Vec<_>) = found.partition(|it| it.rule == "similar_function");
    Ok(listed(others.into_iter().chain(copies).map(|it| {
        format!(
            "{}:{} {}: {}\n  fix: {}",
            it.path, it.line, it.rule, it.message, it.fix
        )
    })))
}

fn indirect_references<'g>(graph: &'g CodeGraph, target: &Target) -> Vec<(&'g str, u32, String)> {
    let (modules, only) = scope(graph, target);
    let calls = modules.iter().flat_map(|module| {
        graph
            .indirect_calls(module)
            .into_iter()
            .map(move |it| (module, it))
    });
    calls
        .filter(|(module, it)| {
            only.as_ref()
                .map_or(it.from_module != *module, |(name, arities)| {
                    it.name == name && arities.contains(&it.arity)
                })
        })
        .map(|(module, it)| {
            let (from, to) = (it.from_module, format!("{module}.{}/{}", it.name, it.arity));
            (
                it.path,
                it.line,
                it.through.map_or_else(
                    || format!("{from} calls {to}"),
                    |way| format!("{from} can reach {to} through {way}"),
                ),
            )
        })
        .collect()
}

/// The modules that a target stands for, and the name and arities if it is one function.
pub fn scope(
    graph: &CodeGraph,
    target: &Target,
) -> (BTreeSet<String>, Option<(String, RangeInclusive<u8>)>) {
    match (target, functions(graph, target).first()) {
        (Target::Function { .. } | Target::Line { .. }, Some(it))
            if matches!(it.kind, ChunkKind::Function { .. }) =>
        {
            (
                [it.module.clone()].into(),
                Some((it.name.clone(), it.arity.0..=it.arity.1)),
            )
        }
        // generated ones do not say which arities belong together
        (Target::Function { module, name, .. }, _) => {
            ([module.clone()].into(), Some((name.clone(), 0..=u8::MAX)))
        }
        (Target::Module { name }, _) => ([name.clone()].into(), None),
        (Target::File { path } | Target::Line { path, .. }, _) => (
            graph
                .file(path)
                .into_iter()
                .flat_map(|it| &it.chunks)
                .map(|it| it.module.clone())
                .collect(),
            None,
        ),
    }
}

fn functions<'g>(graph: &'g CodeGraph, target: &Target) -> Vec<&'g Chunk> {
    match target {
        Target::Function {
            module,
            name,
            arity,
        } => Vec::from_iter(graph.function(module, name, *arity)),
        Target::Line { path, line } => Vec::from_iter(graph.chunk_at(path, *line)),
        Target::Module { name } => graph.functions_of(name),
        Target::File { path } => {
            let modules = graph.file(path).into_iter().flat_map(|file| &file.modules);
            modules
                .flat_map(|module| graph.functions_of(&module.name))
                .collect()
        }
    }
}

fn one_text(name: &str, description: &str) -> Value {
    json!({"type": "object", "properties": {name: {"type": "string", "description": description}}, "required": [name]})
}
