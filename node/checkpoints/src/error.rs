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
    #[error("there is no checkpoint {0}")]
    NotFound(String),
    #[error(
        "no checkpoint here has the whole tree as it was: that turn ran elsewhere, or long ago"
    )]
    NoTree,
    #[error("{0:?} cannot be a tag")]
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
            Self::NotFound(_) => "see: aiex list checkpoints",
            Self::NoTree => "without --whole-tree, the session's own edits are taken back",
            Self::BadTag(_) => "a tag begins with a letter, has no blank and at most 64 bytes",
            Self::TooLarge { .. } => "name what is generated in .gitignore",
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
