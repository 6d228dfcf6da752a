//! Whether an expression can take the place of another as it is, or needs parentheses to stay one operand.

use super::evaluation_order::is_sequence;
use super::parsed_file::ParsedFile;
use aiex_syntax::{arguments, do_block, operator, right};
use tree_sitter::Node;

/// An expression whose end is open to what follows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OpenEnded<'a> {
    Operator(&'a str),
    /// A call without parentheses, or one with a block.
    Call,
}

/// How open an expression is; `None` when it stands by itself everywhere.
pub(super) fn openness<'a>(file: &ParsedFile<'a>, value: Node<'_>) -> Option<OpenEnded<'a>> {
    match value.kind() {
        "binary_operator" | "unary_operator" => {
            Some(OpenEnded::Operator(operator(value, file.text)))
        }
        "call" => {
            let bare = arguments(value).is_some_and(|all| !file.slice(all).starts_with('('));
            (bare || do_block(value).is_some()).then_some(OpenEnded::Call)
        }
        _ => None,
    }
}

/// Whether `value` must be wrapped in the place of `place`.
pub(super) fn needs_parentheses(file: &ParsedFile<'_>, value: Node<'_>, place: Node<'_>) -> bool {
    openness(file, value).is_some_and(|open| !is_delimited(file, open, place))
}

/// Whether the surroundings of a place hold an open expression together.
pub(super) fn is_delimited(file: &ParsedFile<'_>, open: OpenEnded<'_>, place: Node<'_>) -> bool {
    let Some(parent) = place.parent() else {
        return true;
    };
    let is_call = open == OpenEnded::Call;
    let is_right = right(parent) == Some(place);
    match (parent.kind(), operator(parent, file.text)) {
        ("interpolation", _) => true,
        ("arguments", _) => file.slice(parent).starts_with('(') && !is_call,
        ("list" | "tuple" | "pair", _) => !is_call,
        ("binary_operator", "=") => is_right,
        ("binary_operator", "=>") => is_right && !is_call,
        ("binary_operator", "|>") => !is_right && open == OpenEnded::Operator("|>"),
        _ => is_sequence(parent),
    }
}
