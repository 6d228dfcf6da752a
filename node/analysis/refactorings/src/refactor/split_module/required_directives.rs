//! What the moved functions take from the head of their module: attributes, aliases, imports, requires.

use super::Split;
use crate::error::Error;
use crate::refactor::code_motion::sets_of;
use crate::refactor::module_references::{AliasInForce, ModuleReferences, last};
use crate::refactor::parsed_file::ParsedFile;
use crate::refactor::rename_preconditions::is_imported_everywhere;
use crate::refactor::template_files::ShortNames;
use crate::refactor::unused_aliases::without;
use aiex_graph::{Resolution, admits};
use aiex_reading::module_facts::Directive;
use aiex_syntax::chunk::{Chunk, ChunkKind};
use aiex_syntax::splice::Splice;
use aiex_syntax::{call_name, do_block, named_children, operand, operator, walk};
use std::collections::BTreeSet;
use tree_sitter::Node;

/// What the new module begins with, and what the old one no longer needs.
#[derive(Debug, Default)]
pub(super) struct Needs {
    /// `import`, `alias` and `require` lines, each a whole statement.
    pub(super) directives: BTreeSet<String>,
    /// Bytes of the attributes that go along.
    pub(super) attributes: Vec<(usize, usize)>,
    /// Bytes that leave the old module, besides the functions.
    pub(super) gone: Vec<(usize, usize)>,
    /// Directives of the old module that give less than before.
    pub(super) changed: Vec<Splice>,
}

pub(super) fn of(
    split: &Split<'_>,
    file: &ParsedFile<'_>,
    in_templates: &ShortNames,
) -> Result<Needs, Error> {
    let mut needs = Needs::default();
    attributes(split, file, &mut needs)?;
    imports(split, file, &mut needs)?;
    aliases(split, file, in_templates, &mut needs);
    Ok(needs)
}

/// The statements directly in the module.
fn statements<'t>(split: &Split<'_>, file: &'t ParsedFile<'_>) -> Vec<Node<'t>> {
    let start = split.module.span.start_byte as usize;
    let mut block = None;
    walk(file.root(), |node| {
        if node.start_byte() == start && call_name(node, file.text).is_some() {
            block = block.or_else(|| do_block(node));
        }
        block.is_none() && node.start_byte() <= start
    });
    block.map(named_children).unwrap_or_default()
}

/// Whether a byte belongs to what moves.
fn in_moved(split: &Split<'_>, needs: &Needs, byte: usize) -> bool {
    let spans = split.moved.iter().flat_map(|chunk| &chunk.spans);
    spans
        .into_iter()
        .any(|span| (span.start_byte as usize..span.end_byte as usize).contains(&byte))
        || needs
            .attributes
            .iter()
            .any(|(start, end)| (*start..*end).contains(&byte))
}

/// `@name value` of a module, and `@name` where it is read.
fn attribute<'s>(file: &ParsedFile<'s>, node: Node<'_>) -> Option<(&'s str, bool)> {
    let inner = operand(node).filter(|_| operator(node, file.text) == "@")?;
    match inner.kind() {
        "identifier" => Some((file.slice(inner), false)),
        "call" => {
            let name = inner.child_by_field_name("target")?;
            Some((file.slice(name), true))
        }
        _ => None,
    }
}

fn attributes(split: &Split<'_>, file: &ParsedFile<'_>, needs: &mut Needs) -> Result<(), Error> {
    let statements = statements(split, file);
    let mut reads: Vec<(&str, usize)> = Vec::new();
    walk(file.root(), |node| {
        if let Some((name, false)) = attribute(file, node) {
            reads.push((name, node.start_byte()));
        }
        true
    });
    loop {
        let wanted = reads.iter().find(|(name, at)| {
            let is_known = needs.attributes.iter().any(|(start, _)| {
                file.text[*start..]
                    .strip_prefix('@')
                    .is_some_and(|text| text.starts_with(&format!("{name} ")))
            });
            in_moved(split, needs, *at) && !is_known
        });
        let Some((name, at)) = wanted.copied() else {
            break;
        };
        let line = |byte: usize| file.text[..byte].matches('\n').count() as u32 + 1;
        let set = sets_of(file, at, name);
        // One that is set inside other code may have another value, or none.
        let [only] = set.as_slice() else {
            return Err(split.refuse(
                &format!("it needs @{name}, which is not set exactly once in the module"),
                line(at),
            ));
        };
        if !statements.contains(only) || attribute(file, *only) != Some((name, true)) {
            return Err(split.refuse(
                &format!("it needs @{name}, which is set inside a nested block or expression"),
                line(only.start_byte()),
            ));
        }
        if let Some(reason) = bound_to_module(file, *only) {
            return Err(split.refuse(
                &format!("it needs @{name}, whose value {reason}"),
                line(only.start_byte()),
            ));
        }
        needs.attributes.push((only.start_byte(), only.end_byte()));
    }
    needs.attributes.sort_unstable();
    for (start, end) in needs.attributes.clone() {
        let name = file.text[start + 1..end]
            .split(' ')
            .next()
            .unwrap_or_default();
        let stays = reads
            .iter()
            .any(|(read, at)| *read == name && !in_moved(split, needs, *at));
        if !stays {
            needs.gone.push(super::whole_lines(file.text, start, end));
        } else if has_calls(file, &file.text[start..end]) {
            let line = file.text[..start].matches('\n').count() as u32 + 1;
            return Err(split.refuse(
                &format!("@{name} is needed by both modules and its value is computed"),
                line,
            ));
        }
    }
    Ok(())
}

/// Why an attribute's value would be another in another module.
fn bound_to_module(file: &ParsedFile<'_>, set: Node<'_>) -> Option<&'static str> {
    let mut found = None;
    walk(set, |node| {
        let is_own = node.kind() == "identifier"
            && matches!(
                file.slice(node),
                "__MODULE__" | "__DIR__" | "__ENV__" | "__CALLER__"
            );
        if is_own {
            found = Some("depends on the module or its file");
        }
        found.is_none()
    });
    found
}

/// Whether a value is more than literals: it might differ when it is computed twice.
fn has_calls(file: &ParsedFile<'_>, set: &str) -> bool {
    let value = set.split_once(' ').map_or("", |(_, value)| value);
    let Some(value) = ParsedFile::new(file.path, value) else {
        return true;
    };
    let mut found = false;
    walk(value.root(), |node| {
        found |= node.kind() == "call";
        !found
    });
    found
}

fn imports(split: &Split<'_>, file: &ParsedFile<'_>, needs: &mut Needs) -> Result<(), Error> {
    let mut used: Vec<&Directive> = Vec::new();
    for chunk in &split.moved {
        let callees = split.graph.callees(&chunk.id);
        for call in split.graph.calls_in(&chunk.id) {
            if let Some(module) = &call.module {
                let required = split
                    .module
                    .requires
                    .iter()
                    .find(|required| required.module == *module);
                needs
                    .directives
                    .extend(required.map(|required| format!("require {}", required.module)));
                continue;
            }
            let edge = callees
                .iter()
                .find(|edge| edge.call.name_start_byte == call.name_start_byte);
            let import = match edge {
                Some(edge) if edge.resolution != Resolution::Import => continue,
                Some(edge) => split
                    .module
                    .imports
                    .iter()
                    .find(|import| import.module == edge.to_module),
                None if is_imported_everywhere(&call.function) => continue,
                None => only_source(split, &call.function, call.arity),
            };
            let name = format!("{}/{}", call.function, call.arity);
            let import = import.ok_or_else(|| {
                split.refuse(
                    &format!("it needs {name}, and it is unclear which import provides it"),
                    call.line,
                )
            })?;
            if !used.contains(&import) {
                used.push(import);
            }
        }
    }
    let statements = statements(split, file);
    for import in used {
        let statement = statements.iter().find(|node| {
            node.start_position().row as u32 + 1 == import.line
                && call_name(**node, file.text) == Some("import")
        });
        let Some(statement) = statement else {
            return Err(split.refuse(
                &format!(
                    "the import of {} is not at the top level of the module",
                    import.module
                ),
                import.line,
            ));
        };
        let options = if import.options.is_empty() {
            String::new()
        } else {
            format!(", {}", import.options)
        };
        needs
            .directives
            .insert(format!("import {}{options}", import.module));
        if !still_used(split, import) {
            needs.gone.push(file.lines_of(*statement));
        }
    }
    Ok(())
}

/// The one import from outside the project that can give a function.
fn only_source<'a>(split: &Split<'a>, name: &str, arity: u8) -> Option<&'a Directive> {
    let outside = |import: &&Directive| {
        split.graph.module(&import.module).is_none() && admits(&import.options, name, arity)
    };
    let mut sources = split.module.imports.iter().filter(outside);
    let first = sources.next()?;
    // With `use`, an import may come from a macro, too; only a list of names proves where it comes from.
    let is_listed = first.options.contains("only:");
    (sources.next().is_none() && (is_listed || split.module.uses.is_empty())).then_some(first)
}

/// Whether what stays in the module may need an import.
fn still_used(split: &Split<'_>, import: &Directive) -> bool {
    let templates = split.templates.of_module(&split.module.name).iter();
    let files = templates.copied().chain([split.file]);
    let calls = files.flat_map(|file| &file.calls).filter(|call| {
        call.module.is_none()
            && call.from_module == split.module.name
            && !split.moves(&call.from_chunk)
    });
    calls.into_iter().any(|call| {
        let own = split
            .graph
            .function(&split.module.name, &call.function, call.arity);
        let gives = |chunk: &Chunk| matches!(chunk.kind, ChunkKind::Function { .. });
        own.is_none()
            && !is_imported_everywhere(&call.function)
            && admits(&import.options, &call.function, call.arity)
            && (split.graph.module(&import.module).is_none()
                || split
                    .graph
                    .function(&import.module, &call.function, call.arity)
                    .is_some_and(gives))
    })
}

/// Copies the aliases that the functions use, and removes those that only they used.
fn aliases(split: &Split<'_>, file: &ParsedFile<'_>, in_templates: &ShortNames, needs: &mut Needs) {
    let names = ModuleReferences::of(file.root(), file.text, split.file);
    let uses = |index: usize, moved: bool| {
        names
            .found
            .iter()
            .any(|name| name.through == Some(index) && in_moved(split, needs, name.start) == moved)
    };
    let is_outside = |alias: &AliasInForce| {
        alias.statement != (0, 0) && !in_moved(split, needs, alias.statement.0)
    };
    let mut taken = Vec::new();
    for (index, alias) in names
        .aliases
        .iter()
        .enumerate()
        .filter(|(_, alias)| is_outside(alias))
    {
        if !uses(index, true) {
            continue;
        }
        taken.push(if alias.short == last(&alias.full) {
            format!("alias {}", alias.full)
        } else {
            format!("alias {}, as: {}", alias.full, alias.short)
        });
    }
    let unused: Vec<usize> = (0..names.aliases.len())
        .filter(|index| {
            let alias = &names.aliases[*index];
            is_outside(alias)
                && !alias.quoted
                && !alias.kept
                && !in_templates.contains_key(&alias.short)
                && uses(*index, true)
                && !uses(*index, false)
        })
        .collect();
    let (gone, changed) = without(file, &names, &unused)
        .into_iter()
        .partition::<Vec<_>, _>(|splice| splice.text.is_empty());
    let ranges = gone.iter().map(|it| (it.start as usize, it.end as usize));
    needs.directives.extend(taken);
    needs.gone.extend(ranges);
    needs.changed.extend(changed);
}
