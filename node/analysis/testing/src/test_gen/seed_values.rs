//! What a module and its documentation are written with: literals that arguments are made of, and calls that the
//! documentation shows. Made-up values seldom get past the first test of a parser or of an option's name; these do.

use aiex_syntax::chunk::Doc;
use aiex_syntax::literal::{Literal, from_keywords, from_node};
use aiex_syntax::{
    argument_nodes, kinds, left, operand, operator, parse_tree, right, slice, target, walk,
};
use tree_sitter::Node;

/// Most literals, and the longest, in bytes.
const WORDS_MAX: usize = 250;
const WORD_MAX_BYTES: usize = 200;
/// Directives and attributes whose literals are no values.
const LEFT_OUT: [&str; 11] = [
    "doc",
    "moduledoc",
    "typedoc",
    "spec",
    "type",
    "typep",
    "opaque",
    "callback",
    "impl",
    "deprecated",
    "since",
];
/// Keys of the language's own blocks.
const BLOCK_KEYS: [&str; 5] = ["do", "else", "after", "rescue", "catch"];

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Vocabulary {
    /// Those of the documentation first.
    pub(super) words: Vec<Literal>,
    /// Values that the documentation gives a name: `schema = [...]`.
    named: Vec<(String, Literal)>,
    /// Names and arguments of calls that the documentation shows.
    calls: Vec<(String, Vec<Literal>)>,
}

impl Vocabulary {
    pub(super) fn read<'d>(text: &str, docs: impl Iterator<Item = &'d Doc>) -> Self {
        let mut own = Self::default();
        for doc in docs {
            if let Doc::Text(doc) = doc {
                for code in code_blocks(doc) {
                    own.read_code(&code, true);
                }
            }
        }
        own.read_code(text, false);
        own
    }

    /// Values that the documentation calls like a parameter.
    pub(super) fn named(&self, name: &str) -> impl Iterator<Item = &Literal> {
        let own = self.named.iter().filter(move |(other, _)| other == name);
        own.map(|(_, value)| value)
    }

    /// Arguments that the documentation calls a function with, each once.
    pub(super) fn calls(&self, name: &str, arity: u8) -> Vec<Vec<Literal>> {
        let mut found: Vec<Vec<Literal>> = Vec::new();
        for (other, arguments) in &self.calls {
            let is_own = other == name && arguments.len() == usize::from(arity);
            if is_own && !found.contains(arguments) {
                found.push(arguments.clone());
            }
        }
        found
    }

    fn read_code(&mut self, code: &str, is_shown: bool) {
        let Some(tree) = parse_tree(code) else { return };
        walk(tree.root_node(), |node| {
            if is_left_out(node, code) || is_capture_argument(node, code) {
                return false;
            }
            if is_shown && operator(node, code) == "=" {
                let name = left(node).filter(|it| it.kind_id() == kinds().identifier);
                let value = right(node).and_then(|it| self.value(it, code));
                if let (Some(name), Some(value)) = (name, value) {
                    self.named.push((slice(name, code).to_owned(), value));
                }
            }
            if is_shown && let Some(call) = self.call(node, code) {
                self.calls.push(call);
            }
            self.add_word(node, code);
            true
        });
    }

    fn add_word(&mut self, node: Node<'_>, code: &str) {
        let is_key = node.kind() == "keyword";
        let word = match is_key {
            true => Some(Literal::atom(
                slice(node, code).trim_end().trim_end_matches(':'),
            )),
            false => from_node(node, code),
        };
        let Some(word) = word.filter(|_| self.words.len() < WORDS_MAX) else {
            return;
        };
        let is_block_key =
            matches!(&word, Literal::Atom(key) if is_key && BLOCK_KEYS.contains(&key.as_str()));
        let is_value = !matches!(word, Literal::Module(_)) && !is_block_key;
        if is_value && !self.words.contains(&word) && word.to_string().len() <= WORD_MAX_BYTES {
            self.words.push(word);
        }
    }

    /// A call with arguments that are literals, or names of some.
    fn call(&self, node: Node<'_>, code: &str) -> Option<(String, Vec<Literal>)> {
        (node.kind_id() == kinds().call).then_some(())?;
        let called = target(node)?;
        let name = slice(right(called).unwrap_or(called), code);
        let piped = node
            .parent()
            .filter(|parent| operator(*parent, code) == "|>" && right(*parent) == Some(node));
        let first = match piped {
            Some(pipe) => vec![self.value(left(pipe)?, code)?],
            None => Vec::new(),
        };
        let arguments: Option<Vec<Literal>> = argument_nodes(node)
            .into_iter()
            .map(|argument| self.value(argument, code))
            .collect();
        Some((name.to_owned(), [first, arguments?].concat()))
    }

    fn value(&self, node: Node<'_>, code: &str) -> Option<Literal> {
        let text = slice(node, code);
        match node.kind() {
            "identifier" => {
                let mut last = self.named.iter().rev();
                last.find(|(name, _)| name == text)
                    .map(|(_, value)| value.clone())
            }
            "keywords" => from_keywords(node, code),
            _ => from_node(node, code),
        }
    }
}

fn is_left_out(node: Node<'_>, code: &str) -> bool {
    if node.kind() != "unary_operator" || operator(node, code) != "@" {
        return false;
    }
    let attribute = operand(node).and_then(|it| Some(slice(target(it)?, code)));
    attribute.is_some_and(|name| LEFT_OUT.contains(&name))
}

/// The number of `&1` is no value.
fn is_capture_argument(node: Node<'_>, code: &str) -> bool {
    node.kind() == "unary_operator"
        && operator(node, code) == "&"
        && operand(node).is_some_and(|it| it.kind() == "integer")
}

/// Indented and fenced code of a documentation; of a session with `iex>`, what was typed.
fn code_blocks(doc: &str) -> Vec<String> {
    let mut blocks = vec![String::new()];
    let mut is_fenced = false;
    for line in doc.lines() {
        if line.trim_start().starts_with("```") {
            is_fenced = !is_fenced;
            blocks.push(String::new());
        } else if is_fenced || line.starts_with("    ") || line.trim().is_empty() {
            if let Some(block) = blocks.last_mut() {
                block.push_str(line.trim_end());
                block.push('\n');
            }
        } else {
            blocks.push(String::new());
        }
    }
    blocks.retain(|block| !block.trim().is_empty());
    blocks.into_iter().map(typed).collect()
}

fn typed(block: String) -> String {
    if !block.contains("iex>") && !block.contains("iex(") {
        return block;
    }
    let prompted = block.lines().filter_map(|line| {
        let line = line.trim_start();
        let is_typed = line.starts_with("iex") || line.starts_with("...");
        line.split_once('>')
            .filter(|_| is_typed)
            .map(|(_, typed)| typed)
    });
    prompted.map(|line| format!("{line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_names_and_calls_of_code_and_documentation() {
        let doc = "Validates.\n\n    schema = [name: [type: :string]]\n    Options.validate([name: \"x\"], schema)\n\nAnd:\n\n    iex> \"a-b\" |> split(\"-\")\n    [\"a\", \"b\"]\n";
        let code =
            "defmodule M do\n  @doc \"not this\"\n  def f(opts), do: opts[:strict] || 0xFF\nend\n";
        let read = Vocabulary::read(code, [Doc::Text(doc.to_owned())].iter());
        let literal = |text: &str| Literal::parse(text).unwrap();
        let schema = literal("[name: [type: :string]]");
        assert_eq!(read.named("schema").collect::<Vec<_>>(), [&schema]);
        let given = vec![literal("[name: \"x\"]"), schema];
        assert_eq!(read.calls("validate", 2), [given]);
        let given = vec![literal("\"a-b\""), literal("\"-\"")];
        assert_eq!(read.calls("split", 2), [given]);
        for word in [":string", ":name", "\"a-b\"", ":strict", "255"] {
            assert!(read.words.contains(&literal(word)), "{word}: {read:?}");
        }
        for not in ["\"not this\"", ":do", "[\"a\", \"b\"]"] {
            assert!(!read.words.contains(&literal(not)), "{not}");
        }
    }
}
