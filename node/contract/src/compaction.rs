//! The record that earlier messages of a conversation are replaced by a summary in prompts. The session keeps them all.

use serde::{Deserialize, Serialize};

/// The feature level from which compactions and the end of an archiving are recorded.
pub const COMPACTION_LEVEL: u32 = 4;

/// What a prompt keeps of the compacted messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CompactionStrategy {
    /// What people and the model said, and the state of files and tests.
    #[default]
    Summary,
    /// The same without the model's answers.
    Requests,
    /// Nothing: a sliding window of the newest steps.
    Window,
}

impl CompactionStrategy {
    /// The spelling in events and metrics.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Summary => "summary",
            Self::Requests => "requests",
            Self::Window => "window",
        }
    }
}

/// One compaction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compaction {
    pub strategy: CompactionStrategy,
    /// How many of the newest messages stay as they are. So does the request of a running turn.
    pub kept_messages: u32,
    pub summary_tokens_max: u32,
    /// Tokens of the prompt without this compaction and with it; 0 when nobody counted them.
    pub tokens_before: u64,
    pub tokens_after: u64,
}
