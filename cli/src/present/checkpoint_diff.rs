//! How two checkpoints differ: a line for each path, and a patch for each text.

use super::diff::painted;
use crate::error::Error;
use crate::output::printable;
use crate::theme::Theme;
use aiex_checkpoints::{Checkpoints, ObjectId, PathChange, TreeEntry};
use aiex_tool_calls::edit::unified_diff;
use serde::Serialize;

#[derive(Debug, Serialize)]
pub(crate) struct PathDiff {
    path: String,
    /// "created", "changed" or "deleted".
    change: &'static str,
    /// What no patch shows: a mode, a link, that it is binary.
    detail: String,
    diff: String,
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

pub(crate) fn text(diffs: &[PathDiff], with_patches: bool, theme: Theme) -> String {
    let parts = diffs.iter().map(|it| {
        let heading = format!(
            "{} {} {}",
            it.change,
            it.path.escape_debug(),
            printable(&it.detail)
        );
        match with_patches && !it.diff.is_empty() {
            true => format!(
                "{}\n{}",
                theme.strong(heading.trim_end()),
                painted(&it.diff, theme)
            ),
            false => heading.trim_end().to_owned(),
        }
    });
    parts
        .reduce(|all, next| all + "\n" + &next)
        .unwrap_or_else(|| "no file differs".to_owned())
}

fn of_path(store: &Checkpoints<'_>, change: &PathChange) -> Result<PathDiff, Error> {
    let path = change.path.display().to_string();
    let (before, after) = (
        FileVersion::of(store, change.before.as_ref())?,
        FileVersion::of(store, change.after.as_ref())?,
    );
    let (verb, detail) = match (&change.before, &change.after) {
        (None, _) => ("created", after.kind),
        (_, None) => ("deleted", before.kind),
        _ if before.kind != after.kind => ("changed", format!("{} to {}", before.kind, after.kind)),
        _ if before.mode != after.mode => (
            "changed",
            format!("mode {:o} to {:o}", before.mode, after.mode),
        ),
        _ => ("changed", after.kind),
    };
    Ok(PathDiff {
        diff: unified_diff(&path, before.text.as_deref(), after.text.as_deref()),
        detail: if detail == "text" {
            String::new()
        } else {
            format!("({detail})")
        },
        change: verb,
        path,
    })
}

#[derive(Default)]
struct FileVersion {
    kind: String,
    mode: u32,
    text: Option<String>,
}

impl FileVersion {
    fn of(store: &Checkpoints<'_>, entry: Option<&TreeEntry>) -> Result<Self, Error> {
        let (kind, mode, text) = match entry {
            None | Some(TreeEntry::LeftOut) => return Ok(Self::default()),
            Some(TreeEntry::Symlink { target }) => {
                (format!("link to {}", target.display()), 0, None)
            }
            Some(TreeEntry::Directory { mode, .. }) => ("directory".to_owned(), *mode, None),
            Some(TreeEntry::File { mode, content }) => {
                let text = String::from_utf8(store.content(*content)?)
                    .ok()
                    .filter(|text| !text.contains('\0'));
                (
                    text.as_ref().map_or("binary", |_| "text").to_owned(),
                    *mode,
                    text,
                )
            }
        };
        Ok(Self { kind, mode, text })
    }
}
