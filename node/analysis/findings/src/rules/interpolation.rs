//! Text that a program puts together and hands to something that runs it.

use super::value_inference::bound_to;
use super::{LintContext, word_search};
use aiex_syntax::{
    argument_nodes, kinds, left, named_children, operator, remote_name, right, slice,
};
use tree_sitter::Node;

/// Conversions that leave the text as it is.
const CONVERSIONS: [&str; 3] = ["to_charlist", "to_string", "trim"];

/// The arguments of a call, with what is piped into it.
pub(super) fn given<'t>(call: Node<'t>, text: &str) -> Vec<Node<'t>> {
    let piped = call
        .parent()
        .filter(|outer| operator(*outer, text) == "|>" && right(*outer) == Some(call))
        .and_then(left);
    piped.into_iter().chain(argument_nodes(call)).collect()
}

/// The literal behind an expression: the text itself, a variable that holds it, a conversion of either.
pub(super) fn literal<'t>(subject: &LintContext<'t>, node: Node<'t>) -> Option<Node<'t>> {
    let (kinds, text) = (kinds(), subject.text());
    let mut node = node;
    for _ in 0..4 {
        let kind = node.kind_id();
        if kind == kinds.string || kind == kinds.charlist || kind == kinds.sigil {
            return Some(node);
        }
        node = if kind == kinds.identifier {
            bound_to(subject, node)?
        } else if operator(node, text) == "|>" && converts(right(node)?, text) {
            left(node)?
        } else if converts(node, text) {
            argument_nodes(node).into_iter().next()?
        } else {
            return None;
        };
    }
    None
}

fn converts(node: Node<'_>, text: &str) -> bool {
    let name = match remote_name(node, text) {
        Some((_, function)) => Some(function),
        None => aiex_syntax::call_name(node, text),
    };
    name.is_some_and(|name| CONVERSIONS.contains(&name))
}

/// The interpolations of a literal whose value comes from outside of it: no attribute, no number, nothing escaped.
pub(super) fn foreign<'t>(literal: Node<'t>, text: &str) -> Vec<Node<'t>> {
    let mut found = named_children(literal);
    found.retain(|child| {
        let inside = slice(*child, text)
            .trim_start_matches("#{")
            .trim_end_matches('}')
            .trim();
        let is_own = inside.starts_with('@')
            || inside.starts_with("__")
            || [
                "escape",
                "quote",
                "to_integer",
                "System.pid",
                "length",
                "count",
            ]
            .iter()
            .any(|word| inside.contains(word))
            || word_search::stands_in(inside, "inspect");
        child.kind_id() == kinds().interpolation && !is_own
    });
    found
}
