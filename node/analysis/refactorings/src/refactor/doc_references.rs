//! Mentions of a function in documentation: `` `name/2` ``, `Module.name/2`, calls in `iex>` lines.

use super::Splice;
use super::module_references::names_in;
use super::name_occurrences::{FunctionGroup, enclosing_module};
use aiex_graph::{module_aliases, resolve_alias};
use aiex_reading::module_facts::{Alias, FileAnalysis};
use aiex_syntax::{
    argument_nodes, call_name, named_children, operand, operator, parse_tree, slice, walk,
};
use std::ops::Range;
use tree_sitter::Node;

/// Blanks before a line of a heredoc that make it code.
const CODE_INDENT: usize = 6;

/// Byte ranges of the name in the documentation of one file.
///
/// `alone` says that no other function of the module has this name, so that a call need not be counted.
pub(super) fn mentions(
    root: Node<'_>,
    text: &str,
    file: &FileAnalysis,
    subject: &FunctionGroup,
    alone: bool,
) -> Vec<(usize, usize)> {
    let mut out = Vec::new();
    let mut pending = vec![root];
    while let Some(node) = pending.pop() {
        if let Some(doc) = documentation(node, text) {
            let inside = enclosing_module(file, node.start_byte()) == Some(subject.module.as_str());
            scan(
                text,
                doc.start_byte(),
                doc.end_byte(),
                &Reader {
                    aliases: aliases_around(file, node.start_byte()),
                    subject,
                    alone,
                    inside,
                    is_document: false,
                },
                &mut out,
            );
            continue;
        }
        pending.extend(named_children(node));
    }
    out
}

/// Byte ranges of the name behind its module in any text: `Shop.Cart.total/1`, `Cart.total(…)`.
pub(super) fn qualified(text: &str, subject: &FunctionGroup, alone: bool) -> Vec<(usize, usize)> {
    let mut out = Vec::new();
    let reader = Reader {
        aliases: Vec::new(),
        subject,
        alone,
        inside: false,
        is_document: true,
    };
    scan(text, 0, text.len(), &reader, &mut out);
    out
}

/// The argument of `@doc`, `@moduledoc` or `@typedoc`.
pub(super) fn documentation<'t>(node: Node<'t>, text: &str) -> Option<Node<'t>> {
    if node.kind() != "unary_operator" || operator(node, text) != "@" {
        return None;
    }
    let call = operand(node)?;
    matches!(call_name(call, text)?, "doc" | "moduledoc" | "typedoc").then_some(())?;
    argument_nodes(call).into_iter().next()
}

/// The bytes of all documentation in a text; none when it does not parse.
pub(super) fn documentations(text: &str) -> Vec<Range<usize>> {
    let mut out = Vec::new();
    if let Some(tree) = parse_tree(text) {
        walk(tree.root_node(), |node| {
            let doc = documentation(node, text);
            out.extend(doc.map(|doc| doc.byte_range()));
            doc.is_none()
        });
    }
    out
}

/// Where the examples of a module call it by the last part of its name: its tests have an alias, others may not.
///
/// Gives what makes them say the whole name.
pub(super) fn in_full(root: Node<'_>, text: &str, module: &str) -> Vec<Splice> {
    let Some((outer, short)) = module.rsplit_once('.') else {
        return Vec::new();
    };
    let mut out = Vec::new();
    walk(root, |node| {
        let Some(doc) = documentation(node, text) else {
            return true;
        };
        for (at, written) in names_in(slice(doc, text)) {
            let at = doc.start_byte() + at;
            let mut after = text[at + written.len()..].chars();
            let is_called =
                after.next() == Some('.') && after.next().is_some_and(char::is_lowercase);
            if written == short && (is_called || text[..at].ends_with('%')) {
                out.push(Splice::new(at, at, format!("{outer}.")));
            }
        }
        false
    });
    out
}

/// The aliases that hold in the module around a byte.
fn aliases_around(file: &FileAnalysis, at: usize) -> Vec<Alias> {
    let name = enclosing_module(file, at);
    let module = file
        .modules
        .iter()
        .find(|it| Some(it.name.as_str()) == name);
    module.map_or_else(Vec::new, |module| module_aliases(file, module))
}

struct Reader<'a> {
    aliases: Vec<Alias>,
    subject: &'a FunctionGroup,
    alone: bool,
    /// The documentation belongs to the subject's own module.
    inside: bool,
    /// It is a text of its own, which says modules by the last parts of their names.
    is_document: bool,
}

fn scan(text: &str, start: usize, end: usize, reader: &Reader<'_>, out: &mut Vec<(usize, usize)>) {
    let name = reader.subject.name.as_str();
    let Some(doc) = text.get(start..end) else {
        return;
    };
    for (at, _) in doc.match_indices(name) {
        let (before, after) = (&doc[..at], &doc[at + name.len()..]);
        if reader.is_mention(before, after) {
            out.push((start + at, start + at + name.len()));
        }
    }
}

impl Reader<'_> {
    fn is_mention(&self, before: &str, after: &str) -> bool {
        let is_word = |c: char| c == '_' || c.is_alphanumeric();
        if before.chars().next_back().is_some_and(is_word)
            || before.ends_with('@')
            || before.ends_with(':') && !before.ends_with("c:")
        {
            return false;
        }
        let name_goes_on = |c: char| {
            is_word(c) || ((c == '?' || c == '!') && !self.subject.name.ends_with(['?', '!']))
        };
        if after.chars().next().is_some_and(name_goes_on) {
            return false;
        }
        // `<.name>` and `</.name>` in an example of a component.
        if before.ends_with("<.") || before.ends_with("</.") {
            return self.inside && self.subject.accepts(1);
        }
        let qualifier = self.qualifier(before);
        let known = match &qualifier {
            Some(module) => self.is_module(module),
            None => self.inside && self.is_code(before),
        };
        known && self.fits(before, after, qualifier.is_some())
    }

    /// `Shop.Cart` of `Shop.Cart.` directly before the name.
    fn qualifier(&self, before: &str) -> Option<String> {
        let path = before.strip_suffix('.')?;
        let tail = path
            .rfind(|c: char| !(c == '.' || c == '_' || c.is_alphanumeric()))
            .map_or(0, |at| at + 1);
        // `rfind` gives the start of a character; step over it whole.
        let tail = (tail..=path.len())
            .find(|at| path.is_char_boundary(*at))
            .unwrap_or(path.len());
        Some(path[tail..].to_owned())
    }

    /// Whether a name means the subject's module, by the aliases of the module that is documented.
    fn is_module(&self, written: &str) -> bool {
        let full = resolve_alias(&self.aliases, written);
        let module = &self.subject.module;
        let is_end = || module.ends_with(&format!(".{written}"));
        full == *module || ((self.inside || self.is_document) && full == written && is_end())
    }

    /// Between backquotes, in a line typed at a prompt, or in an indented block.
    fn is_code(&self, before: &str) -> bool {
        let line = before.rsplit('\n').next().unwrap_or(before);
        let typed = line.trim_start();
        // Prose in a heredoc stands two to four blanks in; code four more.
        let block = line.len() - typed.len() >= CODE_INDENT && !typed.starts_with(['*', '-']);
        block
            || typed.starts_with("iex") && typed.contains('>')
            || typed.starts_with("...>")
            || line.matches('`').count() % 2 == 1
    }

    fn fits(&self, before: &str, after: &str, qualified: bool) -> bool {
        if after.starts_with(['/', '(']) {
            let is_call = after.starts_with('(');
            return is_call && self.alone
                || shown_arity(before, after).is_some_and(|arity| self.subject.accepts(arity));
        }
        // `Module.name` in code without parentheses or arity.
        qualified && self.alone && self.is_code(before)
    }
}

/// With how many arguments a function is shown, when that is to be seen behind its name: `name/2`, `name(a, b)`.
pub(super) fn shown_arity(before: &str, after: &str) -> Option<usize> {
    if let Some(arity) = after.strip_prefix('/') {
        let digits: String = arity.chars().take_while(char::is_ascii_digit).collect();
        return digits.parse().ok();
    }
    let piped = before
        .trim_end_matches(|c: char| c == '.' || c == '_' || c.is_alphanumeric())
        .trim_end()
        .ends_with("|>");
    let is_call = after.starts_with('(');
    let arguments = is_call.then(|| count_arguments(after)).flatten()?;
    Some(arguments + usize::from(piped))
}

/// Counts the arguments of `(…)` at the start of a text; `None` when it does not close.
fn count_arguments(text: &str) -> Option<usize> {
    let (mut depth, mut commas, mut quoted, mut any) = (0usize, 0usize, false, false);
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match c {
            '\\' => {
                chars.next();
            }
            '"' => {
                quoted = !quoted;
                any = true;
            }
            _ if quoted => {}
            '(' | '[' | '{' => {
                any |= depth > 0;
                depth += 1;
            }
            ')' | ']' | '}' => {
                depth = depth.checked_sub(1)?;
                if depth == 0 {
                    return Some(if any { commas + 1 } else { 0 });
                }
            }
            ',' if depth == 1 => commas += 1,
            c if !c.is_whitespace() => any = true,
            _ => {}
        }
    }
    None
}
