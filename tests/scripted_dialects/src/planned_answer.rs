//! An answer before it is written: ids and signatures given, tokens counted.

use crate::request_summary::{Digest, tokens};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Why the model stops.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stop {
    EndTurn,
    ToolUse,
    MaxTokens,
    StopSequence,
    Refusal,
    /// A filter of the provider ended the answer.
    ContentFilter,
    /// The prompt was blocked: input is charged, nothing is said.
    BlockedPrompt,
}

/// One part as it will be said.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Spoken {
    Text(String),
    Thinking {
        text: String,
        signature: String,
    },
    RedactedThinking(String),
    Tool {
        id: String,
        name: String,
        arguments: String,
    },
}

impl Spoken {
    /// Bytes billed as output. Encrypted reasoning is billed by its length too.
    pub fn bytes(&self) -> usize {
        match self {
            Self::Text(text) | Self::Thinking { text, .. } | Self::RedactedThinking(text) => {
                text.len()
            }
            Self::Tool {
                name, arguments, ..
            } => name.len() + arguments.len(),
        }
    }

    /// Whether it is reasoning, shown or not.
    pub const fn is_thinking(&self) -> bool {
        matches!(self, Self::Thinking { .. } | Self::RedactedThinking(_))
    }
}

/// Tokens of one answer. Cached input is inside `input`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Tally {
    pub input: u64,
    pub cache_read: u64,
    pub cache_write: u64,
    pub output: u64,
    pub thinking: u64,
}

/// What is said, whatever the dialect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Performance {
    /// Sixteen hexadecimal digits; the same for a repeated request.
    pub id: String,
    pub model: String,
    pub parts: Vec<Spoken>,
    pub stop: Stop,
    /// Replaces the dialect's word for `stop`.
    pub stop_word: Option<String>,
    /// The truth.
    pub billed: Tally,
    /// What the caller is told.
    pub reported: Tally,
    pub include_usage: bool,
    pub interleave: bool,
    pub created_unix_s: i64,
    pub json_array: bool,
    pub echo: Value,
}

impl Performance {
    /// Why the model stops: the script's own word, or the dialect's for the script's reason.
    pub fn stop_word(&self, word: fn(Stop) -> &'static str) -> &str {
        self.stop_word.as_deref().unwrap_or_else(|| word(self.stop))
    }
}

/// One event of a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Frame {
    pub bytes: Vec<u8>,
    /// Output tokens charged once it is sent.
    pub output_tokens: u64,
}

impl Frame {
    pub fn new(text: impl Into<Vec<u8>>, output_tokens: u64) -> Self {
        Self {
            bytes: text.into(),
            output_tokens,
        }
    }
}

/// How every signature begins.
const SIGNED: &str = "sig+/";

/// The signature of a thinking block behind the conversation `bound_to`. It is checked when the block comes back, as the
/// real one is.
pub fn signature(thinking: &str, bound_to: &str) -> String {
    let mut digest = Digest::default();
    digest.text(thinking);
    format!("{SIGNED}{:016x}{bound_to}==", digest.0)
}

/// True for a text that begins as a signature does.
pub(crate) fn is_signature(text: &str) -> bool {
    text.starts_with(SIGNED)
}

/// Cuts text into pieces of at most `bytes_max`, at character boundaries.
pub(crate) fn fragments(text: &str, bytes_max: usize) -> Vec<&str> {
    let (mut pieces, mut rest) = (Vec::new(), text);
    while !rest.is_empty() {
        let mut cut = rest.len().min(bytes_max);
        while !rest.is_char_boundary(cut) {
            cut -= 1;
        }
        // a character wider than the piece goes whole
        let cut = if cut == 0 {
            rest.chars().next().map_or(rest.len(), char::len_utf8)
        } else {
            cut
        };
        let (piece, tail) = rest.split_at(cut);
        pieces.push(piece);
        rest = tail;
    }
    pieces
}

/// Charges the tokens of a part over the fragments it is sent in, so that they add up exactly.
#[derive(Debug, Default)]
pub(crate) struct Meter {
    bytes: usize,
}

impl Meter {
    /// Tokens that `bytes` more bytes of the same part cost.
    pub(crate) fn charge(&mut self, bytes: usize) -> u64 {
        let before = tokens(self.bytes);
        self.bytes += bytes;
        tokens(self.bytes) - before
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fragments_are_the_text_and_their_charges_the_total() {
        let text = "héllo \\\\ 🦀 wörld, a longer text";
        for bytes_max in 1..20 {
            let pieces = fragments(text, bytes_max);
            assert_eq!(pieces.concat(), text);
            let mut meter = Meter::default();
            let charged: u64 = pieces.iter().map(|piece| meter.charge(piece.len())).sum();
            assert_eq!(charged, tokens(text.len()));
        }
    }
}
