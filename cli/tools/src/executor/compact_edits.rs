//! New texts that a call does not write out, so that the change of a large file is a small record.

use std::borrow::Cow;

use aiex_project::{ResolvedPath, digest::content_hash};
use aiex_tool_calls::{ByteRanges, EditFiles, NewText, edit::Change};

use super::Executor;
use crate::error::{Error, Result};

impl Executor {
    /// Writes it out, and names the version of the file that it is based on.
    pub(super) fn written_out<'w>(
        &self,
        new: &'w NewText,
        place: &ResolvedPath<'_>,
        present: Option<&str>,
        expected: Option<&'w str>,
    ) -> Result<(Cow<'w, Change>, Option<&'w str>)> {
        match new {
            NewText::Change(change) => Ok((Cow::Borrowed(change), expected)),
            NewText::Kept(hash) => {
                let text = self.contents.get(hash).ok_or_else(|| Error::TextGone {
                    path: place.shown.clone(),
                })?;
                Ok((Cow::Owned(Change::Whole(text)), expected))
            }
            NewText::Places { from: None, places } => {
                let there = present.unwrap_or_default();
                let text = self.replaced(&place.shown, there, expected, places)?;
                Ok((Cow::Owned(Change::Whole(text)), expected))
            }
            NewText::Places {
                from: Some(from),
                places,
            } => {
                let from = self.workspace.place(from)?;
                let there = from.root.read_text(&from.path)?.content;
                let text = self.replaced(&from.shown, &there, expected, places)?;
                Ok((Cow::Owned(Change::Whole(text)), None))
            }
        }
    }

    /// The places are those of one version. Where the file went on from it, whoever plans the write merges.
    fn replaced(
        &self,
        path: &str,
        there: &str,
        expected: Option<&str>,
        places: &[ByteRanges],
    ) -> Result<String> {
        let actual = content_hash(there);
        let expected = expected.unwrap_or(&actual);
        let text = match expected == actual {
            true => ByteRanges::apply(places, there),
            false => {
                let base = self.contents.get(expected);
                base.and_then(|base| ByteRanges::apply(places, &base))
            }
        };
        text.ok_or_else(|| match expected == actual {
            true => EditFiles::unusable(format!(
                "the byte ranges in `places` do not match the text of `{path}`"
            ))
            .into(),
            false => Error::Stale {
                path: path.to_owned(),
            },
        })
    }
}
