//! When an expression runs: within its statement, and on the way from one place of a block to another.

use super::code_motion::Grade;
use super::parsed_file::{ParsedFile, Rejection};
use super::unsafe_macro_arguments::{self, Treatment};
use aiex_syntax::chunk::FunctionKind;
use aiex_syntax::{
    argument_nodes, call_name, keyword_pairs, left, named_children, operator, right, target, walk,
};
use tree_sitter::Node;

/// How evaluation gets to a part of a statement.
pub(super) struct Way<'t> {
    /// A statement of a block, or the one expression after `do:`.
    pub(super) statement: Node<'t>,
    /// What is evaluated before the part.
    pub(super) before: Vec<Node<'t>>,
    /// Why the part may run never, or more than once.
    pub(super) obstacle: Option<Obstacle>,
}

/// What stands between an expression and running once, right away.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Obstacle {
    /// A sentence about the place.
    pub(super) reason: String,
    /// The least risk that may not pass.
    pub(super) stops: Grade,
}

impl Obstacle {
    /// It may run never, or often.
    pub(super) fn perhaps(reason: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
            stops: Grade::Type,
        }
    }

    /// It may run in another process, too.
    pub(super) fn elsewhere(reason: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
            stops: Grade::Process,
        }
    }

    /// The stricter of two; of equals the first.
    pub(super) fn stricter(known: Option<Self>, next: Option<Self>) -> Option<Self> {
        match (known, next) {
            (Some(known), Some(next)) if next.stops < known.stops => Some(next),
            (known, next) => known.or(next),
        }
    }
}

/// Why something cannot be told from a node's surroundings.
enum Hindrance {
    NoValue(String),
    Perhaps(Obstacle),
}

/// Whether the children of a node are statements, one after the other.
pub(super) fn is_sequence(node: Node<'_>) -> bool {
    matches!(
        node.kind(),
        "source"
            | "do_block"
            | "else_block"
            | "rescue_block"
            | "catch_block"
            | "after_block"
            | "body"
            | "block"
    )
}

/// Whether a node is `do: …` or another body written as a keyword.
pub(super) fn is_body_pair(file: &ParsedFile<'_>, node: Node<'_>) -> bool {
    let key = named_children(node)
        .first()
        .map_or("", |key| file.slice(*key));
    node.kind() == "pair"
        && matches!(
            key.trim_end().trim_end_matches(':'),
            "do" | "else" | "rescue" | "catch" | "after"
        )
}

/// Follows a node up to its statement.
///
/// # Errors
/// When the node is no value: a pattern, a guard, a type, a name.
pub(super) fn way<'t>(file: &ParsedFile<'_>, node: Node<'t>) -> Result<Way<'t>, Rejection> {
    let no_value = |reason: &str| {
        Rejection::new(
            node.start_byte(),
            reason,
            "only an expression that returns a value can be moved",
        )
    };
    if matches!(
        operator(node, file.text),
        "=>" | "|" | "<-" | "when" | "::" | "\\\\"
    ) {
        return Err(no_value("this is not a standalone expression"));
    }
    let parts = named_children(node);
    if parts
        .first()
        .is_some_and(|part| part.kind() == "stab_clause")
        && node.kind() == "block"
    {
        return Err(no_value(
            "the code here consists of clauses, not an expression",
        ));
    }
    let (mut before, mut obstacle) = (Vec::new(), None);
    let mut child = node;
    loop {
        let parent = child
            .parent()
            .ok_or_else(|| no_value("this is not part of a statement"))?;
        // `(a + b)` is one operand, not a block.
        let is_operand = parent.kind() == "block" && named_children(parent).len() == 1;
        if is_sequence(parent) && !is_operand && child.kind() != "stab_clause"
            || is_body_pair(file, parent)
        {
            return Ok(Way {
                statement: child,
                before,
                obstacle,
            });
        }
        if child == node && operator(parent, file.text) == "|>" && right(parent) == Some(node) {
            return Err(no_value(
                "it is a step of a pipe; select the pipe from its start through this step",
            ));
        }
        if is_path(file, node, child, parent) {
            return Err(no_value(
                "a macro such as put_in reads the expression as an access path",
            ));
        }
        if let Some((quote, earlier)) = quoting(file, parent) {
            before.extend(earlier);
            child = quote;
            continue;
        }
        match step(file, child, parent, &mut before) {
            Err(Hindrance::NoValue(reason)) => return Err(no_value(&reason)),
            Err(Hindrance::Perhaps(next)) => obstacle = Obstacle::stricter(obstacle, Some(next)),
            Ok(()) => {}
        }
        child = parent;
    }
}

/// For the argument of an `unquote` the `quote` that evaluates it, and what that evaluates before.
fn quoting<'t>(file: &ParsedFile<'_>, arguments: Node<'t>) -> Option<(Node<'t>, Vec<Node<'t>>)> {
    let unquotes = |node: Node<'_>| {
        let name = call_name(node, file.text);
        matches!(name, Some("unquote" | "unquote_splicing"))
    };
    arguments.parent().filter(|call| unquotes(*call))?;
    let is_quote = |node: Node<'_>| call_name(node, file.text) == Some("quote");
    let quote = file.around(arguments, is_quote)?;
    // Options may switch it off, and so does a second quote.
    let options = argument_nodes(quote).into_iter();
    let mut options = options.flat_map(|it| keyword_pairs(it, file.text));
    let is_off = options.any(|(key, _)| matches!(key, "unquote" | "bind_quoted"));
    if is_off || file.around(quote, is_quote).is_some() {
        return None;
    }
    let mut earlier = Vec::new();
    walk(quote, |node| {
        let is_earlier = node.end_byte() <= arguments.start_byte() && unquotes(node);
        earlier.extend(
            is_earlier
                .then(|| argument_nodes(node))
                .into_iter()
                .flatten(),
        );
        !is_earlier
    });
    Some((quote, earlier))
}

/// Whether a node begins the path of `pop_in(cart.items[id])`: all but what stands in brackets is taken apart by the macro.
fn is_path(file: &ParsedFile<'_>, node: Node<'_>, child: Node<'_>, parent: Node<'_>) -> bool {
    let piped = operator(parent, file.text) == "|>" && left(parent) == Some(child);
    let call = if piped {
        right(parent)
    } else {
        parent.parent().filter(|_| parent.kind() == "arguments")
    };
    let Some(call) = call else { return false };
    let arity = match call_name(call, file.text) {
        Some("pop_in") => 1,
        Some("put_in" | "update_in" | "get_and_update_in") => 2,
        _ => return false,
    };
    let arguments = argument_nodes(call);
    arguments.len() + usize::from(piped) == arity
        && (piped || arguments.first() == Some(&child))
        && node.start_byte() == child.start_byte()
}

fn step<'t>(
    file: &ParsedFile<'_>,
    child: Node<'t>,
    parent: Node<'t>,
    before: &mut Vec<Node<'t>>,
) -> Result<(), Hindrance> {
    use Hindrance::Perhaps;
    let is_right = right(parent) == Some(child);
    match (parent.kind(), operator(parent, file.text)) {
        ("arguments", _) => {
            before.extend(
                named_children(parent)
                    .into_iter()
                    .take_while(|sibling| *sibling != child),
            );
            before.extend(parent.parent().and_then(target).and_then(left));
            return argument(file, child, parent);
        }
        ("binary_operator", "=" | "<-") if !is_right => {
            return Err(no_value("this is a pattern"));
        }
        ("binary_operator", "=" | "<-") => {}
        // What is piped is an argument, too.
        ("binary_operator", "|>") if !is_right => {
            return right(parent).map_or(Ok(()), |call| of_macro(file, call, true));
        }
        ("binary_operator", "&&" | "||" | "and" | "or") if is_right => {
            return Err(Perhaps(Obstacle::perhaps("this does not always run")));
        }
        ("binary_operator", "::" | "when" | "\\\\") if is_right => {
            return Err(no_value("this is not a standalone expression"));
        }
        ("binary_operator", _) if is_right => before.extend(left(parent)),
        ("unary_operator", "&") if names_function(file, parent) => {
            return Err(no_value("it is a function capture or a capture argument"));
        }
        ("unary_operator", "@") => {
            return Err(no_value("this is the name of an attribute"));
        }
        ("unary_operator", "&") => {
            return Err(Perhaps(Obstacle::elsewhere(
                "it is part of a capture, which runs only when called",
            )));
        }
        ("unary_operator", "^") => return Err(no_value("this is part of a pattern")),
        ("dot", _) if is_right => {
            return Err(no_value("this is the name of a function or a field"));
        }
        ("call", _) if target(parent) == Some(child) && child.kind() == "identifier" => {
            return Err(no_value("this is the name of a function"));
        }
        ("dot", _) if child.kind() == "alias" => {
            return Err(no_value("this is the module name in a call"));
        }
        ("stab_clause", _) if is_condition(file, parent) => {}
        ("struct" | "stab_clause", _) => {
            return Err(no_value("this is not a standalone expression"));
        }
        ("binary_operator" | "unary_operator" | "pair" | "dot", _) => {}
        _ => before.extend(
            named_children(parent)
                .into_iter()
                .take_while(|sibling| *sibling != child),
        ),
    }
    Ok(())
}

/// `&1`, `&name/1`, `&Mod.name/1`
fn names_function(file: &ParsedFile<'_>, capture: Node<'_>) -> bool {
    let operand = named_children(capture).into_iter().next_back();
    operand.is_some_and(|operand| {
        let arity = right(operand).is_some_and(|arity| arity.kind() == "integer");
        operand.kind() == "integer" || operator(operand, file.text) == "/" && arity
    })
}

fn no_value(reason: impl Into<String>) -> Hindrance {
    Hindrance::NoValue(reason.into())
}

/// Whether a clause belongs to `cond`: then its head is evaluated.
pub(super) fn is_condition(file: &ParsedFile<'_>, clause: Node<'_>) -> bool {
    let call = clause.parent().and_then(|block| block.parent());
    call.is_some_and(|call| call_name(call, file.text) == Some("cond"))
}

fn argument(file: &ParsedFile<'_>, child: Node<'_>, arguments: Node<'_>) -> Result<(), Hindrance> {
    let Some(call) = arguments.parent().filter(|call| call.kind() == "call") else {
        let clause = arguments.parent();
        return match clause.filter(|clause| is_condition(file, *clause)) {
            None => Err(no_value("this is in the head of a clause")),
            // The first condition is always asked.
            Some(clause) if clause.prev_named_sibling().is_none() => Ok(()),
            Some(_) => Err(Hindrance::Perhaps(Obstacle::perhaps(
                "this does not always run",
            ))),
        };
    };
    let Some(name) = call_name(call, file.text) else {
        return of_macro(file, call, false);
    };
    let is_first = argument_nodes(call).first() == Some(&child);
    match name {
        _ if is_first && FunctionKind::from_keyword(name).is_some() => {
            Err(no_value("this is in the head of a definition"))
        }
        "match?" | "destructure" | "assert_receive" | "assert_received" | "refute_receive"
        | "refute_received"
            if is_first =>
        {
            Err(no_value("this is a pattern"))
        }
        "quote" | "unquote" | "unquote_splicing" | "check" | "test" | "property" => Err(no_value(
            "this is an argument of a macro, which may not evaluate it normally",
        )),
        "alias" | "import" | "require" | "use" | "defmodule" | "defimpl" | "defprotocol" => {
            Err(no_value("the compiler requires a literal here"))
        }
        // What the first clause takes apart is evaluated once, before anything else.
        "for" | "with" if is_first && child.kind() != "keywords" => Ok(()),
        "for" | "with" => Err(Hindrance::Perhaps(Obstacle::perhaps(format!(
            "`{name}` decides when and how often the selected code runs"
        )))),
        _ => of_macro(file, call, is_first && argument_nodes(call).len() > 1),
    }
}

/// What a macro may do with an argument besides evaluating it.
fn of_macro(file: &ParsedFile<'_>, call: Node<'_>, is_first: bool) -> Result<(), Hindrance> {
    match unsafe_macro_arguments::treatment(file, call, is_first) {
        Treatment::Evaluates => Ok(()),
        Treatment::MayLeaveOut(reason) => Err(Hindrance::Perhaps(Obstacle {
            reason,
            stops: Grade::Raise,
        })),
        Treatment::ReadsCode(reason) => Err(no_value(reason)),
    }
}
