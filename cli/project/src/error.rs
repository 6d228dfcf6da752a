//! What can go wrong with a project's files or its repository, each with a hint for the person or model who reads it.

use std::io;

/// A path is refused, a file cannot be read or written, or Git fails. Messages name paths as the caller wrote them.
#[derive(Debug, thiserror::Error)]
pub enum ProjectError {
    /// The path text is refused before the kernel sees it.
    #[error("path `{path}` is refused: {reason}")]
    PathRefused { path: String, reason: &'static str },
    /// The kernel found a symbolic link, or a step above the root, while resolving.
    #[error("path `{path}` leaves the project root or passes a symbolic link")]
    Escape { path: String },
    /// The name is one that tools never write.
    #[error("path `{path}` is protected and cannot be written")]
    Protected { path: String },
    /// An outside path that the policy allows for reading only.
    #[error("path `{path}` is outside the project and read-only")]
    ReadOnly { path: String },
    /// A rule of the cluster's policy names the file; the path is the one really meant.
    #[error("`{path}` may not be {deed}: {explanation}")]
    Restricted {
        path: String,
        deed: &'static str,
        explanation: String,
    },
    /// A second name of the same file exists somewhere, perhaps outside.
    #[error("file `{path}` has {links} hard links and cannot be edited safely")]
    HardLinked { path: String, links: u64 },
    #[error("`{path}` does not exist")]
    Missing { path: String },
    #[error("`{path}` cannot be opened: permission denied")]
    Unreadable { path: String },
    #[error("`{path}` is {found}, not a regular file")]
    NotRegular { path: String, found: &'static str },
    #[error("`{path}` is not a directory")]
    NotDirectory { path: String },
    #[error("`{path}` is a binary file (NUL byte at offset {offset})")]
    Binary { path: String, offset: usize },
    #[error("`{path}` is not valid UTF-8 (first bad byte at offset {offset})")]
    NotUtf8 { path: String, offset: usize },
    #[error("`{path}` has {bytes} bytes, more than the limit of {limit}")]
    TooLarge {
        path: String,
        bytes: u64,
        limit: u64,
    },
    #[error("the project is not in a Git repository")]
    NoRepository,
    #[error("Git is older than 2.31")]
    GitTooOld,
    #[error("Git failed: {said}")]
    Git { said: String },
    #[error(
        "this partial clone lacks the old versions of the changed files; `{command}` fetches them"
    )]
    LackingObjects { command: String },
    /// Whoever asked does not want it any more.
    #[error("it was cancelled")]
    Cancelled,
    #[error("{what}: {source}")]
    Io { what: String, source: io::Error },
}

impl ProjectError {
    /// Wraps an I/O error with what was attempted.
    pub fn io(what: impl Into<String>, source: impl Into<io::Error>) -> Self {
        Self::Io {
            what: what.into(),
            source: source.into(),
        }
    }

    /// Says what to do next, in one line.
    pub fn hint(&self) -> &'static str {
        match self {
            Self::PathRefused {
                reason: "it is absolute" | "it contains `..`",
                ..
            } => {
                "give a path relative to the project root, like lib/app.ex, or an absolute one in a folder of read_outside; to read elsewhere, use run_command with the need `folder PATH`"
            }
            Self::PathRefused { .. } => "give a path relative to the project root, like lib/app.ex",
            Self::Escape { .. } => {
                "name the real file inside the project; links and `..` are not followed"
            }
            Self::Protected { .. } => {
                ".git and .aiex files cannot be edited with this tool; change another file"
            }
            Self::ReadOnly { .. } => {
                "only the project root is writable; copy the file inside first"
            }
            Self::Restricted { .. } => "do without this file, or ask whoever set the rule",
            Self::HardLinked { .. } => "replace the hard link with a copy, then try again",
            Self::Missing { .. } => "list_files shows what exists",
            Self::Unreadable { .. } => "ask the owner of the file for access",
            Self::NotRegular { .. } => "name a regular file; list_files lists a directory",
            Self::NotDirectory { .. } => "name a directory",
            Self::Binary { .. } | Self::NotUtf8 { .. } => {
                "only text files can be read, and only UTF-8 files can be edited"
            }
            Self::TooLarge { .. } => "work on a smaller file, or split this one",
            Self::NoRepository => "continue without Git, or run `git init` in a terminal",
            Self::GitTooOld => "upgrade Git; until then use run_command, which asks first",
            Self::Git { .. } => "check the revision and the path; `status` shows the branch",
            Self::LackingObjects { .. } => "run that command in a terminal, then try again",
            Self::Cancelled => "ask again if you still need it",
            Self::Io { source, .. }
                if source.raw_os_error() == Some(rustix::io::Errno::MFILE.raw_os_error()) =>
            {
                "raise the limit of open files with `ulimit -n`, then try again"
            }
            Self::Io { .. } => "check the disk and the permissions, then try again",
        }
    }

    /// Returns true if a boundary or a rule refused the access, and false for a plain failure.
    pub const fn is_refusal(&self) -> bool {
        matches!(
            self,
            Self::PathRefused { .. }
                | Self::Escape { .. }
                | Self::Protected { .. }
                | Self::ReadOnly { .. }
                | Self::Restricted { .. }
                | Self::HardLinked { .. }
        )
    }
}

/// The result of this crate's functions.
pub(crate) type Result<T> = std::result::Result<T, ProjectError>;
