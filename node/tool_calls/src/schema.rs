//! Parts of JSON Schemas that several tools share.

use serde_json::{Value, json};

/// An object with these properties and no others.
pub(crate) fn object(required: &[&str], properties: Value) -> Value {
    json!({"type": "object", "properties": properties, "required": required, "additionalProperties": false})
}

pub(crate) fn path() -> Value {
    json!({"type": "string", "description": "Path relative to the project root, like lib/app.ex"})
}

pub(crate) fn verify_flag() -> Value {
    json!({"type": "boolean", "description": "Parse, format, compile and test afterwards; true unless given"})
}

pub(crate) fn expected_hash() -> Value {
    json!({"type": "string", "description": "Hash of the version this change is based on; other changes made since are merged or reported"})
}

pub(crate) fn edits() -> Value {
    json!({
        "type": "array", "minItems": 1, "maxItems": crate::edit::EDITS_MAX,
        "items": {
            "type": "object", "additionalProperties": false, "required": ["old", "new"],
            "properties": {
                "old": {"type": "string", "description": "Present text; must stand in one place only"},
                "new": {"type": "string", "description": "Text to put there"},
                "all": {"type": "boolean", "description": "Replaces every exact match"},
            },
        },
        "description": "All are placed in the file as it was before the call",
    })
}
