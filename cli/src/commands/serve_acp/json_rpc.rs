//! The envelopes of JSON-RPC 2.0, and its codes for our errors.

use crate::error::Error;
use serde_json::{Value, json};

pub(super) const PARSE_ERROR: i32 = -32700;
pub(super) const INVALID_REQUEST: i32 = -32600;
pub(super) const METHOD_NOT_FOUND: i32 = -32601;

pub(super) fn success(id: &Value, result: Value) -> Value {
    json!({"jsonrpc": "2.0", "id": id, "result": result})
}

pub(super) fn failure(id: &Value, code: i32, message: &str) -> Value {
    json!({"jsonrpc": "2.0", "id": id, "error": {"code": code, "message": message}})
}

pub(super) fn notification(method: &str, params: Value) -> Value {
    json!({"jsonrpc": "2.0", "method": method, "params": params})
}

/// The answer that the last line of a served request comes to.
pub(super) fn response(id: &Value, last: &Value) -> Value {
    let code = match last["error"]["code"].as_str() {
        None => return success(id, last["result"].clone()),
        Some("usage" | "invalid_argument") => -32602,
        Some("unauthenticated") => -32000,
        Some("not_found") => -32002,
        Some("interrupted") => -32800,
        Some(_) => -32603,
    };
    let parts = ["message", "hint"]
        .into_iter()
        .filter_map(|part| last["error"][part].as_str());
    failure(
        id,
        code,
        &Vec::from_iter(parts.filter(|part| !part.is_empty())).join("; "),
    )
}

/// A parameter that must be a text.
pub(super) fn text<'a>(params: &'a Value, name: &str) -> Result<&'a str, Error> {
    params[name]
        .as_str()
        .ok_or_else(|| Error::usage(format!("{name} is required and must be a string"), ""))
}
