//! How much the assertions of a test say.

use aiex_syntax::{argument_nodes, call_name, kinds, left, operator, remote_name, walk};
use tree_sitter::Node;

/// Functions that everybody has without an import; any other local call may assert something.
const PLAIN: &str = " abs apply binary_part div elem exit for fn hd if case cond import alias require inspect length map_size max \
min not put_in rem round self send spawn struct tl to_string tuple_size update_in with unless try receive throw quote unquote ";

/// How much the assertions of a test say.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Strength {
    Nothing,
    Types,
    Values,
}

/// How much the strongest assertion of a test says.
pub fn strength(body: Node<'_>, text: &str) -> Strength {
    let mut found = Strength::Nothing;
    walk(body, |node| {
        found = found.max(own_strength(node, text));
        found < Strength::Values
    });
    found
}

fn own_strength(node: Node<'_>, text: &str) -> Strength {
    if node.kind_id() == kinds().binary_operator {
        // `{:ok, _} = f()` fails when something else comes back
        let is_pattern = operator(node, text) == "="
            && left(node).is_some_and(|left| left.kind_id() != kinds().identifier);
        return if is_pattern {
            Strength::Values
        } else {
            Strength::Nothing
        };
    }
    // A helper of another module may assert, too.
    if let Some((_, function)) = remote_name(node, text) {
        let asserts = ["assert", "refute", "expect", "verify"];
        return if asserts.iter().any(|word| function.starts_with(word)) {
            Strength::Values
        } else {
            Strength::Nothing
        };
    }
    match call_name(node, text) {
        None => Strength::Nothing,
        Some("assert" | "refute")
            if argument_nodes(node)
                .first()
                .is_some_and(|it| is_constant(*it)) =>
        {
            Strength::Nothing
        }
        Some("assert") => match argument_nodes(node).first() {
            Some(only) if is_type_check(*only, text) => Strength::Types,
            _ => Strength::Values,
        },
        Some(name) if name.starts_with("is_") || PLAIN.contains(&format!(" {name} ")) => {
            Strength::Nothing
        }
        Some(_) => Strength::Values,
    }
}

/// `true`, `1 == 1`: whatever the code does, it holds.
fn is_constant(node: Node<'_>) -> bool {
    let named = [kinds().identifier, kinds().call, kinds().alias];
    let mut constant = true;
    walk(node, |inner| {
        constant &= !named.contains(&inner.kind_id());
        constant
    });
    constant
}

fn is_type_check(node: Node<'_>, text: &str) -> bool {
    call_name(node, text).is_some_and(|name| name.starts_with("is_") && name != "is_nil")
}
