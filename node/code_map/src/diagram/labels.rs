//! What stands in a box, and how wide it must be. Two lines: where a module belongs, and its own name.

use super::Node;

/// Letters of a line that are shown.
const LETTERS_MAX: usize = 30;
/// Width of a letter in common monospaced fonts, as a share of its size.
const LETTER: f64 = 0.605;
pub(super) const SMALL: f64 = 10.0;
pub(super) const LARGE: f64 = 13.0;
const PADDING: f64 = 10.0;

/// The two lines of a box; the first may be empty.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Label {
    pub(super) above: String,
    pub(super) name: String,
}

impl Label {
    pub(super) fn new(node: &Node) -> Self {
        let whole = node.name.strip_suffix(".*").unwrap_or(&node.name);
        let (above, name) = whole.rsplit_once('.').unwrap_or(("", whole));
        let star = &node.name[whole.len()..];
        let count = node.joined.map(|count| format!("{count} modules"));
        let parts = [above.to_owned(), count.unwrap_or_default()];
        let above: Vec<String> = parts.into_iter().filter(|it| !it.is_empty()).collect();
        Self {
            above: shortened(&above.join(" · ")),
            name: shortened(&format!("{name}{star}")),
        }
    }

    /// Width of the box around both lines.
    pub(super) fn width(&self) -> f64 {
        let above = letters(&self.above) * LETTER * SMALL;
        let name = letters(&self.name) * LETTER * LARGE;
        (above.max(name) + 2.0 * PADDING).ceil().max(56.0)
    }
}

/// Letters of other scripts may be twice as wide.
fn letters(text: &str) -> f64 {
    let widths = text
        .chars()
        .map(|c| if u32::from(c) < 0x1100 { 1.0 } else { 2.0 });
    widths.sum()
}

/// Leaves out the middle of a long text: both ends tell more.
fn shortened(text: &str) -> String {
    let letters: Vec<char> = text.chars().collect();
    if letters.len() <= LETTERS_MAX {
        return text.to_owned();
    }
    let half = LETTERS_MAX / 2;
    let start = letters[..half].iter();
    let end = letters[letters.len() - half + 1..].iter();
    start.chain(&['…']).chain(end).collect()
}
