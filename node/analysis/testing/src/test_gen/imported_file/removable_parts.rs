//! The parts of a test file that can go by themselves.

use aiex_reading::assertion_strength::{Strength, strength};
use aiex_syntax::{
    argument_nodes, call_name, do_block, keyword_value, kinds, line, remote_name, slice,
    statements, string_value, walk,
};
use std::ops::Range;
use tree_sitter::Node;

/// A part with the comments and tags that belong to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Unit {
    /// Its place in the file, from 0.
    pub(super) number: usize,
    pub(super) kind: UnitKind,
    /// The bytes of its code.
    pub(super) code: Range<usize>,
    /// The same as whole lines, with what is written above it.
    pub(super) lines: Range<usize>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum UnitKind {
    Test(Test),
    /// `doctest Module`, by the name that its examples begin with in a report.
    Doctest {
        name: String,
    },
    /// Tests in a loop: their names are known when they run.
    Several {
        line: u32,
    },
    /// `describe`, with the tests in it.
    Group,
    /// A private function.
    Helper {
        name: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Test {
    /// Empty outside of `describe`.
    pub(super) describe: String,
    pub(super) name: String,
    /// The first function of the module that it calls, else its heading.
    pub(super) function: String,
    /// In hundredths.
    pub(super) strength: u8,
}

impl Unit {
    pub(super) fn id(&self) -> String {
        format!("written {}", self.number)
    }

    pub(super) fn holds(&self, other: &Self) -> bool {
        self.number != other.number
            && self.code.start <= other.code.start
            && other.code.end <= self.code.end
    }
}

/// Lists the parts of all modules of a file, in its order.
pub(super) fn units(root: Node<'_>, text: &str, module: &str) -> Vec<Unit> {
    let mut reader = Reader {
        text,
        module,
        found: Vec::new(),
    };
    for statement in statements(root) {
        if let Some(block) = module_block(statement, text) {
            reader.block(block, "");
        }
    }
    reader.found
}

/// The bytes of the name of the first module with a test in it.
pub(super) fn test_module(root: Node<'_>, text: &str) -> Option<Range<usize>> {
    let modules = statements(root);
    let testing = modules
        .into_iter()
        .find(|it| module_block(*it, text).is_some_and(|block| has_tests(block, text)))?;
    Some(argument_nodes(testing).first()?.byte_range())
}

fn module_block<'t>(node: Node<'t>, text: &str) -> Option<Node<'t>> {
    do_block(node).filter(|_| call_name(node, text) == Some("defmodule"))
}

fn has_tests(node: Node<'_>, text: &str) -> bool {
    let mut found = false;
    walk(node, |inner| {
        found |= matches!(
            call_name(inner, text),
            Some("test" | "property" | "doctest")
        );
        !found
    });
    found
}

struct Reader<'a> {
    text: &'a str,
    /// The module under test.
    module: &'a str,
    found: Vec<Unit>,
}

impl Reader<'_> {
    fn block(&mut self, block: Node<'_>, describe: &str) {
        // where the comments and tags begin that belong to what comes next, and where they end
        let mut above: Option<(usize, usize)> = None;
        for statement in statements(block) {
            let (start, end) = (statement.start_byte(), statement.end_byte());
            above = above.filter(|(_, end)| !self.text[*end..start].contains("\n\n"));
            let begins = above.map_or(start, |(begins, _)| begins);
            let is_above = statement.kind_id() == kinds().comment
                || slice(statement, self.text).starts_with("@tag ");
            above = is_above.then_some((begins, end));
            if let Some(kind) = self.kind(statement, describe) {
                let is_group = kind == UnitKind::Group;
                self.push(kind, begins, start..end);
                if is_group {
                    let name = self.label(statement).unwrap_or_default();
                    do_block(statement)
                        .into_iter()
                        .for_each(|it| self.block(it, &name));
                }
            }
        }
    }

    fn push(&mut self, kind: UnitKind, begins: usize, code: Range<usize>) {
        let start = self.text[..begins].rfind('\n').map_or(0, |at| at + 1);
        let end = self.text[code.end..].find('\n');
        let end = end.map_or(self.text.len(), |at| code.end + at + 1);
        self.found.push(Unit {
            number: self.found.len(),
            kind,
            code,
            lines: start..end,
        });
    }

    fn kind(&self, node: Node<'_>, describe: &str) -> Option<UnitKind> {
        let several = || UnitKind::Several { line: line(node) };
        match call_name(node, self.text) {
            Some("test" | "property") => Some(match self.label(node) {
                Some(name) => UnitKind::Test(self.test(node, describe, name)),
                None => several(),
            }),
            Some("doctest") => {
                let named = slice(*argument_nodes(node).first()?, self.text);
                let is_own = self.short_names().contains(&named);
                let name = if is_own { self.module } else { named };
                Some(UnitKind::Doctest {
                    name: format!("doctest {name}"),
                })
            }
            Some("describe") => Some(UnitKind::Group),
            Some("defp") => {
                let head = slice(*argument_nodes(node).first()?, self.text);
                let is_name = |c: char| c.is_alphanumeric() || "_?!".contains(c);
                let name: String = head.chars().take_while(|c| is_name(*c)).collect();
                (!name.is_empty()).then_some(UnitKind::Helper { name })
            }
            Some("defmodule") => None,
            _ => has_tests(node, self.text).then(several),
        }
    }

    /// The name of a test or group; `None` when it is put together while the file is compiled.
    fn label(&self, node: Node<'_>) -> Option<String> {
        let name = string_value(*argument_nodes(node).first()?, self.text)?;
        (!name.contains("#{")).then_some(name)
    }

    fn test(&self, node: Node<'_>, describe: &str, name: String) -> Test {
        let body = do_block(node).or_else(|| keyword_value(node, "do", self.text));
        let heading = if describe.is_empty() { &name } else { describe };
        Test {
            function: self.called(node).unwrap_or_else(|| heading.to_owned()),
            strength: match body.map(|body| strength(body, self.text)) {
                None | Some(Strength::Nothing) => 0,
                Some(Strength::Types) => 60,
                Some(Strength::Values) => 100,
            },
            describe: describe.to_owned(),
            name,
        }
    }

    fn called(&self, test: Node<'_>) -> Option<String> {
        let own = self.short_names();
        let mut found = None;
        walk(test, |node| {
            let call = remote_name(node, self.text).filter(|(module, _)| own.contains(module));
            found = found
                .take()
                .or_else(|| call.map(|(_, name)| name.to_owned()));
            found.is_none()
        });
        found
    }

    /// The module under test, in full and as an alias has it.
    fn short_names(&self) -> [&str; 2] {
        let short = self.module.rsplit('.').next();
        [self.module, short.unwrap_or(self.module)]
    }
}
