//! Writes out the choices in a pattern, `{a,b}` and `**/`. Git and executors of earlier releases do not read them.

use super::PathList;
use aiex_contract::class_at_start;

/// The most patterns that one entry may stand for.
pub(super) const PATTERNS_MAX: usize = 1_024;
const ANY_DEPTH: &str = "**/";
/// The most `**/` that are written out. Each doubles the patterns.
const ANY_DEPTHS_MAX: usize = PATTERNS_MAX.ilog2() as usize;

/// Returns the pattern itself, because braces may be part of a name, and then each of its choices.
pub(super) fn of_braces(pattern: &str) -> Vec<String> {
    let mut patterns = vec![pattern.to_owned()];
    let choices = expand_braces(pattern).into_iter().flatten();
    patterns.extend(choices.filter(|choice| !choice.is_empty() && choice != pattern));
    patterns
}

/// Returns a pattern for each way in which its `**/` can stand for no folder or for some.
pub(super) fn of_depths(pattern: &str, list: PathList) -> Vec<String> {
    let mut parts = pattern.splitn(ANY_DEPTHS_MAX + 1, ANY_DEPTH);
    let first = Vec::from_iter(parts.next().map(str::to_owned));

    parts.fold(first, |beginnings, part| {
        let both = |beginning: &String| {
            ["", list.any_folders()].map(|folders| format!("{beginning}{folders}{part}"))
        };
        beginnings.iter().flat_map(both).collect()
    })
}

pub(super) fn are_too_many(pattern: &str) -> bool {
    pattern.matches(ANY_DEPTH).count() > ANY_DEPTHS_MAX || expand_braces(pattern).is_none()
}

pub(super) fn has_unclosed_bracket(pattern: &str) -> bool {
    let mut open_braces = 0_usize;
    for (_, sign) in signs(pattern) {
        match sign {
            '[' => return true,
            '{' => open_braces += 1,
            '}' => open_braces = open_braces.saturating_sub(1),
            _ => {}
        }
    }
    open_braces > 0
}

/// Returns `None` when there are too many choices.
fn expand_braces(pattern: &str) -> Option<Vec<String>> {
    let (mut waiting, mut done) = (vec![pattern.to_owned()], Vec::new());

    // Each round resolves one group or finishes one pattern.
    for _ in 0..2 * PATTERNS_MAX {
        let Some(pattern) = waiting.pop() else {
            return (done.len() <= PATTERNS_MAX).then_some(done);
        };
        let Some(borders) = first_group(&pattern) else {
            done.push(pattern);
            continue;
        };

        let (before, after) = (&pattern[..borders[0]], &pattern[borders.last()? + 1..]);
        for pair in borders.windows(2) {
            let choice = &pattern[pair[0] + 1..pair[1]];
            waiting.push(format!("{before}{choice}{after}"));
        }
    }
    None
}

/// Returns the positions of the first group's `{`, of its own commas and of its `}`.
fn first_group(pattern: &str) -> Option<Vec<usize>> {
    let (mut depth, mut borders) = (0_usize, Vec::new());

    for (position, sign) in signs(pattern) {
        match (sign, depth) {
            ('{', 0) | (',', 1) => borders.push(position),
            ('}', 1) => {
                borders.push(position);
                return Some(borders);
            }
            _ => {}
        }
        match sign {
            '{' => depth += 1,
            '}' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    None
}

/// Returns the characters that are neither escaped nor part of a closed class, with their positions.
fn signs(pattern: &str) -> impl Iterator<Item = (usize, char)> {
    let mut skipped_until = 0;

    pattern.char_indices().filter(move |&(position, sign)| {
        if position < skipped_until {
            return false;
        }
        if sign == '\\' {
            skipped_until = position + 2;
        } else if let Some(class) = class_at_start(&pattern[position..]) {
            skipped_until = position + class.len() + 2;
        }
        position >= skipped_until
    })
}
