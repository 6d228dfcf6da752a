//! The patterns that parameters of the new function need.
//!
//! From Elixir 1.19 on, `%Cart{cart | …}` warns unless the type checker knows that `cart` is that struct, and what it knows
//! ends at the head of a function. A pattern is given only where it cannot make working code raise.

use crate::refactor::parsed_file::ParsedFile;
use aiex_reading::parse_head;
use aiex_syntax::{
    argument_nodes, call_name, do_block, keyword_value, left, named_children, operator, right, walk,
};
use tree_sitter::Node;

/// Bindings and calls that are followed back to a struct.
const DEPTH_MAX: u8 = 8;

/// The name of the struct, as written, that a variable read in the range must be matched with.
pub(super) fn needed<'a>(
    file: &'a ParsedFile<'a>,
    range: (usize, usize),
    variable: u32,
) -> Option<&'a str> {
    let mut updates = Vec::new();
    walk(file.root(), |node| {
        if let (Some(name), Some(value)) = (struct_name(file, node), updated(file, node)) {
            updates.push((name, value));
        }
        true
    });
    // Its type may reach any update in the file, as the result of a function.
    let known = of_variable(file, variable, DEPTH_MAX);
    let known = known.filter(|known| updates.iter().any(|(name, _)| name == known));
    known.or_else(|| {
        let demands = |(_, value): &&(&str, Node<'_>)| {
            variable_of(file, *value) == Some(variable) && always_runs(file, *value, range)
        };
        updates.iter().find(demands).map(|(name, _)| *name)
    })
}

/// `Cart` of `%Cart{…}`.
fn struct_name<'a>(file: &ParsedFile<'a>, map: Node<'_>) -> Option<&'a str> {
    let name = file.slice(part(map, "struct")?);
    (name.starts_with(char::is_uppercase) || name.starts_with("__MODULE__")).then_some(name)
}

/// `cart` of `%{cart | …}` and `%Cart{cart | …}`.
fn updated<'t>(file: &ParsedFile<'_>, map: Node<'t>) -> Option<Node<'t>> {
    let content = part(map, "map_content")?.named_child(0)?;
    left(content).filter(|_| operator(content, file.text) == "|")
}

fn part<'t>(map: Node<'t>, kind: &str) -> Option<Node<'t>> {
    let parts = (map.kind() == "map").then(|| named_children(map))?;
    parts.into_iter().find(|part| part.kind() == kind)
}

fn variable_of(file: &ParsedFile<'_>, node: Node<'_>) -> Option<u32> {
    let found = file.scopes.starting_at(node.start_byte())?;
    found.variable.filter(|_| node.kind() == "identifier")
}

/// The struct that a variable certainly is, by the match that binds it.
fn of_variable<'a>(file: &'a ParsedFile<'a>, variable: u32, depth: u8) -> Option<&'a str> {
    let bound = file.scopes.all(variable).find(|it| it.binds)?;
    let name = file
        .root()
        .named_descendant_for_byte_range(bound.start, bound.end)?;
    let matches = std::iter::successors(name.parent(), Node::parent);
    let whole = matches
        .take_while(|above| operator(*above, file.text) == "=")
        .last()?;
    of_value(file, whole, depth)
}

fn of_value<'a>(file: &'a ParsedFile<'a>, value: Node<'_>, depth: u8) -> Option<&'a str> {
    let depth = depth.checked_sub(1)?;
    let of = |node: Option<Node<'_>>| of_value(file, node?, depth);
    match (value.kind(), operator(value, file.text)) {
        ("map", _) => struct_name(file, value).or_else(|| of(updated(file, value))),
        ("identifier", _) => {
            let read = file.scopes.starting_at(value.start_byte());
            of_variable(file, read.filter(|it| !it.binds)?.variable?, depth)
        }
        (_, "=") => of(left(value)).or_else(|| of(right(value))),
        (_, "|>") => of(right(value)),
        ("call", _) => of_result(file, value, depth),
        _ => None,
    }
}

/// The struct that every clause of a function of the same module ends with.
fn of_result<'a>(file: &'a ParsedFile<'a>, call: Node<'_>, depth: u8) -> Option<&'a str> {
    let name = call_name(call, file.text)?;
    let pipe = call.parent().filter(|it| operator(*it, file.text) == "|>");
    let arity = argument_nodes(call).len() + usize::from(pipe.and_then(right) == Some(call));
    let is_clause = |node: &Node<'_>| {
        let first = argument_nodes(*node).into_iter().next();
        let head = first.and_then(|first| parse_head(first, file.text));
        matches!(call_name(*node, file.text), Some("def" | "defp"))
            && head.is_some_and(|head| head.name == name && usize::from(head.arity) == arity)
    };
    let statements = named_children(file.definition(call)?.parent()?);
    let mut results = statements.into_iter().filter(is_clause).map(|clause| {
        let last = do_block(clause).and_then(|block| named_children(block).pop());
        let last = last.or_else(|| keyword_value(clause, "do", file.text))?;
        of_value(file, last, depth)
    });
    let first = results.next()??;
    results.all(|other| other == Some(first)).then_some(first)
}

/// Whether a node is evaluated whenever the range is.
fn always_runs(file: &ParsedFile<'_>, node: Node<'_>, (start, end): (usize, usize)) -> bool {
    let is_inside = |it: &Node<'_>| start <= it.start_byte() && it.end_byte() <= end;
    let may_skip = |above: Node<'_>| {
        let has_body = || keyword_value(above, "do", file.text).is_some();
        let is_lazy = matches!(operator(above, file.text), "&" | "&&" | "||" | "and" | "or");
        is_lazy || above.kind() == "anonymous_function" || do_block(above).is_some() || has_body()
    };
    let around = std::iter::successors(node.parent(), Node::parent);
    is_inside(&node) && !around.take_while(is_inside).any(may_skip)
}
