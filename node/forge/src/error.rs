//! Why a step failed, and what the user can do.

use std::path::PathBuf;

const PATHS_SHOWN_MAX: usize = 20;
pub(crate) const CHECK_TOKEN: &str =
    "check the repository's URL and the permissions of the Git host's token";

/// A failed step. It never contains the token.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    pub kind: ForgeFailure,
    pub message: String,
    pub hint: String,
}

/// What a failure means for the caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForgeFailure {
    /// A retry may succeed.
    Unreachable,
    /// Try again after this long.
    RateLimited(std::time::Duration),
    /// Somebody pushed meanwhile.
    Moved,
    Refused,
    /// CI files changed.
    NeedsApproval,
}

impl Error {
    pub(crate) fn refused(message: impl Into<String>) -> Self {
        Self {
            kind: ForgeFailure::Refused,
            message: message.into(),
            hint: retry_after("fix the cause"),
        }
    }

    pub(crate) fn unreachable(message: String) -> Self {
        Self {
            kind: ForgeFailure::Unreachable,
            message,
            hint: retry_after("check that the Git host is up and reachable"),
        }
    }

    pub(crate) fn rate_limited(message: String, seconds: Option<u64>) -> Self {
        Self {
            kind: ForgeFailure::RateLimited(std::time::Duration::from_secs(
                seconds.unwrap_or(60).max(1),
            )),
            message,
            hint: retry_after("wait for the rate limit to end"),
        }
    }

    /// The API knows no such thing, or hides it from this token.
    pub fn is_not_found(&self) -> bool {
        self.kind == ForgeFailure::Refused && self.message.contains("HTTP 404")
    }

    pub(crate) fn with_hint(self, hint: &str) -> Self {
        Self {
            hint: hint.to_owned(),
            ..self
        }
    }

    pub(crate) fn with_remedy(mut self, remedy: &str) -> Self {
        self.hint = retry_after(remedy);
        self
    }

    pub(crate) fn file(path: &std::path::Path) -> impl Fn(std::io::Error) -> Self {
        move |error| Self::refused(format!("cannot access {path:?}: {error}"))
    }
}

pub(crate) const HAS_FILTER: &str =
    "Git stores them through a filter, such as git-crypt or Git LFS";
pub(crate) const IN_SUBMODULE: &str = "they belong to a submodule";

/// Refuses to publish unless there are no such paths.
pub(crate) fn refuse_any(
    paths: impl IntoIterator<Item: Into<PathBuf>>,
    because: &str,
) -> Result<(), Error> {
    let paths = Vec::from_iter(std::collections::BTreeSet::from_iter(
        paths.into_iter().map(Into::into),
    ));
    if paths.is_empty() {
        return Ok(());
    }
    Err(Error {
        hint: "get the changes with `aiex take session`, and push them yourself".to_owned(),
        ..Error::refused(format!(
            "changes to these files cannot be published, as {because}: {}",
            list(&paths)
        ))
    })
}

pub(crate) fn is_transient(status: u16) -> bool {
    matches!(status, 408 | 500..)
}

pub(crate) fn list(paths: &[PathBuf]) -> String {
    let mut names: Vec<_> = paths
        .iter()
        .take(PATHS_SHOWN_MAX)
        .map(|path| path.to_string_lossy().escape_debug().to_string())
        .collect();
    if paths.len() > names.len() {
        names.push(format!("and {} more", paths.len() - names.len()));
    }
    names.join(", ")
}

fn retry_after(remedy: &str) -> String {
    format!("{remedy}, then retry with `aiex publish session`")
}
