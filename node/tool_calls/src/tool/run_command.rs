//! Runs a program in the project.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, definition::Definition, schema::object};

/// No shell: the words are passed as they are.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunCommand {
    pub argv: Vec<String>,
    pub timeout_ms: Option<u64>,
    #[serde(default)]
    pub env: BTreeMap<String, String>,
}

impl Definition for RunCommand {
    const TOOL: &str = "run_command";
    const EFFECT: Effect = Effect::Execute;
    const DESCRIPTION: &str = "Runs mix or elixir in the project, in a sandbox without network. No shell: `argv` is passed as it is.";
    const HINT: &str = r#"send one JSON object, like {"argv": ["mix", "test"]}"#;

    fn schema() -> Value {
        object(
            &["argv"],
            json!({
                "argv": {"type": "array", "items": {"type": "string"}, "minItems": 1},
                "timeout_ms": {"type": "integer", "minimum": 1},
                "env": {"type": "object", "additionalProperties": {"type": "string"}},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        vec![Access::Command(self.subject())]
    }

    fn subject(&self) -> String {
        self.argv.join(" ")
    }
}
