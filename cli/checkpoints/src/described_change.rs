//! One changed path as a reader needs it.

use crate::{Checkpoints, Error, PathChange, TreeEntry};

/// The texts of both sides, and in parentheses what no patch shows: a mode, a link, that it is binary.
pub struct DescribedChange {
    pub before: Option<String>,
    pub after: Option<String>,
    pub detail: String,
}

impl Checkpoints<'_> {
    pub fn describe(&self, change: &PathChange) -> Result<DescribedChange, Error> {
        let (before, after) = (
            FileVersion::of(self, change.before.as_ref())?,
            FileVersion::of(self, change.after.as_ref())?,
        );
        let detail = match (&change.before, &change.after) {
            (None, _) => after.kind,
            (_, None) => before.kind,
            _ if before.kind != after.kind => format!("{} to {}", before.kind, after.kind),
            _ if before.mode != after.mode => format!("mode {:o} to {:o}", before.mode, after.mode),
            _ => after.kind,
        };
        Ok(DescribedChange {
            before: before.text,
            after: after.text,
            detail: if detail == "text" {
                String::new()
            } else {
                format!("({detail})")
            },
        })
    }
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
