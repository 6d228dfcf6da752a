//! What keeps the executor from its work.

use aiex_proto::code::ErrorCode;
use std::io;
use std::path::{Path, PathBuf};

/// A frontend gives each its own words and exit code.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The project's settings are wrong.
    #[error("{message}")]
    Settings { message: String, hint: String },
    /// The cluster, a tool or the machine refused.
    #[error("{message}")]
    Refused {
        code: ErrorCode,
        message: String,
        hint: String,
    },
    #[error("cannot {attempt} {}: {source}", path.display())]
    File {
        attempt: &'static str,
        path: PathBuf,
        source: io::Error,
    },
    /// A defect of this program.
    #[error("{0}")]
    Internal(String),
}

impl Error {
    pub fn settings(message: String, hint: &str) -> Self {
        let hint = hint.to_owned();
        Self::Settings { message, hint }
    }

    pub fn refused(code: ErrorCode, message: impl Into<String>, hint: &str) -> Self {
        let (message, hint) = (message.into(), hint.to_owned());
        Self::Refused {
            code,
            message,
            hint,
        }
    }

    pub fn file(attempt: &'static str, path: &Path, source: io::Error) -> Self {
        let path = path.to_owned();
        Self::File {
            attempt,
            path,
            source,
        }
    }

    pub fn internal(message: impl Into<String>) -> Self {
        Self::Internal(message.into())
    }
}

impl From<aiex_client::Error> for Error {
    fn from(error: aiex_client::Error) -> Self {
        Self::refused(error.code, error.message, &error.hint)
    }
}

impl From<aiex_checkpoints::Error> for Error {
    fn from(error: aiex_checkpoints::Error) -> Self {
        let code = match error {
            aiex_checkpoints::Error::TooLarge { .. } => ErrorCode::LimitReached,
            _ => ErrorCode::Conflict,
        };
        Self::refused(code, error.to_string(), error.hint())
    }
}
