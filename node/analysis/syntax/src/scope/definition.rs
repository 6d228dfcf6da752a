//! Definitions: functions, macros and tests see nothing of what surrounds them, except through `unquote`.

use super::Resolver;
use crate::syntax::{
    argument_nodes, call_name, do_block, keyword_value, left, named_children, operand, operator,
    right, slice, target,
};
use tree_sitter::Node;

/// Attributes that hold types.
const TYPE_ATTRIBUTES: [&str; 8] = [
    "spec",
    "type",
    "typep",
    "opaque",
    "callback",
    "macrocallback",
    "typedoc",
    "impl",
];

impl<'a> Resolver<'a> {
    /// `def name(patterns) when guard do … end` and all its kin.
    pub(super) fn definition(&mut self, node: Node<'a>) {
        let arguments = argument_nodes(node);
        let Some(first) = arguments.first().copied() else {
            return;
        };
        self.afresh(|resolver| {
            let guarded = operator(first, resolver.text) == "when";
            let head = if guarded { left(first) } else { Some(first) };
            if let Some(head) = head {
                resolver.head(head);
            }
            if let Some(guard) = right(first).filter(|_| guarded) {
                resolver.expression(guard);
            }
            resolver.keyword_bodies(&arguments);
            resolver.blocks(node);
        });
        // `to:` of a delegate is read by the module, not by the function.
        if call_name(node, self.text) == Some("defdelegate") {
            for argument in arguments.iter().skip(1) {
                self.expression(*argument);
            }
        }
    }

    fn head(&mut self, head: Node<'a>) {
        match head.kind() {
            "call" => {
                match target(head) {
                    // `def unquote(name)(…)`
                    Some(name) if name.kind() == "call" => self.expression(name),
                    _ if call_name(head, self.text) == Some("unquote") => {
                        return self.expression(head);
                    }
                    _ => {}
                }
                self.bind(&argument_nodes(head));
            }
            "binary_operator" => self.bind(&named_children(head)),
            "unary_operator" => self.bind(&operand(head).into_iter().collect::<Vec<_>>()),
            _ => {}
        }
    }

    /// `test "…", %{conn: conn} do … end`, `setup context do … end`.
    pub(super) fn test(&mut self, node: Node<'a>, named: bool) {
        let mut patterns: Vec<Node<'a>> = argument_nodes(node)
            .into_iter()
            .filter(|argument| argument.kind() != "keywords")
            .collect();
        if named && !patterns.is_empty() {
            let name = patterns.remove(0);
            self.expression(name);
        }
        self.afresh(|resolver| {
            resolver.bind(&patterns);
            resolver.keyword_bodies(&argument_nodes(node));
            resolver.blocks(node);
        });
    }

    fn afresh(&mut self, run: impl FnOnce(&mut Self)) {
        let around = std::mem::take(&mut self.visible);
        self.outside.push(around);
        run(self);
        self.visible = self.outside.pop().unwrap_or_default();
    }

    /// `unquote` in a definition reads what surrounds the definition.
    pub(super) fn unquote(&mut self, node: Node<'a>) {
        let Some(around) = self.outside.pop() else {
            return self.arguments_of(node);
        };
        let inside = std::mem::replace(&mut self.visible, around);
        self.arguments_of(node);
        let around = std::mem::replace(&mut self.visible, inside);
        self.outside.push(around);
    }

    /// Quoted code has variables of its own; only `unquote` reads ours.
    pub(super) fn quote(&mut self, node: Node<'a>) {
        let arguments = argument_nodes(node);
        self.arguments_except_bodies(&arguments);
        let unquote =
            keyword_value(node, "unquote", self.text).map(|value| slice(value, self.text));
        let bound = keyword_value(node, "bind_quoted", self.text).is_some();
        let disabled = unquote == Some("false") || bound && unquote != Some("true");
        if disabled {
            return;
        }
        let body = keyword_value(node, "do", self.text).or_else(|| do_block(node));
        if let Some(body) = body {
            self.unquotes(body);
        }
    }

    /// `@name value`; types hold no variables.
    pub(super) fn attribute(&mut self, node: Node<'a>) {
        if call_name(node, self.text).is_some_and(|name| !TYPE_ATTRIBUTES.contains(&name)) {
            self.arguments_of(node);
        }
    }
}
