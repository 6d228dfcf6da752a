//! Runs Elixir code in the application, as the body of a test.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, Result, definition::Definition, schema::object};

const CODE_BYTES_MAX: usize = 100_000;

/// It needs no yes: like a test file that `run_tests` tries, it runs in a copy.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Evaluate {
    pub code: String,
    /// The case template; chosen by the code when empty.
    #[serde(default)]
    pub case: String,
    /// The directory of the Mix project.
    pub project: Option<String>,
    pub timeout_ms: Option<u64>,
}

impl Definition for Evaluate {
    const TOOL: &str = "evaluate";
    const EFFECT: Effect = Effect::Check;
    const DESCRIPTION: &str = "Runs Elixir as a test's body under the project's DataCase, or ConnCase if it uses `conn`; no approval, rolled back. Gives the value (a conn or LiveView as text), output, logs and SQL.";
    const HINT: &str = r#"send one JSON object, like {"code": "get(conn, \"/\")"}"#;

    fn schema() -> Value {
        object(
            &["code"],
            json!({"code": {"type": "string"}, "case": {"type": "string"}, "project": {"type": "string"}, "timeout_ms": {"type": "integer"}}),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        ["mix test", "mix run -e"]
            .map(|it| Access::Command(it.to_owned()))
            .into()
    }

    fn subject(&self) -> String {
        self.code.clone()
    }

    fn check(&self) -> Result<()> {
        if self.code.trim().is_empty() || self.code.len() > CODE_BYTES_MAX {
            return Err(Self::refusal(format!(
                "`code` must have 1 to {CODE_BYTES_MAX} bytes"
            )));
        }
        Ok(())
    }
}
