//! Reads what a command in the background has printed, or stops it.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, definition::Definition, schema::object};

/// Without an `id` it lists the commands.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadOutput {
    pub id: Option<u32>,
    #[serde(default)]
    pub stop: bool,
    #[serde(default)]
    pub wait_ms: u64,
}

impl Definition for ReadOutput {
    const TOOL: &str = "read_output";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str =
        "Gives the new output of a background command; `stop` ends it. Without `id` it lists them.";
    const HINT: &str = r#"send one JSON object, like {"id": 1}"#;

    fn schema() -> Value {
        object(
            &[],
            json!({"id": {"type": "integer"}, "stop": {"type": "boolean"}, "wait_ms": {"type": "integer", "description": "Waits up to this long for the command to end"}}),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        Vec::new()
    }

    fn subject(&self) -> String {
        let id = self.id.map(|it| it.to_string()).unwrap_or_default();
        if self.stop { id + " and stop" } else { id }
    }
}
