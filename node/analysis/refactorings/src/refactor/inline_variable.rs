//! Puts a variable's value where the variable is read, and removes its binding.

use super::checked_rewrite::{Draft, Piece};
use super::code_motion::{Origin, runs_later};
use super::evaluation_order::is_sequence;
use super::parentheses::needs_parentheses;
use super::parsed_file::{ParsedFile, Rejection};
use super::rename_variable::variable_at;
use super::request::Selection;
use aiex_syntax::scope::Occurrence;
use aiex_syntax::{left, named_children, operator, right};
use tree_sitter::Node;

pub(super) fn inline_variable<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
) -> Result<Draft<'a>, Rejection> {
    let occurrence = variable_at(file, place)?;
    let all: Vec<Occurrence> = occurrence
        .variable
        .map(|v| file.scopes.all(v).copied().collect())
        .unwrap_or_default();
    let (bound, reads): (Vec<Occurrence>, Vec<Occurrence>) = all.into_iter().partition(|o| o.binds);
    let statement = bound
        .first()
        .filter(|_| bound.len() == 1)
        .and_then(|bound| binding(file, bound));
    let Some((statement, value)) = statement else {
        return Err(Rejection::new(
            occurrence.start,
            "it is not bound by a standalone `name = value` statement",
            "only a variable that is bound by `name = value` can be inlined",
        ));
    };
    file.outside_quote(statement)?;
    file.outside_module_body(statement)?;
    check_statement(file, statement, occurrence.variable, &reads)?;
    let node_of = |read: &Occurrence| {
        let node = file
            .root()
            .named_descendant_for_byte_range(read.start, read.end);
        node.unwrap_or(value)
    };
    let nodes: Vec<Node<'_>> = reads.iter().map(node_of).collect();
    let origin = Origin {
        block: statement.parent().unwrap_or(statement),
        after: Some(statement),
    };
    runs_later(file, value, origin, &nodes)?;
    let mut draft = Draft::new(file);
    draft.subject = Some(file.text[occurrence.start..occurrence.end].to_owned());
    for (read, node) in reads.iter().zip(nodes) {
        let captures = |node: Node<'_>| operator(node, file.text) == "&";
        if file.around(node, captures).is_some() && file.slice(value).contains('&') {
            let hint = "write the outer capture as fn … end first";
            return Err(Rejection::new(
                read.start,
                "captures cannot be nested",
                hint,
            ));
        }
        let mut pieces = vec![Piece::Copy(value.start_byte(), value.end_byte())];
        if needs_parentheses(file, value, node) {
            pieces.insert(0, Piece::from("("));
            pieces.push(Piece::from(")"));
        }
        draft.replace(read.start, read.end, pieces);
    }
    let (start, end) = file.lines_of(statement);
    draft.replace(start, end, Vec::new());
    Ok(draft)
}

/// `name = value` as a statement.
fn binding<'t>(file: &'t ParsedFile<'_>, bound: &Occurrence) -> Option<(Node<'t>, Node<'t>)> {
    let name = file
        .root()
        .named_descendant_for_byte_range(bound.start, bound.end)?;
    let statement = name
        .parent()
        .filter(|above| operator(*above, file.text) == "=" && left(*above) == Some(name))?;
    statement.parent().filter(|above| is_sequence(*above))?;
    Some((statement, right(statement)?))
}

fn check_statement(
    file: &ParsedFile<'_>,
    statement: Node<'_>,
    variable: Option<u32>,
    reads: &[Occurrence],
) -> Result<(), Rejection> {
    let siblings = statement.parent().map(named_children).unwrap_or_default();
    // `else`, `rescue` and their like stand behind the last statement.
    let mut statements = siblings.iter().filter(|it| !it.kind().ends_with("_block"));
    let is_last = statements.next_back() == Some(&statement);
    let refuse = |reason: &str, hint| Err(Rejection::new(statement.start_byte(), reason, hint));
    if is_last {
        return refuse(
            "its value is the result of the block",
            "remove the binding by hand and return the value directly",
        );
    }
    let hidden = variable.and_then(|variable| file.scopes.hidden_read(variable));
    if let Some(hidden) = hidden {
        let hint = "change the code at that position by hand first";
        return Err(Rejection::new(hidden.start, hidden.reason, hint));
    }
    if reads.is_empty() {
        return refuse(
            "the variable is never read",
            "remove the variable, or mark it as unused: aiex refactor code underscore-unused PLACE",
        );
    }
    if file.slice(statement).contains('#') && file.slice(statement).lines().count() > 1 {
        return refuse(
            "a comment inside its value would be duplicated",
            "move the comment above the statement first",
        );
    }
    Ok(())
}
