//! Runs one test file in a copy of the project. It answers a [`crate::TestReport`].

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, definition::Definition, schema::object};

/// The test file, which need not exist.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunTests {
    pub path: String,
    pub content: String,
    #[serde(default)]
    pub seeds: Vec<u32>,
    /// All runs but the first on what looks like another machine at another time.
    #[serde(default)]
    pub elsewhere: bool,
    pub timeout_ms: Option<u64>,
}

impl Definition for RunTests {
    const TOOL: &str = "run_tests";
    const EFFECT: Effect = Effect::Check;
    const DESCRIPTION: &str = "Runs one test file in a throw-away copy of the project, once for each seed. Answers JSON with the state of every test in every run.";
    const HINT: &str = r#"send one JSON object, like {"path": "test/app_test.exs", "content": "defmodule AppTest do\nend\n"}"#;

    fn schema() -> Value {
        object(
            &["path", "content"],
            json!({
                "path": {"type": "string", "description": "Where the test file would stand, like test/app_test.exs"},
                "content": {"type": "string"},
                "seeds": {"type": "array", "items": {"type": "integer", "minimum": 0}, "maxItems": 10},
                "elsewhere": {"type": "boolean", "description": "All runs but the first in another folder, home, time zone, language and year, built anew: a test that fails only there holds something of this machine or this moment"},
                "timeout_ms": {"type": "integer", "minimum": 1, "description": "For each run"},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        vec![Access::Command("mix test".to_owned())]
    }

    fn subject(&self) -> String {
        self.path.clone()
    }
}
