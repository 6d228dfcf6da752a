//! The text of the new module.

use super::Split;
use super::required_directives::Needs;
use crate::error::Error;
use crate::refactor::doc_references::in_full;
use crate::refactor::module_references::{ModuleReferences, ReferenceKind};
use crate::refactor::move_function::redirected;
use crate::refactor::parsed_file::ParsedFile;
use crate::refactor::qualify_types::own_types;
use aiex_reading::module_facts::CallForm;
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::splice::{Splice, apply};
use aiex_syntax::walk;

pub(super) fn module(
    split: &Split<'_>,
    file: &ParsedFile<'_>,
    needs: &Needs,
) -> Result<String, Error> {
    let splices = splices(split, file)?;
    let mut parts = Vec::new();
    if !needs.directives.is_empty() {
        let lines: Vec<String> = needs
            .directives
            .iter()
            .map(|line| format!("  {line}"))
            .collect();
        parts.push(lines.join("\n"));
    }
    let attributes = needs
        .attributes
        .iter()
        .map(|range| piece(split, file, *range, &splices));
    let attributes = attributes.collect::<Result<Vec<_>, _>>()?;
    if !attributes.is_empty() {
        parts.push(attributes.join("\n"));
    }
    for span in split.moved.iter().flat_map(|chunk| &chunk.spans) {
        let range = (span.start_byte as usize, span.end_byte as usize);
        parts.push(piece(split, file, range, &splices)?);
    }
    Ok(format!(
        "defmodule {} do\n{}\nend\n",
        split.new,
        parts.join("\n\n")
    ))
}

/// A range of the old text as it reads in the new module, with its first indentation.
fn piece(
    split: &Split<'_>,
    file: &ParsedFile<'_>,
    (start, end): (usize, usize),
    splices: &[Splice],
) -> Result<String, Error> {
    let inside = splices
        .iter()
        .filter(|splice| start <= splice.start as usize && splice.end as usize <= end);
    let mut own: Vec<Splice> = inside
        .map(|splice| {
            Splice::new(
                splice.start as usize - start,
                splice.end as usize - start,
                splice.text.clone(),
            )
        })
        .collect();
    let text = file.text.get(start..end).unwrap_or_default();
    own.sort();
    own.dedup();
    let line = file.text[..start].matches('\n').count() as u32 + 1;
    let text = apply(text, &own).and_then(|text| {
        let mut shown = split.documented(&text);
        shown.sort();
        apply(&text, &shown)
    });
    let text = text.ok_or_else(|| split.refuse("two edits overlap", line))?;
    Ok(format!("{}{}", file.indent(start), text.trim_end()))
}

/// Everything in the functions that means something else in another module.
fn splices(split: &Split<'_>, file: &ParsedFile<'_>) -> Result<Vec<Splice>, Error> {
    let old = split.module.name.as_str();
    let mut calls = calls(split, file)?;
    let spans: Vec<(usize, usize)> = split
        .moved
        .iter()
        .flat_map(|chunk| &chunk.spans)
        .map(|span| (span.start_byte as usize, span.end_byte as usize))
        .collect();
    let is_free = |calls: &[Splice], start: usize, end: usize| {
        let touched = calls
            .iter()
            .any(|splice| start < splice.end as usize && (splice.start as usize) < end);
        !touched && spans.iter().any(|(from, to)| *from <= start && end <= *to)
    };
    let mut found = Vec::new();
    let names = ModuleReferences::in_graph(split.graph, file.root(), file.text, split.file);
    for name in names.found {
        let written = file.text.get(name.start..name.end).unwrap_or_default();
        // An alias of a nested module is made by its definition, which stays.
        let is_lost = name.full != written
            && name.role == ReferenceKind::Use
            && (written.starts_with("__MODULE__")
                || name
                    .through
                    .is_some_and(|index| names.aliases[index].statement == (0, 0)));
        if is_lost && is_free(&calls, name.start, name.end) {
            found.push(Splice::new(name.start, name.end, name.full));
        }
    }
    calls.append(&mut found);
    walk(file.root(), |node| {
        if node.kind() == "identifier"
            && file.slice(node) == "__MODULE__"
            && is_free(&calls, node.start_byte(), node.end_byte())
        {
            found.push(Splice::new(node.start_byte(), node.end_byte(), old));
        }
        true
    });
    let types = own_types(split.module, file, &spans);
    found.extend(types.map_err(|(reason, line)| split.refuse(&reason, line))?);
    found.append(&mut calls);
    found.extend(in_full(file.root(), file.text, old));
    Ok(found)
}

/// Calls between the functions that move and those that stay.
fn calls(split: &Split<'_>, file: &ParsedFile<'_>) -> Result<Vec<Splice>, Error> {
    let old = split.module.name.as_str();
    let mut found = Vec::new();
    for edge in split
        .moved
        .iter()
        .flat_map(|chunk| split.graph.callees(&chunk.id))
    {
        let (at, line) = (edge.call.name_start_byte as usize, edge.call.line);
        let is_written = edge.call.name_start_byte < edge.call.name_end_byte;
        if edge.to_module != old || !is_written {
            continue;
        }
        if split.moves(edge.to_chunk) {
            // With its module written, the call must lead to the new one.
            if edge.call.module.is_some() {
                let splice = redirected(&edge, Some(file.root()), split.new, true);
                found.push(splice.map_err(|reason| split.refuse(reason, line))?);
            }
            continue;
        }
        let is_function = split.graph.chunk(edge.to_chunk).is_some_and(|(to, _)| {
            matches!(to.kind, ChunkKind::Function { function } if matches!(function.keyword(), "def" | "defdelegate"))
        });
        if !is_function {
            let name = format!("{}/{}", edge.call.function, edge.call.arity);
            return Err(split.refuse(
                &format!("it needs the macro {name} of its old module"),
                line,
            ));
        }
        if edge.call.form == CallForm::Component {
            return Err(split.refuse(
                "a template calls a component that stays in the old module",
                line,
            ));
        }
        if edge.call.module.is_none() {
            found.push(Splice::new(at, at, format!("{old}.")));
        }
    }
    Ok(found)
}
