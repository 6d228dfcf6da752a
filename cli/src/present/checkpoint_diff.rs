//! How two checkpoints differ: a line for each path, and a patch for each text.

use super::diff::painted;
use crate::error::Error;
use crate::output::printable;
use crate::theme::Theme;
use aiex_checkpoints::{Checkpoints, ObjectId, PathChange};
use aiex_tool_calls::edit::unified_diff;
use serde::Serialize;

#[derive(Debug, Serialize)]
pub(crate) struct PathDiff {
    pub(super) path: String,
    pub(super) change: Change,
    /// What no patch shows: a mode, a link, that it is binary.
    pub(super) detail: String,
    pub(super) diff: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Change {
    Created,
    Changed,
    Deleted,
}

impl Change {
    pub(super) const fn verb(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Changed => "changed",
            Self::Deleted => "deleted",
        }
    }
}

pub(crate) fn between(
    store: &Checkpoints<'_>,
    before: ObjectId,
    after: ObjectId,
) -> Result<Vec<PathDiff>, Error> {
    store
        .changes(before, after)?
        .iter()
        .map(|change| of_path(store, change))
        .collect()
}

pub(crate) fn text(diffs: &[PathDiff], theme: Theme) -> String {
    let parts = diffs.iter().map(|it| {
        let heading = heading(it);
        if it.diff.is_empty() {
            return heading.trim_end().to_owned();
        }
        format!(
            "{}\n{}",
            theme.strong(heading.trim_end()),
            painted(&it.diff, theme)
        )
    });
    parts
        .reduce(|all, next| all + "\n" + &next)
        .unwrap_or_else(|| "no file differs".to_owned())
}

/// A line for each path, without patches.
pub(crate) fn summary(diffs: &[PathDiff]) -> String {
    diffs
        .iter()
        .map(|it| heading(it).trim_end().to_owned())
        .reduce(|all, next| all + "\n" + &next)
        .unwrap_or_else(|| "no file differs".to_owned())
}

fn heading(it: &PathDiff) -> String {
    format!(
        "{} {} {}",
        it.change.verb(),
        it.path.escape_debug(),
        printable(&it.detail)
    )
}

pub(crate) fn of_path(store: &Checkpoints<'_>, change: &PathChange) -> Result<PathDiff, Error> {
    let (path, it) = (change.path.display().to_string(), store.describe(change)?);
    Ok(PathDiff {
        diff: unified_diff(&path, it.before.as_deref(), it.after.as_deref()),
        detail: it.detail,
        change: match (&change.before, &change.after) {
            (None, _) => Change::Created,
            (_, None) => Change::Deleted,
            _ => Change::Changed,
        },
        path,
    })
}
