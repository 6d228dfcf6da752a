//! JSON as models write it: with line ends inside of texts, and with three quotes around a text of many lines.

use serde_json::{Map, Value};

const TRIPLE: &str = "\"\"\"";

/// Reads the object that `text` begins with, and tells where it ends.
pub(super) fn object(text: &str) -> Option<(Map<String, Value>, usize)> {
    let (strict, end) = rewritten(text)?;
    match serde_json::from_str(&strict).ok()? {
        Value::Object(object) => Some((object, end)),
        _ => None,
    }
}

/// The object in strict JSON, up to the brace that closes it, or to the end or the next mark.
fn rewritten(text: &str) -> Option<(String, usize)> {
    let (mut strict, mut depth, mut at) = (String::new(), 0_usize, 0);
    while let Some(letter) = text[at..].chars().next() {
        if let Some(inner) = text[at..].strip_prefix(TRIPLE) {
            let end = inner.find(TRIPLE)?;
            strict.push_str(&Value::from(block(&inner[..end])).to_string());
            at += end + 2 * TRIPLE.len();
            continue;
        }
        if letter == '"' {
            at += quoted(&text[at..], &mut strict)?;
            continue;
        }
        if text[at..].starts_with("</") {
            break;
        }
        strict.push(letter);
        at += letter.len_utf8();
        match letter {
            '{' => depth += 1,
            '}' if depth == 1 => return Some((strict, at)),
            '}' => depth = depth.checked_sub(1)?,
            _ => {}
        }
    }
    // small models lose count of the braces that they owe at the end
    (depth > 0).then(|| (strict + &"}".repeat(depth), at))
}

/// A heredoc begins after its first line end.
fn block(text: &str) -> &str {
    text.strip_prefix('\n').unwrap_or(text)
}

/// Copies one text with its control characters escaped; gives its length.
fn quoted(text: &str, strict: &mut String) -> Option<usize> {
    strict.push('"');
    let mut letters = text.char_indices().skip(1);
    while let Some((at, letter)) = letters.next() {
        match letter {
            '"' => {
                strict.push('"');
                return Some(at + 1);
            }
            '\\' => {
                strict.push('\\');
                strict.push(letters.next()?.1);
            }
            '\n' => strict.push_str("\\n"),
            '\t' => strict.push_str("\\t"),
            '\r' => strict.push_str("\\r"),
            other => strict.push(other),
        }
    }
    None
}
