//! One request to a model, in no provider's dialect.

use crate::metering_trait::Payer;
use aiex_session::{Message, Task};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A tool a model may call.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ToolSpec {
    pub name: String,
    pub description: String,
    /// JSON Schema of the arguments. Shared, as a request is copied for each attempt and for redaction.
    pub input_schema: Arc<serde_json::Value>,
}

/// What a model is asked. Order matters everywhere: equal prefixes keep provider caches warm.
#[derive(Debug, Clone, PartialEq)]
pub struct ModelRequest {
    /// The route's name (`[[llm.route]] model`), not a provider's model id.
    pub model: String,
    pub system: String,
    pub messages: Vec<Message>,
    pub tools: Vec<ToolSpec>,
    pub output_tokens_max: u32,
    pub temperature: Option<f32>,
    /// Names this call for provider idempotency and for stickiness.
    pub call_id: String,
    /// The structured task behind the last user message; the offline engine works from it.
    pub task: Task,
    /// The code the offline engine may look at.
    pub workspace_id: String,
    pub payer: Payer,
    /// An estimate of what the model has to read.
    pub prompt_tokens: u64,
    /// Asks to keep the prompt cached for an hour, where the model has that choice.
    pub wants_long_cache: bool,
}

impl ModelRequest {
    /// Whether this model is asked to keep the prompt for an hour. Only Claude has that choice.
    pub(crate) fn has_long_cache(&self, model: &str) -> bool {
        self.wants_long_cache && model.contains("claude")
    }
}
