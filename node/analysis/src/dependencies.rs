//! Which modules of a project need which others while they run: those they call, and those they name in code of their own.
//!
//! Not: types and specifications, aliases that nothing reads, and quoted code, which belongs to whoever uses the macro.

use aiex_graph::{CodeGraph, Resolution};
use aiex_reading::module_facts::{FileAnalysis, ModuleForm};
use aiex_refactorings::{ModuleReferences, ReferenceKind};
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{call_name, kinds, operand, operator, parse_tree, walk};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use tree_sitter::Node;

/// One module that needs another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dependency {
    pub from: String,
    pub to: String,
    /// Lines of `from` that call or name `to`.
    pub lines: u32,
    /// File of the first of them.
    pub path: String,
    /// The first of them, from 1.
    pub line: u32,
}

/// Lines by the two modules.
type LinesByModules<'a> = BTreeMap<(String, String), BTreeSet<(&'a str, u32)>>;

/// Finds all dependencies between different modules of the project, sorted by their names.
pub fn between_modules(graph: &CodeGraph, sources: &dyn SourceText) -> Vec<Dependency> {
    let mut places = LinesByModules::new();
    for edge in graph.edges() {
        // A protocol does not know who implements it, and quoted code runs elsewhere.
        if edge.resolution != Resolution::Protocol && !edge.call.quoted {
            let modules = (edge.call.from_module.clone(), edge.to_module.to_owned());
            let place = (edge.path, edge.call.line);
            places.entry(modules).or_default().insert(place);
        }
    }
    for file in graph.files().filter(|file| !file.is_template()) {
        if let Some(text) = sources.text(&file.path) {
            named(file, &text, &mut places);
        }
    }
    for (module, file) in graph.modules() {
        // Inside the module it is for, an implementation need not name it.
        if let ModuleForm::Implementation { protocol, target } = &module.form {
            for needed in [protocol, target] {
                let place = (file.path.as_str(), module.span.start_line);
                let modules = (module.name.clone(), needed.clone());
                places.entry(modules).or_default().insert(place);
            }
        }
    }
    let between = places.into_iter().filter(|((from, to), _)| {
        from != to && graph.module(from).is_some() && graph.module(to).is_some()
    });
    let found = between.filter_map(|((from, to), places)| {
        let (path, line) = places.first().copied()?;
        Some(Dependency {
            from,
            to,
            lines: places.len() as u32,
            path: path.to_owned(),
            line,
        })
    });
    found.collect()
}

/// Adds what a file names in code that it runs itself: structs, children of supervisors, behaviours, modules as values.
fn named<'a>(file: &'a FileAnalysis, text: &str, places: &mut LinesByModules<'a>) {
    let Some(tree) = parse_tree(text) else { return };
    let mut stretches = stretches(tree.root_node(), text).into_iter().peekable();
    let mut around: Vec<Stretch> = Vec::new();
    let (mut line, mut counted) = (1, 0);
    for name in ModuleReferences::of(tree.root_node(), text, file).found {
        while let Some(next) = stretches.next_if(|next| next.bytes.start <= name.start) {
            around.push(next);
        }
        while around
            .last()
            .is_some_and(|last| last.bytes.end <= name.start)
        {
            around.pop();
        }
        let runs = around.last().is_none_or(|innermost| innermost.runs);
        if name.role == ReferenceKind::Use && runs && !name.inside.is_empty() {
            let between = text.get(counted..name.start).unwrap_or_default();
            line += between.bytes().filter(|byte| *byte == b'\n').count() as u32;
            counted = name.start;
            let modules = (name.inside, name.full);
            places
                .entry(modules)
                .or_default()
                .insert((&file.path, line));
        }
    }
}

/// A part of a text that the module around it runs, or does not run.
struct Stretch {
    bytes: Range<usize>,
    runs: bool,
}

/// Quoted code, what is unquoted in it, and types; outer ones first.
fn stretches(root: Node<'_>, text: &str) -> Vec<Stretch> {
    let mut found = Vec::new();
    walk(root, |node| {
        let runs = match call_name(node, text) {
            Some("quote") => Some(false),
            Some("unquote" | "unquote_splicing") => Some(true),
            _ => is_type(node, text).then_some(false),
        };
        found.extend(runs.map(|runs| Stretch {
            bytes: node.byte_range(),
            runs,
        }));
        true
    });
    found
}

/// `@spec …` and its kin.
fn is_type(node: Node<'_>, text: &str) -> bool {
    let words = [
        "spec",
        "type",
        "typep",
        "opaque",
        "callback",
        "macrocallback",
    ];
    node.kind_id() == kinds().unary_operator
        && operator(node, text) == "@"
        && operand(node)
            .and_then(|attribute| call_name(attribute, text))
            .is_some_and(|name| words.contains(&name))
}

#[cfg(test)]
mod tests;
