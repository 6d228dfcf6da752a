//! What ties a function to its module, so that it cannot move: calls that could not follow, and macros that belong to it.

use super::escaping_modules;
use super::name_occurrences::{FunctionGroup, Site, enclosing_module, sites};
use super::parsed_file::ParsedFile;
use super::rename_preconditions::is_imported_everywhere;
use super::{Warning, Weight, text_of};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::{Call, CallForm, FileAnalysis};
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{argument_nodes, call_name, line, named_children, operator, parse_tree, slice};
use std::collections::BTreeSet;
use tree_sitter::Node;

/// Finds a call that cannot follow the function to another module; gives the reason and the place.
pub(super) fn call_left_behind(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    chunk: &Chunk,
) -> Result<Option<(&'static str, String)>, Error> {
    let subject = FunctionGroup::of(chunk);
    let is_public = matches!(chunk.kind, ChunkKind::Function { function } if function.is_public());
    for file in graph.files().filter(|file| !file.is_template()) {
        let is_home = file.modules.iter().any(|it| it.name == chunk.module);
        // Nobody else can call a private function.
        if !is_public && !is_home {
            continue;
        }
        let text = text_of(sources, &file.path)?;
        if is_home && let Some(line) = bare_example(&text, &chunk.name) {
            let reason = "an example here calls it without its module";
            return Ok(Some((reason, format!("{}:{line}", file.path))));
        }
        let tree = text.contains(&chunk.name).then(|| parse_tree(&text));
        let Some(tree) = tree.flatten() else { continue };
        let names = super::ModuleReferences::in_graph(graph, tree.root_node(), &text, file);
        for site in sites(names, tree.root_node(), &text, file, &subject) {
            let (reason, line) = match site {
                Site::Dynamic { line, .. } if is_public => (
                    "a function of this name is called on a module known only at run time",
                    line,
                ),
                Site::Listed { line, .. } => ("it is listed here by name and arity", line),
                Site::Atom {
                    line,
                    behind_module: true,
                    ..
                } => ("it is referenced here as an atom", line),
                // Macros take the names of functions around them: `post_traverse(:name)`.
                Site::Atom {
                    line,
                    start,
                    given_to: Some(call),
                    ..
                } if enclosing_module(file, start) == Some(chunk.module.as_str())
                    && takes_functions(call, &text) =>
                {
                    ("an atom here may refer to the function", line)
                }
                _ => continue,
            };
            return Ok(Some((reason, format!("{}:{line}", file.path))));
        }
    }
    Ok(None)
}

/// The atoms that may name the function and stay behind, for a person to look at: `attach(:name, …)` with the module elsewhere.
pub(super) fn atoms_left_behind(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    chunk: &Chunk,
) -> Result<Vec<Warning>, Error> {
    if !matches!(chunk.kind, ChunkKind::Function { function } if function.is_public()) {
        return Ok(Vec::new());
    }
    let subject = FunctionGroup::of(chunk);
    let atom = format!(":{}", chunk.name);
    let mut warnings = BTreeSet::new();
    for file in graph.files().filter(|file| !file.is_template()) {
        let text = text_of(sources, &file.path)?;
        let is_home = file.modules.iter().any(|it| it.name == chunk.module);
        let applies = is_home && text.contains("apply(__MODULE__");
        let tree = (applies || text.contains(&atom)).then(|| parse_tree(&text));
        let Some(tree) = tree.flatten() else { continue };
        if let Some(call) = named_at_run_time(tree.root_node(), &text).filter(|_| applies) {
            warnings.insert(Warning {
                weight: Weight::Code,
                path: file.path.clone(),
                line: line(call),
                message: format!(
                    "a function name here is known only at run time, and may refer to {}",
                    subject.reference()
                ),
            });
        }
        let names = super::ModuleReferences::in_graph(graph, tree.root_node(), &text, file);
        for site in sites(names, tree.root_node(), &text, file, &subject) {
            if let Site::Atom { start, line, .. } = site
                && !is_declared(graph, file, start)
            {
                warnings.insert(Warning {
                    weight: Weight::Code,
                    path: file.path.clone(),
                    line,
                    message: format!("the atom may refer to {}", subject.reference()),
                });
            }
        }
    }
    warnings.extend(escaping_modules::users(graph, sources, &subject)?);
    Ok(warnings.into_iter().collect())
}

/// The first `apply(__MODULE__, name, …)` whose name is no atom.
fn named_at_run_time<'t>(root: Node<'t>, text: &str) -> Option<Node<'t>> {
    let mut pending = vec![root];
    while let Some(node) = pending.pop() {
        if call_name(node, text) == Some("apply")
            && let [module, name, _] = argument_nodes(node).as_slice()
            && slice(*module, text) == "__MODULE__"
            && !slice(*name, text).starts_with(':')
        {
            return Some(node);
        }
        pending.extend(named_children(node).into_iter().rev());
    }
    None
}

/// Whether the atom at a byte is known to name a function: the action of a route, or what another declaration names.
pub(super) fn is_declared(graph: &CodeGraph, file: &FileAnalysis, start: usize) -> bool {
    let mut named = file
        .calls
        .iter()
        .filter(|call| call.form.is_declared() && call.name_start_byte as usize == start + 1);
    // Which view a template belongs to is certain only when it has a function of this name.
    let is_template =
        |call: &Call| call.form == CallForm::Named && call.module.is_some() && call.arity == 1;
    named.any(|call| !is_template(call) || !graph.leads_nowhere(file, call))
}

/// An operator in a function's code that one of the modules defines for itself: it would mean another one elsewhere.
pub(super) fn own_operator<'t>(
    graph: &CodeGraph,
    file: &'t ParsedFile<'_>,
    chunk: &Chunk,
    modules: &[&str],
) -> Option<Node<'t>> {
    let is_name = |name: &str| name.starts_with(|it: char| it == '_' || it.is_alphabetic());
    let functions = modules.iter().flat_map(|it| graph.functions_of(it));
    let defined: Vec<&str> = functions
        .map(|it| it.name.as_str())
        .filter(|it| !is_name(it))
        .collect();
    if defined.is_empty() {
        return None;
    }
    let moves = |node: &Node<'_>| {
        let (start, end) = (node.start_byte() as u32, node.end_byte() as u32);
        let mut spans = chunk.spans.iter();
        spans.any(|span| span.start_byte <= start && end <= span.end_byte)
    };
    let mut pending = vec![file.root()];
    while let Some(node) = pending.pop() {
        if moves(&node) && defined.contains(&operator(node, file.text)) {
            return Some(node);
        }
        pending.extend(named_children(node));
    }
    None
}

/// Whether a call may be of a macro that takes the names of functions; those of `Kernel` and of named modules do not.
fn takes_functions(call: Node<'_>, text: &str) -> bool {
    call_name(call, text).is_some_and(|name| !is_imported_everywhere(name))
}

/// The line of an `iex>` example that calls a function by its bare name, as doctests with `import: true` may.
fn bare_example(text: &str, name: &str) -> Option<usize> {
    let call = format!("{name}(");
    let joins = |c: char| matches!(c, '.' | '_' | ':') || c.is_alphanumeric();
    let is_bare = |line: &str| {
        let mut calls = line.match_indices(&call);
        calls.any(|(at, _)| !line[..at].ends_with(joins))
    };
    let is_typed = |line: &str| line.starts_with("iex") || line.starts_with("...");
    let mut lines = text.lines().map(str::trim_start);
    let found = lines.position(|line| is_typed(line) && is_bare(line));
    found.map(|index| index + 1)
}

/// The macro call right above a function, which may belong to it: `doc_since("1.9.0")`.
pub(super) fn companion<'t>(file: &'t ParsedFile<'_>, start: usize) -> Option<Node<'t>> {
    let first = file
        .root()
        .named_descendant_for_byte_range(start, start + 1)?;
    let first = std::iter::successors(Some(first), Node::parent)
        .take_while(|node| node.start_byte() == start)
        .last()?;
    let above = first.prev_named_sibling()?;
    let name = call_name(above, file.text)?;
    let is_known = FunctionKind::from_keyword(name).is_some()
        || matches!(
            name,
            "alias" | "import" | "require" | "use" | "defstruct" | "defmodule"
        );
    let between = &file.text[above.end_byte()..start];
    let is_close = !between.contains("\n\n") && !between.contains("\n\r\n");
    (is_close && !is_known).then_some(above)
}
