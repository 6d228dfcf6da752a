//! Modules that are given away as values: whoever gets one may call a function that no text names.

use super::evaluation_order::is_sequence;
use super::module_references::{ModuleReferences, ReferenceKind};
use super::name_occurrences::FunctionGroup;
use super::phoenix_view_callers::rendering;
use super::rename_preconditions::chunk_of;
use super::{Warning, Weight, text_of};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::{Chunk, ChunkKind};
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{call_name, line, operand, operator, parse_tree};
use tree_sitter::Node;

/// What takes the name of a module and calls none of its functions that a project could rename.
const DIRECTIVES: &str = " alias import require use defmodule defimpl defprotocol behaviour impl spec type typep opaque callback \
derive raise reraise doctest ";

/// The places that may call a function of a module that they were given: as a view, or whatever it is for.
pub(super) fn users(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    subject: &FunctionGroup,
) -> Result<Vec<Warning>, Error> {
    let rendering = rendering(graph, sources, subject)?;
    let chunk = chunk_of(graph, subject).filter(|_| rendering.is_empty());
    match chunk {
        Some(chunk) => callers(graph, sources, chunk),
        None => Ok(rendering),
    }
}

/// The places that give away the module of a public function which no other module is seen to call.
fn callers(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    chunk: &Chunk,
) -> Result<Vec<Warning>, Error> {
    let is_public = matches!(chunk.kind, ChunkKind::Function { function } if function.is_public());
    let is_code = |path: &str| !path.ends_with("_test.exs");
    let known = graph.callers_of_chunk(&chunk.id);
    let is_called_from_outside = known.iter().any(|edge| {
        is_code(edge.path)
            && (edge.call.from_module != chunk.module || edge.call.form.is_declared())
    });
    let mut warnings = Vec::new();
    if !is_public || is_called_from_outside {
        return Ok(warnings);
    }

    for file in graph
        .files()
        .filter(|it| !it.is_template() && is_code(&it.path))
    {
        let text = text_of(sources, &file.path)?;
        warnings.extend(
            value_line(graph, file, &text, &chunk.module).map(|line| Warning {
                weight: Weight::Code,
                path: file.path.clone(),
                line,
                message: format!(
                    "{} is passed as a value here, and the code that receives it may call {}",
                    chunk.module,
                    FunctionGroup::of(chunk).reference()
                ),
            }),
        );
    }
    Ok(warnings)
}

/// The first line of a file that has a module as a value.
pub(super) fn value_line(
    graph: &CodeGraph,
    file: &FileAnalysis,
    text: &str,
    module: &str,
) -> Option<u32> {
    let tree = text
        .contains(module.rsplit('.').next()?)
        .then(|| parse_tree(text))??;
    let names = ModuleReferences::in_graph(graph, tree.root_node(), text, file);
    let used = names
        .found
        .iter()
        .filter(|it| it.role == ReferenceKind::Use && it.full == module);
    used.filter_map(|it| {
        tree.root_node()
            .named_descendant_for_byte_range(it.start, it.end)
    })
    .find(|it| is_value(*it, text))
    .map(line)
}

/// Whether code of the project calls a function; tests also call what is there for others.
pub(super) fn is_called(graph: &CodeGraph, chunk: &Chunk) -> bool {
    let callers = graph.callers_of_chunk(&chunk.id);
    callers
        .iter()
        .any(|edge| edge.call.from_chunk != chunk.id && !edge.path.ends_with("_test.exs"))
}

/// Whether the name of a module stands by itself, as opposed to `Module.call()` and `%Module{}`.
fn is_value(name: Node<'_>, text: &str) -> bool {
    let is_part = |above: Node<'_>| matches!(above.kind(), "dot" | "struct");
    if name.parent().is_none_or(is_part) {
        return false;
    }
    let around = std::iter::successors(name.parent(), Node::parent);
    let mut around = around.take_while(|above| !is_sequence(*above));
    !around.any(|above| {
        let attribute = operand(above).filter(|_| operator(above, text) == "@");
        let call = call_name(attribute.unwrap_or(above), text);
        call.is_some_and(|call| DIRECTIVES.contains(&format!(" {call} ")))
    })
}
