//! The model's list of steps. The last call holds it; nothing else is stored.

use std::fmt;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, Result, definition::Definition, schema::object};

const STEPS_MAX: usize = 50;
const TEXT_BYTES_MAX: usize = 500;

/// The whole list.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UpdateSteps {
    pub steps: Vec<ListedStep>,
}

/// One step; shown as `[x] text`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListedStep {
    pub text: String,
    pub status: StepStatus,
}

/// Named as in the Agent Client Protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum StepStatus {
    Pending,
    InProgress,
    Completed,
}

impl UpdateSteps {
    /// The list of a call; `None` for any other tool.
    pub fn of_call(name: &str, arguments: &str) -> Option<Vec<ListedStep>> {
        let read = (name == Self::TOOL).then(|| Self::read(arguments).ok());
        Some(read??.steps)
    }
}

impl fmt::Display for ListedStep {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mark = match self.status {
            StepStatus::Pending => ' ',
            StepStatus::InProgress => '>',
            StepStatus::Completed => 'x',
        };
        write!(formatter, "[{mark}] {}", self.text.replace('\n', " "))
    }
}

impl Definition for UpdateSteps {
    const TOOL: &str = "update_steps";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str = "Replaces your list of steps, which the person sees.";
    const HINT: &str = r#"send one JSON object, like {"steps": [{"text": "Add the migration", "status": "in_progress"}]}"#;

    fn schema() -> Value {
        let status = json!({"type": "string", "enum": ["pending", "in_progress", "completed"]});
        let step = object(
            &["text", "status"],
            json!({"text": {"type": "string"}, "status": status}),
        );
        object(
            &["steps"],
            json!({"steps": {"type": "array", "items": step}}),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        Vec::new()
    }

    fn subject(&self) -> String {
        let done = self
            .steps
            .iter()
            .filter(|it| it.status == StepStatus::Completed);
        format!("{} of {} done", done.count(), self.steps.len())
    }

    fn check(&self) -> Result<()> {
        if self.steps.len() > STEPS_MAX
            || self.steps.iter().any(|it| it.text.len() > TEXT_BYTES_MAX)
        {
            return Err(Self::refusal(format!(
                "a list has at most {STEPS_MAX} steps of {TEXT_BYTES_MAX} bytes"
            )));
        }
        Ok(())
    }
}
