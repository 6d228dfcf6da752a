//! What the functions of the same module do, as far as their text shows it.

use super::effects::{Grade, Reader};
use crate::refactor::parsed_file::{ParsedFile, PlacesByFunction};
use aiex_reading::parse_head;
use aiex_syntax::{argument_nodes, call_name, do_block, keyword_value, named_children, walk};
use tree_sitter::Node;

/// Longest chain of functions that is followed; what is further away may do anything.
const FOLLOWED_MAX: usize = 3;

/// The worst of a function's clauses; anything when it is not written in the module.
pub(super) fn of_own_function(
    reader: Reader<'_>,
    call: Node<'_>,
    name: &str,
    arity: usize,
) -> Grade {
    let file = reader.file;
    if reader.followed >= FOLLOWED_MAX {
        return Grade::Effect;
    }
    let module = module_around(file, call);
    let all = file.clauses.get_or_init(|| all_clauses(file));
    let mut clauses = file.nodes_for(all, name, arity);
    clauses.retain(|clause| module_around(file, *clause) == module);
    let Some(last) = clauses.last() else {
        return Grade::Effect;
    };
    let inner = Reader {
        followed: reader.followed + 1,
        ..reader
    };
    let own = if takes_anything(file, *last) {
        Grade::None
    } else {
        Grade::Raise
    };
    let bodies = clauses.iter().flat_map(|clause| {
        let block = do_block(*clause).map(named_children);
        block.unwrap_or_else(|| {
            keyword_value(*clause, "do", file.text)
                .into_iter()
                .collect()
        })
    });
    bodies
        .map(|part| inner.expression(part).grade)
        .fold(own, Grade::max)
}

fn all_clauses(file: &ParsedFile<'_>) -> PlacesByFunction {
    let mut all = PlacesByFunction::new();
    walk(file.root(), |node| {
        if !matches!(call_name(node, file.text), Some("def" | "defp")) {
            return true;
        }
        let first = argument_nodes(node).into_iter().next();
        if let Some(head) = first.and_then(|head| parse_head(head, file.text)) {
            let clauses = all.entry((head.name.to_owned(), head.arity.into()));
            clauses
                .or_default()
                .push((node.start_byte(), node.end_byte()));
        }
        false
    });
    all
}

fn module_around(file: &ParsedFile<'_>, node: Node<'_>) -> Option<usize> {
    let is_module = |above: Node<'_>| {
        matches!(
            call_name(above, file.text),
            Some("defmodule" | "defimpl" | "defprotocol")
        )
    };
    file.around(node, is_module)
        .map(|module| module.start_byte())
}

/// Whether a clause has plain variables only and no guard.
fn takes_anything(file: &ParsedFile<'_>, clause: Node<'_>) -> bool {
    let head = argument_nodes(clause).into_iter().next();
    let is_guarded = head.is_some_and(|head| aiex_syntax::operator(head, file.text) == "when");
    let parameters = head
        .and_then(|head| parse_head(head, file.text))
        .map(|head| argument_nodes(head.call))
        .unwrap_or_default();
    !is_guarded && parameters.iter().all(|it| it.kind() == "identifier")
}
