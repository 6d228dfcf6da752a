//! Why a workspace cannot be stored, indexed or fitted into a prompt.

use std::path::PathBuf;

/// Refusals and failures of the context engine.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("the file is {size_bytes} bytes, over the limit of {limit_bytes} per file")]
    ContentTooLarge { size_bytes: u64, limit_bytes: u64 },
    #[error("the uploaded content does not match its hash")]
    HashMismatch,
    #[error("the project path `{path}` is not acceptable: {reason}")]
    PathRefused { path: String, reason: &'static str },
    #[error("the project has {files} files, above the limit of {limit}")]
    TooManyFiles { files: usize, limit: usize },
    #[error("the node's project file store is full: {used_bytes} bytes of {limit_bytes}")]
    Full { used_bytes: u64, limit_bytes: u64 },
    #[error("there is no workspace `{workspace_id}` (uploaded project) on this node")]
    UnknownWorkspace { workspace_id: String },
    #[error("{count} files of the workspace are not uploaded, the first is {first}")]
    ContentMissing { count: usize, first: String },
    #[error(
        "the prompt needs at least {needed_tokens} tokens, but only {budget_tokens} are available"
    )]
    BudgetTooSmall {
        needed_tokens: u32,
        budget_tokens: u32,
    },
    #[error("internal error: cannot build the prompt: the conversation has no message {index}")]
    NoPrompt { index: usize },
    #[error("the tokenizer is not available")]
    Tokenizer,
    #[error("cannot {verb} {path}", path = path.display())]
    File {
        verb: &'static str,
        path: PathBuf,
        source: std::io::Error,
    },
    #[error("indexing stopped: {reason}")]
    Indexing { reason: String },
}

impl Error {
    /// What the caller can do about it.
    pub const fn hint(&self) -> &'static str {
        match self {
            Self::ContentTooLarge { .. } => "leave generated and binary files out of the project",
            Self::HashMismatch => "read the file again and send it under its BLAKE3 hash",
            Self::PathRefused { .. } => "send paths relative to the project root, with slashes",
            Self::TooManyFiles { .. } => "narrow the project with an ignore file",
            Self::Full { .. } => {
                "give the node a larger disk, or raise its setting workspaces.disk_bytes_max"
            }
            Self::UnknownWorkspace { .. } => "upload the project's files first",
            Self::ContentMissing { .. } => "sync the project again and upload the missing files",
            Self::BudgetTooSmall { .. } => {
                "shorten the request, or choose a model with a larger context window"
            }
            Self::NoPrompt { .. } => "this is a bug; please report it",
            Self::Tokenizer => "this is a bug; please report it (the tokenizer is built in)",
            Self::File { .. } => "check the data directory, its permissions and its free space",
            Self::Indexing { .. } => "try again; report it if it persists",
        }
    }
}
