//! One text of a request, which is decoded only when it has to be searched or changed.

use aiex_redaction::{JsonField, Placeholders, RawJsonString, RequestScan};
use std::borrow::Cow;

/// Longest value that is also searched together with its name.
const NAMED_VALUE_BYTES_MAX: usize = 512;
/// The keys under which the dialects have what people and tools say.
const SAID_KEYS: [&str; 7] = [
    "content",
    "text",
    "input",
    "output",
    "prompt",
    "system",
    "instructions",
];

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
            // by itself one word is taken for a field of the request, such as an id
            if (place[0] == "plain" || SAID_KEYS.contains(&place[1]))
                && text.len() <= NAMED_VALUE_BYTES_MAX
                && !text.contains(' ')
            {
                search(&format!("{text}\n"));
            }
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

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_redaction::{CleanTexts, SecretScanner};

    #[test]
    fn a_key_is_hidden_as_a_whole_message_and_an_id_is_not() {
        let (scanner, clean, seen) = (
            SecretScanner::new(&Default::default()).unwrap(),
            CleanTexts::new([0; 32]),
            Default::default(),
        );
        for (key, is_hidden) in [("content", true), ("id", false)] {
            let mut scan = RequestScan::new(&scanner, &clean, "", &seen);
            RequestText::Json(
                JsonField {
                    key,
                    is_free_form: false,
                },
                RawJsonString(br#""Zk39xQp7LmW2vRt8YbN4cHs6JdF1""#),
            )
            .add_to(&mut scan);
            assert_eq!(scan.finish().unwrap().placeholders.is_some(), is_hidden);
        }
    }
}
