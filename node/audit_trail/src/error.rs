//! Why a record or a checkpoint did not arrive.

/// Failures of the spool, the log and the sinks.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("the audit record cannot be written: {0}")]
    Spool(String),
    #[error(transparent)]
    Log(#[from] aiex_journal::Error),
    #[error("{0}")]
    Sink(String),
}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        Self::Spool(error.to_string())
    }
}
