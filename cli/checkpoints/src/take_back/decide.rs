//! What becomes of one path when changes of it are taken back. Pure: contents come through a port.

use crate::error::Error;
use crate::object_store::ObjectId;
use crate::tree::TreeEntry::{self, Directory, File};
use similar::TextMerge;

/// What is at a path, as [`TreeEntry::alone`]; `None` for nothing.
pub(crate) type PathVersion = Option<TreeEntry>;

/// Where texts are read and merged ones are put.
pub(crate) trait Texts {
    /// `None` for a binary content.
    fn text(&self, id: ObjectId) -> Result<Option<String>, Error>;
    fn keep(&mut self, text: &str) -> Result<ObjectId, Error>;
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Becomes(PathVersion),
    /// Somebody changed the same thing since. This is the path with only the later changes taken back.
    Conflict(PathVersion),
}

/// Takes `changes`, each a version before and after and the oldest first, out of `present`. All else in it stays.
pub(super) fn decide(
    changes: &[[&PathVersion; 2]],
    present: &PathVersion,
    texts: &mut impl Texts,
) -> Result<Decision, Error> {
    let runs = runs(changes);
    let mut version = present.clone();
    for [before, after] in runs.iter().rev() {
        match reverse(before, after, &version, texts)? {
            Some(earlier) => version = earlier,
            // it was put back by hand, or by a change of branch
            None if runs[0][0] == present && version == *present => break,
            None => return Ok(Decision::Conflict(version)),
        }
    }
    Ok(Decision::Becomes(version))
}

/// Changes with nobody's between them are one, so that a change and its undo cancel out.
pub(super) fn runs<'v>(changes: &[[&'v PathVersion; 2]]) -> Vec<[&'v PathVersion; 2]> {
    let mut runs: Vec<[&PathVersion; 2]> = Vec::new();
    for [before, after] in changes {
        let first = runs
            .pop_if(|run| run[1] == *before)
            .map_or(*before, |run| run[0]);
        if first != *after {
            runs.push([first, after]);
        }
    }
    runs
}

/// `None` for a conflict.
pub(crate) fn reverse(
    before: &PathVersion,
    after: &PathVersion,
    now: &PathVersion,
    texts: &mut impl Texts,
) -> Result<Option<PathVersion>, Error> {
    if let Some(version) = pick(before, after, now) {
        return Ok(Some(version.clone()));
    }
    Ok(match (before, after, now) {
        (
            Some(File {
                mode: old_mode,
                content: old,
            }),
            Some(File {
                mode: new_mode,
                content: new,
            }),
            Some(File { mode, content }),
        ) => {
            let mode = *pick(old_mode, new_mode, mode).unwrap_or(mode);
            let content = match pick(old, new, content) {
                Some(content) => Some(*content),
                None => merge([*old, *new, *content], texts)?,
            };
            content.map(|content| Some(File { mode, content }))
        }
        // only the mode is somebody else's; Git, for one, writes files anew with the user's umask
        (_, Some(File { content: new, .. }), Some(File { content, .. })) if new == content => {
            Some(before.clone())
        }
        (Some(File { content: old, .. }), _, Some(File { content, .. })) if old == content => {
            Some(now.clone())
        }
        (Some(Directory { .. }), _, Some(Directory { .. })) => Some(now.clone()),
        (_, Some(Directory { .. }), Some(Directory { .. })) => Some(before.clone()),
        _ => None,
    })
}

/// `None` when the step and somebody else both changed the value, to different ones.
fn pick<'v, T: PartialEq>(before: &'v T, after: &T, now: &'v T) -> Option<&'v T> {
    if now == after {
        Some(before)
    } else {
        (now == before || before == after).then_some(now)
    }
}

fn merge(contents: [ObjectId; 3], texts: &mut impl Texts) -> Result<Option<ObjectId>, Error> {
    let [before, after, now] = contents.map(|id| texts.text(id));
    let (Some(before), Some(after), Some(now)) = (before?, after?, now?) else {
        return Ok(None);
    };
    let merged = TextMerge::from_lines(after.as_str(), now.as_str(), before.as_str());
    (!merged.is_conflicted())
        .then(|| texts.keep(&merged.to_string()))
        .transpose()
}
