//! What people, models and tools say to each other, in the order they said it.
//!
//! Blocks a newer version or a provider invents are kept as [`ContentBlock::Other`], never dropped.

use serde::{Deserialize, Serialize};

/// Who speaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// The person, or the results of tools.
    User,
    /// The model.
    Assistant,
}

/// One message: a speaker and blocks in order.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Message {
    pub role: Role,
    pub content: Vec<ContentBlock>,
}

/// One part of a message.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum ContentBlock {
    Text {
        text: String,
    },
    /// An image of a request, in base64.
    Image {
        media_type: String,
        data: String,
    },
    /// Reasoning a provider wants back unchanged; `signature` is opaque.
    Thinking {
        text: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        signature: Option<String>,
    },
    /// Encrypted reasoning: bytes a provider wants back unchanged.
    RedactedThinking {
        data: String,
    },
    /// A call the model asks for. `arguments` is the raw text it wrote: it may not even be JSON.
    ToolUse {
        id: String,
        name: String,
        arguments: String,
    },
    /// The result of a call, answering `id`.
    ToolResult {
        id: String,
        output: String,
        #[serde(default)]
        is_error: bool,
        /// The first step of the call's verdict that failed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        failed_step: Option<String>,
    },
    /// Anything this version does not know, kept as it came.
    Other {
        value: serde_json::Value,
    },
}

/// Why a model stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StopReason {
    EndTurn,
    ToolUse,
    MaxTokens,
    StopSequence,
    Refusal,
    Other,
}

/// Tokens of one model call, as the provider reported them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Usage {
    pub input_tokens: u64,
    pub output_tokens: u64,
    #[serde(default)]
    pub cache_read_tokens: u64,
    #[serde(default)]
    pub cache_write_tokens: u64,
    /// The part of the former that is kept for an hour or longer.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub cache_write_long_tokens: u64,
    #[serde(default)]
    pub thinking_tokens: u64,
    /// What it cost at the prices of its time. `None`: the model had no price, or a release before 0.3.0 made the call.
    /// Without tokens it is an estimate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub micro_usd: Option<u64>,
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde's signature")]
const fn is_zero(tokens: &u64) -> bool {
    *tokens == 0
}

impl Usage {
    /// False when the provider reported nothing.
    pub const fn has_tokens(&self) -> bool {
        self.input_tokens > 0 || self.output_tokens > 0
    }

    /// Sums two calls; saturates instead of wrapping. The cost is known only if that of both is.
    #[must_use]
    pub const fn plus(self, other: Self) -> Self {
        Self {
            micro_usd: match (self.micro_usd, other.micro_usd) {
                (Some(one), Some(other)) => Some(one.saturating_add(other)),
                (None, cost) if !self.has_tokens() => cost,
                (cost, None) if !other.has_tokens() => cost,
                _ => None,
            },
            input_tokens: self.input_tokens.saturating_add(other.input_tokens),
            output_tokens: self.output_tokens.saturating_add(other.output_tokens),
            cache_read_tokens: self
                .cache_read_tokens
                .saturating_add(other.cache_read_tokens),
            cache_write_tokens: self
                .cache_write_tokens
                .saturating_add(other.cache_write_tokens),
            cache_write_long_tokens: self
                .cache_write_long_tokens
                .saturating_add(other.cache_write_long_tokens),
            thinking_tokens: self.thinking_tokens.saturating_add(other.thinking_tokens),
        }
    }
}

/// The text blocks of a message, joined.
pub fn text_of(content: &[ContentBlock]) -> String {
    let texts = content.iter().filter_map(|block| match block {
        ContentBlock::Text { text } => Some(text.as_str()),
        _ => None,
    });
    texts.collect::<Vec<_>>().join("\n")
}
