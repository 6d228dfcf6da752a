//! What evaluating an expression may do besides giving its value.

use super::known_functions::{calls_its_last, is_safe, of_kernel, of_module};
use super::local_functions::of_own_function;
use super::type_inference::{ValueKind, kind};
use crate::refactor::evaluation_order::is_condition;
use crate::refactor::parsed_file::ParsedFile;
use aiex_syntax::{
    argument_nodes, call_name, do_block, left, named_children, operand, operator, remote_name,
    right, target,
};
use tree_sitter::Node;

/// Deepest nesting that is followed; what is deeper may do anything.
const DEPTH_MAX: usize = 200;

/// From harmless to anything; what is worse includes what is better.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::refactor) enum Grade {
    /// Gives the same value always.
    None,
    /// Gives the same value in one process: `self()`.
    Process,
    /// Raises when it gets a value of a wrong type, as `a + 1` does.
    Type,
    /// May raise, throw or exit whatever it gets.
    Raise,
    /// May act on the world, wait for it, or depend on it.
    Effect,
}

/// The worst that an expression may do, and the part that does it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::refactor) struct Risk<'t> {
    pub(in crate::refactor) grade: Grade,
    pub(in crate::refactor) at: Node<'t>,
}

impl<'t> Risk<'t> {
    /// Judges an expression.
    pub(in crate::refactor) fn of(file: &ParsedFile<'_>, node: Node<'t>) -> Self {
        let reader = Reader {
            file,
            followed: 0,
            depth: 0,
        };
        reader.expression(node)
    }

    const fn new(grade: Grade, at: Node<'t>) -> Self {
        Self { grade, at }
    }

    /// The worse of two; of equals the first.
    fn or(self, other: Self) -> Self {
        if other.grade > self.grade {
            other
        } else {
            self
        }
    }
}

#[derive(Clone, Copy)]
pub(super) struct Reader<'f> {
    pub(super) file: &'f ParsedFile<'f>,
    /// Local functions that were followed to get here.
    pub(super) followed: usize,
    pub(super) depth: usize,
}

impl Reader<'_> {
    pub(super) fn expression<'t>(self, node: Node<'t>) -> Risk<'t> {
        if self.depth > DEPTH_MAX {
            return Risk::new(Grade::Effect, node);
        }
        let inner = Self {
            depth: self.depth + 1,
            ..self
        };
        let known = |is_known: bool, otherwise| if is_known { Grade::None } else { otherwise };
        match node.kind() {
            "identifier" => Risk::new(inner.name(node), node),
            "call" => inner.call(node, None),
            // `a.b` is a call around its dot.
            "dot" => match node
                .parent()
                .filter(|call| call.byte_range() == node.byte_range())
            {
                Some(call) => inner.call(call, None),
                None => inner.parts(node),
            },
            "binary_operator" => inner.binary(node),
            "unary_operator" => inner.unary(node),
            // A function is a value until it is called.
            "anonymous_function" => Risk::new(Grade::None, node),
            "stab_clause" => {
                let condition = left(node).filter(|_| is_condition(self.file, node));
                let parts = condition.into_iter().chain(right(node)).collect();
                inner.all(node, parts)
            }
            "interpolation" => {
                let value = named_children(node).into_iter().next_back();
                let is_plain = value
                    .and_then(|value| kind(self.file, value))
                    .is_some_and(|kind| {
                        !matches!(
                            kind,
                            ValueKind::List | ValueKind::Map | ValueKind::Struct | ValueKind::Tuple
                        )
                    });
                let own = Risk::new(known(is_plain, Grade::Type), node);
                inner.parts(node).or(own)
            }
            "access_call" => {
                let of = target(node).and_then(|of| kind(self.file, of));
                let own = known(of == Some(ValueKind::Map), Grade::Type);
                inner.parts(node).or(Risk::new(own, node))
            }
            "bitstring" => {
                let parts = named_children(node);
                let is_literal = parts.iter().all(|part| part.kind() == "integer");
                inner
                    .parts(node)
                    .or(Risk::new(known(is_literal, Grade::Type), node))
            }
            _ => inner.parts(node),
        }
    }

    fn parts<'t>(self, node: Node<'t>) -> Risk<'t> {
        self.all(node, named_children(node))
    }

    fn all<'t>(self, whole: Node<'t>, parts: Vec<Node<'t>>) -> Risk<'t> {
        let harmless = Risk::new(Grade::None, whole);
        let parts = parts.into_iter().map(|part| self.expression(part));
        parts.fold(harmless, Risk::or)
    }

    /// A variable, or a call without parentheses.
    fn name(self, node: Node<'_>) -> Grade {
        let occurrence = self.file.scopes.starting_at(node.start_byte());
        match occurrence {
            Some(occurrence) if occurrence.variable.is_none() => {
                self.function(None, self.file.slice(node), node, &[])
            }
            _ => Grade::None,
        }
    }

    fn unary<'t>(self, node: Node<'t>) -> Risk<'t> {
        let Some(inner) = operand(node).or_else(|| named_children(node).into_iter().next_back())
        else {
            return Risk::new(Grade::Effect, node);
        };
        let needed = match operator(node, self.file.text) {
            "&" | "@" => return Risk::new(Grade::None, node),
            "not" => ValueKind::Boolean,
            "-" | "+" => ValueKind::Number,
            _ => return self.expression(inner),
        };
        let is_known = kind(self.file, inner).is_some_and(|kind| kind.is(needed));
        let own = if is_known { Grade::None } else { Grade::Type };
        self.expression(inner).or(Risk::new(own, node))
    }

    fn binary<'t>(self, node: Node<'t>) -> Risk<'t> {
        let (Some(left), Some(right)) = (left(node), right(node)) else {
            return Risk::new(Grade::Effect, node);
        };
        let operator = operator(node, self.file.text);
        match operator {
            "|>" => return self.expression(left).or(self.call(right, Some(left))),
            "=" => {
                let is_plain = left.kind() == "identifier";
                let own = if is_plain { Grade::None } else { Grade::Raise };
                return self.expression(right).or(Risk::new(own, node));
            }
            "<-" | "when" => return self.expression(right),
            _ => {}
        }
        let is = |part, wanted| kind(self.file, part).is_some_and(|kind| kind.is(wanted));
        let is_total = match operator {
            "+" | "-" | "*" => is(left, ValueKind::Number) && is(right, ValueKind::Number),
            "/" => is(left, ValueKind::Number) && self.is_divisor(right),
            "<>" => is(left, ValueKind::Text) && is(right, ValueKind::Text),
            "++" => is(left, ValueKind::List),
            "--" => is(left, ValueKind::List) && is(right, ValueKind::List),
            "and" | "or" => is(left, ValueKind::Boolean),
            "in" | "not in" => is(right, ValueKind::List),
            ".." => is(left, ValueKind::Integer) && is(right, ValueKind::Integer),
            // `[a | b]`, but not `%{a | b: 1}`
            "|" => node.parent().is_some_and(|list| list.kind() == "list"),
            "&&" | "||" | "==" | "!=" | "===" | "!==" | "<" | ">" | "<=" | ">=" | "=>" => true,
            _ => false,
        };
        let own = match operator {
            _ if is_total => Grade::None,
            "/" if !self.is_divisor(right) => Grade::Raise,
            "+" | "-" | "*" | "/" | "<>" | "++" | "--" | "and" | "or" | "in" | "not in" | ".."
            | "|" | "=~" | "::" | "//" => Grade::Type,
            // Others are somebody's own.
            _ => Grade::Effect,
        };
        self.all(node, vec![left, right]).or(Risk::new(own, node))
    }

    /// A number that is not zero.
    fn is_divisor(self, node: Node<'_>) -> bool {
        let text = self.file.slice(node);
        matches!(node.kind(), "integer" | "float")
            && text.contains(|c: char| matches!(c, '1'..='9'))
    }

    fn call<'t>(self, node: Node<'t>, piped: Option<Node<'t>>) -> Risk<'t> {
        let arguments: Vec<Node<'t>> = piped.into_iter().chain(argument_nodes(node)).collect();
        let text = self.file.text;
        let (module, name) = match (call_name(node, text), remote_name(node, text)) {
            (Some(name), _) => (None, name),
            (None, Some((module, name))) => (Some(module), name),
            // `x |> f`
            (None, None) if node.kind() == "identifier" => (None, self.file.slice(node)),
            (None, None) => return Risk::new(Grade::Effect, node),
        };
        let own = Risk::new(self.function(module, name, node, &arguments), node);
        match name {
            "quote" if module.is_none() => Risk::new(Grade::None, node),
            "match?" if module.is_none() => self.all(node, arguments.into_iter().skip(1).collect()),
            _ => {
                // `f(x)` of `f(x).name`
                let receiver = target(node)
                    .filter(|dot| dot.kind() == "dot")
                    .and_then(left);
                let parts = receiver.into_iter().chain(arguments);
                let whole = self.all(node, parts.collect());
                let block = do_block(node).map(|block| self.parts(block));
                block.map_or(whole, |block| whole.or(block)).or(own)
            }
        }
    }

    /// What a function does by itself, once it has its arguments.
    fn function(
        self,
        module: Option<&str>,
        name: &str,
        node: Node<'_>,
        arguments: &[Node<'_>],
    ) -> Grade {
        let kinds: Vec<Option<ValueKind>> =
            arguments.iter().map(|it| kind(self.file, *it)).collect();
        if is_safe(module, name, &kinds) {
            return Grade::None;
        }
        if let Some(module) = module {
            let dot = target(node);
            let is_variable = !module.starts_with(|c: char| c.is_ascii_uppercase() || c == ':');
            let is_bare = dot.is_some_and(|dot| dot.end_byte() == node.end_byte());
            // A field, unless something is piped into it.
            if is_variable && is_bare && arguments.is_empty() {
                let of = dot.and_then(left).and_then(|of| kind(self.file, of));
                return if of == Some(ValueKind::Struct) {
                    Grade::None
                } else {
                    Grade::Type
                };
            }
        }
        let own = match module {
            Some(module) => of_module(module, name),
            None => match super::no_match_risk::grade(self.file, name, node) {
                Some(grade) => grade,
                None => of_kernel(name)
                    .unwrap_or_else(|| of_own_function(self, node, name, arguments.len())),
            },
        };
        let called = arguments.last().filter(|_| calls_its_last(module, name));
        own.max(called.map_or(Grade::None, |function| self.called(*function)))
    }

    /// What a function does that is given to another one.
    fn called(self, function: Node<'_>) -> Grade {
        if function.kind() == "anonymous_function" {
            return self.parts(function).grade;
        }
        if operator(function, self.file.text) != "&" {
            // `Enum.sort_by(list, key, :desc)`
            return match kind(self.file, function) {
                Some(_) => Grade::None,
                None => Grade::Effect,
            };
        }
        let Some(captured) = named_children(function).into_iter().next_back() else {
            return Grade::Effect;
        };
        let named = left(captured)
            .filter(|_| operator(captured, self.file.text) == "/")
            .zip(right(captured).filter(|arity| arity.kind() == "integer"));
        let Some((name, arity)) = named else {
            return self.expression(captured).grade;
        };
        if let Some((module, name)) = remote_name(name, self.file.text) {
            return of_module(module, name);
        }
        let (name, arity) = (self.file.slice(name), self.file.slice(arity).parse());
        of_kernel(name)
            .unwrap_or_else(|| of_own_function(self, function, name, arity.unwrap_or(usize::MAX)))
    }
}
