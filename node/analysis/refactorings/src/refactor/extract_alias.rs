//! Gives a module that is written in full an `alias`, and writes it short in the module around.

use super::checked_rewrite::{Draft, Piece};
use super::module_references::{ModuleReferences, Name, ReferenceKind, last};
use super::parsed_file::{ParsedFile, Rejection};
use super::request::Selection;
use aiex_syntax::{argument_nodes, call_name, do_block, named_children, operand, operator};
use tree_sitter::Node;

pub(super) fn extract_alias<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
) -> Result<Draft<'a>, Rejection> {
    let names = ModuleReferences::read(file.path, file.text);
    let touched = names
        .found
        .iter()
        .find(|name| name.start <= place.start && place.start <= name.end && place.end <= name.end);
    let name = touched.or_else(|| {
        let mut inside = names.found.iter().filter(|name| {
            place.start <= name.start && name.end <= place.end && is_full(file, name)
        });
        inside
            .next()
            .filter(|first| inside.all(|other| other.full == first.full))
    });
    let name = name.filter(|name| is_full(file, name)).ok_or_else(|| {
        Rejection::new(
            place.start,
            "there is no fully qualified module name here",
            "place the cursor on a name like Shop.Cart.Item",
        )
    })?;
    let known = names
        .aliases
        .iter()
        .find(|alias| alias.full == name.full && !alias.quoted && alias.statement.0 < name.start);
    if let Some(known) = known {
        return Err(Rejection::new(
            name.start,
            format!("it is already aliased as {} here", known.short),
            "write the short name, or restore the full one: aiex refactor code inline-alias PLACE",
        ));
    }
    let block = module_around(file, name)?;
    let (at, pieces) = position(file, block, &name.full);
    let is_here = |other: &&Name| at <= other.start && other.end <= block.end_byte();
    let uses = names
        .found
        .iter()
        .filter(|other| other.full == name.full && is_full(file, other));
    let uses: Vec<&Name> = uses.filter(is_here).collect();
    if uses.iter().all(|other| is_used_whole(file, other)) {
        return Err(Rejection::new(
            name.start,
            "the compiler would warn that an alias needed only by `use` is unused",
            "leave the full name in `use`",
        ));
    }
    let mut draft = Draft::new(file);
    draft.replace(at, at, vec![Piece::Text(pieces)]);
    for other in uses {
        draft.replace(other.start, other.end, vec![Piece::from(last(&name.full))]);
    }
    let mut modules = names.meant(str::to_owned);
    modules.push(name.full.clone());
    draft.expect_modules(modules);
    Ok(draft)
}

/// The body of the innermost module around a name.
fn module_around<'t>(file: &'t ParsedFile<'_>, name: &Name) -> Result<Node<'t>, Rejection> {
    let is_module = |above| {
        matches!(
            call_name(above, file.text),
            Some("defmodule" | "defimpl" | "defprotocol")
        )
    };
    let node = file
        .root()
        .named_descendant_for_byte_range(name.start, name.end);
    let module = node.and_then(|node| file.around(node, is_module));
    module.and_then(do_block).ok_or_else(|| {
        let hint = "an alias can only be added inside a module";
        Rejection::new(name.start, "it is not inside a module", hint)
    })
}

/// Written with its dots, not through an alias, and not as a definition.
fn is_full(file: &ParsedFile<'_>, name: &Name) -> bool {
    name.role == ReferenceKind::Use
        && name.through.is_none()
        && name.full.contains('.')
        && file.text.get(name.start..name.end) == Some(&name.full)
}

/// Whether it is the module of a `use`.
fn is_used_whole(file: &ParsedFile<'_>, name: &Name) -> bool {
    let node = file
        .root()
        .named_descendant_for_byte_range(name.start, name.end);
    let call = node.and_then(|node| node.parent()?.parent());
    call.is_some_and(|call| call_name(call, file.text) == Some("use"))
}

/// Where the alias goes: sorted among the others, else below the lines a module begins with.
fn position(file: &ParsedFile<'_>, block: Node<'_>, full: &str) -> (usize, String) {
    let statements = named_children(block);
    let indent = statements
        .first()
        .map_or("  ", |first| file.indent(first.start_byte()));
    let is_alias = |node: &&Node<'_>| call_name(**node, file.text) == Some("alias");
    let written = |node: &Node<'_>| {
        argument_nodes(*node)
            .first()
            .map_or("", |target| file.slice(*target))
    };
    if let Some(first) = statements.iter().find(is_alias) {
        let before = statements
            .iter()
            .filter(is_alias)
            .take_while(|alias| written(alias).to_lowercase() < full.to_lowercase());
        return match before.last() {
            Some(alias) => (alias.end_byte(), format!("\n{indent}alias {full}")),
            None => (first.start_byte(), format!("alias {full}\n{indent}")),
        };
    }
    let opens = |node: &&Node<'_>| {
        let attribute = operand(**node).filter(|_| operator(**node, file.text) == "@");
        matches!(call_name(**node, file.text), Some("use" | "import"))
            || attribute
                .is_some_and(|a| matches!(call_name(a, file.text), Some("moduledoc" | "behaviour")))
    };
    match statements.iter().take_while(opens).last() {
        Some(last) => (last.end_byte(), format!("\n\n{indent}alias {full}")),
        None => (
            block.start_byte() + "do".len(),
            format!("\n{indent}alias {full}\n"),
        ),
    }
}
