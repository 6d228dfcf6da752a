//! Delegates to a renamed function.

use super::Rename;
use crate::refactor::name_occurrences::FunctionGroup;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::{argument_nodes, call_name, keyword_value, slice};
use tree_sitter::Node;

impl Rename<'_> {
    /// `defdelegate f(x), to: Subject`: its own name stays, `as:` follows the target.
    pub(super) fn delegate(
        &mut self,
        file: &FileAnalysis,
        text: &str,
        root: Node<'_>,
        at: usize,
        subject: &FunctionGroup,
    ) {
        let Some(definition) = enclosing_delegate(root, text, at) else {
            return;
        };
        match keyword_value(definition, "as", text) {
            Some(target) if slice(target, text).trim_start_matches(':') == subject.name => {
                self.splice(
                    &file.path,
                    target.start_byte(),
                    target.end_byte(),
                    format!(":{}", self.new_name),
                );
            }
            Some(_) => {}
            None => {
                if let Some(last) = argument_nodes(definition).into_iter().next_back() {
                    self.splice(
                        &file.path,
                        last.end_byte(),
                        last.end_byte(),
                        format!(", as: :{}", self.new_name),
                    );
                }
            }
        }
    }
}

fn enclosing_delegate<'t>(root: Node<'t>, text: &str, at: usize) -> Option<Node<'t>> {
    let mut node = root.descendant_for_byte_range(at, at + 1)?;
    while call_name(node, text) != Some("defdelegate") {
        node = node.parent()?;
    }
    Some(node)
}
