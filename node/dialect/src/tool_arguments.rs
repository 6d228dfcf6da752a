//! Arguments of calls: raw text in some dialects, an object in others.

use crate::raw_json::{Fields, Json};
use serde::de::IgnoredAny;
use std::borrow::Cow;

/// The schema of a function that takes nothing.
pub(crate) const NO_PARAMETERS: &str = r#"{"type":"object","properties":{}}"#;

/// The schema of a function's parameters with what providers demand of it: that it is an object, and has properties.
/// Functions that take nothing often lack one or both.
pub(crate) fn parameters(schema: &Json) -> Cow<'_, str> {
    let text = schema.as_str();
    let Ok(fields) = Fields::read(text, "") else {
        return Cow::Borrowed(text);
    };
    let (kind, properties) = (fields.peek("type"), fields.peek("properties"));
    let missing = match (kind, properties) {
        _ if fields.is_empty() => return Cow::Borrowed(NO_PARAMETERS),
        (None, Some(_)) => r#"{"type":"object","#,
        (None, None) => r#"{"type":"object","properties":{},"#,
        (Some(r#""object""#), None) => r#"{"properties":{},"#,
        _ => return Cow::Borrowed(text),
    };
    Cow::Owned(format!("{missing}{}", text.get(1..).unwrap_or_default()))
}

/// True for the text of a JSON object.
pub(crate) fn is_object(text: &str) -> bool {
    text.trim_start().starts_with('{') && serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// The arguments exactly as the model wrote them, when they are a JSON object; otherwise an object
/// that shows the model what it wrote.
pub(crate) fn as_object(arguments: &str) -> Cow<'_, str> {
    if is_object(arguments) {
        return Cow::Borrowed(arguments);
    }
    if arguments.trim().is_empty() {
        return Cow::Borrowed("{}");
    }
    // a text always serialises
    let written = serde_json::to_string(arguments).unwrap_or_default();
    Cow::Owned(format!(r#"{{"invalid_arguments":{written}}}"#))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_an_object_with_properties() {
        let nothing = NO_PARAMETERS;
        for (schema, expected) in [
            ("{}", nothing),
            ("{ }", nothing),
            (
                r#"{"type":"object"}"#,
                r#"{"properties":{},"type":"object"}"#,
            ),
            (
                r#"{"properties":{"a":{}}}"#,
                r#"{"type":"object","properties":{"a":{}}}"#,
            ),
            (
                r#"{ "$schema":"x"}"#,
                r#"{"type":"object","properties":{}, "$schema":"x"}"#,
            ),
            (nothing, nothing),
            (r#"{"type":"string"}"#, r#"{"type":"string"}"#),
            ("true", "true"),
        ] {
            let schema = Json::parse(schema).unwrap();
            assert_eq!(parameters(&schema), expected, "{schema:?}");
        }
    }
}
