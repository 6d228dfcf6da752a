//! Titles of tests that name a function: `describe "total/1"`. Many modules have a function of that name.

use crate::refactor::name_occurrences::{FunctionGroup, enclosing_module};
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::{Call, FileAnalysis};
use aiex_syntax::{argument_nodes, call_name, slice, walk};
use std::ops::Range;
use tree_sitter::Node;

/// The titles of one file that may be about a function.
pub(super) struct Titles<'a> {
    pub(super) graph: &'a CodeGraph,
    pub(super) file: &'a FileAnalysis,
    pub(super) subject: &'a FunctionGroup,
}

impl Titles<'_> {
    /// Byte ranges of the name in the titles that mean the subject: `"name/2"` with or without a module, and nothing looser.
    pub(super) fn find(&self, root: Node<'_>, text: &str) -> Vec<(usize, usize)> {
        let mut found = Vec::new();
        walk(root, |node| {
            if call_name(node, text) == Some("describe") {
                found.extend(self.name_in(node, text));
            }
            true
        });
        found
    }

    /// The lines of titles that have the name as a word and were not `renamed`, in a file that calls the subject.
    pub(super) fn others(
        &self,
        root: Node<'_>,
        text: &str,
        renamed: &[(usize, usize)],
    ) -> Vec<u32> {
        let mut lines = Vec::new();
        if !self
            .called_in(0..usize::MAX)
            .any(|module| module == self.subject.module)
        {
            return lines;
        }
        walk(root, |node| {
            if matches!(
                call_name(node, text),
                Some("describe" | "test" | "property")
            ) && let Some(title) = argument_nodes(node).first()
                && self.may_name_subject(slice(*title, text))
                && !renamed
                    .iter()
                    .any(|(start, _)| title.byte_range().contains(start))
            {
                lines.push(aiex_syntax::line(node));
            }
            true
        });
        lines
    }

    /// By its name as a word, unless another arity follows.
    fn may_name_subject(&self, title: &str) -> bool {
        let mut words =
            title.split(|letter: char| !letter.is_alphanumeric() && !"_?!/".contains(letter));
        words.any(|word| match word.split_once('/') {
            Some((name, arity)) if arity.starts_with(|it: char| it.is_ascii_digit()) => {
                let arity = arity.parse::<u8>().ok();
                name == self.subject.name && arity.is_none_or(|it| self.subject.accepts(it.into()))
            }
            _ => word.split('/').any(|name| name == self.subject.name),
        })
    }

    fn name_in(&self, describe: Node<'_>, text: &str) -> Option<(usize, usize)> {
        let subject = self.subject;
        let title = argument_nodes(describe).into_iter().next()?;
        let words = slice(title, text).strip_prefix('"')?.strip_suffix('"')?;
        let (written, arity) = words.split_once('/')?;
        let (module, name) = written.rsplit_once('.').unwrap_or(("", written));
        let arity: u8 = arity.parse().ok()?;
        let fits = name == subject.name && subject.accepts(arity.into());
        let is_meant = || module == subject.module || self.is_about(describe, module, arity);
        let end = title.start_byte() + 1 + written.len();
        (fits && is_meant()).then_some((end - name.len(), end))
    }

    /// Decides by the calls in the block, then by the name of the test's module, then by the calls in the file.
    fn is_about(&self, describe: Node<'_>, written: &str, arity: u8) -> bool {
        let subject = self.subject;
        let may_be = |module: &str| {
            written.is_empty() || module == written || module.ends_with(&format!(".{written}"))
        };
        let by_calls = |range: Range<usize>| {
            let called = self.called_in(range).filter(|module| may_be(module));
            let called: Vec<bool> = called.map(|module| module == subject.module).collect();
            let first = *called.first()?;
            called.iter().all(|it| *it == first).then_some(first)
        };
        let by_name = || {
            let tested =
                enclosing_module(self.file, describe.start_byte())?.strip_suffix("Test")?;
            self.graph.function(tested, &subject.name, arity)?;
            may_be(tested).then_some(tested == subject.module)
        };
        let decided = match by_calls(describe.byte_range()) {
            // A test of another module's function may use the subject for its expected value.
            Some(true) => by_name().or(Some(true)),
            Some(false) => Some(false),
            None => by_name().or_else(|| by_calls(0..usize::MAX)),
        };
        may_be(&subject.module) && decided == Some(true)
    }

    /// The module of each call of this name and arity; empty where it is not known.
    fn called_in(&self, range: Range<usize>) -> impl Iterator<Item = &str> {
        let is_alike = move |call: &&Call| {
            range.contains(&(call.name_start_byte as usize))
                && call.function == self.subject.name
                && self.subject.accepts(call.arity.into())
        };
        self.file.calls.iter().filter(is_alike).map(|call| {
            let callee = self.graph.callee(self.file, call);
            let module = callee.map(|it| it.module.as_str());
            module.or(call.module.as_deref()).unwrap_or_default()
        })
    }
}
