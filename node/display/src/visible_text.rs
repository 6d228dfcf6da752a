//! Text in which nothing hides from the person who approves it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// As a shell would take it: the words stay apart.
pub fn command_line(argv: &[String], env: &BTreeMap<String, String>) -> String {
    joined_words(argv, env, &one_line("\n"))
}

/// `line_break` stands for each one within a word.
pub fn joined_words(argv: &[String], env: &BTreeMap<String, String>, line_break: &str) -> String {
    let quoted = |word: &String| {
        let is_plain = |c: char| c.is_alphanumeric() || "_-./:=,+@%".contains(c);
        if !word.is_empty() && word.chars().all(is_plain) {
            return one_line(word);
        }
        let lines = Vec::from_iter(word.split('\n').map(one_line));
        format!("'{}'", lines.join(line_break).replace('\'', r"'\''"))
    };
    let settings = env
        .iter()
        .map(|(name, value)| format!("{}={}", quoted(name), quoted(value)));
    Vec::from_iter(settings.chain(argv.iter().map(quoted))).join(" ")
}

/// Writes `<U+202E>` for each character that would drive a terminal, reorder the text or show as nothing.
pub fn visible(text: &str) -> Cow<'_, str> {
    if !text.contains(is_hidden) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len());
    for letter in text.replace("\r\n", "\n").chars() {
        if is_hidden(letter) {
            let _cannot_fail = write!(shown, "<U+{:04X}>", u32::from(letter));
        } else {
            shown.push(letter);
        }
    }
    Cow::Owned(shown)
}

/// The same for what must not look like several lines.
pub fn one_line(text: &str) -> String {
    visible(&text.replace('\n', "<U+000A>").replace('\t', "<U+0009>")).into_owned()
}

const fn is_hidden(letter: char) -> bool {
    matches!(letter,
        '\0'..='\u{8}' | '\u{b}'..='\u{1f}' | '\u{7f}'..='\u{9f}' | '\u{ad}' | '\u{34f}' | '\u{115f}' | '\u{1160}' | '\u{3164}' | '\u{ffa0}' | '\u{61c}' | '\u{180e}'
        | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}'
        | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e01ef}')
}
