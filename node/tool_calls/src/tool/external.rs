//! A call of an MCP server's tool. Its arguments are the server's to judge.

use aiex_contract::EXTERNAL_TOOL_PREFIX;
use serde_json::Value;

use crate::{Error, Result};

/// Arguments that commonly say most about a call, the best first.
const TELLING: [&str; 6] = ["path", "pattern", "argv", "paths", "names", "files"];

/// The call as it came.
#[derive(Debug)]
pub struct ExternalCall {
    pub name: String,
    pub arguments: String,
}

impl ExternalCall {
    pub(super) fn read(name: &str, arguments: &str) -> Result<Self> {
        let name = name.to_owned();
        if !name.starts_with(EXTERNAL_TOOL_PREFIX) {
            return Err(Error::UnknownTool { name });
        }
        let arguments = arguments.to_owned();
        Ok(Self { name, arguments })
    }
}

/// A guess at what arguments of no known type are about.
pub(super) fn subject(arguments: &str) -> String {
    let arguments: Value = serde_json::from_str(arguments).unwrap_or_default();
    let word = |value: &Value| value.as_str().or(value["path"].as_str()).map(str::to_owned);
    let told = TELLING.iter().find_map(|key| match &arguments[key] {
        Value::Array(items) => Some(Vec::from_iter(items.iter().filter_map(word)).join(" ")),
        other => word(other),
    });
    told.unwrap_or_default()
}
