//! Nested calls as a pipe, and a pipe as nested calls. Both compile to the same code.

use super::checked_rewrite::{Draft, Piece};
use super::evaluation_order::way;
use super::parentheses::{OpenEnded, is_delimited, openness};
use super::parsed_file::{ParsedFile, Rejection};
use super::request::Selection;
use super::unsafe_macro_arguments::{none_reads, reads_first};
use aiex_syntax::{
    argument_nodes, arguments, call_name, do_block, left, named_children, operator, right, target,
};
use tree_sitter::Node;

/// Calls that read badly, or mean something else, as a step of a pipe.
const NO_STEPS: [&str; 22] = [
    "quote",
    "unquote",
    "unquote_splicing",
    "if",
    "unless",
    "case",
    "cond",
    "for",
    "with",
    "try",
    "receive",
    "alias",
    "import",
    "require",
    "use",
    "raise",
    "assert",
    "refute",
    "not",
    "match?",
    "super",
    "sigil",
];

/// `f(g(x), y)` → `x |> g() |> f(y)`
pub(super) fn to_pipe<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
) -> Result<Draft<'a>, Rejection> {
    let chosen = file.expression(place)?;
    let call = first_value(file, chosen);
    let refuse = |reason: &str| {
        Rejection::new(
            call.start_byte(),
            reason,
            "choose a call with parentheses and an argument",
        )
    };
    way(file, call)?;
    none_reads(file, call)?;
    let mut steps = Vec::new();
    let mut value = call;
    while let Some(first) = piped_argument(file, value) {
        if reads_first(file, value, first) {
            break;
        }
        steps.push((value, first));
        value = first;
    }
    if steps.is_empty() && piped_argument(file, call).is_some() {
        return Err(Rejection::new(
            call.start_byte(),
            "it is a macro that reads its first argument as code, so the argument cannot be piped",
            "select an enclosing call; the macro call can then start the pipe",
        ));
    }
    if steps.is_empty() {
        return Err(refuse(match operator(chosen, file.text) {
            "|>" => "it is already a pipe, and does not start with a call that has an argument",
            _ => "it is not a call whose first argument can be piped",
        }));
    }
    let mut pieces = Vec::new();
    let wrapped = !is_delimited(file, OpenEnded::Operator("|>"), call);
    pieces.extend(wrapped.then(|| Piece::from("(")));
    pieces.extend(operand(file, value));
    for (step, first) in steps.iter().rev() {
        let open = arguments(*step).map_or(step.end_byte(), |all| all.start_byte() + 1);
        let rest = argument_nodes(*step)
            .get(1)
            .map_or(step.end_byte() - 1, Node::start_byte);
        // A comment or an unusual gap beside the first argument would be lost.
        let gaps = [
            &file.text[open..first.start_byte()],
            &file.text[first.end_byte()..rest],
        ];
        if gaps.iter().any(|gap| gap.contains('#')) {
            return Err(refuse("a comment beside the first argument would be lost"));
        }
        pieces.push(Piece::from(" |> "));
        pieces.push(Piece::Copy(step.start_byte(), open));
        pieces.push(Piece::Copy(rest, step.end_byte()));
    }
    pieces.extend(wrapped.then(|| Piece::from(")")));
    let mut draft = Draft::new(file);
    draft.replace(call.start_byte(), call.end_byte(), pieces);
    Ok(draft)
}

/// What a pipe begins with: `f(x, 1) |> g()` can begin with `x`. Of `f(x) + 1` the call is meant, of `name = value` the value.
fn first_value<'t>(file: &ParsedFile<'_>, chosen: Node<'t>) -> Node<'t> {
    let inner = match operator(chosen, file.text) {
        "=" => right(chosen),
        _ if chosen.kind() == "binary_operator" => left(chosen),
        _ => None,
    };
    inner.map_or(chosen, |inner| first_value(file, inner))
}

/// The first argument of a plain call with parentheses.
fn piped_argument<'t>(file: &ParsedFile<'_>, call: Node<'t>) -> Option<Node<'t>> {
    let all =
        arguments(call).filter(|all| call.kind() == "call" && file.slice(*all).starts_with('('))?;
    let plain = do_block(call).is_none()
        && call_name(call, file.text).is_none_or(|name| !NO_STEPS.contains(&name));
    let first = named_children(all).into_iter().next()?;
    (plain && first.kind() != "keywords" && target(call)?.kind() != "call").then_some(first)
}

/// The value a pipe begins with.
fn operand(file: &ParsedFile<'_>, value: Node<'_>) -> Vec<Piece> {
    let copy = Piece::Copy(value.start_byte(), value.end_byte());
    let is_numbered = || {
        let inner = named_children(value).into_iter().next();
        inner.is_some_and(|inner| inner.kind() == "integer")
    };
    match openness(file, value) {
        // `&1`
        Some(OpenEnded::Operator("&")) if is_numbered() => vec![copy],
        None | Some(OpenEnded::Operator("|>" | "@")) => vec![copy],
        Some(_) => vec![Piece::from("("), copy, Piece::from(")")],
    }
}

/// `x |> g() |> f(y)` → `f(g(x), y)`
pub(super) fn from_pipe<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
) -> Result<Draft<'a>, Rejection> {
    let inside = file
        .root()
        .named_descendant_for_byte_range(place.start, place.end.max(place.start + 1));
    let is_pipe = |node: &Node<'_>| operator(*node, file.text) == "|>";
    let innermost = std::iter::successors(inside, Node::parent).find(is_pipe);
    let widest = |node: Node<'a>| {
        std::iter::successors(Some(node), |node| node.parent().filter(is_pipe)).last()
    };
    let Some(pipe) = innermost.and_then(widest) else {
        return Err(Rejection::new(
            place.start,
            "there is no pipe here",
            "place the cursor on one of its steps",
        ));
    };
    none_reads(file, pipe)?;
    let mut draft = Draft::new(file);
    draft.replace(pipe.start_byte(), pipe.end_byte(), nested(file, pipe)?);
    Ok(draft)
}

fn nested(file: &ParsedFile<'_>, node: Node<'_>) -> Result<Vec<Piece>, Rejection> {
    if operator(node, file.text) != "|>" {
        // `(a + b) |> f()` needs its parentheses no more.
        let inner = named_children(node);
        let bare = inner.first().filter(|_| {
            node.kind() == "block" && inner.len() == 1 && !file.slice(node).contains('#')
        });
        let value = bare
            .filter(|inner| openness(file, **inner) != Some(OpenEnded::Call))
            .copied()
            .unwrap_or(node);
        return Ok(vec![Piece::Copy(value.start_byte(), value.end_byte())]);
    }
    let (Some(first), Some(step)) = (left(node), right(node)) else {
        return Ok(vec![Piece::Copy(node.start_byte(), node.end_byte())]);
    };
    let refuse = |reason: &str| {
        Rejection::new(
            step.start_byte(),
            reason,
            "rewrite that step of the pipe by hand first",
        )
    };
    if file.text[first.end_byte()..step.start_byte()].contains('#') {
        return Err(refuse("a comment between the steps would be lost"));
    }
    if step.kind() == "call" && (do_block(step).is_some() || openness(file, step).is_some()) {
        return Err(refuse(
            "this step has a block, or arguments without parentheses",
        ));
    }
    let value = nested(file, first)?;
    let (start, end) = (step.start_byte(), step.end_byte());
    let Some(all) = arguments(step).filter(|_| step.kind() == "call") else {
        // `x |> f` and `x |> Mod.f`
        if !matches!(step.kind(), "identifier" | "call") {
            return Err(refuse("this step is not a call"));
        }
        return Ok([
            vec![Piece::Copy(start, end), Piece::from("(")],
            value,
            vec![Piece::from(")")],
        ]
        .concat());
    };
    let rest = argument_nodes(step).first().map(Node::start_byte);
    let mut pieces = vec![Piece::Copy(start, all.start_byte() + 1)];
    pieces.extend(value);
    if let Some(rest) = rest {
        pieces.push(Piece::from(", "));
        pieces.push(Piece::Copy(rest, end));
    } else {
        pieces.push(Piece::from(")"));
    }
    Ok(pieces)
}
