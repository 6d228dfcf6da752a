//! Reads expressions in the order in which they are evaluated.

use super::forms::receiver_of_unquote;
use super::{Heads, Resolver, is_template};
use crate::syntax::{left, named_children, operator, right, slice, walk};
use tree_sitter::Node;

impl<'a> Resolver<'a> {
    pub(super) fn expression(&mut self, node: Node<'a>) {
        self.deeper(node, |resolver| resolver.expression_inside(node));
    }

    fn expression_inside(&mut self, node: Node<'a>) {
        match node.kind() {
            "identifier" => self.read(node),
            "call" => self.call(node),
            "binary_operator" => self.binary(node),
            "unary_operator" => self.unary(node),
            "dot" => {
                if let Some(left) = left(node) {
                    self.expression(left);
                }
            }
            "sigil" => self.sigil(node),
            "anonymous_function" | "block" | "body" | "interpolation" => self.sequence(node),
            "stab_clause" => self.clause(node, Heads::Patterns),
            "list" | "tuple" | "bitstring" | "map" | "map_content" | "struct" | "access_call"
            | "keywords" | "pair" | "string" | "charlist" | "quoted_atom" | "quoted_keyword" => {
                self.apart(&named_children(node));
            }
            _ => {}
        }
    }

    /// One after the other; each sees what those before it bound.
    pub(super) fn sequence(&mut self, node: Node<'a>) {
        for child in named_children(node) {
            self.expression(child);
        }
    }

    /// Side by side, like arguments: none sees what another binds, all see it afterwards.
    pub(super) fn apart(&mut self, nodes: &[Node<'a>]) {
        let mark = self.visible.len();
        let mut bound = Vec::new();
        for node in nodes {
            self.expression(*node);
            bound.extend(self.visible.drain(mark..));
        }
        self.visible.extend(bound);
    }

    fn binary(&mut self, node: Node<'a>) {
        let (Some(left), Some(right)) = (left(node), right(node)) else {
            return;
        };
        match operator(node, self.text) {
            "=" | "<-" => {
                self.expression(right);
                self.bind(&[left]);
            }
            // These are a `case` over the left side.
            "&&" | "||" | "and" | "or" => {
                self.expression(left);
                self.nested(|resolver| resolver.expression(right));
            }
            "::" => {
                self.expression(left);
                self.modifiers(right);
            }
            // `x |> f` calls f.
            "|>" if right.kind() == "identifier" => self.expression(left),
            _ => self.apart(&[left, right]),
        }
    }

    fn unary(&mut self, node: Node<'a>) {
        // The field `operand` may name a parenthesis.
        let Some(operand) = named_children(node).into_iter().next_back() else {
            return;
        };
        match operator(node, self.text) {
            "@" => self.attribute(operand),
            "&" => {
                let by_arity = operator(operand, self.text) == "/"
                    && right(operand).is_some_and(|arity| arity.kind() == "integer");
                match left(operand).filter(|_| by_arity) {
                    Some(function) if function.kind() == "identifier" => {}
                    Some(function) => self.expression(function),
                    None => self.nested(|resolver| resolver.expression(operand)),
                }
            }
            _ => self.expression(operand),
        }
    }

    /// The size of a segment is an expression; the other words after `::` are no variables.
    pub(super) fn modifiers(&mut self, node: Node<'a>) {
        match (node.kind(), operator(node, self.text)) {
            ("call", _) => self.arguments_of(node),
            ("binary_operator", "*") => self.apart(&named_children(node)),
            ("binary_operator", _) => {
                for part in named_children(node) {
                    self.modifiers(part);
                }
            }
            _ => {}
        }
    }

    fn sigil(&mut self, node: Node<'a>) {
        let children = named_children(node);
        let name = children.first().map_or("", |name| slice(*name, self.text));
        if is_template(name) {
            let text = slice(node, self.text);
            self.hide_some(node, "the template here may use the variable", |variable| {
                variable == "assigns" || template_reads(text, variable)
            });
        }
        self.apart(&children);
    }

    /// Visits the `unquote(…)` below a quoted node, except those that belong to a `quote` inside.
    pub(super) fn unquotes(&mut self, quoted: Node<'a>) {
        let (mut found, mut receivers) = (Vec::new(), Vec::new());
        let text = self.text;
        walk(quoted, |node| match crate::syntax::call_name(node, text) {
            Some("unquote" | "unquote_splicing") => {
                found.push(node);
                false
            }
            Some("quote") => false,
            _ => match receiver_of_unquote(node, text) {
                Some(receiver) => {
                    found.push(node);
                    receivers.push(receiver);
                    false
                }
                None => true,
            },
        });
        for node in found {
            self.arguments_of(node);
        }
        for receiver in receivers {
            self.unquotes(receiver);
        }
    }
}

/// Whether a word stands in the code of a template: between `{` and `}`, or `<%` and `%>`.
fn template_reads(template: &str, name: &str) -> bool {
    if name.is_empty() {
        return false;
    }
    let is_word = |c: char| c == '_' || c.is_alphanumeric();
    template.match_indices(name).any(|(at, _)| {
        let (before, after) = (&template[..at], &template[at + name.len()..]);
        let bare = !before.ends_with(|c: char| is_word(c) || matches!(c, '@' | '.' | ':' | '-'));
        let whole = !after.starts_with(|c: char| is_word(c) || matches!(c, '?' | '!' | '-'));
        let open = |from: &str, to: &str| {
            before
                .rfind(from)
                .is_some_and(|start| before.rfind(to).is_none_or(|end| end < start))
        };
        bare && whole && (open("{", "}") || open("<%", "%>"))
    })
}
