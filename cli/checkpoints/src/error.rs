//! Why a checkpoint cannot be made or used.

use std::io;
use std::path::{Path, PathBuf};

/// Everything that the store refuses or fails at.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot use {}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("{} is damaged", path.display())]
    Damaged { path: PathBuf },
    #[error("{} was written by a newer version of aiex", path.display())]
    Newer { path: PathBuf },
    #[error("the received files were refused: {path:?} {reason}")]
    Untrusted { path: PathBuf, reason: &'static str },
    #[error("there is no checkpoint {0}")]
    NotFound(String),
    #[error(
        "no local checkpoint has all project files for that turn: it ran on another machine, or too long ago"
    )]
    NoTree,
    #[error("{0:?} is not a valid tag")]
    BadTag(String),
    #[error("the project has more than {limit} {what}")]
    TooLarge { what: &'static str, limit: u64 },
}

impl Error {
    /// Says what to do next.
    pub const fn hint(&self) -> &'static str {
        match self {
            Self::Io { .. } => "check the disk and the permissions, then try again",
            Self::Damaged { .. } => {
                "check the disk and remove this file; checkpoints that need it are lost"
            }
            Self::Untrusted { .. } => {
                "nothing was written; `aiex show session` has the changes as text"
            }
            Self::Newer { .. } => "upgrade aiex",
            Self::NotFound(_) => "see: aiex list checkpoints",
            Self::NoTree => "without --whole-tree, only the session's own edits are reverted",
            Self::BadTag(_) => {
                "a tag must start with a letter, contain no spaces and be at most 64 bytes"
            }
            Self::TooLarge { .. } => "add generated files to .gitignore",
        }
    }
}

/// Gives an I/O error its path.
pub(crate) trait AtPath<T> {
    fn at(self, path: &Path) -> Result<T, Error>;
}

impl<T, E: Into<io::Error>> AtPath<T> for Result<T, E> {
    fn at(self, path: &Path) -> Result<T, Error> {
        let failed = |source| Error::Io {
            path: path.to_owned(),
            source,
        };
        // every operation on a file passes here, so tests can die behind any of them
        #[cfg(test)]
        crate::tests::crash_point();
        self.map_err(|error| failed(error.into()))
    }
}
