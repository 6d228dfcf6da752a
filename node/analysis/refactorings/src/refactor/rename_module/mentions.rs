//! Where a renamed module is named outside code: documented examples follow, other texts only when asked.

use super::rewrite::Rewrite;
use crate::refactor::module_references::{ReferenceKind, names_in};
use crate::refactor::request::position;
use crate::refactor::{Warning, Weight};
use aiex_syntax::splice::Splice;
use aiex_syntax::{call_name, left, operator, remote_name, slice};
use tree_sitter::Node;

/// Adds the splices of texts and reports the places left alone.
pub(super) fn follow(
    rewrite: &Rewrite<'_>,
    splices: &mut Vec<Splice>,
    in_texts: bool,
) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for (at, written) in names_in(rewrite.text) {
        let (start, name) = match written.strip_prefix("Elixir.") {
            Some(name) => (at + "Elixir.".len(), name),
            None => (at, written),
        };
        let Some(new) = rewrite.renames.get(name) else {
            continue;
        };
        let after = rewrite
            .names
            .found
            .partition_point(|found| found.start <= at);
        let is_code = rewrite.names.found[..after]
            .iter()
            .rev()
            .take(2)
            .any(|found| at < found.end);
        if is_code || rewrite.names.spells(start) {
            continue;
        }
        // `mix ecto.migrate -r Shop.Repo`, as an alias of Mix runs it.
        let before = &rewrite.text[..start];
        let is_repo = before.ends_with(" -r ") || before.ends_with(" --repo ");
        if in_texts || is_repo || is_example(rewrite.text, start) {
            splices.push(Splice::new(start, start + name.len(), new));
        } else {
            // A text that says `Elixir.` is most likely made a module.
            let weight = if start > at {
                Weight::Code
            } else {
                Weight::Text
            };
            warnings.push(warning(
                rewrite,
                start,
                weight,
                format!("a text mentions {name}; pass --mentions to update it too"),
            ));
        }
    }
    splices.sort();
    warnings.dedup();
    warnings
}

/// Places where a name is put together when the program runs, and may be that of a renamed module.
pub(super) fn of_computed_names(rewrite: &Rewrite<'_>) -> Vec<Warning> {
    let computed = rewrite.names.computed.iter().filter_map(|computed| {
        let below = format!("{}.", computed.below);
        let name = rewrite
            .renames
            .keys()
            .find(|name| name.starts_with(&below))?;
        let message = format!("a name is built dynamically here, and may be {name}");
        Some(warning(rewrite, computed.start, Weight::Code, message))
    });
    computed.collect()
}

/// Whether a place in a text belongs to an `iex>` example: doctests run those.
fn is_example(text: &str, at: usize) -> bool {
    let end = text[at..]
        .find('\n')
        .map_or(text.len(), |length| at + length);
    let mut block = text[..end]
        .lines()
        .rev()
        .take_while(|line| !line.trim().is_empty() && line.trim() != "\"\"\"");
    block.any(|line| {
        let typed = line.trim_start();
        typed.starts_with("iex>") || typed.starts_with("iex(")
    })
}

/// Places that changed, but whose effect reaches beyond the code: configuration and supervised children.
pub(super) fn of_running_parts(rewrite: &Rewrite<'_>) -> Vec<Warning> {
    let path = &rewrite.file.path;
    let is_configuration = path.starts_with("config/") || path.contains("/config/");
    let mut warnings = Vec::new();
    let changed =
        rewrite.names.found.iter().filter(|name| {
            name.role == ReferenceKind::Use && rewrite.renames.contains_key(&name.full)
        });
    for name in changed {
        let node = rewrite
            .tree
            .root_node()
            .descendant_for_byte_range(name.start, name.end);
        let message = if is_configuration {
            "the module was renamed in this configuration; update settings outside the project too"
        } else if node.is_some_and(|node| is_child(node, rewrite.text)) {
            "a supervisor starts it here; the child id changes with the name"
        } else {
            continue;
        };
        warnings.push(warning(
            rewrite,
            name.start,
            Weight::Code,
            message.to_owned(),
        ));
    }
    warnings.dedup();
    warnings
}

/// `children = [Mod, {Mod, arg}]` and `Supervisor.start_link([Mod], …)`.
fn is_child(node: Node<'_>, text: &str) -> bool {
    let list = std::iter::successors(Some(node), Node::parent)
        .take(4)
        .find(|above| above.kind() == "list");
    let Some(holder) = list.and_then(|list| list.parent()) else {
        return false;
    };
    if operator(holder, text) == "=" {
        return left(holder).is_some_and(|left| slice(left, text) == "children");
    }
    let call = holder.parent().filter(|_| holder.kind() == "arguments");
    call.is_some_and(|call| {
        call_name(call, text) == Some("supervise")
            || remote_name(call, text).is_some_and(|(module, _)| module.ends_with("Supervisor"))
    })
}

fn warning(rewrite: &Rewrite<'_>, at: usize, weight: Weight, message: String) -> Warning {
    let line = position(rewrite.text, at)
        .split(':')
        .next()
        .and_then(|line| line.parse().ok());
    Warning {
        weight,
        path: rewrite.file.path.clone(),
        line: line.unwrap_or(1),
        message,
    }
}
