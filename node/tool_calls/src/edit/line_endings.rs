//! Line ends, the last newline and the byte order mark: what is written has those of its file.
//!
//! Whoever writes a text need not know them. When nothing else differs, they are what is meant, and stay as given.

use std::ops::Range;

use similar::{Algorithm, capture_diff_slices};

use super::indexed_text::Source;

const BYTE_ORDER_MARK: char = '\u{feff}';

/// Gives a text the line ends of another, which it replaces or is made from.
///
/// Lines that both have keep theirs; others get what most lines have.
pub fn with_ends_of(origin: &str, text: &str) -> String {
    if text.is_empty() || differ_in_ends(origin, text) {
        return text.to_owned();
    }
    let adopted = adopted(&Source::new(origin), 0..origin.len(), text);
    if origin.starts_with(BYTE_ORDER_MARK) && !text.starts_with(BYTE_ORDER_MARK) {
        return format!("{BYTE_ORDER_MARK}{adopted}");
    }
    adopted
}

/// Whether two texts are the same but for their line ends, the last newline and the mark.
pub(super) fn differ_in_ends(old: &str, new: &str) -> bool {
    let old_lines = old.strip_prefix(BYTE_ORDER_MARK).unwrap_or(old);
    let new_lines = new.strip_prefix(BYTE_ORDER_MARK).unwrap_or(new);
    let bare = |line| parted(line).0;
    let (old_lines, new_lines) = (
        old_lines.split_inclusive('\n').map(bare),
        new_lines.split_inclusive('\n').map(bare),
    );
    old != new && old_lines.eq(new_lines)
}

/// The new text for a part of the source, with the line ends that belong there.
pub(super) fn adopted(source: &Source<'_>, part: Range<usize>, new: &str) -> String {
    if !source.text.contains('\n') {
        return new.to_owned();
    }
    let old = &source.text[part.clone()];
    let kept = if source.is_mixed {
        kept(old, new)
    } else {
        Vec::new()
    };
    let mut text = String::with_capacity(new.len() + new.len() / 16);
    for (number, line) in new.split_inclusive('\n').enumerate() {
        let (bare, end) = parted(line);
        text.push_str(bare);
        if !end.is_empty() {
            let own = kept.get(number).copied().filter(|end| !end.is_empty());
            text.push_str(own.unwrap_or(source.ending));
        }
    }
    let is_last = part.end == source.text.len() && old.ends_with('\n');
    if is_last && !text.is_empty() && !text.ends_with('\n') {
        text.push_str(source.ending);
    }
    text
}

/// For each new line the end of the old one that it is, or takes the place of; empty when there is none.
fn kept<'o>(old: &'o str, new: &str) -> Vec<&'o str> {
    let old: Vec<(&str, &str)> = old.split_inclusive('\n').map(parted).collect();
    let new: Vec<&str> = new
        .split_inclusive('\n')
        .map(|line| parted(line).0)
        .collect();
    let bare: Vec<&str> = old.iter().map(|(bare, _)| *bare).collect();
    let mut ends = vec![""; new.len()];
    for operation in capture_diff_slices(Algorithm::Myers, &bare, &new) {
        let (_, before, after) = operation.as_tag_tuple();
        for (from, to) in before.zip(after) {
            ends[to] = old[from].1;
        }
    }
    ends
}

/// A line and its end.
fn parted(line: &str) -> (&str, &str) {
    let bare = line
        .strip_suffix("\r\n")
        .or_else(|| line.strip_suffix('\n'))
        .unwrap_or(line);
    line.split_at(bare.len())
}
