//! One text of a request, which is decoded only when it has to be searched or changed.

use aiex_redaction::{JsonField, Placeholders, RawJsonString, RequestScan};
use std::borrow::Cow;

/// Longest value that is also searched together with its name.
const NAMED_VALUE_BYTES_MAX: usize = 512;

#[derive(Clone, Copy)]
pub(in crate::gateway) enum RequestText<'a> {
    Plain(&'a str),
    Json(JsonField<'a>, RawJsonString<'a>),
}

impl<'a> RequestText<'a> {
    pub(super) fn add_to(self, scan: &mut RequestScan<'_>) {
        let (bytes, place, name) = match self {
            Self::Plain(text) => (text.as_bytes(), ["plain", ""], None),
            Self::Json(field, raw) if field.is_free_form => {
                (raw.0, ["tool data", field.key], Some(field.key))
            }
            Self::Json(field, raw) => (raw.0, ["json", field.key], None),
        };
        scan.add(bytes, place, |search| {
            let Some(text) = self.decoded() else { return };
            if let Some(name) = name.filter(|_| text.len() <= NAMED_VALUE_BYTES_MAX) {
                // a password is known by its name
                search(&format!("\"{name}\": \"{text}\""));
            }
            search(&text);
        });
    }

    /// The text with placeholders; `None` when it needs none.
    pub(super) fn hidden(self, placeholders: &Placeholders) -> Option<String> {
        placeholders.hide(&self.decoded()?)
    }

    /// `None` for an attachment.
    fn decoded(self) -> Option<Cow<'a, str>> {
        match self {
            Self::Plain(text) => Some(Cow::Borrowed(text)),
            Self::Json(field, raw) => raw.decode().filter(|text| !is_attachment(field.key, text)),
        }
    }
}

/// Base64 of some length holds every shape by chance.
pub(super) fn is_attachment(key: &str, text: &str) -> bool {
    const BYTES_MIN: usize = 256;
    let encoded = text
        .strip_prefix("data:")
        .and_then(|url| Some(url.split_once(";base64,")?.1));
    let encoded = encoded.or(["data", "file_data", "images"]
        .contains(&key)
        .then_some(text));
    encoded.is_some_and(|it| {
        it.len() >= BYTES_MIN
            && it
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"+/=-_".contains(&byte))
    })
}
