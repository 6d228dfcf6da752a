//! Has a piece of work done in a session of its own.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, Result, definition::Definition, schema::object};

const PROMPT_BYTES_MAX: usize = 64 << 10;
const COST_LINE: &str = "cost: $";
const UNKNOWN_COST_LINE: &str = "cost: unknown";
const MILLION: u64 = 1_000_000;

/// It needs no yes by itself: each call of the subtask is decided like one of its parent.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunSubtask {
    pub prompt: String,
}

impl RunSubtask {
    /// The output of one that has started begins with this and its session's id.
    pub const SESSION_LINE: &str = "subtask in session ";

    /// The first lines of the output of one that has started: its session, and its cost, which the parent's limit counts.
    #[must_use]
    pub fn heading(session_id: &str, micro_usd: Option<u64>) -> String {
        let cost = micro_usd.map_or_else(
            || UNKNOWN_COST_LINE.to_owned(),
            |cost| format!("{COST_LINE}{}.{:06}", cost / MILLION, cost % MILLION),
        );
        format!("{}{session_id}\n{cost}", Self::SESSION_LINE)
    }

    /// The cost that [`Self::heading`] wrote; `None` when a model had no price.
    ///
    /// It is 0 for a subtask that did not start, and for that of an executor before 0.5.0.
    #[must_use]
    pub fn micro_usd_of(output: &str) -> Option<u64> {
        let line = output
            .strip_prefix(Self::SESSION_LINE)
            .and_then(|rest| rest.lines().nth(1));
        if line == Some(UNKNOWN_COST_LINE) {
            return None;
        }
        let cost = line
            .and_then(|line| line.strip_prefix(COST_LINE)?.split_once('.'))
            .filter(|(_, fraction)| fraction.len() == 6)
            .and_then(|(dollars, fraction)| format!("{dollars}{fraction}").parse::<u64>().ok());
        Some(cost.unwrap_or(0))
    }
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
