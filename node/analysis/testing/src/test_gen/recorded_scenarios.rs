//! The values that a test with rows has recorded: each `assert EXPRESSION == VALUE`, with what must run before it.

use super::sandbox_case::is_sandbox_case;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::{argument_nodes, call_name, left, operator, slice};
use tree_sitter::Node;

/// What a recorded expression needs to be evaluated again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Surroundings {
    /// The case template that checks the sandbox out.
    pub(super) template: String,
    /// The file's aliases and imports, then the statements of the test before the assertion.
    pub(super) source: String,
}

impl Surroundings {
    /// Those of every test of a file; `None` when its tests have no sandbox.
    pub(super) fn of_file(graph: &CodeGraph, file: &FileAnalysis) -> Option<Self> {
        let info = file.modules.first()?;
        let mut used = info.uses.iter().map(|it| &it.module);
        let template = used.find(|it| is_sandbox_case(graph, it))?.clone();
        let imports = info.imports.iter();
        let imports = imports.map(|it| format!("import {}, warn: false\n", it.module));
        let aliases = info.aliases.iter();
        let aliases =
            aliases.map(|it| format!("alias {}, as: {}, warn: false\n", it.full, it.short));
        Some(Self {
            template,
            source: imports.chain(aliases).collect(),
        })
    }

    /// Those of the statement after `before`. An earlier assertion is run for its effect, and may no longer hold.
    pub(super) fn after(&self, before: &[Node<'_>], text: &str) -> Self {
        let effects = before.iter().filter_map(|it| effect(*it, text));
        let effects: String = effects.map(|it| format!("{}\n", slice(it, text))).collect();
        Self {
            template: self.template.clone(),
            source: format!("{}{effects}", self.source),
        }
    }
}

fn effect<'t>(statement: Node<'t>, text: &str) -> Option<Node<'t>> {
    if !matches!(call_name(statement, text), Some("assert" | "refute")) {
        return Some(statement);
    }
    let asserted = *argument_nodes(statement).first()?;
    if operator(asserted, text) == "==" {
        return left(asserted);
    }
    Some(asserted)
}
