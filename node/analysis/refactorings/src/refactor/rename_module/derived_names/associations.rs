//! Ecto derives the keys of `has_one`, `has_many` and `many_to_many` from the names of schemas. The columns keep theirs.

use super::{Kept, Renamed, refuse, word};
use crate::error::Error;
use crate::refactor::call_options::with_option;
use crate::refactor::module_references::{ModuleReferences, last};
use crate::refactor::name_occurrences::{enclosing_module, is_quoted};
use crate::refactor::{parsed, text_of};
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::Chunk;
use aiex_syntax::{argument_nodes, call_name, keyword_value, named_children, slice, walk};
use std::collections::HashSet;
use tree_sitter::Node;

const HINT: &str = "set its `foreign_key:` or `join_keys:` explicitly to the current values, then rename the schema";

/// How an association finds its rows.
#[derive(Clone, Copy, PartialEq)]
enum Keys {
    /// By a column in the other table that is named like the owner.
    Foreign,
    /// By two columns that are named like both schemas.
    Join,
}

pub(super) fn keep(renamed: Renamed<'_>, kept: &mut Kept) -> Result<(), Error> {
    // Ash has relationships of the same names, with other options.
    if renamed.lost_word().is_none() || super::ash::is_resource(renamed) {
        return Ok(());
    }
    let macros = macros_of(renamed);
    for file in renamed.graph.files().filter(|it| !it.is_template()) {
        let mut names = file.calls.iter().map(|call| call.function.as_str());
        if !names.any(|name| keys_of(name).is_some()) {
            continue;
        }
        let text = text_of(renamed.sources, &file.path)?;
        let has_macro = file.chunks.iter().any(|it| macros.contains(it.id.as_str()));
        if has_macro || text.contains(last(renamed.old)) {
            in_file(renamed, (file, &text), &macros, kept)?;
        }
    }
    Ok(())
}

fn keys_of(name: &str) -> Option<Keys> {
    match name {
        "has_one" | "has_many" => Some(Keys::Foreign),
        "many_to_many" => Some(Keys::Join),
        _ => None,
    }
}

/// The definitions whose quoted code may end up in the renamed module.
pub(super) fn macros_of<'a>(renamed: Renamed<'a>) -> HashSet<&'a str> {
    let graph = renamed.graph;
    let files = graph.module(renamed.old).into_iter().map(|(_, file)| file);
    let called = files.flat_map(|file| file.calls.iter().filter_map(|it| graph.callee(file, it)));
    let used = graph.uses_of(renamed.old).into_iter();
    let brought = used.flat_map(|it| graph.functions_of(&it.module));
    let chunks = called.chain(brought);
    chunks.map(|chunk: &Chunk| chunk.id.as_str()).collect()
}

fn in_file(
    renamed: Renamed<'_>,
    (file, text): (&FileAnalysis, &str),
    macros: &HashSet<&str>,
    kept: &mut Kept,
) -> Result<(), Error> {
    let tree = parsed(&file.path, text)?;
    let names = ModuleReferences::of(tree.root_node(), text, file);
    for (node, keys) in with_default_keys(tree.root_node(), text) {
        let at = node.start_byte();
        let owner = enclosing_module(file, at).unwrap_or_default();
        let related = related(node, text, &names, owner);
        let is_quoted = is_quoted(node, text);
        let is_given = || {
            let mut calls = file.calls.iter();
            calls.any(|it| it.name_start_byte as usize == at && macros.contains(&*it.from_chunk))
        };
        let is_owner = if is_quoted {
            is_given()
        } else {
            owner == renamed.old
        };
        if !is_owner && (keys, related) != (Keys::Join, Some(renamed.old)) {
            continue;
        }
        let option = match keys {
            Keys::Foreign => referenced(renamed, node, text)?
                .map(|field| format!("foreign_key: :{}_{field}", word(owner))),
            Keys::Join => related.map(|related| {
                format!(
                    "join_keys: [{}_id: :id, {}_id: :id]",
                    word(owner),
                    word(related)
                )
            }),
        };
        let option = option.filter(|_| !is_quoted);
        let splice = option.and_then(|option| with_option(node, 2, text, &option));
        let splice = splice.ok_or_else(|| {
            let old = renamed.old;
            let reason =
                format!("Ecto derives the keys of this association from the name of {old}");
            refuse((&file.path, text, at), reason, HINT)
        })?;
        kept.add(&file.path, splice);
    }
    Ok(())
}

/// The associations of schemas and of quoted code that do not name their keys.
fn with_default_keys<'t>(root: Node<'t>, text: &str) -> Vec<(Node<'t>, Keys)> {
    let mut found = Vec::new();
    walk(root, |node| {
        let name = call_name(node, text).unwrap_or_default();
        let has = |key: &&str| keyword_value(node, key, text).is_some();
        // Other libraries have macros of these names, with other options.
        let is_of_ecto = || {
            let around = std::iter::successors(node.parent(), Node::parent);
            let mut around = around.filter_map(|above| call_name(above, text));
            around.any(|name| name.ends_with("schema") || name == "quote")
        };
        if let Some(keys) = keys_of(name)
            && !["foreign_key", "join_keys", "through"].iter().any(has)
            && is_of_ecto()
        {
            found.push((node, keys));
        }
        // The block of an embed is a schema with a name of its own.
        !name.starts_with("embeds_")
    });
    found
}

/// The other schema: `Shop.Tag`, `{"tags", Shop.Tag}`.
pub(super) fn related<'n>(
    node: Node<'_>,
    text: &str,
    names: &'n ModuleReferences,
    owner: &'n str,
) -> Option<&'n str> {
    let written = argument_nodes(node).get(1).copied()?;
    let source = named_children(written).pop();
    let name = source
        .filter(|_| written.kind() == "tuple")
        .unwrap_or(written);
    let is_own = slice(name, text) == "__MODULE__";
    names.at(name.start_byte()).or(is_own.then_some(owner))
}

/// The field that a foreign key points to; `None` when it is computed.
fn referenced(renamed: Renamed<'_>, node: Node<'_>, text: &str) -> Result<Option<String>, Error> {
    let atom = |written: &str| {
        let name = written.strip_prefix(':')?;
        let mut words = name.split(|c: char| c != '_' && !c.is_alphanumeric());
        words.next().filter(|it| !it.is_empty()).map(str::to_owned)
    };
    if let Some(field) = keyword_value(node, "references", text) {
        return Ok(atom(slice(field, text)));
    }
    let used = renamed.graph.uses_of(renamed.old).into_iter().rev();
    let modules = std::iter::once(renamed.old.to_owned()).chain(used.map(|it| it.module));
    for (module, file) in modules.filter_map(|name| renamed.graph.module(&name)) {
        let text = text_of(renamed.sources, &file.path)?;
        let body = &text[module.span.start_byte as usize..module.span.end_byte as usize];
        let mut lines = body.lines().map(str::trim_start);
        if let Some(value) = lines.find_map(|line| line.strip_prefix("@primary_key ")) {
            return Ok(value.strip_prefix('{').and_then(atom));
        }
    }
    Ok(Some("id".to_owned()))
}
