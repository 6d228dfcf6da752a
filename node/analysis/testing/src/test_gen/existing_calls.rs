//! Calls with literal arguments that the project already makes, in code and in tests.

use aiex_graph::CodeGraph;
use aiex_reading::module_facts::CallForm;
use aiex_syntax::chunk::Chunk;
use aiex_syntax::literal::{Literal, from_keywords, from_node};
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{argument_nodes, left, operator, parse_tree, right};
use std::collections::HashMap;
use tree_sitter::{Node, Tree};

/// Longest file searched, in bytes.
const MAX_FILE: usize = 1024 * 1024;

/// Arguments of one call and whether a test makes it already.
pub(super) struct FoundCall {
    /// `None` for one that is no literal.
    pub(super) arguments: Vec<Option<Literal>>,
    pub(super) in_test: bool,
}

/// Reads the files that call a module, each once.
pub(super) struct Finder<'a> {
    graph: &'a CodeGraph,
    sources: &'a dyn SourceText,
    parsed: HashMap<String, Option<(String, Tree)>>,
}

impl<'a> Finder<'a> {
    pub(super) fn new(graph: &'a CodeGraph, sources: &'a dyn SourceText) -> Self {
        Self {
            graph,
            sources,
            parsed: HashMap::new(),
        }
    }

    /// Gives the calls of a function at an arity.
    pub(super) fn calls(&mut self, chunk: &Chunk, arity: u8) -> Vec<FoundCall> {
        let mut out = Vec::new();
        for edge in self.graph.callers(&chunk.module, &chunk.name, arity) {
            let plain = matches!(edge.call.form, CallForm::Plain | CallForm::Piped);
            if !plain || edge.call.arity != arity {
                continue;
            }
            let in_test = edge.path.ends_with("_test.exs");
            let at = edge.call.name_start_byte as usize;
            let Some((text, tree)) = self.file(edge.path) else {
                continue;
            };
            if let Some(arguments) = call_at(tree.root_node(), text, at)
                && arguments.len() == usize::from(arity)
            {
                out.push(FoundCall { arguments, in_test });
            }
        }
        out
    }

    fn file(&mut self, path: &str) -> Option<&(String, Tree)> {
        if !self.parsed.contains_key(path) {
            let text = self.sources.text(path).filter(|t| t.len() <= MAX_FILE);
            let parsed = text.and_then(|text| Some((text.to_string(), parse_tree(&text)?)));
            self.parsed.insert(path.to_owned(), parsed);
        }
        self.parsed.get(path)?.as_ref()
    }
}

/// Arguments of the call whose function name begins at a byte, the piped one first.
fn call_at(root: Node<'_>, text: &str, at: usize) -> Option<Vec<Option<Literal>>> {
    let mut node = root.descendant_for_byte_range(at, at + 1)?;
    while node.kind() != "call" {
        node = node.parent()?;
        if node.start_byte() + 512 < at {
            return None;
        }
    }
    if let Some(pipe) = node.parent()
        && operator(pipe, text) == "|>"
        && right(pipe) == Some(node)
    {
        let first = from_node(left(pipe)?, text);
        return Some(
            std::iter::once(first)
                .chain(arguments(node, text))
                .collect(),
        );
    }
    Some(arguments(node, text))
}

fn arguments(call: Node<'_>, text: &str) -> Vec<Option<Literal>> {
    argument_nodes(call)
        .into_iter()
        .map(|argument| {
            if argument.kind() == "keywords" {
                return from_keywords(argument, text);
            }
            from_node(argument, text)
        })
        .collect()
}
