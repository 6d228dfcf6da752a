//! Gives an expression a name: `name = expression` before its statement, the name in its place.

use super::checked_rewrite::{Draft, Piece};
use super::code_motion::runs_earlier;
use super::evaluation_order::{is_body_pair, way};
use super::parsed_file::{ParsedFile, Rejection};
use super::rename_variable::check_name;
use super::request::Selection;
use aiex_syntax::chunk::FunctionKind;
use aiex_syntax::{argument_nodes, call_name, named_children, operator};
use tree_sitter::Node;

pub(super) fn extract_variable<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
    name: &str,
) -> Result<Draft<'a>, Rejection> {
    check_name(place, name)?;
    let expression = file.expression(place)?;
    let statement = movable(file, expression)?;
    let (start, end) = (expression.start_byte(), expression.end_byte());
    let mut draft = Draft::new(file);
    let binding = |indent: &str| {
        vec![
            Piece::Text(format!("{name} = ")),
            Piece::Copy(start, end),
            Piece::Text(format!("\n{indent}")),
        ]
    };
    if let Some(pair) = statement
        .parent()
        .filter(|above| is_body_pair(file, *above))
    {
        open_body(file, &mut draft, pair, statement, binding)?;
    } else if start == statement.start_byte() {
        // Both changes begin at one byte: one replacement does both.
        let binding = binding(file.indent(start));
        draft.replace(
            start,
            end,
            binding.into_iter().chain([Piece::from(name)]).collect(),
        );
        return Ok(draft);
    } else {
        let at = statement.start_byte();
        draft.replace(at, at, binding(file.indent(at)));
    }
    draft.replace(start, end, vec![Piece::from(name)]);
    Ok(draft)
}

/// The statement of an expression that may as well run right before it.
fn movable<'t>(file: &ParsedFile<'_>, expression: Node<'t>) -> Result<Node<'t>, Rejection> {
    file.outside_quote(expression)?;
    file.outside_module_body(expression)?;
    let way = way(file, expression)?;
    let start = expression.start_byte();
    if operator(expression, file.text) == "=" || expression.kind() == "identifier" {
        return Err(Rejection::new(
            start,
            "the selection is already a variable",
            "use the existing variable, or rename it",
        ));
    }
    let is_statement = way.statement.id() == expression.id();
    let mut further = std::iter::successors(expression.next_named_sibling(), |it| {
        it.next_named_sibling()
    });
    // The last statement before `else` or `rescue` gives the value.
    let goes_on = further.any(|it| it.kind() != "comment" && !it.kind().ends_with("_block"));
    if is_statement
        && goes_on
        && expression
            .parent()
            .is_some_and(|above| above.kind() != "arguments")
    {
        return Err(Rejection::new(
            start,
            "the expression's value is never used",
            "select a subexpression, or add `name =` before the expression by hand",
        ));
    }
    runs_earlier(file, expression, &way)?;
    Ok(way.statement)
}

/// `def f(x), do: body` becomes a `do … end` block that begins with the binding.
fn open_body(
    file: &ParsedFile<'_>,
    draft: &mut Draft<'_>,
    pair: Node<'_>,
    body: Node<'_>,
    binding: impl Fn(&str) -> Vec<Piece>,
) -> Result<(), Rejection> {
    let keywords = pair
        .parent()
        .filter(|keywords| named_children(*keywords).len() == 1);
    let definition = keywords.and_then(|keywords| keywords.parent()?.parent());
    let head = definition
        .filter(|call| {
            call_name(*call, file.text)
                .is_some_and(|name| FunctionKind::from_keyword(name).is_some())
        })
        .and_then(|call| argument_nodes(call).into_iter().rev().nth(1));
    let Some((definition, head)) = definition.zip(head) else {
        let hint = "rewrite the `do:` as a do … end block first";
        return Err(Rejection::new(
            body.start_byte(),
            "a statement cannot be inserted after `do:`",
            hint,
        ));
    };
    let outer = file.indent(definition.start_byte());
    let inner = format!("{outer}  ");
    let mut pieces = vec![Piece::Text(format!(" do\n{inner}"))];
    pieces.extend(binding(&inner));
    draft.replace(head.end_byte(), body.start_byte(), pieces);
    draft.replace(
        body.end_byte(),
        body.end_byte(),
        vec![Piece::Text(format!("\n{outer}end"))],
    );
    Ok(())
}

/// The beginning of a piece of code, for a message.
pub(super) fn shown(code: &str) -> String {
    aiex_reading::clause::one_line(code)
        .chars()
        .take(40)
        .collect()
}
