//! Marks variables that are never read with an underscore, but for those that a macro is known to read by their names.

use super::checked_rewrite::{Draft, Piece};
use super::parsed_file::{ParsedFile, Rejection};
use super::request::Selection;
use aiex_syntax::chunk::FunctionKind;
use aiex_syntax::scope::Occurrence;
use aiex_syntax::{argument_nodes, call_name, do_block, keyword_value};
use std::collections::HashMap;
use tree_sitter::Node;

pub(super) fn underscore_unused<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
    read_by_macros: &str,
) -> Result<Draft<'a>, Rejection> {
    // Occurrences of each variable: one that stands alone is never read.
    let mut counts: HashMap<u32, usize> = HashMap::new();
    let hidden = file
        .scopes
        .hidden
        .iter()
        .flat_map(|hidden| hidden.sees.iter().copied());
    for variable in file
        .scopes
        .occurrences
        .iter()
        .filter_map(|o| o.variable)
        .chain(hidden)
    {
        *counts.entry(variable).or_default() += 1;
    }
    let mut draft = Draft::new(file);
    for occurrence in file
        .scopes
        .within(place.start, place.end.max(place.start + 1))
    {
        let name = &file.text[occurrence.start..occurrence.end];
        let Some(variable) = occurrence.variable.filter(|v| counts.get(v) == Some(&1)) else {
            continue;
        };
        if read_by_macros.split(',').any(|read| read == name) {
            continue;
        }
        if name.starts_with('_') || !occurrence.binds || !may_change(file, occurrence) {
            continue;
        }
        draft.replace(
            occurrence.start,
            occurrence.end,
            vec![Piece::Variable(format!("_{name}"), variable)],
        );
    }
    Ok(draft)
}

/// A head without a body names its parameters for the documentation.
fn may_change(file: &ParsedFile<'_>, occurrence: &Occurrence) -> bool {
    let Some(node) = file
        .root()
        .named_descendant_for_byte_range(occurrence.start, occurrence.end)
    else {
        return false;
    };
    let is_definition = |above: Node<'_>| {
        call_name(above, file.text)
            .and_then(FunctionKind::from_keyword)
            .is_some()
    };
    let Some(definition) = file.around(node, is_definition) else {
        return true;
    };
    let in_head = argument_nodes(definition)
        .first()
        .is_some_and(|head| node.end_byte() <= head.end_byte());
    let has_body =
        do_block(definition).is_some() || keyword_value(definition, "do", file.text).is_some();
    has_body || !in_head
}
