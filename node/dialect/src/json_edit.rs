//! Changes a few fields of a JSON text and keeps the bytes of all others.

use crate::error::Error;
use crate::json_writer::JsonText;
use crate::raw_json::{Fields, elements};

/// The text of the field at `path`; none where it is absent or null.
pub(crate) fn value_at<'a>(object: &'a str, path: &[&str]) -> Option<&'a str> {
    let mut value = object;
    for name in path {
        value = Fields::read(value, "").ok()?.take(name)?;
    }
    Some(value)
}

/// The object with another value at `path`, or without the field. Objects on the way are made when they are missing, and left
/// out when nothing stays in them.
pub(crate) fn put_at(object: &str, path: &[&str], new: Option<&str>) -> Result<String, Error> {
    let Some((name, inside)) = path.split_first() else {
        return Ok(new.unwrap_or("{}").to_owned());
    };
    let fields = Fields::read(object, "")?;
    let mut out = JsonText::object();
    let mut found = false;
    let changed = |old: &str| -> Result<Option<String>, Error> {
        if inside.is_empty() {
            return Ok(new.map(str::to_owned));
        }
        let old = if old == "null" { "{}" } else { old };
        let value = put_at(old, inside, new)?;
        Ok(Some(value).filter(|value| value != "{}"))
    };
    for (key, raw) in fields.all() {
        if key != *name {
            out.key(key).raw(raw);
            continue;
        }
        found = true;
        if let Some(value) = changed(raw)? {
            out.key(key).raw(&value);
        }
    }
    if let (false, Some(value)) = (found, changed("{}")?) {
        out.key(name).raw(&value);
    }
    finish(out)
}

/// The list with each element as `change` gives it back; none leaves it out.
pub(crate) fn each_in(
    list: &str,
    mut change: impl FnMut(&str) -> Result<Option<String>, Error>,
) -> Result<String, Error> {
    let mut out = JsonText::default();
    out.open_list();
    for element in elements(list, "")? {
        if let Some(element) = change(element)? {
            out.raw(&element);
        }
    }
    out.close_list();
    into_text(out.as_bytes().to_vec())
}

fn finish(out: JsonText) -> Result<String, Error> {
    into_text(out.finish())
}

fn into_text(bytes: Vec<u8>) -> Result<String, Error> {
    String::from_utf8(bytes).map_err(|_| Error::invalid("", "not UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_field_changes_and_the_others_keep_their_bytes() {
        let body = r#"{"a": {"b": 1.0, "c": [ 1 ]}, "d": "\u00e9"}"#;
        for (path, new, expected) in [
            (
                &["a", "b"][..],
                Some("2"),
                r#"{"a":{"b":2,"c":[ 1 ]},"d":"\u00e9"}"#,
            ),
            (&["a", "b"], None, r#"{"a":{"c":[ 1 ]},"d":"\u00e9"}"#),
            (&["a"], None, r#"{"d":"\u00e9"}"#),
            (&["d"], Some("{}"), r#"{"a":{"b": 1.0, "c": [ 1 ]},"d":{}}"#),
            (
                &["e", "f"],
                Some("1"),
                r#"{"a":{"b": 1.0, "c": [ 1 ]},"d":"\u00e9","e":{"f":1}}"#,
            ),
            (
                &["e", "f"],
                None,
                r#"{"a":{"b": 1.0, "c": [ 1 ]},"d":"\u00e9"}"#,
            ),
        ] {
            assert_eq!(put_at(body, path, new).unwrap(), expected);
        }
        let alone = put_at(r#"{"a": {"b": 1}, "c": 2}"#, &["a", "b"], None);
        assert_eq!(alone.unwrap(), r#"{"c":2}"#);
    }
}
