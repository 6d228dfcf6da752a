//! The declarations of Ash domains and resources.

use crate::clause::one_line;
use crate::module_facts::ModuleInfo;
use aiex_syntax::{call_name, do_block, line, named_children, parse_tree};
use tree_sitter::Node;

/// A section, its entities, and their options.
const DEPTH: u8 = 3;

/// One call of the DSL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Declaration {
    /// Without its block, on one line: `create :register`.
    pub head: String,
    pub line: u32,
    pub inner: Vec<Self>,
}

/// The sections of a module, such as `actions do … end`.
pub fn sections(module: &ModuleInfo, text: &str) -> Vec<Declaration> {
    let Some(tree) = parse_tree(text) else {
        return Vec::new();
    };
    let node = tree.root_node().named_descendant_for_byte_range(
        module.span.start_byte as usize,
        module.span.end_byte as usize,
    );
    let mut found = node.map(|it| inside(it, text, DEPTH)).unwrap_or_default();
    found.retain(|it| !it.inner.is_empty() && !it.head.contains([' ', '(']));
    found
}

/// The functions of its code interface, each with its `define`.
pub fn interface(declarations: &[Declaration]) -> Vec<(&str, &Declaration)> {
    declarations
        .iter()
        .flat_map(|it| {
            let name = it.head.split_once(':').filter(|(call, _)| {
                matches!(
                    call.trim_end_matches([' ', '(']),
                    "define" | "define_calculation"
                )
            });
            match name.and_then(|(_, rest)| rest.split([',', ')']).next()) {
                Some(name) => vec![(name, it)],
                None => interface(&it.inner),
            }
        })
        .collect()
}

fn inside(call: Node<'_>, text: &str, depth: u8) -> Vec<Declaration> {
    let statements = do_block(call)
        .filter(|_| depth > 0)
        .map(named_children)
        .unwrap_or_default();
    statements
        .into_iter()
        .filter(|it| call_name(*it, text).is_some())
        .map(|it| {
            let end = do_block(it).map_or(it.end_byte(), |block| block.start_byte());
            Declaration {
                head: one_line(text[it.start_byte()..end].trim()),
                line: line(it),
                inner: inside(it, text, depth - 1),
            }
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_and_the_interface_are_read_and_functions_are_not() {
        let text = "defmodule Music do\n  use Ash.Domain\n  resources do\n    resource Album do\n      define :find, action: :read\n      define(:drop)\n    end\n  end\n  def own do\n    run(1)\n  end\nend\n";
        let found = sections(&crate::analyze_file("a.ex", text).modules[0], text);
        assert_eq!(
            Vec::from_iter(found.iter().map(|it| &*it.inner[0].head)),
            ["resource Album"]
        );
        assert_eq!(
            Vec::from_iter(interface(&found).iter().map(|it| (it.0, it.1.line))),
            [("find", 5), ("drop", 6)]
        );
    }
}
