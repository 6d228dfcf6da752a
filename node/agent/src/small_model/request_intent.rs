//! What a person's words ask for, as far as it can be held against what was done: a change, and files by name.

use crate::names_in_text::is_file;
use aiex_session::Turn;

/// Verbs that ask for a change where they stand at the beginning of a sentence, or after `please` or `and`.
pub(super) const CHANGING: [&str; 31] = [
    "adapt",
    "add",
    "adjust",
    "change",
    "convert",
    "correct",
    "create",
    "delete",
    "document",
    "drop",
    "extend",
    "extract",
    "fix",
    "implement",
    "improve",
    "insert",
    "introduce",
    "make",
    "mend",
    "move",
    "put",
    "refactor",
    "remove",
    "rename",
    "repair",
    "replace",
    "rewrite",
    "simplify",
    "split",
    "update",
    "write",
];
pub(super) const REMOVING: [&str; 7] = [
    "delete", "drop", "inline", "move", "remove", "rename", "replace",
];
/// A file after one of these is looked at, not changed.
const POINTING: [&str; 9] = [
    "as", "from", "like", "per", "read", "see", "than", "using", "with",
];
/// Words between one of those and its file.
const BETWEEN: [&str; 4] = ["file", "in", "of", "the"];

/// True for words that want something changed, not told.
pub(crate) fn asks_for_change(text: &str) -> bool {
    if text.trim_end().ends_with('?') {
        return false;
    }
    let mut begins = true;
    for word in text.split_whitespace() {
        let plain = word
            .trim_matches(|letter: char| !letter.is_alphanumeric())
            .to_lowercase();
        if begins && CHANGING.contains(&plain.as_str()) {
            return true;
        }
        let goes_on = matches!(
            plain.as_str(),
            "please" | "and" | "then" | "also" | "now" | ""
        );
        begins = goes_on || word.ends_with(['.', ',', ';', ':', '!', '\n']);
    }
    false
}

pub(super) fn is_among(words: &[&str], word: &str) -> bool {
    words.contains(&word.to_lowercase().as_str())
}

/// The words of each sentence of a request, up to a negation.
pub(crate) fn affirmed(text: &str) -> impl Iterator<Item = Vec<&str>> {
    let sentences = text.split(". ").flat_map(|it| it.split([';', '\n']));
    sentences.map(|sentence| {
        sentence
            .split_whitespace()
            .take_while(|word| !is_among(&["not", "don't", "never", "keep", "but"], word))
            .collect()
    })
}

/// The sentences of a request from one of these verbs on, unless a negation stands before it.
pub(crate) fn orders<'t>(text: &'t str, verbs: &[&str]) -> Vec<Vec<&'t str>> {
    let orders = affirmed(text).map(|words| {
        let words = words.into_iter();
        words.skip_while(|word| !is_among(verbs, word)).collect()
    });
    orders.collect()
}

/// The words in which a request asks to remove or rename something; empty when it does not.
pub(crate) fn removals(text: &str) -> String {
    orders(text, &REMOVING).concat().join(" ")
}

/// The functions that a request wants to have: `count` of "Add a function count/1".
pub(crate) fn functions_to_add(text: &str) -> Vec<&str> {
    let orders = orders(text, &["add", "create", "implement", "write"]).into_iter();
    let named = orders.filter_map(|order| {
        let mut words = order
            .into_iter()
            .skip(1)
            .skip_while(|word| ["a", "the", "new", "public", "private"].contains(word));
        words.next().filter(|word| *word == "function")?;
        let (name, _arity) = words.next()?.trim_start_matches('`').split_once('/')?;
        name.rsplit('.').next()
    });
    named.collect()
}

/// The files that the request of a turn wants changed and that no call of it touched. Empty for all but free requests.
pub(crate) fn untouched_files(turn: &Turn) -> Vec<String> {
    let Some(text) = turn.task.to_carry_out() else {
        return Vec::new();
    };
    if !asks_for_change(text) {
        return Vec::new();
    }
    let writes = turn.finished_tool_calls.iter();
    let writes = writes.filter(|call| call.status == "ok" && !call.name.starts_with("read"));
    let touched: Vec<String> = writes
        .flat_map(|call| {
            call.changed_paths
                .iter()
                .cloned()
                .chain([call.arguments.clone()])
        })
        .collect();
    let is_touched = |path: &String| {
        touched
            .iter()
            .any(|touched| touched.contains(path.as_str()))
    };
    let mut untouched: Vec<String> = named_files(text);
    untouched.retain(|path| !is_touched(path));
    untouched
}

/// The paths in a text, but those that are only pointed at.
fn named_files(text: &str) -> Vec<String> {
    let mut files: Vec<String> = Vec::new();
    let mut is_pointed_at = false;
    for word in text.split_whitespace() {
        let plain = word.trim_matches(|letter: char| !letter.is_alphanumeric());
        let path = plain.split(':').next().unwrap_or_default();
        if is_file(path) && !is_pointed_at && files.iter().all(|known| known != path) {
            files.push(path.to_owned());
        }
        let word = plain.to_lowercase();
        is_pointed_at = POINTING.contains(&word.as_str())
            || (is_pointed_at && BETWEEN.contains(&word.as_str()));
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_wants_no_change() {
        for (text, wants) in [
            (
                "Add a function count/1 to lib/cart.ex, and a test for it.",
                true,
            ),
            ("please fix lib/cart.ex", true),
            (
                "mix test fails: the total is wrong. Mend the code, not the test.",
                true,
            ),
            ("The total is wrong. Fix it.", true),
            ("what does lib/cart.ex do?", false),
            ("How would I add a function to lib/cart.ex?", false),
            ("explain how to write tests", false),
            ("", false),
        ] {
            assert_eq!(asks_for_change(text), wants, "{text}");
        }
    }

    #[test]
    fn files_are_found_where_people_name_them() {
        for (text, files) in [
            (
                "Add count/1 to lib/cart.ex, and a test in `test/cart_test.exs`.",
                vec!["lib/cart.ex", "test/cart_test.exs"],
            ),
            (
                "Fix lib/cart.ex:12, as in lib/price.ex, with Shop.Cart and v1.2",
                vec!["lib/cart.ex"],
            ),
            ("Write a test like test/price_test.exs", vec![]),
        ] {
            assert_eq!(named_files(text), files, "{text}");
        }
    }
}
