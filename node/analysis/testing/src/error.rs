//! Why no tests can be proposed.

use aiex_graph::suggestion;

/// Why no tests can be proposed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("there is no module {module}{}", suggestion(.candidates))]
    UnknownModule {
        module: String,
        candidates: Vec<String>,
    },
    #[error("the source of {path} could not be read")]
    MissingSource { path: String },
    #[error("{module} has no public function to test")]
    NothingToTest { module: String },
    #[error("the proposed test file cannot be read: {reason}")]
    UnreadableTests { reason: String },
}
