//! Macros that do more with their arguments than evaluate them once.
//!
//! The graph knows those of the project. Those of libraries give themselves away by what stands in their arguments:
//! names that nothing binds, or `^name` where no pattern is.

use super::parsed_file::{ParsedFile, Rejection};
use super::rename_preconditions::is_imported_everywhere;
use aiex_syntax::{
    argument_nodes, arguments, call_name, left, operator, remote_name, right, target, walk,
};
use tree_sitter::Node;

/// Library modules that many require for macros that evaluate what they get.
const EVALUATING: [&str; 4] = ["Bitwise", "Integer", "ExUnit.Assertions", "Kernel"];

/// The query language of Ecto, where a file speaks of it.
const OF_QUERIES: &str = " from dynamic distinct except except_all first group_by having intersect intersect_all join last limit lock \
offset or_having or_where order_by preload prepend_order_by select select_merge union union_all update where windows with_cte ";

/// Macros of Elixir whose first argument is a pattern or a name.
const OF_PATTERNS: [&str; 6] = [
    "assert_receive",
    "assert_received",
    "refute_receive",
    "refute_received",
    "destructure",
    "var!",
];

/// What a call does with its arguments.
pub(super) enum Treatment {
    /// Once, before anything else: as a function does.
    Evaluates,
    /// Once or never.
    MayLeaveOut(String),
    /// It may take them apart, copy them or write them down.
    ReadsCode(String),
}

/// How a call treats its arguments; `is_first` for the one in front, which is mostly what a macro works on.
pub(super) fn treatment(file: &ParsedFile<'_>, call: Node<'_>, is_first: bool) -> Treatment {
    let remote = remote_name(call, file.text);
    let name = match (call_name(call, file.text), remote) {
        (Some(name), _) | (None, Some((_, name))) => name,
        _ if call.kind() == "identifier" => file.slice(call),
        _ => return Treatment::Evaluates,
    };
    let reads = || {
        Treatment::ReadsCode(format!(
            "the macro `{name}` may depend on how its argument is written"
        ))
    };
    let named = target(call).unwrap_or(call);
    let named = right(named).filter(|_| remote.is_some()).unwrap_or(named);
    match (file.macros.get(&named.start_byte()), remote) {
        (Some(true), _) => return reads(),
        (Some(false), _) => return Treatment::Evaluates,
        (None, Some(("Logger", _))) => {
            let reason = "Logger does not evaluate its arguments when the log level is disabled";
            return Treatment::MayLeaveOut(reason.to_owned());
        }
        (None, Some((module, _))) => {
            let is_macro = !EVALUATING.contains(&module) && requires(file, module);
            return if is_macro {
                reads()
            } else {
                Treatment::Evaluates
            };
        }
        // `where(query, [item], …)` evaluates the query, `from(item in query)` does not.
        (None, None) if is_first && name != "from" => return Treatment::Evaluates,
        (None, None) => {}
    }
    let is_query = OF_QUERIES.contains(&format!(" {name} ")) && file.text.contains("Ecto.Query");
    let is_own = || defines(file, name);
    if is_query || !is_imported_everywhere(name) && !is_own() && shows_code(file, call) {
        return reads();
    }
    Treatment::Evaluates
}

/// Whether the first argument of a call is a binding or a pattern instead of a value: `from(o in Order, …)`.
pub(super) fn reads_first(file: &ParsedFile<'_>, call: Node<'_>, first: Node<'_>) -> bool {
    let Some(target) = target(call) else {
        return false;
    };
    let named = right(target).unwrap_or(target);
    let is_macro = file.macros.get(&named.start_byte()).copied();
    if is_macro == Some(false) {
        return false;
    }
    let name = file.slice(named);
    let is_binding = operator(first, file.text) == "in";
    let is_of_ecto = match remote_name(call, file.text) {
        Some((module, _)) => module.ends_with("Query"),
        // `use` may bring the import.
        None => file.text.contains("Ecto.Query") || matches!(first.kind(), "alias" | "list"),
    };
    let is_query = matches!(name, "from" | "dynamic") && (is_of_ecto || is_binding);
    let is_no_value = |node: Node<'_>| match operator(node, file.text) {
        "^" | "when" | "<-" => true,
        "in" => left(node).is_some_and(|name| is_unbound(file, name)),
        _ => file.slice(node) == "_",
    };
    is_query
        || OF_PATTERNS.contains(&name)
        || is_binding && is_macro == Some(true)
        || holds(file, first, is_no_value)
}

/// Refuses to write code in another way where a macro around it may look at how it is written.
pub(super) fn none_reads(file: &ParsedFile<'_>, code: Node<'_>) -> Result<(), Rejection> {
    let (mut inner, mut above) = (code, code.parent());
    while let Some(node) = above {
        let is_call = node.kind() == "call" && target(node) != Some(inner);
        // Blocks are given to many macros, and few of them look inside.
        let in_block = inner.kind() == "do_block";
        let named = target(node).map(|name| right(name).unwrap_or(name).start_byte());
        let is_known = named.is_some_and(|name| file.macros.get(&name) == Some(&true));
        if is_call
            && (!in_block || is_known)
            && let Treatment::ReadsCode(reason) = treatment(file, node, false)
        {
            let hint = "change it by hand, and check what the macro expands to";
            return Err(Rejection::new(code.start_byte(), reason, hint));
        }
        (inner, above) = (node, node.parent());
    }
    Ok(())
}

/// Whether a module is required by this name: nobody needs that for functions.
fn requires(file: &ParsedFile<'_>, module: &str) -> bool {
    let mut found = false;
    walk(file.root(), |node| {
        let named = argument_nodes(node).first().copied();
        found |= call_name(node, file.text) == Some("require")
            && named.is_some_and(|named| file.slice(named) == module);
        !found
    });
    found
}

fn defines(file: &ParsedFile<'_>, name: &str) -> bool {
    let defined = |keyword: &str| {
        let mut places = file.text.match_indices(keyword);
        places.any(|(at, _)| {
            let rest = file.text[at + keyword.len()..].strip_prefix(name);
            rest.is_some_and(|rest| !rest.starts_with(|c: char| c == '_' || c.is_alphanumeric()))
        })
    };
    defined("def ") || defined("defp ")
}

/// Whether the arguments hold what no function could be given.
fn shows_code(file: &ParsedFile<'_>, call: Node<'_>) -> bool {
    let is_code = |node: Node<'_>| operator(node, file.text) == "^" || is_unbound(file, node);
    arguments(call).is_some_and(|all| holds(file, all, is_code))
}

/// Whether a node is a name that nothing binds, defines or imports everywhere.
fn is_unbound(file: &ParsedFile<'_>, node: Node<'_>) -> bool {
    let name = file.slice(node);
    let occurrence = file.scopes.starting_at(node.start_byte());
    node.kind() == "identifier"
        && occurrence.is_some_and(|o| o.variable.is_none() && o.end == node.end_byte())
        && !is_imported_everywhere(name)
        && !defines(file, name)
}

/// Whether `fits` holds for a part of what a call is given.
fn holds(file: &ParsedFile<'_>, given: Node<'_>, fits: impl Fn(Node<'_>) -> bool) -> bool {
    let mut found = false;
    walk(given, |node| {
        found |= fits(node);
        // Calls inside answer for their own arguments, blocks and functions for their patterns.
        let is_inner = arguments(node).is_some()
            || matches!(node.kind(), "anonymous_function" | "do_block")
            || operator(node, file.text) == "=";
        !found && !is_inner
    });
    found
}
