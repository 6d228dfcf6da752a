//! What callers may use, and what it costs.

use serde::{Deserialize, Serialize};

/// A bucket that fills evenly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    pub per_minute: u64,
    /// What the bucket holds when full; a minute's worth when absent.
    #[serde(default)]
    pub burst: Option<u64>,
}

/// Limits of each key at each model that they fit. Every pair has buckets of its own.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Limit {
    /// Any key when absent.
    pub key: Option<String>,
    /// Any model when absent.
    pub model: Option<String>,
    pub requests: Option<Rate>,
    /// Input and output together, as OpenAI counts.
    pub tokens: Option<Rate>,
    /// Input that was not read from the cache, as Anthropic counts.
    pub input_tokens: Option<Rate>,
    pub output_tokens: Option<Rate>,
    /// Takes the output a request allows from the buckets at its start, and gives the rest back at its
    /// end. Otherwise output is taken once it is sent, and may leave a debt.
    pub reserve_output: bool,
}

/// Prices in micro-dollars per million tokens: $3 per million are 3,000,000.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Price {
    /// Any model when absent.
    pub model: Option<String>,
    /// Input that is neither read from the cache nor written to it.
    pub input: u64,
    pub cache_read: u64,
    pub cache_write: u64,
    /// All output, thinking included.
    pub output: u64,
}
