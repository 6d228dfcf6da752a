//! Modules that a module needs while it is compiled. Two that need each other so wait for ever, and the compiler gives up.

use super::module_references::{ModuleReferences, ReferenceKind};
use super::text_of;
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::{Call, FileAnalysis, ModuleInfo};
use aiex_syntax::chunk::{Chunk, ChunkKind};
use aiex_syntax::source_provider::SourceText;
use std::collections::BTreeSet;

/// Finds two modules that would wait for each other if functions moved to the module `to`, which may be a new one.
///
/// What they build or match as a struct is then needed by `to`, and `to` by modules that call them outside of functions.
pub(super) fn deadlock(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    moved: &[&Chunk],
    to: &str,
) -> Result<Option<String>, Error> {
    let mut structs = BTreeSet::new();
    let mut callers = BTreeSet::new();
    for chunk in moved {
        if let Some((module, file)) = graph.module(&chunk.module) {
            let inside = |byte: usize| {
                let mut spans = chunk.spans.iter();
                spans.any(|span| (span.start_byte as usize..span.end_byte as usize).contains(&byte))
            };
            structs.extend(structs_of(file, sources, module, inside)?);
        }
        let edges = graph.callers_of_chunk(&chunk.id).into_iter();
        let early = edges.filter(|edge| is_early(graph, edge.call));
        callers.extend(early.map(|edge| edge.call.from_module.clone()));
    }
    structs.remove(to);
    callers.remove(to);
    for needed in &structs {
        let before = needs(graph, sources, needed)?;
        let mut waiting = std::iter::once(to).chain(callers.iter().map(String::as_str));
        if let Some(waiting) = waiting.find(|it| before.contains(*it)) {
            return Ok(Some(format!(
                "compile-time cycle: {to} would depend on {needed}, and {needed} depends on {waiting}"
            )));
        }
    }
    if callers.is_empty() {
        return Ok(None);
    }
    let before = needs(graph, sources, to)?;
    let waiting = callers.into_iter().find(|it| before.contains(it));
    Ok(waiting.map(|it| {
        format!("compile-time cycle: {it} would depend on {to}, and {to} depends on {it}")
    }))
}

/// All that must be compiled before a module, itself among them.
fn needs(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    module: &str,
) -> Result<BTreeSet<String>, Error> {
    let mut seen = BTreeSet::from([module.to_owned()]);
    let mut open = vec![module.to_owned()];
    while let Some(module) = open.pop() {
        let Some((info, file)) = graph.module(&module) else {
            continue;
        };
        let directives = [&info.uses, &info.imports, &info.requires];
        let directives = directives.into_iter().flatten();
        let mut direct: BTreeSet<String> = directives.map(|it| it.module.clone()).collect();
        direct.extend(structs_of(file, sources, info, |_| true)?);
        let calls = file.calls.iter().filter(|call| call.from_module == module);
        let early = calls.filter(|call| is_early(graph, call));
        direct.extend(early.filter_map(|call| call.module.clone()));
        open.extend(direct.into_iter().filter(|it| seen.insert(it.clone())));
    }
    Ok(seen)
}

/// Whether a call runs while its module is compiled: it stands outside of functions.
fn is_early(graph: &CodeGraph, call: &Call) -> bool {
    let from = graph.chunk(&call.from_chunk);
    !call.quoted && from.is_none_or(|(from, _)| !matches!(from.kind, ChunkKind::Function { .. }))
}

/// Modules whose structs a module builds or matches in the wanted part of its text.
fn structs_of(
    file: &FileAnalysis,
    sources: &dyn SourceText,
    module: &ModuleInfo,
    wanted: impl Fn(usize) -> bool,
) -> Result<Vec<String>, Error> {
    let text = text_of(sources, &file.path)?;
    let names = ModuleReferences::read(&file.path, &text).found.into_iter();
    let structs = names.filter(|it| {
        let is_struct = it.role == ReferenceKind::Use && text[..it.start].ends_with('%');
        is_struct && it.inside == module.name && wanted(it.start)
    });
    let mut found: Vec<String> = structs.map(|it| it.full).collect();
    let module_body = text.match_indices("%__MODULE__{");
    let own = module_body.filter(|(at, _)| {
        super::name_occurrences::enclosing_module(file, *at) == Some(module.name.as_str())
            && wanted(*at)
    });
    found.extend(own.map(|_| module.name.clone()));
    Ok(found)
}
