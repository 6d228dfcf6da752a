//! The older schema of this dialect, whose types are written in capitals, as JSON Schema.

use crate::error::Error;
use crate::raw_json::{Json, camel};
use serde_json::{Map, Value};

/// Gives JSON Schema for a schema that names its types `STRING`, `OBJECT`, …
pub(super) fn to_json_schema(schema: &Json) -> Result<Json, Error> {
    let broken = |_| Error::invalid("", "not a valid JSON schema");
    let mut value: Value = serde_json::from_str(schema.as_str()).map_err(broken)?;
    translate(&mut value);
    Json::parse(&value.to_string())
}

/// Depth is limited by the parser that made `value`.
fn translate(value: &mut Value) {
    let Value::Object(schema) = value else { return };
    let snake = schema.keys().filter(|name| name.contains('_'));
    for name in snake.cloned().collect::<Vec<_>>() {
        if let Some(inner) = schema.remove(&name) {
            schema.insert(camel(&name), inner);
        }
    }
    for (name, inner) in schema.iter_mut() {
        match (name.as_str(), inner) {
            ("properties" | "$defs", Value::Object(named)) => {
                named.values_mut().for_each(translate);
            }
            ("anyOf" | "prefixItems", Value::Array(list)) => list.iter_mut().for_each(translate),
            ("items" | "additionalProperties", inner) => translate(inner),
            ("type", Value::String(kind)) => kind.make_ascii_lowercase(),
            _ => {}
        }
    }
    // the order of properties is a wish for the provider's own printer
    schema.remove("propertyOrdering");
    if schema.remove("nullable") == Some(Value::Bool(true)) {
        allow_null(schema);
    }
}

fn allow_null(schema: &mut Map<String, Value>) {
    if let Some(kind) = schema.get_mut("type") {
        *kind = Value::Array(vec![kind.take(), Value::from("null")]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capitals_become_json_schema_and_names_stay() {
        let older = r#"{"type":"OBJECT","property_ordering":["TYPE"],"properties":{
            "a_b":{"type":"STRING","nullable":true},"type":{"any_of":[{"type":"INTEGER"},{"type":"NULL"}]},
            "list":{"type":"ARRAY","min_items":1,"items":{"type":"NUMBER","enum":["STRING"]}}}}"#;
        let expected = r#"{"type":"object","properties":{
            "a_b":{"type":["string","null"]},"type":{"anyOf":[{"type":"integer"},{"type":"null"}]},
            "list":{"type":"array","minItems":1,"items":{"type":"number","enum":["STRING"]}}}}"#;
        let written = to_json_schema(&Json::parse(older).unwrap()).unwrap();
        let value = |text: &str| serde_json::from_str::<Value>(text).unwrap();
        assert_eq!(value(written.as_str()), value(expected));
    }
}
