//! Patterns: what they bind, and the little they read.

use super::{Heads, Resolver, Visible, is_variable};
use crate::syntax::{argument_nodes, call_name, left, named_children, operator, right, slice};
use tree_sitter::Node;

impl<'a> Resolver<'a> {
    /// Matches patterns together: a name that stands twice is one variable. Guards after `when` see all of them.
    pub(super) fn bind(&mut self, patterns: &[Node<'a>]) {
        let mut fresh = Vec::new();
        let mut guards = Vec::new();
        for pattern in patterns {
            let mut pattern = *pattern;
            if operator(pattern, self.text) == "when"
                && let (Some(left), Some(guard)) = (left(pattern), right(pattern))
            {
                guards.push(guard);
                pattern = left;
            }
            self.pattern(pattern, &mut fresh);
        }
        self.visible.extend(fresh);
        for guard in guards {
            self.expression(guard);
        }
    }

    fn pattern(&mut self, node: Node<'a>, fresh: &mut Vec<Visible<'a>>) {
        self.deeper(node, |resolver| resolver.pattern_inside(node, fresh));
    }

    fn pattern_inside(&mut self, node: Node<'a>, fresh: &mut Vec<Visible<'a>>) {
        match node.kind() {
            "identifier" => self.bind_name(node, fresh),
            "unary_operator" if matches!(operator(node, self.text), "^" | "@") => {
                self.expression(node);
            }
            "string" | "charlist" | "sigil" | "quoted_atom" | "quoted_keyword" => {
                self.expression(node);
            }
            "binary_operator" => self.binary_pattern(node, fresh),
            "call" => match call_name(node, self.text) {
                Some("unquote" | "unquote_splicing") => self.expression(node),
                // A macro such as a record: its arguments are patterns.
                _ => self.patterns(&argument_nodes(node), fresh),
            },
            _ => self.patterns(&named_children(node), fresh),
        }
    }

    fn patterns(&mut self, nodes: &[Node<'a>], fresh: &mut Vec<Visible<'a>>) {
        for node in nodes {
            self.pattern(*node, fresh);
        }
    }

    fn binary_pattern(&mut self, node: Node<'a>, fresh: &mut Vec<Visible<'a>>) {
        let (Some(left), Some(right)) = (left(node), right(node)) else {
            return;
        };
        self.pattern(left, fresh);
        match operator(node, self.text) {
            "::" => {
                // A size may be a variable bound further left.
                let mark = self.visible.len();
                self.visible.extend_from_slice(fresh);
                self.modifiers(right);
                self.visible.truncate(mark);
            }
            // A default is compiled outside the function's clauses.
            "\\\\" => {
                let visible = std::mem::take(&mut self.visible);
                self.expression(right);
                self.visible = visible;
            }
            // `rescue error in [KeyError]`
            "in" => self.expression(right),
            _ => self.pattern(right, fresh),
        }
    }

    fn bind_name(&mut self, node: Node<'a>, fresh: &mut Vec<Visible<'a>>) {
        let name = slice(node, self.text);
        if !is_variable(name) {
            return;
        }
        let known = fresh
            .iter()
            .find(|(bound, _)| *bound == name)
            .map(|(_, v)| *v);
        let variable = known.unwrap_or_else(|| {
            let variable = self.new_variable();
            fresh.push((name, variable));
            variable
        });
        self.record(node, Some(variable), true);
    }

    /// `head -> body`, a scope of its own.
    pub(super) fn clause(&mut self, node: Node<'a>, heads: Heads) {
        self.nested(|resolver| {
            if let Some(head) = left(node) {
                let guarded = operator(head, resolver.text) == "when";
                let arguments = if guarded { left(head) } else { Some(head) };
                let parts = arguments.map(named_children).unwrap_or_default();
                match heads {
                    Heads::Patterns => resolver.bind(&parts),
                    Heads::Expressions => resolver.apart(&parts),
                }
                if let Some(guard) = right(head).filter(|_| guarded) {
                    resolver.expression(guard);
                }
            }
            if let Some(body) = right(node) {
                resolver.sequence(body);
            }
        });
    }
}
