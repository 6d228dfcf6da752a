//! Finds secrets that no name announces, such as a positional argument or a command's output, by their look alone.

use crate::names::is_public_label;
use crate::values::{is_key, is_password, is_random};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

pub(crate) const KIND: &str = "unnamed";
const WORD_BYTES: RangeInclusive<usize> = 12..=128;
/// A shorter word without quotes may be a name.
const UNQUOTED_BYTES_MIN: usize = 22;
const LABEL_BYTES_MAX: usize = 48;
const SIGNS: [char; 9] = ['!', '@', '#', '%', '^', '&', '*', '~', '|'];

/// Shows `keep` each generated key in mixed case, and each password that a complexity rule would accept.
pub(crate) fn find(text: &str, keep: &mut dyn FnMut(&str)) {
    let mut end = 0;
    let mut finds = BTreeSet::new();
    // a public label anywhere in the text holds for all of it
    let mut public = BTreeSet::new();
    let unpadded = text.trim_end_matches('=');
    for bytes in text.as_bytes().split(is_separator) {
        let mut start = end;
        end += bytes.len() + 1;
        // a whole text of one word is a field of the request, such as a call's id or an image
        if !WORD_BYTES.contains(&bytes.len()) || bytes.len() == unpadded.len() {
            continue;
        }
        // the letter of an escape such as `\n`
        start += usize::from(text[..start].ends_with('\\'));
        let (before, mut word) = (&text[..start], &text[start..end - 1]);
        // in `a=VALUE&b=`, the next parameter of a query
        if before.ends_with('=') && text[end - 1..].starts_with('=') {
            word = word.rsplit_once('&').map_or(word, |it| it.0);
        }
        if WORD_BYTES.contains(&word.len()) && is_secret(word, before.ends_with(['"', '\''])) {
            if before.ends_with("base64,") || is_public_label(label(before)) {
                finds.remove(word);
                public.insert(word);
            } else if !public.contains(word) {
                finds.insert(word);
            }
        }
    }
    finds.into_iter().for_each(keep);
}

const fn is_separator(byte: &u8) -> bool {
    matches!(byte, 0..=b' ' | b'"' | b'\'' | b'`' | b'\\' | b',' | b')' | b':'..=b'>' | b'[' | b']' | b'{' | b'}' | 127..)
}

fn is_secret(word: &str, is_quoted: bool) -> bool {
    let has = |class: fn(&u8) -> bool| word.as_bytes().iter().any(class);
    if !has(u8::is_ascii_uppercase)
        || !has(u8::is_ascii_lowercase)
        || word.contains(['.', '$', '?'])
        || word.contains("ABCDEF")
        || is_percent_encoded(word)
    {
        return false;
    }
    if word.contains(SIGNS) {
        let is_chosen = has(u8::is_ascii_digit) && !word.contains(['(', '%', '|']);
        return word.starts_with(char::is_alphanumeric)
            && !word.contains(['/', '_'])
            && (is_chosen || is_random(word))
            && is_password(word);
    }
    // `cus_…`, `sha512-…` and `/users/…` say what they are
    let has_type = word
        .trim_start_matches('/')
        .split_once(['_', '-', '/'])
        .is_some_and(|(kind, _)| {
            kind.len() > 1
                && kind
                    .trim_end_matches(char::is_numeric)
                    .bytes()
                    .all(|it| it.is_ascii_lowercase())
        });
    (is_quoted || word.len() >= UNQUOTED_BYTES_MIN) && !has_type && is_key(word)
}

fn is_percent_encoded(word: &str) -> bool {
    let is_escape = |rest: &str| {
        rest.get(..2)
            .is_some_and(|it| u8::from_str_radix(it, 16).is_ok())
    };
    word.contains('%') && word.split('%').skip(1).all(is_escape)
}

/// The name of `name: "`, `"name" => "` or `NAME=` at the end of `before`.
fn label(before: &str) -> &str {
    let near = &before[before.ceil_char_boundary(before.len().saturating_sub(LABEL_BYTES_MAX))..];
    let name = near.trim_end_matches([' ', '"', '\'', '\\', ':', '=', '>']);
    name.rsplit(|it: char| !it.is_ascii_alphanumeric() && !"_-".contains(it))
        .next()
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_ids_are_not_found() {
        let secret = "Yd64gHs2Ju95fKa1Xe06wMo8";
        let rows = (0..128).map(|number| {
            let id = format!("Zq81hTk0Wm52xLp9Rv73nB{number}");
            assert!(is_secret(&id, false), "{id}");
            format!("got {id}\nid: {id}\ngot {id}\n")
        });
        let text = rows.collect::<String>() + secret;
        let mut found = Vec::new();
        find(&text, &mut |word| found.push(word.to_owned()));
        assert_eq!(found, [secret]);
    }

    #[test]
    fn every_secret_of_a_long_list_is_found() {
        let secrets: BTreeSet<_> = (0..128)
            .map(|number| format!("Zq81hTk0Wm52xLp9Rv73nB{number}"))
            .collect();
        let text = Vec::from_iter(secrets.iter().map(String::as_str)).join("\n");
        let mut found = BTreeSet::new();
        find(&text, &mut |word| {
            found.insert(word.to_owned());
        });
        assert_eq!(found, secrets);
    }
}
