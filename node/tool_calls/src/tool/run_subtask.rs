//! Has a piece of work done in a session of its own.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, Result, definition::Definition, schema::object};

const PROMPT_BYTES_MAX: usize = 64 << 10;

/// It needs no yes by itself: each call of the subtask is decided like one of its parent.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunSubtask {
    pub prompt: String,
}

impl RunSubtask {
    /// The output of one that has started begins with this and its session's id.
    pub const SESSION_LINE: &str = "subtask in session ";
}

impl Definition for RunSubtask {
    const TOOL: &str = "run_subtask";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str =
        "Has an agent with your tools and an empty context do `prompt`, and gives its answer.";
    const HINT: &str = r#"send one JSON object, like {"prompt": "Find where prices are rounded"}"#;

    fn schema() -> Value {
        object(&["prompt"], json!({"prompt": {"type": "string"}}))
    }

    fn accesses(&self) -> Vec<Access> {
        Vec::new()
    }

    fn subject(&self) -> String {
        self.prompt
            .trim()
            .lines()
            .next()
            .unwrap_or_default()
            .to_owned()
    }

    fn check(&self) -> Result<()> {
        if self.prompt.trim().is_empty() || self.prompt.len() > PROMPT_BYTES_MAX {
            return Err(Self::refusal(format!(
                "`prompt` must have 1 to {PROMPT_BYTES_MAX} bytes"
            )));
        }
        Ok(())
    }
}
