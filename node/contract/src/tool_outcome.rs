//! What a tool is asked and what it answers; the JSON that crosses the session stream.

use crate::event::{FileAccess, FileChange};
use crate::verdict::Verdict;
use serde::{Deserialize, Serialize};

/// One call, named by an id that is never used for other arguments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToolCall {
    pub call_id: String,
    pub name: String,
    /// The raw text the model wrote; the tool parses it and says what is wrong with it.
    pub arguments: String,
}

/// How a call ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ToolStatus {
    Ok,
    Failed,
    /// Refused by the boundary, the allowlist, the sandbox policy or a person.
    Denied,
}

impl ToolStatus {
    /// The spelling in events and on the wire.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Failed => "failed",
            Self::Denied => "denied",
        }
    }
}

/// What the output of a write begins with whose files were put back, and of one whose files could not be.
const PUT_BACK: &str = "put back: ";
const NOT_PUT_BACK: &str = "not put back: ";

/// What the output of a write begins with when every file is as it was before, once it is formatted.
pub const UNCHANGED: &str = "no file differs from before";

/// What the line of an output begins with that says why a check could not run.
pub const UNCHECKED: &str = "could not check: ";

/// What became of a write that was to be put back unless it verifies, read from its output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PutBack<'o> {
    /// Every file is as it was, for this reason.
    Done(&'o str),
    /// The change is still there, for this reason.
    Failed(&'o str),
}

impl<'o> PutBack<'o> {
    /// The reason when the person asked to keep a change that fails.
    pub const UNWANTED: &'static str = "--keep-failed was given";

    /// `None` when nothing was to be put back, or when the executor does not know how.
    pub fn read(output: &'o str) -> Option<Self> {
        let first = output.lines().next()?;
        let done = first.strip_prefix(PUT_BACK).map(Self::Done);
        done.or_else(|| first.strip_prefix(NOT_PUT_BACK).map(Self::Failed))
    }

    /// Writes what [`PutBack::read`] reads.
    pub fn line(self) -> String {
        let (begin, reason) = match self {
            Self::Done(reason) => (PUT_BACK, reason),
            Self::Failed(reason) => (NOT_PUT_BACK, reason),
        };
        format!("{begin}{}\n", reason.lines().next().unwrap_or_default())
    }
}

/// The answer to a call. Equal for every repeat of the same call id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToolOutcome {
    pub status: ToolStatus,
    /// What the model sees. The executor bounds it.
    pub output: String,
    pub accesses: Vec<FileAccess>,
    pub changes: Vec<FileChange<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verdict: Option<Verdict>,
}
