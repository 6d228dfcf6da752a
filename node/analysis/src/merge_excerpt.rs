//! Merges an excerpt of a module into its file: definitions of the same name are replaced, new ones added, all others stay.

use aiex_reading::parse_head;
use aiex_syntax::chunk::FunctionKind;
use aiex_syntax::splice::{Splice, apply};
use aiex_syntax::{argument_nodes, call_name, do_block, named_children, operand, parse, slice};
use std::ops::Range;
use tree_sitter::Node;

/// Attributes that belong to the definition below them.
const ANNOTATIONS: [&str; 6] = ["doc", "spec", "impl", "tag", "deprecated", "typedoc"];
/// Modules and `describe` blocks within each other.
const DEPTH_MAX: usize = 8;

/// What makes two statements versions of the same thing.
#[derive(PartialEq)]
enum Identity<'t> {
    Function(&'t str, u8),
    Test(&'t str),
    /// A module or a `describe`, whose statements are merged in turn.
    Block(&'t str),
    /// What stands above the functions: a directive, an attribute, the struct.
    Declaration(&'t str),
    /// Anything else, by its whole text.
    Other(&'t str),
}

/// One statement, or the adjacent clauses of a function.
struct Definition<'t> {
    identity: Identity<'t>,
    node: Node<'t>,
    annotations: Vec<(&'t str, Node<'t>)>,
    /// The head of each clause.
    heads: Vec<&'t str>,
    /// From the annotations above it to its end.
    bytes: Range<usize>,
}

/// Returns `file` with the definitions of `excerpt`, which may leave out its `defmodule` when the file has only one.
///
/// `None` when either text does not parse, or the excerpt holds something whose place is unclear.
pub fn merge_definitions(file: &str, excerpt: &str) -> Option<String> {
    let (old, new) = (parse(file), parse(excerpt));
    if old.has_error() || new.has_error() {
        return None;
    }
    let is_module = |node: &Node<'_>, text| call_name(*node, text) == Some("defmodule");
    let is_framed = named_children(new.root())
        .iter()
        .any(|node| is_module(node, excerpt));
    let into = match named_children(old.root())[..] {
        _ if is_framed => old.root(),
        [only] if is_module(&only, file) => do_block(only)?,
        _ => return None,
    };
    let mut merge = Merge {
        file,
        excerpt,

        splices: Vec::new(),
    };
    merge.block(into, new.root(), usize::from(!is_framed))?;
    merge
        .splices
        .sort_by_key(|splice| (splice.start, splice.end));
    apply(file, &merge.splices).filter(|merged| !parse(merged).has_error())
}

struct Merge<'t> {
    file: &'t str,
    excerpt: &'t str,

    splices: Vec<Splice>,
}

impl Merge<'_> {
    fn block(&mut self, into: Node<'_>, from: Node<'_>, depth: usize) -> Option<()> {
        let (old, new) = (
            definitions(into, self.file),
            definitions(from, self.excerpt),
        );
        let (first, last) = (old.first()?, old.last()?);
        let header = old
            .iter()
            .take_while(|it| matches!(it.identity, Identity::Declaration(_)));
        let header_end = header
            .last()
            .map_or(into.start_byte() + "do".len(), |it| it.bytes.end);
        let (mut declared, mut defined) = (Vec::new(), Vec::new());
        for definition in &new {
            let mut same = old.iter().filter(|it| it.identity == definition.identity);
            match (&definition.identity, same.next()) {
                (Identity::Other(_), Some(_)) => {}
                // clauses that stand apart, or an attribute that is set several times
                _ if same.next().is_some() => return None,
                // further names, or other ones?
                (Identity::Declaration(name), Some(known))
                    if name.starts_with("import ")
                        && slice(known.node, self.file) != slice(definition.node, self.excerpt) =>
                {
                    return None;
                }
                (Identity::Block(_), Some(known)) if depth < DEPTH_MAX => {
                    self.block(do_block(known.node)?, do_block(definition.node)?, depth + 1)?;
                }
                (Identity::Block(_), Some(_)) | (Identity::Other(_), None) => return None,
                (Identity::Function(..), Some(known)) if loses_clause(known, definition) => {
                    return None;
                }
                (_, Some(known)) => self.replace(known, definition),
                _ if depth == 0 => return None,
                (Identity::Declaration(_), None) => declared.push((header_end, definition)),
                (_, None) => defined.push((last.bytes.end, definition)),
            }
        }
        for (at, definition) in declared.into_iter().chain(defined) {
            let text = self.indented(definition.bytes.clone(), definition, first);
            self.splices.push(Splice::new(
                at,
                at,
                format!("\n\n{}{text}", indentation(first)),
            ));
        }
        Some(())
    }

    /// Annotations that the excerpt does not repeat stay, and so do the comments above.
    fn replace(&mut self, known: &Definition<'_>, definition: &Definition<'_>) {
        let mut text = String::new();
        for (name, node) in &definition.annotations {
            let annotation = self.indented(node.byte_range(), definition, known);
            match known.annotations.iter().find(|(old, _)| old == name) {
                Some((_, old)) => {
                    self.splices
                        .push(Splice::new(old.start_byte(), old.end_byte(), annotation));
                }
                None => text += &format!("{annotation}\n{}", indentation(known)),
            }
        }
        text += &self.indented(
            definition.node.start_byte()..definition.bytes.end,
            definition,
            known,
        );
        self.splices
            .push(Splice::new(known.node.start_byte(), known.bytes.end, text));
    }

    /// Bytes of a definition of the excerpt, at least as deep as `beside`.
    fn indented(
        &self,
        bytes: Range<usize>,
        of: &Definition<'_>,
        beside: &Definition<'_>,
    ) -> String {
        let deeper = " ".repeat(
            indentation(beside)
                .len()
                .saturating_sub(indentation(of).len()),
        );
        let lines = self.excerpt[bytes].split_inclusive('\n').enumerate();
        lines
            .flat_map(|(number, line)| {
                [
                    if number == 0 || line.trim().is_empty() {
                        ""
                    } else {
                        &deeper
                    },
                    line,
                ]
            })
            .collect()
    }
}

/// True when the excerpt may mean further clauses, not all: it has fewer, or lacks one that matches a literal.
fn loses_clause(known: &Definition<'_>, new: &Definition<'_>) -> bool {
    let matches_literal = |head: &str| {
        let mut parameters = head.split(['(', ',', '{']).skip(1).map(str::trim_start);
        parameters.any(|it| it.starts_with(|c: char| c.is_ascii_digit() || ":\"[".contains(c)))
    };
    new.heads.len() < known.heads.len()
        || known
            .heads
            .iter()
            .any(|head| matches_literal(head) && !new.heads.contains(head))
}

fn indentation(definition: &Definition<'_>) -> String {
    " ".repeat(definition.node.start_position().column)
}

fn definitions<'t>(block: Node<'t>, text: &'t str) -> Vec<Definition<'t>> {
    let mut found: Vec<Definition<'t>> = Vec::new();
    let mut annotations = Vec::new();
    for node in named_children(block) {
        if let Some(name) = attribute(node, text).filter(|name| ANNOTATIONS.contains(name)) {
            annotations.push((name, node));
            continue;
        }
        let (identity, annotations) = (identity(node, text), std::mem::take(&mut annotations));
        let start = annotations
            .first()
            .map_or(node, |(_, first)| *first)
            .start_byte();
        let head = argument_nodes(node)
            .first()
            .map_or("", |first| slice(*first, text));
        match found.last_mut() {
            Some(last)
                if last.identity == identity && matches!(identity, Identity::Function(..)) =>
            {
                last.bytes.end = node.end_byte();
                last.heads.push(head);
            }
            _ => found.push(Definition {
                identity,
                node,
                annotations,
                heads: vec![head],
                bytes: start..node.end_byte(),
            }),
        }
    }
    found
}

fn attribute<'t>(node: Node<'_>, text: &'t str) -> Option<&'t str> {
    call_name(
        operand(node).filter(|_| slice(node, text).starts_with('@'))?,
        text,
    )
}

fn identity<'t>(node: Node<'t>, text: &'t str) -> Identity<'t> {
    let whole = slice(node, text);
    match attribute(node, text) {
        Some(
            "type" | "typep" | "opaque" | "callback" | "behaviour" | "derive" | "moduletag"
            | "external_resource",
        ) => {
            return Identity::Declaration(whole.split(" ::").next().unwrap_or(whole));
        }
        Some(name) => return Identity::Declaration(name),
        None => {}
    }
    let (Some(call), Some(first)) = (call_name(node, text), argument_nodes(node).first().copied())
    else {
        return Identity::Other(whole);
    };
    match call {
        "test" | "property" => Identity::Test(slice(first, text)),
        "defmodule" | "describe" => Identity::Block(slice(first, text)),
        "defstruct" | "defexception" => Identity::Declaration(call),
        "alias" | "import" | "require" | "use" | "doctest" => {
            Identity::Declaration(&text[node.start_byte()..first.end_byte()])
        }
        _ => FunctionKind::from_keyword(call)
            .and_then(|_| parse_head(first, text))
            .map_or(Identity::Other(whole), |head| {
                Identity::Function(head.name, head.arity)
            }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "defmodule A do\n  use B\n\n  @doc \"One.\"\n  def a(0), do: 0\n  def a(x), do: x\n\n  def b, do: 2\nend\n";

    #[test]
    fn only_what_the_excerpt_defines_changes() {
        for (excerpt, old, new) in [
            ("def b, do: 3", "do: 2", "do: 3"),
            (
                "defmodule A do\n  # ...\n  def b, do: 3\nend",
                "do: 2",
                "do: 3",
            ),
            (
                "def a(0), do: 0\ndef a(_), do: 1",
                "a(x), do: x",
                "a(_), do: 1",
            ),
            (
                "@doc \"Two.\"\ndef b, do: 2",
                "def b",
                "@doc \"Two.\"\n  def b",
            ),
            (
                "@doc \"It.\"\ndef a(0), do: 0\ndef a(x), do: x",
                "One",
                "It",
            ),
            (
                "def b(x) do\n  x\nend",
                "2\n",
                "2\n\n  def b(x) do\n    x\n  end\n",
            ),
            ("use B\nalias C.D", "use B", "use B\n\n  alias C.D"),
        ] {
            assert_eq!(
                merge_definitions(FILE, excerpt),
                Some(FILE.replace(old, new)),
                "{excerpt}"
            );
        }
    }

    #[test]
    fn a_describe_block_keeps_its_other_tests() {
        let block = |tests: &str| format!("  describe \"a\" do\n{tests}  end\n");
        let file = |tests: &str| format!("defmodule ATest do\n{}end\n", block(tests));
        let (one, two) = ("    test \"1\", do: 1\n", "    test \"2\", do: 2\n");
        assert_eq!(
            merge_definitions(&file(one), &block(two)),
            Some(file(&format!("{one}\n{two}")))
        );
    }

    #[test]
    fn what_has_no_clear_place_is_not_merged() {
        for excerpt in [
            "x + 1",
            "def a(1), do: 1",
            "def a(1), do: 1\ndef a(x), do: x",
            "def b do",
            "defmodule Z do\n  def b, do: 1\nend",
            "def b, do: 1\ndef c, do: 1\ndef b, do: 4",
        ] {
            assert_eq!(merge_definitions(FILE, excerpt), None, "{excerpt}");
        }
    }
}
