//! The kinds of value that a function's `@spec` promises for its parameters.

use super::type_inference::ValueKind;
use crate::refactor::parsed_file::{ParsedFile, PlacesByFunction};
use aiex_reading::parse_head;
use aiex_syntax::{
    argument_nodes, call_name, left, named_children, operand, operator, right, walk,
};
use tree_sitter::Node;

/// The kind of a parameter, given its name in the head of a function.
pub(super) fn declared(file: &ParsedFile<'_>, parameter: Node<'_>) -> Option<ValueKind> {
    let definition = file.definition(parameter)?;
    let head = parse_head(argument_nodes(definition).into_iter().next()?, file.text)?;
    let index = argument_nodes(head.call)
        .iter()
        .position(|it| *it == parameter)?;
    let all = file.specs.get_or_init(|| all_specs(file));
    let mut own = file
        .nodes_for(all, head.name, head.arity.into())
        .into_iter();
    let above = own.rfind(|node| {
        node.start_byte() < definition.start_byte() && node.parent() == definition.parent()
    })?;
    of_type(
        file,
        argument_nodes(spec(file, above)?).get(index).copied()?,
    )
}

fn all_specs(file: &ParsedFile<'_>) -> PlacesByFunction {
    let mut all = PlacesByFunction::new();
    walk(file.root(), |node| {
        if let Some(spec) = spec(file, node)
            && let Some(name) = call_name(spec, file.text)
        {
            let specs = all.entry((name.to_owned(), argument_nodes(spec).len()));
            specs
                .or_default()
                .push((node.start_byte(), node.end_byte()));
        }
        true
    });
    all
}

/// `name(types)` of `@spec name(types) :: type`.
fn spec<'t>(file: &ParsedFile<'_>, node: Node<'t>) -> Option<Node<'t>> {
    let inner = operand(node).filter(|_| operator(node, file.text) == "@")?;
    let whole = argument_nodes(inner)
        .into_iter()
        .next()
        .filter(|_| call_name(inner, file.text) == Some("spec"))?;
    // Types that a `when` names are not followed.
    left(whole).filter(|_| operator(whole, file.text) == "::")
}

fn of_type(file: &ParsedFile<'_>, written: Node<'_>) -> Option<ValueKind> {
    if operator(written, file.text) == "::" {
        return of_type(file, right(written)?);
    }
    match written.kind() {
        "list" => return Some(ValueKind::List),
        "tuple" => return Some(ValueKind::Tuple),
        "map" => {
            let parts = named_children(written);
            let is_struct = parts.iter().any(|part| part.kind() == "struct");
            return Some(if is_struct {
                ValueKind::Struct
            } else {
                ValueKind::Map
            });
        }
        _ => {}
    }
    let name = file.slice(written).split('(').next().unwrap_or_default();
    Some(match name.trim() {
        "integer" | "non_neg_integer" | "pos_integer" | "neg_integer" | "byte" | "char" => {
            ValueKind::Integer
        }
        "number" | "float" => ValueKind::Number,
        "String.t" | "binary" => ValueKind::Text,
        "list" | "keyword" | "charlist" | "nonempty_list" => ValueKind::List,
        "map" => ValueKind::Map,
        "boolean" => ValueKind::Boolean,
        "atom" | "module" => ValueKind::Atom,
        _ => return None,
    })
}
