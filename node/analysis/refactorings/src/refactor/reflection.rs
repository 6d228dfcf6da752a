//! Code that reads which functions a module has, while it compiles or later: it sees that one came, went or was renamed.

use super::module_references::ModuleReferences;
use super::{Plan, Refactoring, Warning, Weight, text_of};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::{FileAnalysis, ModuleInfo};
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{
    argument_nodes, call_name, kinds, line, operand, operator, parse_tree, remote_name, slice, walk,
};
use std::collections::BTreeSet;
use tree_sitter::Node;

/// What tells all functions of a module.
const READING: [&str; 3] = ["definitions_in", "__info__", "module_info"];
/// Is told each function.
const TOLD: &str = "__on_definition__";
/// Attributes whose module is called when another one compiles.
const HOOKS: [&str; 4] = [
    "before_compile",
    "after_compile",
    "after_verify",
    "on_definition",
];

/// The places that see which functions the plan brings, takes or renames.
pub(super) fn of_plan(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    operation: Refactoring,
    plan: &Plan,
) -> Result<Vec<Warning>, Error> {
    let defines = matches!(
        operation,
        Refactoring::RenameFunction
            | Refactoring::MoveFunction
            | Refactoring::SplitModule
            | Refactoring::ExtractFunction
            | Refactoring::InlineFunction
    );
    let mut warnings = Vec::new();
    if !defines {
        return Ok(warnings);
    }
    let readers = readers(graph, sources)?;
    if readers.is_empty() {
        return Ok(warnings);
    }
    let claim = plan.claim(sources)?;
    let changed: BTreeSet<&str> = claim.iter().filter_map(|line| module_of(line)).collect();
    for (module, file) in changed.into_iter().filter_map(|name| graph.module(name)) {
        let asked = asked_by(graph, sources, module, file)?;
        let sees = readers.iter().filter(|it| match &it.of {
            Some(of) => *of == module.name,
            None => asked.contains(&it.module),
        });
        warnings.extend(sees.map(|it| Warning {
            weight: Weight::Code,
            path: it.path.clone(),
            line: it.line,
            message: format!("this code inspects the functions of {}", module.name),
        }));
    }
    Ok(warnings)
}

/// `Shop.Cart` of `-def Shop.Cart.total/1`.
fn module_of(line: &str) -> Option<&str> {
    let (kind, function) = line.split_once(' ')?;
    let (module, _) = function.rsplit_once('.')?;
    (!kind.ends_with("defmodule")).then_some(module)
}

/// A place that reads the functions of modules.
struct Reader {
    path: String,
    line: u32,
    /// Where it stands.
    module: String,
    /// The one module that it reads; `None` for whichever it is given.
    of: Option<String>,
}

fn readers(graph: &CodeGraph, sources: &dyn SourceText) -> Result<Vec<Reader>, Error> {
    let mut found = Vec::new();
    for file in graph.files().filter(|file| !file.is_template()) {
        let text = text_of(sources, &file.path)?;
        let is_one = READING.iter().any(|word| text.contains(word)) || text.contains(TOLD);
        let Some(tree) = is_one.then(|| parse_tree(&text)).flatten() else {
            continue;
        };
        let names = ModuleReferences::in_graph(graph, tree.root_node(), &text, file);
        walk(tree.root_node(), |node| {
            let module = super::name_occurrences::enclosing_module(file, node.start_byte());
            if let Some(module) = module
                && let Some(receiver) = read(node, &text)
            {
                let is_own = receiver.is_some_and(|it| slice(it, &text) == "__MODULE__");
                let of = receiver.and_then(|it| names.at(it.start_byte()));
                found.push(Reader {
                    path: file.path.clone(),
                    line: line(node),
                    module: module.to_owned(),
                    of: of.or(is_own.then_some(module)).map(str::to_owned),
                });
            }
            true
        });
    }
    Ok(found)
}

/// Whether a node reads functions, and the module that it names for that.
fn read<'t>(node: Node<'t>, text: &str) -> Option<Option<Node<'t>>> {
    if let Some((module, name)) = remote_name(node, text) {
        let receiver = aiex_syntax::target(node).and_then(aiex_syntax::left);
        let is_asked = READING.contains(&name);
        return is_asked.then(|| receiver.filter(|_| module != "Module"));
    }
    let first = argument_nodes(node).first().copied()?;
    let is_told = call_name(node, text)?.starts_with("def") && slice(first, text).starts_with(TOLD);
    is_told.then_some(None)
}

/// The modules whose code runs when this one compiles: those it uses, and those that an attribute names for that.
fn asked_by(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    module: &ModuleInfo,
    file: &FileAnalysis,
) -> Result<BTreeSet<String>, Error> {
    let used = module.uses.iter().flat_map(|used| {
        let inner = graph.brought_uses(used).into_iter();
        std::iter::once(used.module.clone()).chain(inner)
    });
    let mut asked: BTreeSet<String> = used.collect();
    let around = asked.iter().filter_map(|name| graph.module(name));
    let around: Vec<_> = around.chain([(module, file)]).collect();
    for (module, file) in around {
        let text = text_of(sources, &file.path)?;
        let Some(tree) = parse_tree(&text) else {
            continue;
        };
        let names = ModuleReferences::in_graph(graph, tree.root_node(), &text, file);
        let span = module.span.start_byte as usize..module.span.end_byte as usize;
        walk(tree.root_node(), |node| {
            let attribute = operand(node).filter(|_| operator(node, &text) == "@");
            let hook = attribute.filter(|it| {
                span.contains(&it.start_byte())
                    && call_name(*it, &text).is_some_and(|name| HOOKS.contains(&name))
            });
            if let Some(hook) = hook {
                walk(hook, |part| {
                    let named = names.at(part.start_byte());
                    let is_name = part.kind_id() == kinds().alias;
                    asked.extend(named.filter(|_| is_name).map(str::to_owned));
                    if slice(part, &text) == "__MODULE__" {
                        asked.insert(module.name.clone());
                    }
                    true
                });
            }
            true
        });
    }
    Ok(asked)
}
