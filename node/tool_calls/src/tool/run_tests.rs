//! Runs tests in a copy of the project: existing ones, or a new file, for which it answers a [`crate::TestReport`].

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, definition::Definition, schema::object};

/// The test file, which need not exist.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunTests {
    #[serde(default)]
    pub path: String,
    /// Empty for tests that exist.
    #[serde(default)]
    pub content: String,
    #[serde(default)]
    pub seeds: Vec<u32>,
    /// All runs but the first on what looks like another machine at another time.
    #[serde(default)]
    pub elsewhere: bool,
    pub timeout_ms: Option<u64>,
    #[serde(default)]
    paths: Vec<String>,
}

impl RunTests {
    /// The files, `FILE:LINE` and directories that it names.
    pub fn targets(&self) -> impl Iterator<Item = &str> {
        self.paths
            .iter()
            .chain([&self.path])
            .map(String::as_str)
            .filter(|it| !it.is_empty())
    }
}

impl Definition for RunTests {
    const TOOL: &str = "run_tests";
    const EFFECT: Effect = Effect::Check;
    const DESCRIPTION: &str = "Runs tests in a throw-away copy of the project, without approval: `paths`, or the whole suite. With `path` and `content` it tries a test file that is not saved, and answers JSON. One run for each seed.";
    const HINT: &str = r#"send one JSON object, like {"path": "test/app_test.exs", "content": "defmodule AppTest do\nend\n"}"#;

    fn schema() -> Value {
        object(
            &[],
            json!({
                "paths": {"type": "array", "items": {"type": "string"}, "description": "Like test/app_test.exs:12, or a directory"},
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
        Vec::from_iter(self.targets()).join(" ")
    }

    fn check(&self) -> crate::Result<()> {
        if self.content.is_empty() {
            if self.elsewhere {
                return Err(Self::refusal("`elsewhere` needs `content`"));
            }
        } else if self.path.is_empty() || !self.paths.is_empty() {
            return Err(Self::refusal("`content` needs `path`, and no `paths`"));
        }
        Ok(())
    }
}
