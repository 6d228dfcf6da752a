//! Which kind of value an expression gives, where the text shows it: by its form, its pattern, a guard, a spec or an earlier use.

use super::known_functions::given;
use super::spec_types::declared;
use crate::refactor::evaluation_order::{is_sequence, way};
use crate::refactor::parsed_file::ParsedFile;
use aiex_syntax::{
    argument_nodes, call_name, left, named_children, operand, operator, remote_name, right,
};
use tree_sitter::Node;

/// Longest chain of variables and operators that is followed.
const DEPTH_MAX: usize = 12;

/// A kind of value, as far as functions ask for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueKind {
    Integer,
    Number,
    Text,
    List,
    Map,
    /// A map whose fields are known to be there.
    Struct,
    Tuple,
    Boolean,
    Atom,
}

impl ValueKind {
    /// Whether every value of this kind is one of the other, too.
    pub(super) fn is(self, other: Self) -> bool {
        self == other
            || matches!(
                (self, other),
                (Self::Integer, Self::Number)
                    | (Self::Boolean, Self::Atom)
                    | (Self::Struct, Self::Map)
            )
    }
}

/// Guards that tell the kind of their argument.
const GUARDS: [(&str, ValueKind); 9] = [
    ("is_integer", ValueKind::Integer),
    ("is_number", ValueKind::Number),
    ("is_float", ValueKind::Number),
    ("is_binary", ValueKind::Text),
    ("is_list", ValueKind::List),
    ("is_map", ValueKind::Map),
    ("is_tuple", ValueKind::Tuple),
    ("is_boolean", ValueKind::Boolean),
    ("is_atom", ValueKind::Atom),
];

/// The kind of value an expression gives; `None` when the text does not show it.
pub(super) fn kind(file: &ParsedFile<'_>, node: Node<'_>) -> Option<ValueKind> {
    at_depth(file, node, 0)
}

fn at_depth(file: &ParsedFile<'_>, node: Node<'_>, depth: usize) -> Option<ValueKind> {
    if depth > DEPTH_MAX {
        return None;
    }
    let deeper = |node: Node<'_>| at_depth(file, node, depth + 1);
    match node.kind() {
        "integer" | "char" => Some(ValueKind::Integer),
        "float" => Some(ValueKind::Number),
        "string" => Some(ValueKind::Text),
        "charlist" => Some(ValueKind::List),
        "boolean" => Some(ValueKind::Boolean),
        "nil" | "atom" | "quoted_atom" | "alias" => Some(ValueKind::Atom),
        "tuple" => Some(ValueKind::Tuple),
        "map" => {
            let is_struct = named_children(node)
                .iter()
                .any(|part| part.kind() == "struct");
            Some(if is_struct {
                ValueKind::Struct
            } else {
                ValueKind::Map
            })
        }
        "list" => {
            // `[a | b]` is a list when b is one.
            let last = named_children(node).into_iter().next_back();
            let tail = last.filter(|last| operator(*last, file.text) == "|");
            match tail.and_then(right) {
                Some(tail) => deeper(tail).filter(|kind| *kind == ValueKind::List),
                None => Some(ValueKind::List),
            }
        }
        "block" => match named_children(node).as_slice() {
            [only] => deeper(*only),
            _ => None,
        },
        "unary_operator" => match operator(node, file.text) {
            "!" | "not" => Some(ValueKind::Boolean),
            "-" | "+" => deeper(operand(node)?).filter(|kind| kind.is(ValueKind::Number)),
            _ => None,
        },
        "binary_operator" => of_operator(file, node, &deeper),
        "call" => match (call_name(node, file.text), remote_name(node, file.text)) {
            (Some(name), _) => given(None, name),
            (None, Some((module, name))) => given(Some(module), name),
            (None, None) => None,
        },
        "identifier" => of_variable(file, node, &deeper),
        _ => None,
    }
}

fn of_operator(
    file: &ParsedFile<'_>,
    node: Node<'_>,
    deeper: &impl Fn(Node<'_>) -> Option<ValueKind>,
) -> Option<ValueKind> {
    let (left, right) = (left(node)?, right(node)?);
    match operator(node, file.text) {
        "==" | "!=" | "===" | "!==" | "<" | ">" | "<=" | ">=" | "=~" | "in" | "not in" => {
            Some(ValueKind::Boolean)
        }
        "and" | "or" => deeper(right).filter(|kind| *kind == ValueKind::Boolean),
        "<>" => Some(ValueKind::Text),
        "++" | "--" => deeper(right).filter(|kind| *kind == ValueKind::List),
        "/" => Some(ValueKind::Number),
        "+" | "-" | "*" => match (deeper(left), deeper(right)) {
            (Some(ValueKind::Integer), Some(ValueKind::Integer)) => Some(ValueKind::Integer),
            _ => Some(ValueKind::Number),
        },
        "|>" | "=" => deeper(right),
        _ => None,
    }
}

/// What binds a variable, and the guards around it, show its kind.
fn of_variable(
    file: &ParsedFile<'_>,
    node: Node<'_>,
    deeper: &impl Fn(Node<'_>) -> Option<ValueKind>,
) -> Option<ValueKind> {
    let variable = file.scopes.starting_at(node.start_byte())?.variable?;
    let mut bindings = file.scopes.all(variable).filter(|o| o.binds);
    let (bound, None) = (bindings.next()?, bindings.next()) else {
        return None;
    };
    let name = file
        .root()
        .named_descendant_for_byte_range(bound.start, bound.end)?;
    let parent = name.parent()?;
    match operator(parent, file.text) {
        "=" if left(parent) == Some(name) => return deeper(right(parent)?),
        // `%Item{} = item` in a head
        "=" => return deeper(left(parent)?),
        // `"a" <> rest`
        "<>" => return Some(ValueKind::Text),
        _ => {}
    }
    let head = file.around(name, |above| {
        operator(above, file.text) == "when" || is_sequence(above)
    });
    let guard = head
        .filter(|head| operator(*head, file.text) == "when")
        .and_then(right);
    let guarded = guard.and_then(|guard| guarded(file, guard, variable));
    guarded
        .or_else(|| declared(file, name))
        .or_else(|| used_before(file, node, variable))
}

/// The kind that earlier code needs the variable to be: without it, this place would not be reached.
fn used_before(file: &ParsedFile<'_>, node: Node<'_>, variable: u32) -> Option<ValueKind> {
    let blocks: Vec<Node<'_>> = std::iter::successors(node.parent(), Node::parent)
        .filter(|above| is_sequence(*above))
        .collect();
    let mut uses = file
        .scopes
        .all(variable)
        .filter(|o| !o.binds && o.end <= node.start_byte());
    uses.find_map(|used| {
        let used = file
            .root()
            .named_descendant_for_byte_range(used.start, used.end)?;
        let kind = needed(file, used)?;
        let way = way(file, used).ok().filter(|way| way.obstacle.is_none())?;
        let block = way.statement.parent()?;
        let is_over = way.statement.end_byte() <= node.start_byte();
        (is_over && blocks.contains(&block)).then_some(kind)
    })
}

/// What an operator or a function needs an operand to be.
fn needed(file: &ParsedFile<'_>, operand: Node<'_>) -> Option<ValueKind> {
    let parent = operand.parent()?;
    let is_left = left(parent) == Some(operand);
    match operator(parent, file.text) {
        "+" | "-" | "*" | "/" => return Some(ValueKind::Number),
        "<>" => return Some(ValueKind::Text),
        "++" | "--" if is_left => return Some(ValueKind::List),
        _ => {}
    }
    let call = parent.parent().filter(|_| parent.kind() == "arguments")?;
    let is_first = argument_nodes(call).first() == Some(&operand);
    match (call_name(call, file.text), remote_name(call, file.text)) {
        (Some("div" | "rem"), _) => Some(ValueKind::Integer),
        (Some("length" | "hd" | "tl"), _) => Some(ValueKind::List),
        (Some("map_size"), _) => Some(ValueKind::Map),
        (None, Some(("String", _))) if is_first => Some(ValueKind::Text),
        (None, Some(("Map", name))) if is_first && name != "new" => Some(ValueKind::Map),
        _ => None,
    }
}

/// The kind that a guard demands of a variable, whatever else it demands.
fn guarded(file: &ParsedFile<'_>, guard: Node<'_>, variable: u32) -> Option<ValueKind> {
    if operator(guard, file.text) == "and" {
        let both = [left(guard)?, right(guard)?];
        return both
            .into_iter()
            .find_map(|part| guarded(file, part, variable));
    }
    let name = call_name(guard, file.text)?;
    let asked = argument_nodes(guard).first().copied()?;
    let is_asked = file
        .scopes
        .starting_at(asked.start_byte())
        .is_some_and(|o| o.variable == Some(variable) && o.end == asked.end_byte());
    let (_, kind) = GUARDS.iter().find(|(guard, _)| *guard == name)?;
    is_asked.then_some(*kind)
}
