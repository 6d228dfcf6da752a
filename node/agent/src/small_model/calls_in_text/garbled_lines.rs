//! A whole file in which the model garbled a line that it only copied, beside the change that it was asked for.

use aiex_analysis::syntax_errors;
use similar::{ChangeTag, TextDiff};

/// Changes of one file that are tried.
const CHANGES_MAX: usize = 16;

/// The file without the one change that keeps it from being parsed; `None` when it takes more, or nothing else is left.
pub(super) fn without_broken_change(there: &str, code: &str) -> Option<String> {
    let diff = TextDiff::from_lines(there, code);
    let ops = diff.ops();
    let changes = (0..ops.len()).filter(|at| ops[*at].tag() != similar::DiffTag::Equal);
    let changes: Vec<usize> = changes.collect();
    if !(2..=CHANGES_MAX).contains(&changes.len()) {
        return None;
    }
    changes.into_iter().find_map(|undone| {
        let kept = ops.iter().enumerate().flat_map(|(at, op)| {
            let other = match at == undone {
                true => ChangeTag::Insert,
                false => ChangeTag::Delete,
            };
            diff.iter_changes(op)
                .filter(move |change| change.tag() != other)
        });
        let text: String = kept.map(|change| change.value()).collect();
        syntax_errors(&text).is_empty().then_some(text)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const THERE: &str =
        "defmodule A do\n  def a(x), do: x =~ ~r/[a-z]+/\n\n  def b(x), do: x + 1\nend\n";

    #[test]
    fn a_garbled_line_is_left_as_it_was_and_the_change_stays() {
        let mended = THERE.replace("x + 1", "x - 1");
        let garbled = mended.replace("~r/[a-z]+/", "~r[a-z]+)");
        assert!(!syntax_errors(&garbled).is_empty());
        assert_eq!(without_broken_change(THERE, &garbled), Some(mended));
        let only_garbled = THERE.replace("~r/[a-z]+/", "~r[a-z]+)");
        assert_eq!(without_broken_change(THERE, &only_garbled), None);
    }
}
