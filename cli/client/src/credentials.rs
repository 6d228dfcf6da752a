//! The bearer token, kept out of logs.

use crate::Error;
use aiex_proto::code::ErrorCode;
use std::fmt;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::SystemTime;
use tonic::metadata::{Ascii, MetadataValue};

/// Most bytes of a token.
const TOKEN_BYTES_MAX: usize = 4096;

/// A bearer token that is ready to send. Its debug form never shows the secret.
#[derive(Clone)]
pub struct Token {
    current: Arc<RwLock<(MetadataValue<Ascii>, Option<SystemTime>)>>,
}

impl Token {
    /// Checks and wraps a token; white space around it is removed.
    ///
    /// # Errors
    /// `Unauthenticated` when the token is empty, above 4096 bytes or not printable ASCII.
    pub fn new(text: &str) -> Result<Self, Error> {
        let text = text.trim();
        let printable = text.bytes().all(|byte| byte.is_ascii_graphic());
        if text.is_empty() || text.len() > TOKEN_BYTES_MAX || !printable {
            return Err(malformed());
        }
        let mut header: MetadataValue<Ascii> =
            format!("Bearer {text}").parse().map_err(|_| malformed())?;
        header.set_sensitive(true);
        Ok(Self {
            current: Arc::new(RwLock::new((header, None))),
        })
    }

    /// Changes the token for all its clones. From `next_by` on, calls fail as retryable until it is replaced again.
    ///
    /// # Errors
    /// As [`Token::new`].
    pub fn replace(&self, text: &str, next_by: Option<SystemTime>) -> Result<(), Error> {
        *self.current.write().unwrap_or_else(PoisonError::into_inner) =
            (Self::new(text)?.header(), next_by);
        Ok(())
    }

    /// True while a clone of it exists.
    pub fn is_shared(&self) -> bool {
        Arc::strong_count(&self.current) > 1
    }

    /// After a laptop's sleep the renewal comes a moment later than the first call.
    pub(crate) fn check_in_time(&self) -> Result<(), Error> {
        match self
            .current
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .1
        {
            Some(end) if end.elapsed().is_ok() => Err(Error::unreachable(
                "the login has expired and could not be renewed yet",
            )),
            _ => Ok(()),
        }
    }

    pub(crate) fn header(&self) -> MetadataValue<Ascii> {
        self.current
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .0
            .clone()
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(redacted)")
    }
}

fn malformed() -> Error {
    Error::new(
        ErrorCode::Unauthenticated,
        "the token is empty or contains invalid characters",
        "a token looks like aiex_…; create one with: aiex create token",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_secret_never_shows() {
        let token = Token::new(" aiex_1_secret\n").expect("a valid token");
        assert_eq!(format!("{token:?}"), "Token(redacted)");
        assert!(!format!("{:?}", token.header()).contains("secret"));
        assert_eq!(token.header().to_str().ok(), Some("Bearer aiex_1_secret"));
    }

    #[test]
    fn malformed_tokens_are_refused_before_they_travel() {
        for bad in ["", "  ", "two words", "ü", &"x".repeat(5000)] {
            assert!(Token::new(bad).is_err(), "{bad}");
        }
    }
}
