//! Describes why a command cannot run in the sandbox.

use std::io;

use aiex_project::ProjectError;

/// A command was not started, or was not run to its end.
#[derive(Debug, thiserror::Error)]
pub enum SandboxError {
    /// No tier of the sandbox works on this machine.
    #[error("no sandbox: {reason}")]
    NoSandbox {
        reason: String,
        remedy: &'static str,
    },
    /// A command would not be held to the cluster's policy.
    #[error("the policy cannot be enforced for commands here: {reason}")]
    Unenforceable { reason: String },
    /// A file or a system call failed, or the command was cancelled.
    #[error(transparent)]
    Project(#[from] ProjectError),
}

impl SandboxError {
    /// Wraps an I/O error with what was attempted.
    pub(crate) fn io(what: impl Into<String>, source: impl Into<io::Error>) -> Self {
        ProjectError::io(what, source).into()
    }

    /// Says what to do next, in one line.
    pub fn hint(&self) -> &'static str {
        match self {
            Self::Unenforceable { .. } => "use bubblewrap, and rules that name whole directories",
            Self::NoSandbox { remedy, .. } => remedy,
            Self::Project(error) => error.hint(),
        }
    }
}

/// The result of this crate's functions.
pub(crate) type Result<T> = std::result::Result<T, SandboxError>;
