//! What can go wrong in a tool, each with a hint for whoever reads it, model or person.

use std::io;

use crate::ToolStatus;

/// Everything a tool refuses or fails at. Messages name paths as the caller wrote them.
#[derive(Debug, thiserror::Error)]
pub enum Error {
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
    /// A command would not be held to the cluster's policy.
    #[error("the policy cannot be enforced for commands here: {reason}")]
    Unenforceable { reason: String },
    /// A second name of the same file exists somewhere, perhaps outside.
    #[error("file `{path}` has {links} hard links and cannot be edited safely")]
    HardLinked { path: String, links: u64 },
    #[error("`{path}` does not exist")]
    Missing { path: String },
    /// A path that nearly names a file.
    #[error("`{path}` does not exist; the nearest is `{nearest}`")]
    Misnamed { path: String, nearest: String },
    #[error("`{path}` already exists")]
    Exists { path: String },
    #[error("`{path}` may have changes that this session has not read")]
    Unseen { path: String },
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
    /// The call cannot be read, or its edit not be placed.
    #[error(transparent)]
    Call(#[from] aiex_tool_calls::Error),
    /// The file is not the one the caller saw, and the two changes do not merge.
    ///
    /// It names no hash: with the present one, a model could claim a version that it has not read.
    #[error("`{path}` changed since it was read")]
    Stale { path: String },
    #[error("the sandbox has no program `{program}`")]
    ProgramNotLent { program: String },
    #[error("the project is not in a Git repository")]
    NoRepository,
    #[error("Git is older than 2.31")]
    GitTooOld,
    #[error("Git failed: {said}")]
    Git { said: String },
    /// The code graph cannot answer, or refuses a refactoring.
    #[error("{said}")]
    Analysis { said: String },
    #[error("the module {module} was not found in the dependencies, Elixir or OTP")]
    NoSuchModule { module: String },
    #[error("nothing was committed: {reason}")]
    Uncommitted {
        reason: String,
        remedy: &'static str,
    },
    #[error("{host} is not on the policy's list of hosts")]
    HostUnlisted { host: String },
    #[error("the page was not fetched: {said}")]
    Unfetched { said: String },
    #[error("{reason}")]
    Background {
        reason: String,
        remedy: &'static str,
    },
    #[error("no sandbox: {reason}")]
    NoSandbox {
        reason: String,
        remedy: &'static str,
    },
    #[error("{program} was not found")]
    ProgramMissing { program: String },
    #[error("Elixir does not run in the sandbox: {reason}")]
    Toolchain { reason: String },
    #[error("`{grant}` is {explanation}")]
    Ungranted { grant: String, explanation: String },
    #[error("the need `{need}` is {explanation}")]
    NeedRefused {
        need: aiex_contract::Need,
        explanation: String,
    },
    /// By a deny list, a hook or the person.
    #[error("{said}")]
    Blocked { said: String },
    #[error("there is no mix.exs above `{path}`")]
    NoMixProject { path: String },
    /// The same id came with other arguments; nothing was done.
    #[error("call id `{call_id}` was already used with other arguments")]
    CallIdReused { call_id: String },
    /// A command was cut short by a crash and may or may not have had its effect.
    #[error(
        "call `{call_id}` was interrupted before its outcome was recorded; its effect is unknown"
    )]
    Interrupted { call_id: String },
    /// Only the hash of a text is known, and nobody here has it any more.
    #[error("the earlier text of `{path}` is no longer kept")]
    TextGone { path: String },
    /// Never recorded: the call is prepared again.
    #[error("the change was not applied: something else keeps modifying its files")]
    Outdated,
    /// Whoever asked does not want it any more.
    #[error("it was cancelled")]
    Cancelled,
    /// The outcome was recorded so long ago that only the fact remains.
    #[error("tool call `{call_id}` ran long ago; its result is no longer kept")]
    Forgotten { call_id: String },
    /// A half-applied change met a file that is neither the old nor the new text.
    #[error(
        "`{path}` was changed by someone else while it was being written; it was left as it is"
    )]
    RecoveryConflict { path: String },
    #[error("the log of executed tool calls, `{file}`, is damaged at byte {offset}")]
    LedgerDamaged { file: String, offset: u64 },
    #[error("{what}: {source}")]
    Io { what: String, source: io::Error },
}

impl Error {
    /// Wraps an I/O error with what was attempted.
    pub(crate) fn io(what: impl Into<String>, source: impl Into<io::Error>) -> Self {
        Self::Io {
            what: what.into(),
            source: source.into(),
        }
    }

    /// Says what to do next, in one line.
    #[allow(clippy::too_many_lines, reason = "a flat list, one arm for each error")]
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
            Self::Unenforceable { .. } => "use bubblewrap, and rules that name whole directories",
            Self::HardLinked { .. } => "replace the hard link with a copy, then try again",
            Self::Missing { .. } | Self::Misnamed { .. } => "list_files shows what exists",
            Self::Exists { .. } => "use edit_file, or write_file with expected_hash",
            Self::Unreadable { .. } => "ask the owner of the file for access",
            Self::NotRegular { .. } => "name a regular file; list_files lists a directory",
            Self::NotDirectory { .. } => "name a directory",
            Self::Binary { .. } | Self::NotUtf8 { .. } => {
                "only text files can be read, and only UTF-8 files can be edited"
            }
            Self::TooLarge { .. } => "work on a smaller file, or split this one",
            Self::Call(error) => error.hint(),
            Self::Stale { .. } => "read the file again and base the change on its current text",
            Self::Unseen { .. } => {
                "read the file again, all of it, and base the change on its current text"
            }
            Self::ProgramNotLent { .. } => {
                "commands get the programs on the user's PATH, except shims; call a program of the project by its path, \
                 or add its directory to read_outside in config.toml"
            }
            Self::NoRepository => "continue without Git, or run `git init` in a terminal",
            Self::GitTooOld => "upgrade Git; until then use run_command, which asks first",
            Self::Git { .. } => "check the revision and the path; `status` shows the branch",
            Self::Analysis { .. } => "if you meant other code, find its name with search_text",
            Self::NoSuchModule { .. } => {
                "use query_code for the project's own modules; search_text with the path `deps` finds generated ones"
            }
            Self::Uncommitted { remedy, .. } | Self::Background { remedy, .. } => remedy,
            Self::HostUnlisted { .. } => {
                "use read_docs, which works offline, or add the host to `connect` in an `allow` rule of the policy"
            }
            Self::Unfetched { .. } => "check the address",
            Self::NoSandbox { remedy, .. } => remedy,
            Self::Toolchain { .. } => {
                "see that `mix --version` works in the project; where Elixir lives in a container: \
                 aiex create grant prefix docker compose exec -T SERVICE"
            }
            Self::NeedRefused { .. } => "do without it, or tell the user",
            Self::Blocked { .. } => {
                "if it names a condition, meet that; otherwise do without it, or tell the user"
            }
            Self::Ungranted { .. } => "ask the policy's administrator",
            Self::ProgramMissing { .. } => "install Elixir and put it on the PATH",
            Self::NoMixProject { .. } => "create the project with `mix new` first",
            Self::CallIdReused { .. } => "use a new id for a new call",
            Self::Interrupted { .. } => {
                "look at the state of the project, then call again with a new id"
            }
            Self::TextGone { .. } => "restore it from version control",
            Self::Outdated => "stop the program that writes these files, then try again",
            Self::Cancelled => "ask again if you still need it",
            Self::Forgotten { .. } => "read the project's current files instead",
            Self::RecoveryConflict { .. } => {
                "read the file again and repeat the change on its current text"
            }
            Self::LedgerDamaged { .. } => {
                "check the disk, then move that file aside; earlier tool calls will not be recognised as already run"
            }
            Self::Io { source, .. }
                if source.raw_os_error() == Some(rustix::io::Errno::MFILE.raw_os_error()) =>
            {
                "raise the limit of open files with `ulimit -n`, then try again"
            }
            Self::Io { .. } => "check the disk and the permissions, then try again",
        }
    }

    /// Tells a refusal of the boundary or policy from a plain failure.
    pub fn status(&self) -> ToolStatus {
        match self {
            Self::PathRefused { .. }
            | Self::Escape { .. }
            | Self::Protected { .. }
            | Self::ReadOnly { .. }
            | Self::Restricted { .. }
            | Self::Unenforceable { .. }
            | Self::HardLinked { .. }
            | Self::Ungranted { .. }
            | Self::NeedRefused { .. }
            | Self::Blocked { .. }
            | Self::HostUnlisted { .. }
            | Self::Toolchain { .. }
            | Self::NoSandbox { .. } => ToolStatus::Denied,
            _ => ToolStatus::Failed,
        }
    }
}

/// Short for results of this crate.
pub type Result<T> = std::result::Result<T, Error>;

impl From<Error> for aiex_verification::obstacles::Blocked {
    fn from(error: Error) -> Self {
        Self::new(error.to_string(), error.hint())
    }
}
