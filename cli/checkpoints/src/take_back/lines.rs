//! Takes an edit out of a text that others have changed since. A line is the work of whoever wrote it last.

use similar::{MergeResolution, TextMerge};

/// A file without its edits, each the text before and after, and the oldest first. `None` is a file that is not there.
pub fn without_edits(edits: &[[Option<String>; 2]], now: Option<String>) -> Option<String> {
    edits
        .iter()
        .rev()
        .fold(now, |now, [before, after]| match (before, after, &now) {
            _ if now == *after => before.clone(),
            (Some(before), Some(after), Some(now)) => Some(without_edit(before, after, now)),
            (None, Some(after), Some(text)) if without_edit("", after, text) != *text => None,
            _ => now,
        })
}

/// `now` without what is left of the edit from `before` to `after`. Unlike an undo, this has no conflicts.
fn without_edit(before: &str, after: &str, now: &str) -> String {
    let merge = TextMerge::from_lines(after, now, before);
    let [before, after, now] = [before, after, now].map(similar::DiffableStr::tokenize_lines);
    let regions = merge.regions().iter().map(|region| {
        let before = &before[region.theirs_range()];
        let now = &now[region.ours_range()];
        if region.is_conflict() {
            settle(before, &after[region.base_range()], now)
        } else if region.resolution() == MergeResolution::Theirs {
            before.concat()
        } else {
            now.concat()
        }
    });
    regions.collect()
}

fn settle(before: &[&str], after: &[&str], now: &[&str]) -> String {
    let is_aligned = before.len() == after.len()
        && after.len() == now.len()
        && (0..now.len()).all(|at| now[at] == after[at] || !after.contains(&now[at]));
    if is_aligned && now.len() > 1 {
        return (0..now.len())
            .map(|at| settle(&before[at..=at], &after[at..=at], &now[at..=at]))
            .collect();
    }
    let text = now.concat();
    let present = tokens(&text);
    let is_present = |line: &&str| {
        let line = tokens(line);
        !line.is_empty() && present.windows(line.len()).any(|part| part == line)
    };
    let mut written = after
        .iter()
        .filter(|line| !before.contains(line))
        .peekable();
    let is_left = if written.peek().is_some() {
        written.any(is_present)
    } else {
        before
            .iter()
            .any(|line| !after.contains(line) && !is_present(line))
    };
    if is_left { before.concat() } else { text }
}

/// Without what a formatter adds or removes.
fn tokens(text: &str) -> Vec<&[u8]> {
    let is_in_word = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'_' || !byte.is_ascii();
    let tokens = text
        .as_bytes()
        .chunk_by(|one, next| is_in_word(one) && is_in_word(next));
    tokens
        .filter(|token| !b" \t\r\n()".contains(&token[0]))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_belongs_to_whoever_wrote_it_last() {
        for (before, after, now, expected) in [
            ("a|b|c", "A|b|c", "A|b|C", "a|b|C"),
            ("a|b", "A|b", "A|B", "a|B"),
            ("do: 1", "do: 7", "do: 70", "do: 70"),
            ("f 1", "f 2,3", "f(|  2, 3|)", "f 1"),
            ("a|b|c", "a|c", "a|C", "a|b|c"),
            ("a|b", "A|b", "a|b", "a|b"),
        ] {
            let text = |lines: &str| lines.replace('|', "\n") + "\n";
            assert_eq!(
                without_edit(&text(before), &text(after), &text(now)),
                text(expected),
                "{now}"
            );
        }
    }
}
