//! Why nobody was signed on. No message holds a code or a token.

/// What a sign-on or a renewal came to.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Says nothing about the person.
    #[error("the request to the identity provider failed: {0}")]
    Unreachable(String),
    /// The settings here and there do not fit, or the answer is not to be believed.
    #[error("{0}")]
    Protocol(String),
    /// This person is not let in, or no longer.
    #[error("{0}")]
    Refused(String),
}
