//! The function as it reads in its new module: what it took from the old one is written in full.

use super::Move;
use crate::error::Error;
use crate::refactor::code_motion::of_its_module;
use crate::refactor::doc_references::in_full;
use crate::refactor::indentation::end_of_line;
use crate::refactor::module_references::ModuleReferences;
use crate::refactor::parsed;
use crate::refactor::parsed_file::ParsedFile;
use crate::refactor::qualify_types::own_types;
use aiex_syntax::splice::{Splice, apply};
use aiex_syntax::{call_name, do_block, named_children, operand, operator, slice, walk};

/// The text to insert, with its documentation, indented for the new module.
pub(super) fn written(moved: &Move<'_>, file: &ParsedFile<'_>) -> Result<String, Error> {
    let span = moved
        .chunk
        .spans
        .first()
        .ok_or_else(|| moved.refuse("its source is not available", 0))?;
    let (start, end) = (span.start_byte as usize, span.end_byte as usize);
    let old = &moved.from.0.name;
    let mut splices = Vec::new();
    let mut attribute = None;
    walk(file.root(), |node| {
        let inside = start <= node.start_byte() && node.end_byte() <= end;
        if inside
            && operator(node, file.text) == "@"
            && operand(node).is_some_and(|name| name.kind() == "identifier")
        {
            attribute = attribute.or(Some(node));
        }
        if inside && node.kind() == "identifier" && file.slice(node) == "__MODULE__" {
            splices.push(Splice::new(node.start_byte(), node.end_byte(), old));
        }
        node.start_byte() < end && start < node.end_byte()
    });
    if let Some(attribute) = attribute {
        let line = attribute.start_position().row as u32 + 1;
        return Err(moved.refuse(
            &format!("it needs the attribute {}", file.slice(attribute)),
            line,
        ));
    }
    if let Some((at, reason)) = of_its_module(file, (start, end), &moved.to.1.path) {
        return Err(moved.refuse_at(&reason, file.place(at)));
    }
    for name in ModuleReferences::in_graph(moved.graph, file.root(), file.text, moved.from.1).found
    {
        if start <= name.start
            && name.end <= end
            && file.text.get(name.start..name.end) != Some(&name.full)
        {
            splices.retain(|splice| {
                splice.end as usize <= name.start || name.end <= splice.start as usize
            });
            splices.push(Splice::new(name.start, name.end, name.full));
        }
    }
    for edge in moved.graph.callees(&moved.chunk.id) {
        if edge.call.module.is_none() && edge.to_chunk != moved.chunk.id && edge.to_module == *old {
            let at = edge.call.name_start_byte as usize;
            splices.push(Splice::new(at, at, format!("{old}.")));
        }
    }
    let examples = in_full(file.root(), file.text, old).into_iter();
    splices.extend(examples.filter(|it| start <= it.start as usize && it.end as usize <= end));
    let types = own_types(moved.from.0, file, &[(start, end)]);
    splices.extend(types.map_err(|(reason, line)| moved.refuse(&reason, line))?);
    for splice in &mut splices {
        splice.start -= span.start_byte;
        splice.end -= span.start_byte;
    }
    let text = file.text.get(start..end).unwrap_or_default();
    splices.sort();
    splices.dedup();
    let text = apply(text, &splices);
    let text = text.and_then(|text| apply(&text, &moved.documented(&text)));
    let text = text.ok_or_else(|| moved.refuse("two edits overlap", 0))?;
    Ok(format!("\n\n{}{}", file.indent(start), text.trim_end()))
}

/// Behind the last statement of the new module.
pub(super) fn end_of_module(moved: &Move<'_>, text: &str) -> Result<usize, Error> {
    let path = &moved.to.1.path;
    let tree = parsed(path, text)?;
    let mut module = None;
    walk(tree.root_node(), |node| {
        if node.start_byte() == moved.to.0.span.start_byte as usize
            && call_name(node, text) == Some("defmodule")
        {
            module = module.or(Some(node));
        }
        module.is_none()
    });
    let block = module.and_then(do_block);
    let block = block.ok_or_else(|| {
        moved.refuse_at(
            "the target module has no do … end block",
            format!("{path}:1"),
        )
    })?;
    let file =
        ParsedFile::new(path, text).ok_or_else(|| Error::BrokenFile { path: path.clone() })?;
    let last = named_children(block).into_iter().next_back();
    Ok(last.map_or_else(
        || block.start_byte() + slice(block, text).find('\n').unwrap_or(2),
        |last| end_of_line(&file, last),
    ))
}
