//! What `case`, `for` and their like add to the risk of their parts: no clause may fit.

use super::effects::Grade;
use super::type_inference::{ValueKind, kind};
use crate::refactor::parsed_file::ParsedFile;
use aiex_syntax::{argument_nodes, do_block, keyword_value, left, named_children, operator, right};
use tree_sitter::Node;

/// The grade of a special form without its parts; `None` for functions.
pub(super) fn grade(file: &ParsedFile<'_>, name: &str, node: Node<'_>) -> Option<Grade> {
    let clauses = do_block(node).map(named_children).unwrap_or_default();
    Some(match name {
        "if" | "unless" | "try" => Grade::None,
        "case" => {
            let heads: Vec<&str> = clauses
                .iter()
                .map(|clause| left(*clause).map_or("", |head| file.slice(head)))
                .collect();
            let subject = argument_nodes(node).first().and_then(|it| kind(file, *it));
            let is_boolean = subject == Some(ValueKind::Boolean)
                && heads.contains(&"true")
                && heads.contains(&"false");
            unless_all_fit(is_boolean || fits_all(&clauses))
        }
        "cond" => {
            let last = clauses.last().and_then(|clause| left(*clause));
            unless_all_fit(last.is_some_and(|head| file.slice(head) == "true"))
        }
        "with" => {
            let otherwise = clauses.iter().find(|part| part.kind() == "else_block");
            let is_short = keyword_value(node, "else", file.text).is_some();
            unless_all_fit(
                !is_short && otherwise.is_none_or(|block| fits_all(&named_children(*block))),
            )
        }
        "for" => {
            let mut generators = argument_nodes(node)
                .into_iter()
                .filter(|part| operator(*part, file.text) == "<-");
            let is_list =
                |part| right(part).and_then(|from| kind(file, from)) == Some(ValueKind::List);
            if generators.all(is_list) {
                Grade::None
            } else {
                Grade::Type
            }
        }
        "receive" | "binding" | "super" | "var!" | "unquote" | "unquote_splicing" => Grade::Effect,
        _ => return None,
    })
}

const fn unless_all_fit(fits: bool) -> Grade {
    if fits { Grade::None } else { Grade::Raise }
}

/// Whether the last clause takes any value.
fn fits_all(clauses: &[Node<'_>]) -> bool {
    let mut clauses = clauses.iter().filter(|part| part.kind() == "stab_clause");
    let head = clauses.next_back().and_then(|clause| left(*clause));
    let patterns = head
        .filter(|head| head.kind() == "arguments")
        .map(named_children)
        .unwrap_or_default();
    matches!(patterns.as_slice(), [only] if only.kind() == "identifier")
}
