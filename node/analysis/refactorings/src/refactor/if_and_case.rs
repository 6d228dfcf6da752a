//! `if` as `case`, and a `case` over true and false as `if`.

use super::checked_rewrite::{Draft, Piece};
use super::evaluation_order::is_sequence;
use super::indentation::shifted;
use super::parsed_file::{ParsedFile, Rejection};
use super::rename_preconditions::is_imported_everywhere;
use super::request::Selection;
use super::unsafe_macro_arguments::none_reads;
use aiex_syntax::{
    argument_nodes, call_name, do_block, keyword_value, left, named_children, operator, right,
};
use tree_sitter::Node;

/// The clause head that fits everything `if` takes for false.
const FALSY: &str = "falsy when falsy in [false, nil]";

/// Bytes of a branch, or nothing: then its value is nil.
type Branch = Option<(usize, usize)>;

/// `if condition do … else … end` → `case condition do … end`
pub(super) fn if_to_case<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
) -> Result<Draft<'a>, Rejection> {
    let branching = around(file, place, &["if", "unless"]).ok_or_else(|| missing(place, "if"))?;
    file.outside_quote(branching)?;
    none_reads(file, branching)?;
    let condition = argument_nodes(branching)
        .into_iter()
        .next()
        .ok_or_else(|| missing(place, "if"))?;
    let (mut then, mut otherwise) = branches(file, branching);
    if call_name(branching, file.text) == Some("unless") {
        std::mem::swap(&mut then, &mut otherwise);
    }
    let heads = if is_boolean(file, condition) {
        [("true", then), ("false", otherwise)]
    } else {
        [(FALSY, otherwise), ("_", then)]
    };
    let indent = file.indent(branching.start_byte());
    let mut pieces = vec![
        Piece::from("case "),
        Piece::Copy(condition.start_byte(), condition.end_byte()),
        Piece::from(" do"),
    ];
    for (head, branch) in heads {
        pieces.push(Piece::Text(format!("\n{indent}  {head} ->")));
        pieces.extend(clause_body(file, branch, &format!("{indent}    ")));
    }
    pieces.push(Piece::Text(format!("\n{indent}end")));
    replaced(file, branching, pieces)
}

/// `case condition do true -> …; false -> … end` → `if condition do … else … end`
pub(super) fn case_to_if<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
) -> Result<Draft<'a>, Rejection> {
    let branching = around(file, place, &["case"]).ok_or_else(|| missing(place, "case"))?;
    file.outside_quote(branching)?;
    none_reads(file, branching)?;
    let condition = argument_nodes(branching)
        .into_iter()
        .next()
        .ok_or_else(|| missing(place, "case"))?;
    let clauses = do_block(branching).map(named_children).unwrap_or_default();
    let head = |clause: &Node<'_>| left(*clause).map_or("", |head| file.slice(head));
    let heads: Vec<&str> = clauses.iter().map(head).collect();
    let boolean = is_boolean(file, condition);
    let swapped = match heads.as_slice() {
        ["true", "false" | "_"] if boolean => false,
        ["false", "true" | "_"] if boolean => true,
        [FALSY, "_"] => true,
        ["true" | "false", _] => {
            let hint = "an if treats any value as truthy or falsy, but this case accepts only booleans; rewrite the condition first: value == true";
            return Err(Rejection::new(
                condition.start_byte(),
                "the condition may be something other than true or false",
                hint,
            ));
        }
        _ => {
            let hint = "only a case with one true clause and one false clause can become an if";
            return Err(Rejection::new(
                branching.start_byte(),
                "its clauses are not true and false",
                hint,
            ));
        }
    };
    let body = |at: usize| {
        let clause = clauses.get(at)?;
        let next = clauses
            .get(at + 1)
            .map_or_else(|| end_word(branching), Node::start_byte);
        trimmed(file, clause_start(file, *clause), next)
    };
    let (then, otherwise) = if swapped {
        (body(1), body(0))
    } else {
        (body(0), body(1))
    };
    let indent = file.indent(branching.start_byte());
    let mut pieces = vec![
        Piece::from("if "),
        Piece::Copy(condition.start_byte(), condition.end_byte()),
        Piece::from(" do"),
    ];
    pieces.extend(block_body(file, then, &format!("{indent}  ")));
    if otherwise.is_none_or(|(start, end)| &file.text[start..end] != "nil") {
        pieces.push(Piece::Text(format!("\n{indent}else")));
        pieces.extend(block_body(file, otherwise, &format!("{indent}  ")));
    }
    pieces.push(Piece::Text(format!("\n{indent}end")));
    replaced(file, branching, pieces)
}

fn replaced<'a>(
    file: &'a ParsedFile<'a>,
    node: Node<'_>,
    pieces: Vec<Piece>,
) -> Result<Draft<'a>, Rejection> {
    // In `f if(a, do: b)` a block would belong to f.
    let around =
        std::iter::successors(node.parent(), Node::parent).take_while(|above| !is_sequence(*above));
    let mut calls = around.filter(|above| above.kind() == "arguments");
    if do_block(node).is_none() && calls.any(|above| !file.slice(above).starts_with('(')) {
        let hint = "put parentheses around the arguments of the call, or write do … end";
        return Err(Rejection::new(
            node.start_byte(),
            "the do block would belong to the call around it",
            hint,
        ));
    }
    let mut draft = Draft::new(file);
    draft.replace(node.start_byte(), node.end_byte(), pieces);
    Ok(draft)
}

fn missing(place: Selection, word: &str) -> Rejection {
    Rejection::new(
        place.start,
        format!("there is no `{word}` here"),
        "give the line where the expression begins: path:LINE",
    )
}

/// The innermost call of one of these names around a point, or the first one on a line.
fn around<'t>(file: &'t ParsedFile<'_>, place: Selection, names: &[&str]) -> Option<Node<'t>> {
    let fits = |node: &Node<'_>| {
        call_name(*node, file.text).is_some_and(|name| names.contains(&name))
            && !argument_nodes(*node).is_empty()
    };
    let mut first = None;
    aiex_syntax::walk(file.root(), |node| {
        let begins = place.start <= node.start_byte() && node.start_byte() < place.end;
        if first.is_none() && begins && fits(&node) {
            first = Some(node);
        }
        first.is_none() && node.end_byte() >= place.start
    });
    let inside = file
        .root()
        .named_descendant_for_byte_range(place.start, place.start + 1);
    first.or_else(|| std::iter::successors(inside, Node::parent).find(fits))
}

/// What `do` and `else` hold, with the comments in them.
fn branches(file: &ParsedFile<'_>, branching: Node<'_>) -> (Branch, Branch) {
    let value = |key| {
        keyword_value(branching, key, file.text).map(|value| (value.start_byte(), value.end_byte()))
    };
    let Some(block) = do_block(branching) else {
        return (value("do"), value("else"));
    };
    let otherwise = named_children(block)
        .into_iter()
        .find(|part| part.kind() == "else_block");
    let end = end_word(branching);
    let then_end = otherwise.map_or(end, |part| part.start_byte());
    (
        trimmed(file, block.start_byte() + "do".len(), then_end),
        otherwise.and_then(|part| trimmed(file, part.start_byte() + "else".len(), end)),
    )
}

fn end_word(branching: Node<'_>) -> usize {
    branching.end_byte() - "end".len()
}

/// Where the text after `->` begins.
fn clause_start(file: &ParsedFile<'_>, clause: Node<'_>) -> usize {
    let arrow = clause.child_by_field_name("operator");
    arrow
        .map_or_else(|| clause.start_byte(), |arrow| arrow.end_byte())
        .min(file.text.len())
}

fn trimmed(file: &ParsedFile<'_>, start: usize, end: usize) -> Branch {
    let text = file.text.get(start..end)?;
    let (front, length) = (text.len() - text.trim_start().len(), text.trim().len());
    (length > 0).then_some((start + front, start + front + length))
}

fn clause_body(file: &ParsedFile<'_>, branch: Branch, indent: &str) -> Vec<Piece> {
    match branch {
        None => vec![Piece::from(" nil")],
        Some((start, end)) if !file.text[start..end].contains(['\n', '#']) => {
            vec![Piece::from(" "), Piece::Copy(start, end)]
        }
        Some((start, end)) => {
            let mut pieces = block_body(file, branch, indent);
            // An `if` may hold a comment alone, a clause may not.
            let mut lines = file.text[start..end].lines();
            if lines.all(|line| line.trim_start().starts_with('#') || line.trim().is_empty()) {
                pieces.push(Piece::Text(format!("\n{indent}nil")));
            }
            pieces
        }
    }
}

fn block_body(file: &ParsedFile<'_>, branch: Branch, indent: &str) -> Vec<Piece> {
    let Some((start, end)) = branch else {
        return vec![Piece::Text(format!("\n{indent}nil"))];
    };
    let mut pieces = vec![Piece::Text(format!("\n{indent}"))];
    pieces.extend(shifted(file, (start, end), (file.indent(start), indent)));
    pieces
}

/// Whether an expression can only be true or false.
fn is_boolean(file: &ParsedFile<'_>, node: Node<'_>) -> bool {
    match (node.kind(), operator(node, file.text)) {
        ("boolean", _) | ("unary_operator", "!" | "not") => true,
        (
            "binary_operator",
            "==" | "!=" | "===" | "!==" | "<" | ">" | "<=" | ">=" | "=~" | "in" | "not in",
        ) => true,
        ("binary_operator", "and" | "or") => {
            right(node).is_some_and(|right| is_boolean(file, right))
        }
        ("block", _) => {
            matches!(named_children(node).as_slice(), [only] if is_boolean(file, *only))
        }
        ("call", _) => call_name(node, file.text).is_some_and(|name| {
            name == "match?" || name.starts_with("is_") && is_imported_everywhere(name)
        }),
        _ => false,
    }
}
