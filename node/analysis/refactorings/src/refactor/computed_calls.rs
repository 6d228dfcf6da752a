//! Calls whose function is named at run time: `apply(policy, action, [user])`. No text says whether they reach a function that goes.

use super::escaping_modules::value_line;
use super::expected_definitions::removed_function;
use super::module_references::ModuleReferences;
use super::name_occurrences::enclosing_module;
use super::{Plan, Warning, Weight, text_of};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::scope::is_template;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{
    argument_nodes, call_name, left, line, named_children, operator, parse_tree,
    read_template_file, remote_name, right, slice, walk,
};
use tree_sitter::{Node, Tree};

struct ComputedCall {
    path: String,
    line: u32,
    /// `None` for what is computed, too.
    module: Option<String>,
    arity: Option<usize>,
}

/// The places that may call a public function which the plan renames or moves.
pub(super) fn of_plan(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    plan: &Plan,
) -> Result<Vec<Warning>, Error> {
    let claim = plan.claim(sources)?;
    let gone = Vec::from_iter(claim.iter().filter_map(|line| {
        let (module, function) = removed_function(line)?;
        let (name, arity) = function.rsplit_once('/')?;
        Some((module, name, arity.parse::<usize>().ok()?))
    }));
    let (mut calls, mut warnings) = (Vec::new(), Vec::new());
    for file in code_files(graph).filter(|_| !gone.is_empty()) {
        calls.extend(computed_calls(graph, file, &text_of(sources, &file.path)?));
    }
    for file in graph
        .files()
        .filter(|file| file.is_template() && !gone.is_empty())
    {
        let text = text_of(sources, &file.path)?;
        calls.extend(in_template(graph, &file.path, &text, 1));
    }
    for (module, name, arity) in gone {
        let is_value = std::cell::LazyCell::new(|| {
            code_files(graph).any(|file| {
                sources
                    .text(&file.path)
                    .is_some_and(|text| value_line(graph, file, &text, module).is_some())
            })
        });
        let reaching = calls.iter().filter(|call| {
            call.arity.is_none_or(|given| given == arity)
                && call
                    .module
                    .as_deref()
                    .map_or_else(|| *is_value, |called| called == module)
        });
        let before = warnings.len();
        warnings.extend(reaching.map(|call| Warning {
            weight: Weight::Code,
            path: call.path.clone(),
            line: call.line,
            message: format!(
                "the function's name is computed here, and may be {module}.{name}/{arity}"
            ),
        }));
        if warnings.len() > before {
            warnings.extend(as_text(graph, sources, name)?);
        }
    }
    Ok(warnings)
}

/// A test that calls it by name fails, and so tells by itself.
fn code_files(graph: &CodeGraph) -> impl Iterator<Item = &FileAnalysis> {
    graph
        .files()
        .filter(|file| !file.is_template() && !file.path.ends_with("_test.exs"))
}

/// A queued job or a request may carry the name.
fn as_text(graph: &CodeGraph, sources: &dyn SourceText, name: &str) -> Result<Vec<Warning>, Error> {
    let (quoted, mut warnings) = (format!("\"{name}\""), Vec::new());
    for file in code_files(graph) {
        let text = text_of(sources, &file.path)?;
        warnings.extend(
            (1..)
                .zip(text.lines())
                .filter(|(_, line)| line.contains(&quoted))
                .map(|(line, _)| Warning {
                    weight: Weight::Code,
                    path: file.path.clone(),
                    line,
                    message: format!("the string {quoted} may become the name of a call"),
                }),
        );
    }
    Ok(warnings)
}

fn computed_calls(graph: &CodeGraph, file: &FileAnalysis, text: &str) -> Vec<ComputedCall> {
    let mut calls = Vec::new();
    let Some(tree) = tree_with_such_calls(text) else {
        return calls;
    };
    let names = ModuleReferences::in_graph(graph, tree.root_node(), text, file);
    walk(tree.root_node(), |node| {
        if node.kind() == "sigil"
            && let [name, content, ..] = named_children(node)[..]
            && is_template(slice(name, text))
        {
            let template = slice(content, text);
            calls.extend(in_template(graph, &file.path, template, line(content)));
        }
        if let Some([module, function, given]) =
            parts(node, text).filter(|[_, function, _]| function.kind() != "atom")
        {
            // in quoted code it is whichever module uses the macro
            let is_quoted = || {
                std::iter::successors(node.parent(), Node::parent)
                    .any(|above| call_name(above, text) == Some("quote"))
            };
            let module = match module.kind() {
                "alias" => names.at(module.start_byte()),
                "atom" => Some(slice(module, text)),
                _ if slice(module, text) == "__MODULE__" && !is_quoted() => {
                    enclosing_module(file, node.start_byte())
                }
                _ => None,
            };
            calls.push(ComputedCall {
                path: file.path.clone(),
                line: line(function),
                module: module.map(str::to_owned),
                arity: arity(given, text),
            });
        }
        true
    });
    calls
}

/// An alias in a template is taken for every module whose name ends like it.
fn in_template(graph: &CodeGraph, path: &str, text: &str, first_line: u32) -> Vec<ComputedCall> {
    let code = read_template_file(path, text).code;
    let mut calls = Vec::new();
    let Some(tree) = tree_with_such_calls(&code) else {
        return calls;
    };
    walk(tree.root_node(), |node| {
        if let Some([module, function, given]) = parts(node, &code)
            && function.kind() != "atom"
        {
            let written = slice(module, &code);
            let ending = format!(".{written}");
            let names = graph.modules().map(|(info, _)| &info.name);
            let fitting = names.filter(|name| *name == written || name.ends_with(&ending));
            let mut modules = Vec::from_iter(fitting.cloned().map(Some));
            if modules.is_empty() {
                modules.push(None);
            }
            calls.extend(modules.into_iter().map(|module| ComputedCall {
                path: path.to_owned(),
                line: first_line + line(function) - 1,
                module,
                arity: arity(given, &code),
            }));
        }
        true
    });
    calls
}

fn tree_with_such_calls(text: &str) -> Option<Tree> {
    ["apply", "capture", "make_fun"]
        .iter()
        .any(|word| text.contains(word))
        .then(|| parse_tree(text))
        .flatten()
}

/// The module, the function, and the arguments or the arity.
fn parts<'t>(call: Node<'t>, text: &str) -> Option<[Node<'t>; 3]> {
    let is_one = call_name(call, text) == Some("apply")
        || matches!(
            remote_name(call, text),
            Some(("Kernel" | ":erlang", "apply" | "make_fun") | ("Function", "capture"))
        );
    is_one.then_some(())?;
    let pipe = call
        .parent()
        .filter(|above| operator(*above, text) == "|>" && right(*above) == Some(call));
    Vec::from_iter(pipe.and_then(left).into_iter().chain(argument_nodes(call)))
        .try_into()
        .ok()
}

fn arity(given: Node<'_>, text: &str) -> Option<usize> {
    if given.kind() != "list" {
        return slice(given, text).parse().ok();
    }
    let items = named_children(given);
    let is_counted = |item: &Node<'_>| {
        operator(*item, text) != "|" && !["keywords", "comment"].contains(&item.kind())
    };
    items.iter().all(is_counted).then_some(items.len())
}
