//! Mocks and factories name a function by an atom: `expect(BankMock, :charge, fn …)`, `insert(:user)`.

use super::family_index::FamilyIndex;
use crate::error::Error;
use crate::refactor::module_references::ModuleReferences;
use crate::refactor::name_occurrences::{FunctionGroup, enclosing_module};
use crate::refactor::rename_preconditions::{chunk_of, place};
use crate::refactor::{Splice, text_of};
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{
    argument_nodes, call_name, keyword_pairs, keyword_value, left, named_children, operand,
    operator, parse_tree, remote_name, right, slice, target, walk,
};
use std::collections::BTreeSet;
use tree_sitter::Node;

/// Of Mox, Hammox, Mimic, Patch and meck: they take a module and the name of its function.
const STUBBING: [&str; 7] = [
    "expect",
    "stub",
    "deny",
    "reject",
    "calls",
    "call_original",
    "patch",
];
/// Of ExMachina. Those that end in `_list` take a count first.
const BUILDING: [&str; 10] = [
    "build",
    "build_pair",
    "build_list",
    "insert",
    "insert_pair",
    "insert_list",
    "params_for",
    "params_with_assocs",
    "string_params_for",
    "string_params_with_assocs",
];
const FACTORY: &str = "_factory";

/// What stands in for a renamed function in tests.
pub(super) struct TestDoubles<'a> {
    graph: &'a CodeGraph,
    subject: &'a FunctionGroup,
    new_name: &'a str,
    /// Made by `defmock` for its behaviour.
    pub(super) mocks: BTreeSet<String>,
    /// The old and the new name without their ending, if it is a factory.
    pub(super) factory: Option<(&'a str, &'a str)>,
}

impl<'a> TestDoubles<'a> {
    /// `subject` is the first of the family.
    pub(super) fn of(
        graph: &'a CodeGraph,
        sources: &dyn SourceText,
        subject: &'a FunctionGroup,
        new_name: &'a str,
    ) -> Result<Self, Error> {
        let mut mocks = BTreeSet::new();
        for file in graph
            .files()
            .filter(|it| it.calls.iter().any(|call| call.function == "defmock"))
        {
            let text = text_of(sources, &file.path)?;
            let Some(tree) = parse_tree(&text) else {
                continue;
            };
            let names = ModuleReferences::in_graph(graph, tree.root_node(), &text, file);
            walk(tree.root_node(), |node| {
                if called(node, &text) == Some("defmock")
                    && let Some(behaviours) = keyword_value(node, "for", &text)
                    && names.found.iter().any(|it| {
                        it.full == subject.module && behaviours.byte_range().contains(&it.start)
                    })
                {
                    mocks.extend(
                        argument_nodes(node)
                            .first()
                            .and_then(|it| names.at(it.start_byte()))
                            .map(str::to_owned),
                    );
                }
                true
            });
        }
        let makes_data = subject.arity.0 <= 1
            && graph
                .uses_of(&subject.module)
                .iter()
                .any(|it| it.module.starts_with("ExMachina"));
        let old = subject.name.strip_suffix(FACTORY).filter(|_| makes_data);
        if old.is_some() && !new_name.ends_with(FACTORY) {
            let found = chunk_of(graph, subject).and_then(|it| graph.chunk(&it.id));
            return Err(Error::RenameRefused {
                reference: subject.reference(),
                reason: format!(
                    "ExMachina finds a factory by its ending, as in {new_name}{FACTORY}"
                ),
                place: found
                    .map(|(chunk, file)| place(file, chunk))
                    .unwrap_or_default(),
            });
        }
        Ok(Self {
            graph,
            subject,
            new_name,
            mocks,
            factory: old.zip(new_name.strip_suffix(FACTORY)),
        })
    }

    pub(super) fn splices(
        &self,
        root: Node<'_>,
        text: &str,
        file: &FileAnalysis,
        family: &FamilyIndex<'_>,
    ) -> Vec<Splice> {
        let names = ModuleReferences::in_graph(self.graph, root, text, file);
        let name = &self.subject.name;
        let is_meant = |node: Node<'_>| {
            let module = names
                .at(node.start_byte())
                .filter(|_| node.kind() == "alias");
            module.is_some_and(|it| family.has(it) || self.mocks.contains(it))
        };
        let is_atom =
            |node: Node<'_>, wanted: &str| slice(node, text).strip_prefix(':') == Some(wanted);
        let fits = |stub: Option<&Node<'_>>| {
            stub.and_then(|it| arity(*it, text))
                .is_none_or(|it| self.subject.accepts(it))
        };
        let mut found = self.calls_of_mocks(file);
        let mut replace = |start: usize, old: &str, new: &str| {
            found.push(Splice::new(start, start + old.len(), new.to_owned()));
        };
        walk(root, |node| {
            let Some(function) = called(node, text) else {
                return true;
            };
            let arguments = arguments(node, text);
            if let [module, atom, rest @ ..] = &arguments[..]
                && STUBBING.contains(&function)
                && is_atom(*atom, name)
                && is_meant(*module)
                && fits(
                    rest.last()
                        .filter(|it| function != "patch" || it.kind() != "integer"),
                )
            {
                replace(atom.start_byte() + 1, name, self.new_name);
            }
            for mock in mocks_of(function, &arguments)
                .into_iter()
                .filter(|mock| mock.iter().any(|it| is_meant(*it)))
            {
                let pairs = mock
                    .iter()
                    .flat_map(|it| keyword_pairs(*it, text))
                    .filter(|(key, stub)| key == name && fits(Some(stub)));
                pairs
                    .filter_map(|it| it.1.parent())
                    .for_each(|it| replace(it.start_byte(), name, self.new_name));
            }
            if let Some((old, new)) = self.factory.filter(|_| BUILDING.contains(&function))
                && let Some(atom) = arguments
                    .get(usize::from(function.ends_with("_list")))
                    .filter(|it| is_atom(**it, old))
                && target(node)
                    .and_then(left)
                    .map_or_else(|| self.sees_factory(file, node), is_meant)
            {
                replace(atom.start_byte() + 1, old, new);
            }
            true
        });
        found
    }

    fn calls_of_mocks(&self, file: &FileAnalysis) -> Vec<Splice> {
        let calls = file.calls.iter().filter(|it| {
            it.function == self.subject.name
                && self.subject.accepts(it.arity.into())
                && it.module.as_ref().is_some_and(|it| self.mocks.contains(it))
        });
        calls
            .map(|it| Splice {
                start: it.name_start_byte,
                end: it.name_end_byte,
                text: self.new_name.to_owned(),
            })
            .collect()
    }

    /// Of several factories with one name, the imports decide.
    fn sees_factory(&self, file: &FileAnalysis, call: Node<'_>) -> bool {
        let (around, own) = (
            enclosing_module(file, call.start_byte()).unwrap_or_default(),
            &self.subject.module,
        );
        let has_one = |module: &str| {
            (0..=1).any(|it| {
                self.graph
                    .function(module, &self.subject.name, it)
                    .is_some()
            })
        };
        around == own
            || self.graph.imports(around, own)
            || !self
                .graph
                .modules()
                .any(|(it, _)| it.name != *own && has_one(&it.name))
    }
}

/// Of the library Mock: for each module, the nodes that name it and its functions.
fn mocks_of<'t>(function: &str, arguments: &[Node<'t>]) -> Vec<Vec<Node<'t>>> {
    match function {
        "with_mock" | "test_with_mock" => vec![arguments.to_vec()],
        "with_mocks" | "setup_with_mocks" => arguments
            .iter()
            .take(1)
            .flat_map(|list| named_children(*list))
            .map(named_children)
            .collect(),
        _ => Vec::new(),
    }
}

fn called<'s>(node: Node<'_>, text: &'s str) -> Option<&'s str> {
    call_name(node, text).or_else(|| Some(remote_name(node, text)?.1))
}

/// With the beginning of its pipe first: each `expect` returns its module.
fn arguments<'t>(call: Node<'t>, text: &str) -> Vec<Node<'t>> {
    let is_pipe = |node: &Node<'_>| operator(*node, text) == "|>";
    let pipe = call
        .parent()
        .filter(|it| is_pipe(it) && right(*it) == Some(call));
    let first = std::iter::successors(pipe, |it| {
        if is_pipe(it) {
            left(*it)
        } else {
            called(*it, text)
                .filter(|name| STUBBING.contains(name))
                .and_then(|_| argument_nodes(*it).first().copied())
        }
    })
    .last();
    first.into_iter().chain(argument_nodes(call)).collect()
}

/// Of `fn a, b -> … end`, `&name/2` and `2`.
fn arity(stub: Node<'_>, text: &str) -> Option<usize> {
    if stub.kind() != "anonymous_function" {
        let number = operand(stub)
            .filter(|it| operator(*it, text) == "/")
            .and_then(right)
            .unwrap_or(stub);
        return slice(number, text).parse().ok();
    }
    let head = left(*named_children(stub).first()?);
    Some(head.map_or(0, |it| named_children(left(it).unwrap_or(it)).len()))
}
