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
    /// As after `@tag`: `["as_admin", "role: :owner"]`, or an object.
    #[serde(default)]
    pub tags: Value,
    /// The directory of the Mix project.
    pub project: Option<String>,
    pub timeout_ms: Option<u64>,
}

impl Evaluate {
    /// The Elixir source of each tag.
    pub fn tag_sources(&self) -> Vec<String> {
        let is_name = |text: &str| {
            text.chars()
                .all(|letter| letter.is_alphanumeric() || "_?".contains(letter))
        };
        let source = |tag: &Value| match tag.as_str() {
            Some(name) if is_name(name) => format!(":{name}"),
            Some(source) => source.to_owned(),
            None => tag.to_string(),
        };
        match &self.tags {
            Value::Null => Vec::new(),
            Value::Array(tags) => tags.iter().map(source).collect(),
            Value::Object(tags) => tags
                .iter()
                .map(|(name, value)| {
                    match value
                        .as_str()
                        .filter(|text| text.strip_prefix(':').is_some_and(is_name))
                    {
                        Some(atom) => format!("{name}: {atom}"),
                        None => format!("{name}: {value}"),
                    }
                })
                .collect(),
            tag => vec![source(tag)],
        }
    }
}

impl Definition for Evaluate {
    const TOOL: &str = "evaluate";
    const EFFECT: Effect = Effect::Check;
    const DESCRIPTION: &str = "Runs Elixir as a test's body under the project's DataCase, or ConnCase if it uses `conn`; no approval, rolled back. Gives the value (a conn or LiveView as text), output, logs and SQL.";
    const HINT: &str = r#"send one JSON object, like {"code": "get(conn, \"/\")"}"#;

    fn schema() -> Value {
        object(
            &["code"],
            json!({"code": {"type": "string"}, "case": {"type": "string"}, "tags": {"type": "array", "items": {"type": "string"}, "description": "each as after @tag"}, "project": {"type": "string"}, "timeout_ms": {"type": "integer"}}),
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
