//! Visits the string values of JSON, or of a stream of it, and leaves every other byte as it is.

use serde::Deserializer as _;
use serde::de::Visitor;
use std::borrow::Cow;
use std::fmt;

/// Where a string value stands.
#[derive(Debug, Clone, Copy)]
pub struct JsonField<'a> {
    /// The last key before it.
    pub key: &'a str,
    /// True anywhere within an object that is the value of one of the `free_form` keys.
    pub is_free_form: bool,
}

/// A string as it stands in JSON, with its quotes and escapes.
#[derive(Debug, Clone, Copy)]
pub struct RawJsonString<'a>(pub &'a [u8]);

impl<'a> RawJsonString<'a> {
    /// Returns the text; `None` when it is no string of JSON.
    pub fn decode(self) -> Option<Cow<'a, str>> {
        // as bytes, so that half a surrogate pair does not keep a text from being looked at
        serde_json::Deserializer::from_slice(self.0)
            .deserialize_bytes(Lossy)
            .ok()
    }
}

/// Calls `change` with each value and its place; `None` when it changed none.
pub fn rewrite_json_strings(
    json: &[u8],
    free_form: &[&str],
    mut change: impl FnMut(JsonField<'_>, &str) -> Option<String>,
) -> Option<Vec<u8>> {
    rewrite_raw_json_strings(json, free_form, |field, raw| change(field, &raw.decode()?))
}

/// As [`rewrite_json_strings`], and leaves the decoding of values to `change`.
pub fn rewrite_raw_json_strings(
    json: &[u8],
    free_form: &[&str],
    mut change: impl FnMut(JsonField<'_>, RawJsonString<'_>) -> Option<String>,
) -> Option<Vec<u8>> {
    let (mut out, mut copied, mut at, mut key) = (Vec::new(), 0, 0, Cow::Borrowed(""));
    // open objects, counted from the free-form one on
    let mut depth = 0;
    while let Some(offset) = memchr::memchr(b'"', &json[at..]) {
        let start = at + offset;
        depth = depth_after(depth, &json[at..start]);
        at = end_of_string(json, start);
        let raw = RawJsonString(&json[start..at]);
        let is_free_form = depth > 0;
        if let Some(value) = json[at..].trim_ascii_start().strip_prefix(b":") {
            let Some(text) = raw.decode() else { continue };
            key = text;
            if !is_free_form
                && let Some(inside) = value.trim_ascii_start().strip_prefix(b"{")
                && free_form.contains(&&*key)
            {
                (depth, at) = (1, json.len() - inside.len());
            }
        } else if let Some(changed) = change(
            JsonField {
                key: &key,
                is_free_form,
            },
            raw,
        ) {
            out.extend(&json[copied..start]);
            out.extend(serde_json::Value::String(changed).to_string().bytes());
            copied = at;
        }
    }
    (copied > 0).then(|| [&out, &json[copied..]].concat())
}

fn depth_after(depth: usize, between_strings: &[u8]) -> usize {
    let step = |depth: usize, byte: &u8| match byte {
        _ if depth == 0 => None,
        b'{' => Some(depth + 1),
        b'}' => Some(depth - 1),
        _ => Some(depth),
    };
    between_strings.iter().try_fold(depth, step).unwrap_or(0)
}

/// Behind the closing quote, or behind the line: a comment of an event stream may have a lone quote.
fn end_of_string(json: &[u8], start: usize) -> usize {
    let inside = &json[start + 1..];
    let is_unescaped = |at: &usize| {
        let backslashes = inside[..*at]
            .iter()
            .rev()
            .take_while(|byte| **byte == b'\\');
        backslashes.count() % 2 == 0
    };
    let end = memchr::memchr2_iter(b'"', b'\n', inside).find(is_unescaped);
    end.map_or(json.len(), |end| start + end + 2)
}

struct Lossy;

impl<'de> Visitor<'de> for Lossy {
    type Value = Cow<'de, str>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_borrowed_bytes<E: serde::de::Error>(self, bytes: &'de [u8]) -> Result<Self::Value, E> {
        // the strict check takes many bytes at a step, the lossy one does not
        Ok(str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed))
    }

    fn visit_bytes<E: serde::de::Error>(self, bytes: &[u8]) -> Result<Self::Value, E> {
        Ok(Self.visit_borrowed_bytes::<E>(bytes)?.into_owned().into())
    }
}
