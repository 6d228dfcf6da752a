//! Why the agent did not do it, with what the person can do about it.

use aiex_session::{ErrorCode, SessionId, StoreError};

/// The agent's refusals and failures.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("there is no session {0}")]
    SessionNotFound(SessionId),
    /// The aggregate refused the command.
    #[error("{message}")]
    Rejected {
        code: ErrorCode,
        message: String,
        hint: String,
    },
    #[error("the session's event log is unavailable: {0}")]
    Unavailable(String),
    /// Another node does the session's work; `owner` is a hint, its number.
    #[error("another node owns the session")]
    Elsewhere { owner: Option<u64> },
    #[error("stored data cannot be read: {0}")]
    Damaged(String),
    #[error("{what} is {actual}, over the limit of {limit}")]
    LimitReached {
        what: &'static str,
        hint: &'static str,
        actual: usize,
        limit: usize,
    },
    #[error("the node is shutting down")]
    ShuttingDown,
}

impl From<StoreError> for Error {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Damaged(detail) => Self::Damaged(detail),
            StoreError::Elsewhere { owner } => Self::Elsewhere { owner },
            StoreError::TooLarge { actual, limit, .. } => Self::LimitReached {
                what: "the size of the session write",
                hint: "send a smaller request",
                actual,
                limit,
            },
            StoreError::SeqConflict { .. } => Self::Rejected {
                code: ErrorCode::Conflict,
                message: error.to_string(),
                hint: "reload the session, then try again".to_owned(),
            },
            StoreError::IdempotencyConflict { .. } => Self::Rejected {
                code: ErrorCode::Conflict,
                message: error.to_string(),
                hint: "this request id was already used for a different request; choose a new one"
                    .to_owned(),
            },
            StoreError::Invalid(_) => Self::Rejected {
                code: ErrorCode::Internal,
                message: error.to_string(),
                hint: "this is a bug; report it with the node's log".to_owned(),
            },
            other => Self::Unavailable(other.to_string()),
        }
    }
}
