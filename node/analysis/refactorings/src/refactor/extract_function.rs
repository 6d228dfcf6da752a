//! Makes a private function of an expression or of statements: what they read goes in, what is read later comes out.

mod body;
mod struct_patterns;

use super::checked_rewrite::{Draft, Piece};
use super::code_motion::{cut_capture, means_the_same};
use super::evaluation_order::way;
use super::indentation::end_of_line;
use super::parsed_file::{ParsedFile, Rejection};
use super::request::Selection;
use aiex_reading::parse_head;
use aiex_syntax::chunk::FunctionKind;
use aiex_syntax::{argument_nodes, call_name, left, named_children, operator, right, walk};
use tree_sitter::Node;

/// Most parameters of a function that people still understand.
const PARAMETERS_MAX: usize = 12;

/// A variable that crosses the border of the new function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Crossing<'a> {
    name: &'a str,
    variable: u32,
}

impl Crossing<'_> {
    fn piece(self) -> Piece {
        Piece::Variable(self.name.to_owned(), self.variable)
    }
}

pub(super) fn extract_function<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
    name: &str,
) -> Result<Draft<'a>, Rejection> {
    super::rename_preconditions::new_name(name)
        .map_err(|error| Rejection::new(place.start, error.to_string(), "choose another name"))?;
    let (nodes, are_statements) = match file.statements(place) {
        Ok(nodes) => (nodes, true),
        Err(_) => (vec![file.expression(place)?], false),
    };
    let (Some(first), Some(last)) = (nodes.first().copied(), nodes.last().copied()) else {
        return Err(Rejection::new(
            place.start,
            "nothing is selected",
            "select whole statements: path:LINE-LINE",
        ));
    };
    file.outside_quote(first)?;
    if !are_statements {
        way(file, first)?;
    }
    let definition = enclosing(file, first)?;
    let range = (first.start_byte(), last.end_byte());
    let after = end_of_line(file, last_clause(file, definition));
    check_contents(file, definition, range, after)?;
    check_free(file, name)?;
    let parameters = read_inside(file, range);
    let results = read_later(file, range);
    if parameters.len() > PARAMETERS_MAX {
        let reason = format!(
            "the selection reads {} variables from outside, too many to pass as parameters",
            parameters.len()
        );
        return Err(Rejection::new(
            range.0,
            reason,
            "select less code, or group related variables in a map first",
        ));
    }
    if !are_statements && !results.is_empty() {
        return Err(Rejection::new(
            range.0,
            "the selected code binds variables that are read later",
            "select the whole statement",
        ));
    }
    let mut draft = Draft::new(file);
    draft.replace(range.0, range.1, call(name, &parameters, &results));
    let outer = file.indent(definition.start_byte());
    let mut pieces = vec![Piece::Text(format!("\n\n{outer}defp {name}"))];
    pieces.extend(head(file, range, &parameters));
    pieces.push(Piece::Text(format!(" do\n{outer}  ")));
    pieces.extend(body::moved(file, &nodes, &format!("{outer}  "), &results));
    pieces.push(Piece::Text(format!("\n{outer}end")));
    draft.replace(after, after, pieces);
    Ok(draft)
}

/// `(%Cart{} = cart, count)`; nothing without parameters.
fn head(file: &ParsedFile<'_>, range: (usize, usize), parameters: &[Crossing<'_>]) -> Vec<Piece> {
    let mut pieces = Vec::new();
    for parameter in parameters {
        pieces.push(Piece::from(if pieces.is_empty() { "(" } else { ", " }));
        let name = struct_patterns::needed(file, range, parameter.variable);
        pieces.extend(name.map(|name| Piece::Text(format!("%{name}{{}} = "))));
        pieces.push(parameter.piece());
    }
    pieces.extend((!parameters.is_empty()).then(|| Piece::from(")")));
    pieces
}

/// `name(a, b)`, `x = name(a, b)` or `{x, y} = name(a, b)`.
fn call(name: &str, parameters: &[Crossing<'_>], results: &[Crossing<'_>]) -> Vec<Piece> {
    let mut pieces = match results {
        [] => Vec::new(),
        [only] => vec![only.piece(), Piece::from(" = ")],
        several => listed("{", several, "} = "),
    };
    pieces.push(Piece::from(name));
    pieces.extend(listed("(", parameters, ")"));
    pieces
}

fn listed(open: &str, variables: &[Crossing<'_>], close: &str) -> Vec<Piece> {
    let mut pieces = vec![Piece::from(open)];
    for (at, variable) in variables.iter().enumerate() {
        if at > 0 {
            pieces.push(Piece::from(", "));
        }
        pieces.push(variable.piece());
    }
    pieces.push(Piece::from(close));
    pieces
}

/// The definition around the selection, directly in a module.
fn enclosing<'t>(file: &ParsedFile<'_>, node: Node<'t>) -> Result<Node<'t>, Rejection> {
    let definition = file.definition(node).ok_or_else(|| {
        Rejection::new(
            node.start_byte(),
            "the selection is not inside a function",
            "select code inside a function body",
        )
    })?;
    let holder = definition
        .parent()
        .and_then(|block| call_name(block.parent()?, file.text));
    if matches!(holder, Some("defmodule" | "defimpl" | "describe")) {
        return Ok(definition);
    }
    Err(Rejection::new(
        definition.start_byte(),
        "the enclosing function is generated by other code",
        "only functions written directly in a module can be split",
    ))
}

/// Refuses code that means something else in another function, which begins at `to`.
fn check_contents(
    file: &ParsedFile<'_>,
    definition: Node<'_>,
    range: (usize, usize),
    to: usize,
) -> Result<(), Rejection> {
    let refuse = |at, reason| {
        let hint = "leave that statement out of the selection, or move it to the module body";
        Err(Rejection::new(at, reason, hint))
    };
    if let Some(directive) = file.own_directive(definition) {
        let reason = "the enclosing function has its own alias or import";
        return refuse(directive.start_byte(), reason);
    }
    if let Some(at) = cut_capture(file, range) {
        return refuse(
            at,
            "it is part of a capture that begins outside the selection",
        );
    }
    means_the_same(file, range, to)
}

/// Refuses a name that something in the file already calls or defines.
fn check_free(file: &ParsedFile<'_>, name: &str) -> Result<(), Rejection> {
    let mut taken = None;
    walk(file.root(), |inner| {
        let is_variable = || {
            file.scopes
                .starting_at(inner.start_byte())
                .is_some_and(|o| o.variable.is_some())
        };
        let is_remote = || {
            inner
                .parent()
                .is_some_and(|dot| dot.kind() == "dot" && right(dot) == Some(inner))
        };
        if inner.kind() == "identifier"
            && file.slice(inner) == name
            && !is_variable()
            && !is_remote()
        {
            taken = taken.or(Some(inner.start_byte()));
        }
        taken.is_none()
    });
    match taken {
        None => Ok(()),
        Some(at) => Err(Rejection::new(
            at,
            format!("`{name}` is already a function here"),
            "choose another name",
        )),
    }
}

/// Variables bound outside the range and read inside, in the order of reading.
fn read_inside<'a>(file: &ParsedFile<'a>, range: (usize, usize)) -> Vec<Crossing<'a>> {
    let is_inside = |byte: usize| (range.0..range.1).contains(&byte);
    let hidden = file
        .scopes
        .hidden
        .iter()
        .filter(|hidden| is_inside(hidden.start));
    let written = file
        .scopes
        .within(range.0, range.1)
        .iter()
        .filter(|o| !o.binds)
        .filter_map(|o| o.variable);
    let mut found: Vec<Crossing<'a>> = Vec::new();
    for variable in written.chain(hidden.flat_map(|hidden| hidden.sees.iter().copied())) {
        let Some(bound) = file
            .scopes
            .all(variable)
            .find(|o| o.binds && !is_inside(o.start))
        else {
            continue;
        };
        let name = &file.text[bound.start..bound.end];
        if !found.iter().any(|known| known.variable == variable) {
            found.push(Crossing { name, variable });
        }
    }
    found
}

/// Variables bound inside the range and read behind it.
fn read_later<'a>(file: &ParsedFile<'a>, range: (usize, usize)) -> Vec<Crossing<'a>> {
    let mut found: Vec<Crossing<'a>> = Vec::new();
    for bound in file
        .scopes
        .within(range.0, range.1)
        .iter()
        .filter(|o| o.binds)
    {
        let Some(variable) = bound.variable else {
            continue;
        };
        let read = file.scopes.all(variable).any(|o| o.start >= range.1);
        let hidden = file
            .scopes
            .hidden
            .iter()
            .any(|h| h.start >= range.1 && h.sees.contains(&variable));
        if (read || hidden) && !found.iter().any(|known| known.variable == variable) {
            found.push(Crossing {
                name: &file.text[bound.start..bound.end],
                variable,
            });
        }
    }
    found
}

/// The last clause of the function that a clause belongs to.
fn last_clause<'t>(file: &ParsedFile<'_>, clause: Node<'t>) -> Node<'t> {
    let head = |node: Node<'_>| {
        let keyword = call_name(node, file.text).and_then(FunctionKind::from_keyword)?;
        let head = parse_head(argument_nodes(node).into_iter().next()?, file.text)?;
        Some((keyword, head.name.to_owned(), head.arity))
    };
    let siblings = clause.parent().map(named_children).unwrap_or_default();
    let own = head(clause);
    let mut same = siblings
        .into_iter()
        .filter(|sibling| own.is_some() && head(*sibling) == own);
    same.next_back().unwrap_or(clause)
}

/// `name = value` with nothing else on the left.
fn bound_value<'t>(file: &ParsedFile<'_>, statement: Node<'t>) -> Option<(Node<'t>, Node<'t>)> {
    let name = left(statement)
        .filter(|name| operator(statement, file.text) == "=" && name.kind() == "identifier")?;
    Some((name, right(statement)?))
}
