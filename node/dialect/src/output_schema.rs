//! Schemas of answers, as providers want them.

use crate::error::Error;
use crate::json_edit::{each_in, put_at, value_at};

/// The deepest a schema may nest; what lies deeper stays as it is.
const DEPTH_MAX: usize = 64;
/// Fields that hold schemas by name.
const BY_NAME: [&str; 3] = ["properties", "$defs", "definitions"];
/// Fields that hold a list of schemas.
const LISTS: [&str; 3] = ["anyOf", "allOf", "oneOf"];

/// The schema with every object closed that does not say whether it is: Anthropic refuses open ones, which OpenAI's and
/// Google's clients send.
pub(crate) fn closed(schema: &str) -> Result<String, Error> {
    close(schema, DEPTH_MAX)
}

fn close(schema: &str, depth_left: usize) -> Result<String, Error> {
    let mut closed = schema.to_owned();
    if depth_left == 0 || !schema.starts_with('{') {
        return Ok(closed);
    }
    for field in BY_NAME {
        let Some(named) = value_at(schema, &[field]).filter(|it| it.starts_with('{')) else {
            continue;
        };
        let fields = crate::raw_json::Fields::read(named, field)?;
        for (name, inner) in fields.all() {
            closed = put_at(
                &closed,
                &[field, name],
                Some(&close(inner, depth_left - 1)?),
            )?;
        }
    }
    for field in LISTS {
        if let Some(list) = value_at(schema, &[field]).filter(|it| it.starts_with('[')) {
            let list = each_in(list, |inner| close(inner, depth_left - 1).map(Some))?;
            closed = put_at(&closed, &[field], Some(&list))?;
        }
    }
    if let Some(items) = value_at(schema, &["items"]) {
        closed = put_at(&closed, &["items"], Some(&close(items, depth_left - 1)?))?;
    }
    let is_object = value_at(schema, &["type"]) == Some(r#""object""#)
        || value_at(schema, &["properties"]).is_some();
    match is_object && value_at(schema, &["additionalProperties"]).is_none() {
        true => put_at(&closed, &["additionalProperties"], Some("false")),
        false => Ok(closed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn open_objects_are_closed_at_every_depth_and_others_stay() {
        for (schema, expected) in [
            (
                r#"{"type":"object","properties":{"a":{"type":"array","items":{"type":"object"}}}}"#,
                r#"{"type":"object","properties":{"a":{"type":"array","items":{"type":"object","additionalProperties":false}}},"additionalProperties":false}"#,
            ),
            (
                r#"{"anyOf":[{"properties":{}},{"type":"string"}]}"#,
                r#"{"anyOf":[{"properties":{},"additionalProperties":false},{"type":"string"}]}"#,
            ),
            (
                r#"{"type":"object", "additionalProperties":{"type":"string"}}"#,
                r#"{"type":"object", "additionalProperties":{"type":"string"}}"#,
            ),
        ] {
            assert_eq!(closed(schema).unwrap(), expected);
        }
    }
}
