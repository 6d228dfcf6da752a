//! What a model answered, in one meaning for all dialects.

use crate::message::Block;
use crate::tier::Tier;

/// A whole answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Reply {
    /// The provider's name for the answer; empty where the dialect has none.
    pub id: String,
    pub model: String,
    /// Seconds since 1970; 0 where the dialect does not say.
    pub created_s: u64,
    pub content: Vec<Block>,
    pub stop: Stop,
    pub usage: Usage,
}

/// Why a model stopped.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Stop {
    /// It said all it had to say.
    #[default]
    End,
    /// It waits for the results of its calls.
    ToolUse,
    /// It reached the limit of output tokens.
    Length,
    /// The conversation fills the model's window.
    ContextFull,
    /// It wrote one of the client's stop sequences: this one, where the dialect says which.
    Sequence(Option<String>),
    /// It, or a filter around it, declined.
    Refusal,
    /// The provider paused a long turn; the same conversation sent again goes on.
    Pause,
    /// A reason this version does not know, in the provider's words.
    Other(String),
}

impl Stop {
    /// True when the provider wants the answer thrown away, its calls included.
    #[must_use]
    pub fn is_withdrawal(&self) -> bool {
        matches!(self, Self::Other(reason) if reason == "schema_enforcement_failed")
    }
}

/// Tokens of one answer. `input` holds all input, cached parts included, and `output` all output,
/// thinking included, whatever the dialect counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Usage {
    pub input: u64,
    /// Part of `input` read from the provider's cache.
    pub cache_read: u64,
    /// Part of `input` written to the provider's cache.
    pub cache_write: u64,
    /// Part of `cache_write` kept for an hour or longer, which costs more.
    pub cache_write_long: u64,
    pub output: u64,
    /// Part of `output` spent on thinking.
    pub thinking: u64,
    /// The tier that served the call, where the provider says.
    pub tier: Option<Tier>,
    /// The provider reports [`Tier::Regional`].
    pub is_regional: bool,
    /// Web searches that the provider ran.
    pub searches: u64,
    /// The figures add up several passes, each with a prompt of its own length.
    pub is_sum: bool,
    /// Some tokens have another price than the model's text: audio, or those of another model.
    pub has_other_tokens: bool,
}

impl Usage {
    pub(crate) const fn total(&self) -> u64 {
        self.input.saturating_add(self.output)
    }

    /// Input that no cache had.
    pub(crate) const fn uncached(&self) -> u64 {
        self.input
            .saturating_sub(self.cache_read)
            .saturating_sub(self.cache_write)
    }
}
