//! What can go wrong in a tool, each with a hint for whoever reads it, model or person.

use std::io;

use aiex_project::ProjectError;
use aiex_sandbox::SandboxError;

use crate::ToolStatus;

/// Everything a tool refuses or fails at. Messages name paths as the caller wrote them.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A path is refused, a file cannot be read or written, or Git fails.
    #[error(transparent)]
    Project(#[from] ProjectError),
    /// There is no sandbox, or it cannot enforce the policy.
    #[error(transparent)]
    Sandbox(SandboxError),
    /// A path that nearly names a file.
    #[error("`{path}` does not exist; the nearest is `{nearest}`")]
    Misnamed { path: String, nearest: String },
    #[error("`{path}` already exists")]
    Exists { path: String },
    #[error("`{path}` may have changes that this session has not read")]
    Unseen { path: String },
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
}

impl Error {
    /// Wraps an I/O error with what was attempted.
    pub(crate) fn io(what: impl Into<String>, source: impl Into<io::Error>) -> Self {
        ProjectError::io(what, source).into()
    }

    /// Says what to do next, in one line.
    pub fn hint(&self) -> &'static str {
        match self {
            Self::Project(error) => error.hint(),
            Self::Sandbox(error) => error.hint(),
            Self::Misnamed { .. } => "list_files shows what exists",
            Self::Exists { .. } => "use edit_file, or write_file with expected_hash",
            Self::Call(error) => error.hint(),
            Self::Stale { .. } => "read the file again and base the change on its current text",
            Self::Unseen { .. } => {
                "read the file again, all of it, and base the change on its current text"
            }
            Self::ProgramNotLent { .. } => {
                "commands get the programs on the user's PATH, except shims; call a program of the project by its path, \
                 or add its directory to read_outside in config.toml"
            }
            Self::Analysis { .. } => "if you meant other code, find its name with search_text",
            Self::NoSuchModule { .. } => {
                "use query_code for the project's own modules; search_text with the path `deps` finds generated ones"
            }
            Self::Uncommitted { remedy, .. } | Self::Background { remedy, .. } => remedy,
            Self::HostUnlisted { .. } => {
                "use read_docs, which works offline, or add the host to `connect` in an `allow` rule of the policy"
            }
            Self::Unfetched { .. } => "check the address",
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
            Self::Forgotten { .. } => "read the project's current files instead",
            Self::RecoveryConflict { .. } => {
                "read the file again and repeat the change on its current text"
            }
            Self::LedgerDamaged { .. } => {
                "check the disk, then move that file aside; earlier tool calls will not be recognised as already run"
            }
        }
    }

    /// Tells a refusal of the boundary or policy from a plain failure.
    pub fn status(&self) -> ToolStatus {
        match self {
            Self::Project(error) if error.is_refusal() => ToolStatus::Denied,
            Self::Sandbox(_)
            | Self::Ungranted { .. }
            | Self::NeedRefused { .. }
            | Self::Blocked { .. }
            | Self::HostUnlisted { .. }
            | Self::Toolchain { .. } => ToolStatus::Denied,
            _ => ToolStatus::Failed,
        }
    }
}

/// Short for results of this crate.
pub type Result<T> = std::result::Result<T, Error>;

impl From<Error> for aiex_verify::obstacles::Blocked {
    fn from(error: Error) -> Self {
        Self::new(error.to_string(), error.hint())
    }
}

impl From<SandboxError> for Error {
    /// Unwraps an error of the project, so that callers find a cancellation or an I/O error in one place.
    fn from(error: SandboxError) -> Self {
        match error {
            SandboxError::Project(error) => Self::Project(error),
            SandboxError::NoSandbox { .. } | SandboxError::Unenforceable { .. } => {
                Self::Sandbox(error)
            }
        }
    }
}
