//! Visits the string values of JSON, or of a stream of it, and leaves every other byte as it is.

use serde::Deserializer as _;
use serde::de::Visitor;
use std::borrow::Cow;
use std::fmt;

/// Calls `change` with each value and the last key before it; `None` when it changed none.
pub fn rewrite_json_strings(
    json: &[u8],
    mut change: impl FnMut(&str, &str) -> Option<String>,
) -> Option<Vec<u8>> {
    let (mut out, mut copied, mut at, mut key) = (Vec::new(), 0, 0, Cow::Borrowed(""));
    while let Some(offset) = memchr::memchr(b'"', &json[at..]) {
        let start = at + offset;
        at = end_of_string(json, start);
        // as bytes, so that half a surrogate pair does not keep a text from being looked at
        let Ok(text) =
            serde_json::Deserializer::from_slice(&json[start..at]).deserialize_bytes(Lossy)
        else {
            continue;
        };
        if json[at..].trim_ascii_start().starts_with(b":") {
            key = text;
        } else if let Some(changed) = change(&key, &text) {
            out.extend(&json[copied..start]);
            out.extend(serde_json::Value::String(changed).to_string().bytes());
            copied = at;
        }
    }
    (copied > 0).then(|| [&out, &json[copied..]].concat())
}

/// Behind the closing quote, or behind the line: a comment of an event stream may have a lone quote.
fn end_of_string(json: &[u8], start: usize) -> usize {
    let mut at = start + 1;
    while let Some(offset) = json
        .get(at..)
        .and_then(|rest| memchr::memchr3(b'"', b'\\', b'\n', rest))
    {
        at += offset + 1;
        if json[at - 1] != b'\\' {
            return at;
        }
        at += 1;
    }
    json.len()
}

struct Lossy;

impl<'de> Visitor<'de> for Lossy {
    type Value = Cow<'de, str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_borrowed_bytes<E>(self, bytes: &'de [u8]) -> Result<Self::Value, E> {
        Ok(String::from_utf8_lossy(bytes))
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Self::Value, E> {
        Ok(String::from_utf8_lossy(bytes).into_owned().into())
    }
}
