//! What code takes from the place it stands at: attributes, aliases, imports, and the function around it.

use crate::refactor::parsed_file::{ParsedFile, Rejection};
use crate::refactor::rename_preconditions::is_imported_everywhere;
use aiex_syntax::{
    argument_nodes, call_name, keyword_value, named_children, operand, operator, remote_name,
    right, target, walk,
};
use tree_sitter::Node;

const HINT: &str = "select code without that expression, or refactor by hand";

/// Refuses code that would mean something else at another place of its module, in another function.
pub(in crate::refactor) fn means_the_same(
    file: &ParsedFile<'_>,
    code: (usize, usize),
    to: usize,
) -> Result<(), Rejection> {
    if let Some((at, reason)) = of_its_function(file, code) {
        return Err(Rejection::new(at, reason, HINT));
    }
    let between = (code.0.min(to), code.0.max(to));
    for change in changes(file, code.0) {
        let start = change.node.start_byte();
        if start < between.0 || between.1 <= start || (code.0..code.1).contains(&start) {
            continue;
        }
        if let Some(reason) = touched(file, code, &change) {
            return Err(Rejection::new(start, reason, HINT));
        }
    }
    Ok(())
}

/// Code that speaks of the function it stands in.
fn of_its_function(file: &ParsedFile<'_>, (start, end): (usize, usize)) -> Option<(usize, String)> {
    let mut found = None;
    file.walk_range((start, end), |node| {
        let is_inside = start <= node.start_byte() && node.end_byte() <= end;
        let is_own = match node.kind() {
            _ if !is_inside => false,
            "call" => matches!(
                call_name(node, file.text),
                Some("super" | "unquote" | "unquote_splicing")
            ),
            "identifier" => match file.slice(node) {
                "__STACKTRACE__" | "__CALLER__" => true,
                // Its module and file stay the same.
                "__ENV__" => node
                    .parent()
                    .and_then(right)
                    .is_none_or(|field| !matches!(file.slice(field), "module" | "file")),
                _ => false,
            },
            _ => false,
        };
        if is_own && found.is_none() {
            let text = file.slice(node).lines().next().unwrap_or_default();
            let reason = format!("`{text}` depends on the enclosing function");
            found = Some((node.start_byte(), reason));
        }
        found.is_none()
    });
    found
}

/// What a function asks of its module and file that another one would answer differently.
pub(in crate::refactor) fn of_its_module(
    file: &ParsedFile<'_>,
    (start, end): (usize, usize),
    new_path: &str,
) -> Option<(usize, String)> {
    let folder = |path: &str| path.rsplit_once('/').map(|(folder, _)| folder.to_owned());
    let mut found = None;
    file.walk_range((start, end), |node| {
        let is_inside = start <= node.start_byte() && node.end_byte() <= end;
        let is_own = is_inside
            && node.kind() == "identifier"
            && match file.slice(node) {
                "__DIR__" => folder(file.path) != folder(new_path),
                // The function keeps its name.
                "__ENV__" => node
                    .parent()
                    .and_then(right)
                    .is_none_or(|field| file.slice(field) != "function"),
                // What `use` defined.
                "super" => true,
                _ => false,
            };
        if is_own && found.is_none() {
            let reason = format!(
                "{} would have a different value at the new location",
                file.slice(node)
            );
            found = Some((node.start_byte(), reason));
        }
        found.is_none()
    });
    found
}

/// A statement that changes what later code of a module means.
struct ContextChange<'t> {
    node: Node<'t>,
    what: What<'t>,
}

enum What<'t> {
    /// Sets an attribute; `None` when its name is computed.
    Attribute(Option<&'t str>),
    Alias,
    Import,
}

/// Every such statement of the module around a byte, outside of its functions.
fn changes<'t>(file: &'t ParsedFile<'_>, within: usize) -> Vec<ContextChange<'t>> {
    let inside = file.root().descendant_for_byte_range(within, within);
    let module = inside.and_then(|inside| file.around(inside, |above| is_module(file, above)));
    let Some(module) = module else {
        return Vec::new();
    };
    let mut changes = Vec::new();
    walk(module, |node| {
        if node == module {
            return true;
        }
        let what = match (call_name(node, file.text), remote_name(node, file.text)) {
            (Some("alias"), _) => Some(What::Alias),
            (Some("import" | "use"), _) => Some(What::Import),
            (_, Some(("Module", "put_attribute" | "register_attribute" | "delete_attribute"))) => {
                let name = argument_nodes(node).get(1).copied();
                let name = name.and_then(|name| file.slice(name).strip_prefix(':'));
                Some(What::Attribute(name))
            }
            _ => set_attribute(file, node).map(|name| What::Attribute(Some(name))),
        };
        changes.extend(what.map(|what| ContextChange { node, what }));
        let name = call_name(node, file.text);
        let is_function = name
            .and_then(aiex_syntax::chunk::FunctionKind::from_keyword)
            .is_some();
        !is_function && !is_module(file, node) && name != Some("quote")
    });
    changes
}

/// The statements that set an attribute in the module around a byte, also inside `if` and the like.
pub(in crate::refactor) fn sets_of<'t>(
    file: &'t ParsedFile<'_>,
    within: usize,
    name: &str,
) -> Vec<Node<'t>> {
    let sets = |change: &ContextChange<'_>| match change.what {
        What::Attribute(set) => set.is_none_or(|set| set == name),
        _ => false,
    };
    let changes = changes(file, within).into_iter().filter(sets);
    changes.map(|change| change.node).collect()
}

fn is_module(file: &ParsedFile<'_>, node: Node<'_>) -> bool {
    matches!(
        call_name(node, file.text),
        Some("defmodule" | "defimpl" | "defprotocol")
    )
}

/// `name` of `@name value`.
fn set_attribute<'t>(file: &'t ParsedFile<'_>, node: Node<'_>) -> Option<&'t str> {
    let inner = operand(node).filter(|_| operator(node, file.text) == "@")?;
    let name = target(inner).filter(|_| inner.kind() == "call")?;
    Some(file.slice(name))
}

/// Why code means something else before such a statement than behind it.
fn touched(
    file: &ParsedFile<'_>,
    (start, end): (usize, usize),
    change: &ContextChange<'_>,
) -> Option<String> {
    let shorts = match change.what {
        What::Alias => aliased(file, change.node),
        _ => Vec::new(),
    };
    let mut found = None;
    file.walk_range((start, end), |node| {
        let is_inside = start <= node.start_byte() && node.end_byte() <= end;
        let text = file.slice(node);
        let reason = match change.what {
            _ if !is_inside => None,
            What::Attribute(set) => {
                let read = operand(node).filter(|_| operator(node, file.text) == "@");
                let read = read.filter(|name| name.kind() == "identifier");
                let is_set = read.is_some_and(|read| set.is_none_or(|set| set == file.slice(read)));
                is_set.then(|| format!("the code reads {text}, which is set between the old and new locations"))
            }
            What::Alias => {
                let first = text.split('.').next().unwrap_or_default().trim();
                let is_named = node.kind() == "alias" && shorts.contains(&first);
                is_named.then(|| format!("this alias makes {first} refer to another module at the new location"))
            }
            What::Import => {
                let name = call_name(node, file.text);
                let name = name.filter(|name| {
                    let own = format!("def {name}");
                    let private = format!("defp {name}");
                    !is_imported_everywhere(name)
                        && !file.text.contains(&own)
                        && !file.text.contains(&private)
                });
                name.map(|name| {
                    format!("`{name}` may come from this import, which is not in scope at the new location")
                })
            }
        };
        found = found.take().or(reason);
        found.is_none()
    });
    found
}

/// The short names that an alias gives.
fn aliased<'t>(file: &'t ParsedFile<'_>, alias: Node<'t>) -> Vec<&'t str> {
    if let Some(named) = keyword_value(alias, "as", file.text) {
        return vec![file.slice(named)];
    }
    let Some(full) = argument_nodes(alias).into_iter().next() else {
        return Vec::new();
    };
    let members = right(full)
        .map(named_children)
        .unwrap_or_else(|| vec![full]);
    let last = |name: Node<'t>| {
        file.slice(name)
            .rsplit('.')
            .next()
            .unwrap_or_default()
            .trim()
    };
    members.into_iter().map(last).collect()
}
