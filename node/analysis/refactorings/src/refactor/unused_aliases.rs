//! Aliases that a change leaves without a use: the compiler would warn of them.

use super::module_references::{ModuleReferences, Name, ReferenceKind, names_in};
use super::parsed_file::ParsedFile;
use super::template_files::{ShortNames, TemplateFiles};
use super::{FileEdit, Splice, text_of};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_syntax::source_provider::SourceText;
use std::collections::{BTreeMap, BTreeSet};

/// The edits of splices by file, with the aliases removed that neither the file nor its templates use any more.
pub(super) fn tidied(
    (graph, sources): (&CodeGraph, &dyn SourceText),
    templates: &TemplateFiles<'_>,
    by_file: BTreeMap<String, Vec<Splice>>,
) -> Result<Vec<FileEdit>, Error> {
    let mut edits = Vec::with_capacity(by_file.len());
    for (path, mut splices) in by_file {
        let text = text_of(sources, &path)?;
        let kept = templates.short_names(sources, graph.file(&path))?;
        remove_except(&path, &text, &mut splices, &kept);
        splices.sort();
        splices.dedup();
        edits.push(FileEdit::new(&path, &text, splices));
    }
    Ok(edits)
}

/// Adds to the splices of a file what removes the aliases whose last use they take away.
pub fn remove(path: &str, text: &str, splices: &mut Vec<Splice>) {
    remove_except(path, text, splices, &ShortNames::new());
}

fn remove_except(path: &str, text: &str, splices: &mut Vec<Splice>, kept: &ShortNames) {
    let Some(file) = ParsedFile::new(path, text) else {
        return;
    };
    let names = ModuleReferences::read(path, text);
    let covers = |start: usize, end: usize| {
        let inside = |it: &Splice| it.start as usize <= start && end <= it.end as usize;
        splices.iter().any(inside)
    };
    let written = |short: &str| {
        let first = |(_, name): (usize, &str)| name.split('.').next() == Some(short);
        kept.contains_key(short) || splices.iter().any(|it| names_in(&it.text).any(first))
    };
    let is_idle = |index: &usize| {
        let alias = &names.aliases[*index];
        let (start, end) = alias.statement;
        let mut uses = names
            .found
            .iter()
            .filter(|it| it.through == Some(*index))
            .peekable();
        let was_used = uses.peek().is_some();
        let stands = end > 0 && !alias.quoted && !alias.kept && !covers(start, end);
        stands && was_used && uses.all(|it| covers(it.start, it.end)) && !written(&alias.short)
    };
    let idle: Vec<usize> = (0..names.aliases.len()).filter(is_idle).collect();
    splices.extend(without(&file, &names, &idle));
}

/// What takes these aliases out of their statements; an empty text removes a whole one.
pub(super) fn without(
    file: &ParsedFile<'_>,
    names: &ModuleReferences,
    unused: &[usize],
) -> Vec<Splice> {
    let statements = unused.iter().map(|index| names.aliases[*index].statement);
    let statements = statements.collect::<BTreeSet<_>>().into_iter();
    let changed = statements.map(|statement| {
        let left = remaining(names, statement, unused);
        if left.is_empty() {
            let (start, end) = lines(file, statement);
            return Splice::new(start, end, "");
        }
        let text = text_of_group(file, names, statement, &left);
        Splice::new(statement.0, statement.1, text)
    });
    changed.collect()
}

/// The members of `alias A.{B, C}` that are still used.
fn remaining<'n>(
    names: &'n ModuleReferences,
    statement: (usize, usize),
    unused: &[usize],
) -> Vec<&'n Name> {
    let inside = |name: &&Name| statement.0 <= name.start && name.end <= statement.1;
    let is_used = |name: &&Name| matches!(name.role, ReferenceKind::Member(index) if !unused.contains(&index));
    names.found.iter().filter(inside).filter(is_used).collect()
}

fn text_of_group(
    file: &ParsedFile<'_>,
    names: &ModuleReferences,
    statement: (usize, usize),
    members: &[&Name],
) -> String {
    let prefix = names.found.iter().find(|name| {
        name.role == ReferenceKind::Prefix && (statement.0..statement.1).contains(&name.start)
    });
    let prefix = prefix.map_or("", |prefix| &file.text[prefix.start..prefix.end]);
    let members: Vec<&str> = members
        .iter()
        .map(|name| &file.text[name.start..name.end])
        .collect();
    match members.as_slice() {
        [only] => format!("alias {prefix}.{only}"),
        several => format!("alias {prefix}.{{{}}}", several.join(", ")),
    }
}

fn lines(file: &ParsedFile<'_>, (start, end): (usize, usize)) -> (usize, usize) {
    let node = file.root().named_descendant_for_byte_range(start, end);
    node.map_or((start, end), |node| file.lines_of(node))
}
