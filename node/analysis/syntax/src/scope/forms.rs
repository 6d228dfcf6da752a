//! Calls: special forms and well-known macros by name, everything else as a function.

use super::{Heads, Resolver};
use crate::chunk::FunctionKind;
use crate::syntax::{
    argument_nodes, call_name, do_block, keyword_value, left, named_children, operator,
    remote_name, right, slice, target,
};
use tree_sitter::Node;

/// Keywords whose value is a block: what it binds stays inside.
const BODY_KEYS: [&str; 5] = ["do", "else", "rescue", "catch", "after"];

impl<'a> Resolver<'a> {
    pub(super) fn call(&mut self, node: Node<'a>) {
        let Some(name) = call_name(node, self.text) else {
            return match receiver_of_unquote(node, self.text) {
                Some(receiver) => {
                    self.expression(receiver);
                    self.unquote(node);
                }
                None => self.plain_call(node),
            };
        };
        let arguments = argument_nodes(node);
        let has_do = |call| keyword_value(call, "do", self.text).is_some();
        let has_body = do_block(node).is_some() || has_do(node);
        // `check all x <- integer() do` of StreamData: for the parser `all` is a call, which gets a `do:`.
        let first = arguments.first().copied();
        let all = first.filter(|first| call_name(*first, self.text) == Some("all"));
        match name {
            _ if FunctionKind::from_keyword(name).is_some() => self.definition(node),
            "test" | "property" if has_body => self.test(node, true),
            "setup" | "setup_all" if has_body => self.test(node, false),
            "quote" => self.quote(node),
            "unquote" | "unquote_splicing" => self.unquote(node),
            "for" => self.comprehension(&arguments, node),
            "with" => self.with(&arguments, node),
            "check" | "gen" if all.is_some_and(|all| has_body || has_do(all)) => {
                let clauses = all.map(argument_nodes).unwrap_or_default();
                self.comprehension(&clauses, node);
            }
            "cond" => {
                if let Some(block) = do_block(node) {
                    self.section(block, Heads::Expressions);
                }
            }
            "destructure" => self.match_after_rest(&arguments),
            // With more arguments they are functions of somebody's own.
            "assert_receive" | "assert_received" if arguments.len() <= 3 => {
                self.match_after_rest(&arguments);
            }
            "match?" | "refute_receive" | "refute_received" if arguments.len() <= 3 => {
                self.nested(|resolver| resolver.match_after_rest(&arguments));
            }
            "binding" => self.hide(node, "binding() exposes variables by name"),
            _ => self.plain_call(node),
        }
    }

    /// The first argument is a pattern for what the others give.
    fn match_after_rest(&mut self, arguments: &[Node<'a>]) {
        if let Some((pattern, rest)) = arguments.split_first() {
            self.apart(rest);
            self.bind(&[*pattern]);
        }
    }

    fn plain_call(&mut self, node: Node<'a>) {
        if let Some(target) = target(node).filter(|target| target.kind() != "identifier") {
            self.expression(target);
        }
        let arguments = argument_nodes(node);
        // A macro that takes generators keeps what they bind.
        let generates = do_block(node).is_some()
            && arguments
                .iter()
                .any(|argument| operator(*argument, self.text) == "<-");
        let mark = self.visible.len();
        self.arguments_except_bodies(&arguments);
        self.keyword_bodies(&arguments);
        self.blocks(node);
        if generates {
            self.visible.truncate(mark);
        }
    }

    pub(super) fn arguments_of(&mut self, node: Node<'a>) {
        self.apart(&argument_nodes(node));
    }

    pub(super) fn arguments_except_bodies(&mut self, arguments: &[Node<'a>]) {
        let mut parts = Vec::with_capacity(arguments.len());
        for argument in arguments {
            if argument.kind() == "keywords" {
                let pairs = named_children(*argument).into_iter();
                parts.extend(pairs.filter(|pair| !is_body(*pair, self.text)));
            } else {
                parts.push(*argument);
            }
        }
        self.apart(&parts);
    }

    /// `do: value, else: value`, each a scope of its own.
    pub(super) fn keyword_bodies(&mut self, arguments: &[Node<'a>]) {
        let Some(keywords) = arguments.last().filter(|last| last.kind() == "keywords") else {
            return;
        };
        for pair in named_children(*keywords) {
            if is_body(pair, self.text) {
                self.nested(|resolver| resolver.expression(pair));
            }
        }
    }

    /// The `do` block and all its sections.
    pub(super) fn blocks(&mut self, node: Node<'a>) {
        if let Some(block) = do_block(node) {
            self.section(block, Heads::Patterns);
            self.further_sections(block);
        }
    }

    /// One section of a block, without `else`, `rescue`, `catch` and `after`.
    fn section(&mut self, block: Node<'a>, heads: Heads) {
        self.nested(|resolver| {
            for child in named_children(block) {
                match child.kind() {
                    "else_block" | "rescue_block" | "catch_block" | "after_block" => {}
                    "stab_clause" => resolver.clause(child, heads),
                    _ => resolver.expression(child),
                }
            }
        });
    }

    fn further_sections(&mut self, block: Node<'a>) {
        for child in named_children(block) {
            match child.kind() {
                "else_block" | "rescue_block" | "catch_block" => {
                    self.section(child, Heads::Patterns);
                }
                "after_block" => self.section(child, Heads::Expressions),
                _ => {}
            }
        }
    }

    /// Generators and filters in order, then the body; options are read outside.
    fn comprehension(&mut self, clauses: &[Node<'a>], node: Node<'a>) {
        let (options, generators): (Vec<Node<'a>>, Vec<Node<'a>>) = clauses
            .iter()
            .copied()
            .partition(|clause: &Node<'a>| clause.kind() == "keywords");
        self.nested(|resolver| {
            resolver.arguments_except_bodies(&options);
            for clause in generators {
                resolver.generator(clause);
            }
            resolver.keyword_bodies(&options);
            resolver.blocks(node);
        });
    }

    /// `pattern <- values`, also the last part of `<<pattern <- bytes>>`.
    fn generator(&mut self, clause: Node<'a>) {
        let parts = named_children(clause);
        let last = parts.last().copied();
        match last.filter(|last| clause.kind() == "bitstring" && operator(*last, self.text) == "<-")
        {
            Some(last) => {
                let (Some(pattern), Some(values)) = (left(last), right(last)) else {
                    return;
                };
                self.expression(values);
                let mut patterns = parts;
                patterns.pop();
                patterns.push(pattern);
                self.bind(&patterns);
            }
            None => self.expression(clause),
        }
    }

    /// The clauses in order, then the body; `else` sees none of what they bind.
    fn with(&mut self, clauses: &[Node<'a>], node: Node<'a>) {
        let keywords = clauses
            .last()
            .filter(|last| last.kind() == "keywords")
            .copied();
        let bodies = keywords.map(named_children).unwrap_or_default();
        let (inner, outer): (Vec<Node<'a>>, Vec<Node<'a>>) = bodies
            .into_iter()
            .partition(|pair| key(*pair, self.text) == "do");
        self.nested(|resolver| {
            for clause in clauses.iter().filter(|clause| clause.kind() != "keywords") {
                resolver.expression(*clause);
            }
            resolver.apart(&inner);
            if let Some(block) = do_block(node) {
                resolver.section(block, Heads::Patterns);
            }
        });
        for pair in outer {
            self.nested(|resolver| resolver.expression(pair));
        }
        if let Some(block) = do_block(node) {
            self.further_sections(block);
        }
    }
}

fn key<'s>(pair: Node<'_>, text: &'s str) -> &'s str {
    let key = named_children(pair).into_iter().next();
    key.map_or("", |key| slice(key, text))
        .trim_end()
        .trim_end_matches(':')
}

fn is_body(pair: Node<'_>, text: &str) -> bool {
    BODY_KEYS.contains(&key(pair, text))
}

/// `receiver` of `receiver.unquote(name)`, which calls a function whose name is computed.
pub(super) fn receiver_of_unquote<'t>(call: Node<'t>, text: &str) -> Option<Node<'t>> {
    let (_, name) = remote_name(call, text)?;
    target(call).and_then(left).filter(|_| name == "unquote")
}
