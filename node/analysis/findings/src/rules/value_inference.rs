//! What a value is, as far as one function says it without doubt.

use super::LintContext;
use aiex_graph::{module_aliases, resolve_alias};
use aiex_syntax::{
    argument_nodes, call_name, keyword_value, kinds, left, named_children, operator, remote_name,
    right, slice,
};
use tree_sitter::Node;

/// Names and matches followed from one expression.
const STEPS_MAX: u8 = 8;

/// Functions that give a list, whatever they are given.
const LISTS: [(&str, &str); 13] = [
    (
        "Enum",
        " map filter reject sort sort_by take drop reverse uniq uniq_by to_list flat_map concat with_index zip chunk_every \
          chunk_by take_while drop_while dedup dedup_by shuffle slice map_every scan take_random intersperse ",
    ),
    ("String", " split graphemes codepoints to_charlist "),
    ("Map", " keys values to_list "),
    (
        "List",
        " flatten wrap delete delete_at insert_at replace_at update_at duplicate ",
    ),
    ("Keyword", " keys values get_values delete merge put "),
    ("Tuple", " to_list "),
    ("Integer", " digits "),
    ("Path", " split wildcard "),
    ("File", " ls! "),
    ("Regex", " split scan "),
    ("MapSet", " to_list "),
    ("Repo", " all "),
    ("System", " argv "),
];

/// What a value is known to be.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Value {
    List,
    /// Of the module with this full name.
    Struct(String),
}

/// Says what an expression or pattern gives; `None` when the function leaves it open.
pub(super) fn value(subject: &LintContext<'_>, module: &str, node: Node<'_>) -> Option<Value> {
    follow(subject, module, node, STEPS_MAX)
}

fn follow(subject: &LintContext<'_>, module: &str, node: Node<'_>, steps: u8) -> Option<Value> {
    let steps = steps.checked_sub(1)?;
    let (kinds, text) = (kinds(), subject.text());
    let kind = node.kind_id();
    let next = |node| follow(subject, module, node, steps);
    if kind == kinds.list {
        return Some(Value::List);
    }
    if kind == kinds.identifier {
        return next(bound_to(subject, node)?);
    }
    if kind == kinds.block {
        let inside = named_children(node);
        return inside
            .last()
            .copied()
            .filter(|_| inside.len() == 1)
            .and_then(next);
    }
    if kind == kinds.binary_operator {
        return match operator(node, text) {
            "=" => left(node).and_then(next).or_else(|| next(right(node)?)),
            "|>" => next(right(node)?),
            "++" | "--" => Some(Value::List),
            _ => None,
        };
    }
    if kind == kinds.map {
        let name = named_children(node)
            .into_iter()
            .find(|child| child.kind() == "struct")?;
        return full_name(subject, module, slice(name, text)).map(Value::Struct);
    }
    gives_list(node, text).then_some(Value::List)
}

/// The other side of the match that binds a variable.
pub(super) fn bound_to<'t>(subject: &LintContext<'t>, name: Node<'_>) -> Option<Node<'t>> {
    let scopes = subject.scopes();
    let variable = scopes.starting_at(name.start_byte())?.variable?;
    let mut binding = scopes.all(variable).filter(|place| place.binds);
    let (first, None) = (binding.next()?, binding.next()) else {
        return None;
    };
    let binder = subject
        .root()
        .descendant_for_byte_range(first.start, first.end)?;
    let matched = binder.parent()?;
    if matched.kind_id() != kinds().binary_operator || operator(matched, subject.text()) != "=" {
        return None;
    }
    let (left, right) = (left(matched)?, right(matched)?);
    Some(if left == binder { right } else { left })
}

fn gives_list(node: Node<'_>, text: &str) -> bool {
    if let Some((module, function)) = remote_name(node, text) {
        // `Shop.Repo.all(…)`
        let module = module.rsplit('.').next().unwrap_or(module);
        return LISTS.iter().any(|(known, functions)| {
            *known == module && functions.contains(&format!(" {function} "))
        });
    }
    let collects = |key| keyword_value(node, key, text).is_some();
    let options = argument_nodes(node)
        .into_iter()
        .any(|argument| argument.kind_id() == kinds().keywords);
    call_name(node, text) == Some("for") && !(options && (collects("into") || collects("reduce")))
}

/// Resolves the name of a struct as written; `None` when it is not written, as in `%module{}`.
fn full_name(subject: &LintContext<'_>, module: &str, written: &str) -> Option<String> {
    if let Some(rest) = written.strip_prefix("__MODULE__") {
        return Some(format!("{module}{rest}"));
    }
    let info = subject.module(module)?;
    let is_written = written.starts_with(|c: char| c.is_ascii_uppercase());
    is_written.then(|| resolve_alias(&module_aliases(subject.file, info), written))
}
