//! A refusal in no dialect: what a provider said when it did not answer, and what we say to a client.
//!
//! Texts here are safe to show. Retrying, waiting and counting are the caller's business.

mod read;
mod write;

use crate::error::Error;
use crate::rate_limit::RateLimit;

/// What a refusal means, whatever status or words a dialect has for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum RefusalKind {
    /// The request is wrong and will stay wrong.
    Invalid,
    /// The request does not fit the model's window, or a limit of bytes.
    TooLarge,
    /// No key, or a key nobody knows.
    Authentication,
    /// The key may not do this.
    Permission,
    /// Money is used up.
    Billing,
    /// No such model or address.
    NotFound,
    /// Too fast: a pause, not a failure.
    RateLimited,
    /// The provider has too much to do.
    Overloaded,
    /// No answer in time.
    Timeout,
    /// The provider failed.
    Server,
}

/// Why there is no answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Refusal {
    pub kind: RefusalKind,
    /// Safe to show: holds no key and no account.
    pub message: String,
    /// The provider's own code (`context_length_exceeded`), or ours. None gives the dialect's usual one.
    pub code: Option<String>,
    /// The field of the request that is wrong.
    pub field: Option<String>,
    /// Whether the same request may succeed later.
    pub retryable: bool,
    /// How long to wait before that.
    pub retry_after_ms: Option<u64>,
    /// Limits the provider reported, or ours towards the client.
    pub limits: Vec<RateLimit>,
    /// Which of our limits refused.
    pub scope: Option<Scope>,
}

/// What stands before the size of a window in the words of llama-server, OpenAI and vLLM, Google, and Anthropic.
const WINDOW: [&str; 5] = [
    "(TPM): Limit ",
    "available context size (",
    "maximum context length is ",
    "number of tokens allowed (",
    " > ",
];

/// A limit in words a program can read.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
pub struct Scope {
    /// Whose limit (`team/core`).
    pub name: String,
    /// What it counts (`input_tokens`, `micro_usd`).
    pub unit: String,
    pub limit: u64,
    pub used: u64,
    /// Seconds since 1970; none for a limit that does not come back by itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resets_at_s: Option<u64>,
}

impl Refusal {
    /// A refusal with nothing but its kind and a text safe to show.
    #[must_use]
    pub fn new(kind: RefusalKind, message: impl Into<String>) -> Self {
        Self {
            kind,
            message: message.into(),
            code: None,
            field: None,
            retryable: matches!(
                kind,
                RefusalKind::RateLimited
                    | RefusalKind::Overloaded
                    | RefusalKind::Timeout
                    | RefusalKind::Server
            ),
            retry_after_ms: None,
            limits: Vec::new(),
            scope: None,
        }
    }

    /// The size of the model's window, when a provider named it in refusing a longer prompt.
    #[must_use]
    pub fn window_tokens(&self) -> Option<u32> {
        if self.kind != RefusalKind::TooLarge {
            return None;
        }
        let behind = |words: &&str| Some(self.message.split_once(words)?.1);
        let named = WINDOW.iter().find_map(behind)?;
        let end = named.find(|letter: char| !letter.is_ascii_digit());
        named[..end.unwrap_or(named.len())].parse().ok()
    }
}

impl From<Error> for Refusal {
    /// What a client is told: its own mistakes by field, a provider's as the provider's.
    fn from(error: Error) -> Self {
        let message = error.to_string();
        let (kind, field) = match error {
            Error::Refused(refusal) => return *refusal,
            Error::Unsupported { field, .. } | Error::Invalid { field, .. } => {
                (RefusalKind::Invalid, Some(field))
            }
            Error::TooLarge { field, .. } => (RefusalKind::TooLarge, Some(field)),
            Error::Malformed(_) | Error::Cut => (RefusalKind::Server, None),
        };
        Self {
            field: field.filter(|field| !field.is_empty()),
            ..Self::new(kind, message)
        }
    }
}

#[cfg(test)]
mod tests;
