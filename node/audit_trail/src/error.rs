//! Why a record or a checkpoint did not arrive.

use rustix::io::Errno;

/// Failures of the spool, the log and the sinks.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("the audit record cannot be written: {0}")]
    Spool(String),
    #[error("this node has no file descriptor left to write the audit record: {0}")]
    OpenFiles(String),
    #[error(transparent)]
    Log(#[from] aiex_journal::Error),
    #[error("{0}")]
    Sink(String),
}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        Self::from(&error)
    }
}

impl From<&std::io::Error> for Error {
    fn from(error: &std::io::Error) -> Self {
        match Errno::from_io_error(error) {
            Some(Errno::MFILE | Errno::NFILE) => Self::OpenFiles(error.to_string()),
            _ => Self::Spool(error.to_string()),
        }
    }
}
