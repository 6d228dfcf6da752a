//! Which variable an identifier means, by the compiler's own rules of scope.
//!
//! Reads one file from its tree: definitions start afresh, patterns bind, `^` and guards read, blocks keep what they bind.
//! An unknown macro is read like a function whose block is a scope of its own. Not: types, modules, functions.

mod definition;
mod expression;
mod forms;
mod pattern;

use crate::syntax::slice;
use tree_sitter::Node;

/// Deepest nesting that is followed; valid code needs a tenth of it.
const DEPTH_MAX: usize = 400;

/// One place where a variable is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Occurrence {
    pub start: usize,
    pub end: usize,
    /// `None` when nothing in sight binds the name: then it is a call without parentheses, or a macro's own variable.
    pub variable: Option<u32>,
    /// In a pattern that binds it, not where it is read.
    pub binds: bool,
}

/// A place that may read variables without writing them as code.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hidden {
    pub start: usize,
    pub reason: &'static str,
    /// It takes whatever is visible, by name.
    pub by_name: bool,
    /// The variables it may read, ascending.
    pub sees: Vec<u32>,
}

/// All variables of a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Scopes {
    /// In the order of the text.
    pub occurrences: Vec<Occurrence>,
    pub hidden: Vec<Hidden>,
}

impl Scopes {
    /// Resolves every variable below a file's root.
    pub fn of(root: Node<'_>, text: &str) -> Self {
        let mut resolver = Resolver {
            text,
            visible: Vec::new(),
            outside: Vec::new(),
            variables: 0,
            depth: 0,
            found: Self::default(),
        };
        resolver.sequence(root);
        let mut found = resolver.found;
        found.occurrences.sort_unstable_by_key(|o| o.start);
        found.hidden.sort_unstable_by_key(|h| h.start);
        found
    }

    /// The occurrence that covers a byte, or ends at it.
    pub fn at(&self, byte: usize) -> Option<&Occurrence> {
        let touching = |o: &&Occurrence| o.start <= byte && byte <= o.end;
        let after = self.occurrences.partition_point(|o| o.start <= byte);
        self.occurrences
            .get(..after)?
            .iter()
            .rev()
            .take(2)
            .find(touching)
    }

    /// Every occurrence of one variable.
    pub fn all(&self, variable: u32) -> impl Iterator<Item = &Occurrence> {
        self.occurrences
            .iter()
            .filter(move |o| o.variable == Some(variable))
    }

    /// The first place that may read a variable without writing it as code.
    pub fn hidden_read(&self, variable: u32) -> Option<&Hidden> {
        self.hidden
            .iter()
            .find(|hidden| hidden.sees.contains(&variable))
    }

    /// The occurrences inside a byte range.
    pub fn within(&self, start: usize, end: usize) -> &[Occurrence] {
        let first = self.occurrences.partition_point(|o| o.start < start);
        let last = self.occurrences.partition_point(|o| o.start < end);
        self.occurrences.get(first..last).unwrap_or_default()
    }

    /// The occurrence that starts at a byte.
    pub fn starting_at(&self, byte: usize) -> Option<&Occurrence> {
        let at = self
            .occurrences
            .binary_search_by_key(&byte, |o| o.start)
            .ok()?;
        self.occurrences.get(at)
    }
}

/// What the head of a clause is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Heads {
    Patterns,
    /// As in `cond` and `after`.
    Expressions,
}

/// A name and the variable it means here.
type Visible<'a> = (&'a str, u32);

struct Resolver<'a> {
    text: &'a str,
    /// Innermost last.
    visible: Vec<Visible<'a>>,
    /// What was visible around each open definition, for `unquote`.
    outside: Vec<Vec<Visible<'a>>>,
    variables: u32,
    depth: usize,
    found: Scopes,
}

impl<'a> Resolver<'a> {
    fn new_variable(&mut self) -> u32 {
        self.variables += 1;
        self.variables
    }

    /// Records a read of whatever the name means here.
    fn read(&mut self, node: Node<'a>) {
        let name = slice(node, self.text);
        if is_variable(name) {
            let variable = self
                .visible
                .iter()
                .rev()
                .find(|(known, _)| *known == name)
                .map(|(_, v)| *v);
            self.record(node, variable, false);
        }
    }

    fn record(&mut self, node: Node<'_>, variable: Option<u32>, binds: bool) {
        self.found.occurrences.push(Occurrence {
            start: node.start_byte(),
            end: node.end_byte(),
            variable,
            binds,
        });
    }

    /// Notes a place that may read any visible variable.
    fn hide(&mut self, node: Node<'_>, reason: &'static str) {
        self.hide_some(node, reason, |_| true);
    }

    /// Notes a place that may read the visible variables for which `reads` says so.
    fn hide_some(&mut self, node: Node<'_>, reason: &'static str, reads: impl Fn(&str) -> bool) {
        let mut sees = Vec::new();
        let mut names: Vec<&str> = Vec::new();
        for (name, variable) in self.visible.iter().rev() {
            if !names.contains(name) && reads(name) {
                sees.push(*variable);
            }
            names.push(name);
        }
        sees.sort_unstable();
        let by_name = reads("");
        self.found.hidden.push(Hidden {
            start: node.start_byte(),
            reason,
            by_name,
            sees,
        });
    }

    /// Runs something whose bindings end with it.
    fn nested(&mut self, run: impl FnOnce(&mut Self)) {
        let mark = self.visible.len();
        run(self);
        self.visible.truncate(mark);
    }

    /// One level deeper, or a hidden place when that is too deep.
    fn deeper(&mut self, node: Node<'a>, run: impl FnOnce(&mut Self)) {
        if self.depth >= DEPTH_MAX {
            return self.hide(node, "the code is nested too deeply to analyse");
        }
        self.depth += 1;
        run(self);
        self.depth -= 1;
    }
}

/// Whether an identifier can be a variable: not `_`, `...` or the compiler's `__MODULE__` and its like.
pub fn is_variable(name: &str) -> bool {
    name != "_" && name != "..." && !(name.starts_with("__") && name.ends_with("__"))
}

/// Sigils whose upper-case form is plain text.
const PLAIN_SIGILS: [&str; 8] = ["S", "W", "C", "R", "D", "T", "N", "U"];

/// Whether a sigil may hold code, like `~H`.
pub fn is_template(sigil: &str) -> bool {
    sigil.starts_with(|c: char| c.is_ascii_uppercase()) && !PLAIN_SIGILS.contains(&sigil)
}

#[cfg(test)]
mod tests;
