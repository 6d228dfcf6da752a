//! Markdown beside the code: nothing runs it, but people follow it.

use super::{FileEdit, Plan, Splice, Warning, Weight};
use aiex_syntax::source_provider::SourceText;

/// What was keeps the names of its time.
const OF_THE_PAST: [&str; 3] = ["CHANGELOG", "CHANGES", "HISTORY"];

/// A place in a text that mentions what is renamed.
pub(super) struct TextMention {
    /// As a person reads it: `Shop.Cart.total/1`.
    pub(super) name: String,
    pub(super) splice: Splice,
    /// It is written in full, so that it can mean nothing else.
    pub(super) is_full: bool,
}

/// Adds the mentions in all documents to a plan. What stands there as code follows, all else when `in_texts`; the rest is told.
pub(super) fn follow(
    plan: &mut Plan,
    sources: &dyn SourceText,
    in_texts: bool,
    mentions: impl Fn(&str) -> Vec<TextMention>,
) {
    for path in sources.documents() {
        let name = path.rsplit('/').next().unwrap_or(&path).to_uppercase();
        let Some(text) = sources.text(&path) else {
            continue;
        };
        if OF_THE_PAST.iter().any(|past| name.starts_with(past)) {
            continue;
        }
        let follows =
            |it: &TextMention| in_texts || it.is_full && is_code(&text, it.splice.start as usize);
        let (changed, left): (Vec<_>, Vec<_>) = mentions(&text).into_iter().partition(follows);
        plan.warnings
            .extend(left.iter().map(|it| told(&path, &text, it)));
        if !changed.is_empty() {
            let splices = changed.into_iter().map(|it| it.splice).collect();
            plan.edits.push(FileEdit::new(&path, &text, splices));
        }
    }
}

/// Whether a place of a Markdown text stands between backquotes, in a fenced block or in an indented one.
fn is_code(text: &str, at: usize) -> bool {
    let before = text.get(..at).unwrap_or_default();
    let line = before.rsplit('\n').next().unwrap_or(before);
    let fences = before
        .lines()
        .filter(|line| line.trim_start().starts_with("```"));
    let is_listed = |line: &str| line.trim_start().starts_with(['-', '*', '+']);
    fences.count() % 2 == 1
        || line.matches('`').count() % 2 == 1
        || line.starts_with("    ") && !is_listed(line)
}

/// The place of a mention that stays.
fn told(path: &str, text: &str, mention: &TextMention) -> Warning {
    let before = text.get(..mention.splice.start as usize);
    Warning {
        weight: Weight::Text,
        path: path.to_owned(),
        line: before.map_or(0, |before| before.matches('\n').count()) as u32 + 1,
        message: format!(
            "a text mentions {}; pass --mentions to update it too",
            mention.name
        ),
    }
}
