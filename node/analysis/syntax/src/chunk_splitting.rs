//! Cuts a long piece of source where a reader would: between clauses, in a long clause between its expressions, and so on inward.

use crate::syntax::{kinds, named_children, parse};
use std::ops::Range;
use tree_sitter::Node;

/// Byte ranges that cover `text` without a gap, each at most `bytes_max` long where the code has a place to cut at.
///
/// Every range begins at the start of a line, never inside a string, heredoc or sigil.
///
/// ```
/// let text = "def a(1) do\n  :one\nend\n\ndef a(2), do: :two\n";
/// let parts = aiex_syntax::chunk_splitting::parts(text, 25);
/// assert_eq!(&text[parts[1].clone()], "def a(2), do: :two\n");
/// ```
pub fn parts(text: &str, bytes_max: usize) -> Vec<Range<usize>> {
    let tree = parse(text);
    let mut cuts = Vec::new();
    if text.len() > bytes_max {
        add_cuts(tree.root(), text, bytes_max, &mut cuts);
    }
    cuts.push(text.len());
    let mut parts: Vec<Range<usize>> = Vec::new();
    let mut start = 0;
    for end in cuts {
        match parts.last_mut() {
            // neighbours that fit together stay together
            Some(last) if end - last.start <= bytes_max => last.end = end,
            _ if end > start => parts.push(start..end),
            _ => {}
        }
        start = end;
    }
    parts
}

/// Where a named node begins a line; inside of those that are too long, too.
fn add_cuts(node: Node<'_>, text: &str, bytes_max: usize, cuts: &mut Vec<usize>) {
    let kinds = kinds();
    if [kinds.string, kinds.sigil].contains(&node.kind_id()) {
        return;
    }
    for child in named_children(node) {
        let line = text[..child.start_byte()]
            .rfind('\n')
            .map_or(0, |end| end + 1);
        let begins_line = text[line..child.start_byte()].trim().is_empty();
        if begins_line && cuts.last().is_none_or(|last| *last < line) && line > 0 {
            cuts.push(line);
        }
        if child.byte_range().len() > bytes_max {
            add_cuts(child, text, bytes_max, cuts);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, bytes_max: usize, expected: &[&str]) {
        let parts = parts(text, bytes_max);
        let parts: Vec<&str> = parts.into_iter().map(|part| &text[part]).collect();
        assert_eq!(parts, expected);
        assert_eq!(parts.concat(), text);
    }

    #[test]
    fn what_is_short_enough_stays_whole() {
        check(
            "def a, do: 1\n\ndef b, do: 2\n",
            100,
            &["def a, do: 1\n\ndef b, do: 2\n"],
        );
        check("", 100, &[]);
    }

    #[test]
    fn a_long_clause_is_cut_between_its_expressions_and_inward() {
        let text = "\
def run(x) do
  first(x)

  case x do
    1 ->
      one(x)

    2 ->
      two(x)
  end
end
";
        check(
            text,
            35,
            &[
                "def run(x) do\n  first(x)\n\n",
                "  case x do\n    1 ->\n      one(x)\n\n",
                "    2 ->\n      two(x)\n  end\nend\n",
            ],
        );
    }

    #[test]
    fn a_heredoc_is_never_cut() {
        let text = "def a do\n  \"\"\"\n  one\n\n  two #{b(\n    1)}\n  \"\"\"\nend\n";
        check(text, 10, &["def a do\n", &text[9..]]);
    }
}
