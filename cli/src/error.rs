//! What can end a command, always with a message and mostly with a hint.

use crate::exit_code::Exit;
use aiex_contract::Obstacle;
use aiex_proto::code::ErrorCode;
use std::io;
use std::path::Path;

/// The errors of the terminal program.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// The command line, the configuration or an argument is wrong.
    #[error("{message}")]
    Usage { message: String, hint: String },
    /// The cluster, a tool or the machine refused.
    #[error("{message}")]
    Refused {
        code: ErrorCode,
        message: String,
        hint: String,
    },
    /// A check could not run, through no fault of the code.
    #[error("could not check: {}", .0.cause)]
    NotChecked(Obstacle),
    /// The person pressed Ctrl-C.
    #[error("interrupted")]
    Interrupted,
    /// The reader of our output went away; a normal end.
    #[error("the output pipe was closed")]
    BrokenPipe,
}

impl Error {
    /// Wrong usage, exit 2.
    pub(crate) fn usage(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::Usage {
            message: message.into(),
            hint: hint.into(),
        }
    }

    /// A refusal with one of the contract's codes.
    pub(crate) fn refused(
        code: ErrorCode,
        message: impl Into<String>,
        hint: impl Into<String>,
    ) -> Self {
        Self::Refused {
            code,
            message: message.into(),
            hint: hint.into(),
        }
    }

    /// A change that could not be checked; the hint also says how to have it without a check.
    pub(crate) fn unchecked_change(obstacle: &Obstacle, otherwise: &str) -> Self {
        Self::NotChecked(obstacle.otherwise(otherwise))
    }

    /// A file that could not be used: says what was attempted and what the system answered.
    pub(crate) fn file(attempt: &str, path: &Path, error: &io::Error) -> Self {
        let (code, hint) = match error.kind() {
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
                (ErrorCode::NotFound, "check the path")
            }
            io::ErrorKind::PermissionDenied => (
                ErrorCode::PermissionDenied,
                "check its owner and permissions",
            ),
            io::ErrorKind::IsADirectory => (ErrorCode::Internal, "name a file"),
            io::ErrorKind::AlreadyExists => (
                ErrorCode::Conflict,
                "choose another name, or remove it first",
            ),
            io::ErrorKind::ReadOnlyFilesystem => (
                ErrorCode::PermissionDenied,
                "the file system is read-only; choose another directory",
            ),
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                (ErrorCode::LimitReached, "free space on that disk")
            }
            _ => (ErrorCode::Internal, "see the reason above"),
        };
        Self::refused(
            code,
            format!("cannot {attempt} {}: {error}", path.display()),
            hint,
        )
    }

    /// A defect of this program or of what it was linked with.
    pub(crate) fn internal(message: impl Into<String>) -> Self {
        Self::refused(
            ErrorCode::Internal,
            message,
            "this is a bug; please report it with the command line",
        )
    }

    /// How the program ends.
    pub(crate) fn exit(&self) -> Exit {
        match self {
            Self::Usage { .. } => Exit::Usage,
            Self::Refused { code, .. } => Exit::from(*code),
            Self::NotChecked(_) => Exit::NotChecked,
            Self::Interrupted => Exit::Interrupted,
            Self::BrokenPipe => Exit::Done,
        }
    }

    /// The stable name of the error in `error[…]` and in `--json`.
    pub(crate) const fn code(&self) -> &'static str {
        match self {
            Self::Usage { .. } => "usage",
            Self::Refused { code, .. } => code.as_str(),
            Self::NotChecked(_) => "not_checked",
            Self::Interrupted => "interrupted",
            Self::BrokenPipe => "broken_pipe",
        }
    }

    /// What the person can do next; empty when there is nothing to say.
    pub(crate) fn hint(&self) -> &str {
        match self {
            Self::Usage { hint, .. } | Self::Refused { hint, .. } => hint,
            Self::NotChecked(obstacle) => &obstacle.remedy,
            Self::Interrupted | Self::BrokenPipe => "",
        }
    }
}

impl From<aiex_client::Error> for Error {
    fn from(error: aiex_client::Error) -> Self {
        Self::Refused {
            code: error.code,
            message: error.message,
            hint: error.hint,
        }
    }
}

impl From<aiex_executor::Error> for Error {
    fn from(error: aiex_executor::Error) -> Self {
        use aiex_executor::Error as Cause;
        match error {
            Cause::Settings { message, hint } => Self::Usage { message, hint },
            Cause::Refused {
                code,
                message,
                hint,
            } => Self::Refused {
                code,
                message,
                hint,
            },
            Cause::File {
                attempt,
                path,
                source,
            } => Self::file(attempt, &path, &source),
            Cause::Internal(message) => Self::internal(message),
        }
    }
}

impl From<aiex_checkpoints::Error> for Error {
    fn from(error: aiex_checkpoints::Error) -> Self {
        use aiex_checkpoints::Error as Cause;
        let code = match &error {
            Cause::Io { path, source } => return Self::file("use", path, source),
            Cause::BadTag(_) => return Self::usage(error.to_string(), error.hint()),
            Cause::NotFound(_) | Cause::NoTree => ErrorCode::NotFound,
            Cause::TooLarge { .. } => ErrorCode::LimitReached,
            Cause::Untrusted { .. } => ErrorCode::Conflict,
            Cause::Damaged { .. } => ErrorCode::Internal,
            Cause::Newer { .. } => ErrorCode::Conflict,
        };
        Self::refused(code, error.to_string(), error.hint())
    }
}

impl From<aiex_audit::Error> for Error {
    fn from(error: aiex_audit::Error) -> Self {
        Self::refused(
            ErrorCode::VerificationFailed,
            error.to_string(),
            "the audit data could not be verified; keep it unchanged, and compare it with a new export",
        )
    }
}
