//! A stored directory, and how two of them differ. Equal parts have equal ids and are never opened.

use crate::error::{AtPath as _, Error};
use crate::object_store::{ObjectId, Objects};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The entries of one directory, by name.
pub(crate) type Entries = BTreeMap<OsString, TreeEntry>;

/// What stands under one name. Stored by the order of the variants: new ones go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum TreeEntry {
    File {
        mode: u32,
        content: ObjectId,
    },
    Symlink {
        target: OsString,
    },
    Directory {
        mode: u32,
        entries: ObjectId,
    },
    /// It was there and is not kept, so a restore leaves whatever has this name.
    LeftOut,
}

impl TreeEntry {
    pub(crate) const fn entries(&self) -> Option<ObjectId> {
        match self {
            Self::Directory { entries, .. } => Some(*entries),
            _ => None,
        }
    }

    /// The content of a file.
    pub const fn content(&self) -> Option<ObjectId> {
        match self {
            Self::File { content, .. } => Some(*content),
            _ => None,
        }
    }

    pub(crate) fn empty_directory(mode: u32) -> Self {
        Self::Directory {
            mode,
            entries: empty(),
        }
    }

    /// Without what is in it, where each path is looked at by itself.
    pub(crate) fn alone(self) -> Self {
        match self {
            Self::Directory { mode, .. } => Self::empty_directory(mode),
            other => other,
        }
    }
}

/// One path in two trees; `None` where it is not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PathChange {
    pub path: PathBuf,
    pub before: Option<TreeEntry>,
    pub after: Option<TreeEntry>,
}

impl PathChange {
    /// True when neither side is a file or a link.
    pub fn is_of_directory(&self) -> bool {
        self.before
            .iter()
            .chain(&self.after)
            .all(|it| it.entries().is_some())
    }

    /// True when writing the earlier content, or deleting a new file, takes all of the change back.
    pub const fn is_of_content_alone(&self) -> bool {
        use TreeEntry::File;
        match (&self.before, &self.after) {
            (None, Some(File { .. })) => true,
            (Some(File { mode, .. }), None) => *mode & 0o111 == 0,
            (Some(File { mode: before, .. }), Some(File { mode: after, .. })) => *before == *after,
            _ => false,
        }
    }
}

/// The id of a directory without entries, which is stored as their number.
pub(crate) fn empty() -> ObjectId {
    ObjectId::of(&[0])
}

pub(crate) fn write(objects: &mut Objects, entries: &Entries) -> Result<ObjectId, Error> {
    let bytes = postcard::to_stdvec(entries).map_err(std::io::Error::other);
    objects.put(&bytes.at(Path::new("a directory"))?)
}

/// Reads a directory; none is an empty one.
pub(crate) fn read(objects: &Objects, id: Option<ObjectId>) -> Result<Entries, Error> {
    let Some(id) = id.filter(|id| *id != empty()) else {
        return Ok(Entries::new());
    };
    postcard::from_bytes(&objects.get(id)?).map_err(|_| Error::Damaged {
        path: objects.path(id),
    })
}

/// The entries in which two directories differ, by their names.
pub(crate) fn differences(
    objects: &Objects,
    before: Option<ObjectId>,
    after: Option<ObjectId>,
) -> Result<Vec<PathChange>, Error> {
    if before == after {
        return Ok(Vec::new());
    }
    let (before, after) = (read(objects, before)?, read(objects, after)?);
    let names: BTreeSet<_> = before.keys().chain(after.keys()).collect();
    let all = names.into_iter().map(|name| PathChange {
        path: name.into(),
        before: before.get(name).cloned(),
        after: after.get(name).cloned(),
    });
    Ok(all.filter(|change| change.before != change.after).collect())
}

/// Every changed path at any depth, as far as both sides are known.
pub(crate) fn changes(
    objects: &Objects,
    at: &Path,
    before: Option<ObjectId>,
    after: Option<ObjectId>,
) -> Result<Vec<PathChange>, Error> {
    use TreeEntry::{Directory, LeftOut};
    let mut all = Vec::new();
    for change in differences(objects, before, after)? {
        let path = at.join(&change.path);
        let [before, after] = [&change.before, &change.after].map(|side| side.as_ref()?.entries());
        match (&change.before, &change.after) {
            (Some(LeftOut), _) | (_, Some(LeftOut)) => continue,
            (Some(Directory { mode: old, .. }), Some(Directory { mode: new, .. }))
                if old == new => {}
            _ => all.push(PathChange {
                path: path.clone(),
                ..change
            }),
        }
        all.extend(changes(objects, &path, before, after)?);
    }
    Ok(all)
}

/// The paths that `wanted` has and at which `present` has something that is left out.
pub(crate) fn out_of_reach(
    objects: &Objects,
    at: &Path,
    present: ObjectId,
    wanted: ObjectId,
) -> Result<Vec<PathBuf>, Error> {
    use TreeEntry::{Directory, LeftOut};
    let mut all = Vec::new();
    for change in differences(objects, Some(present), Some(wanted))? {
        let path = at.join(&change.path);
        match (change.before, change.after) {
            (Some(LeftOut), Some(_)) => all.push(path),
            (
                Some(Directory {
                    entries: present, ..
                }),
                Some(Directory { entries, .. }),
            ) => {
                all.extend(out_of_reach(objects, &path, present, entries)?);
            }
            _ => {}
        }
    }
    Ok(all)
}

/// The first few of some paths, for a message.
pub fn named(paths: &[impl AsRef<Path>]) -> String {
    const NAMED_MAX: usize = 10;
    let names = paths
        .iter()
        .take(NAMED_MAX)
        .map(|it| it.as_ref().to_string_lossy().escape_debug().to_string());
    let names = Vec::from_iter(names).join(", ");
    match paths.len().saturating_sub(NAMED_MAX) {
        0 => names,
        more => format!("{names} and {more} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mode_or_a_link_is_more_than_content() {
        let file = |mode, text: &str| {
            let content = ObjectId::of(text.as_bytes());
            Some(TreeEntry::File { mode, content })
        };
        let link = Some(TreeEntry::Symlink { target: "b".into() });
        for (before, after, expected) in [
            (file(0o644, "a"), file(0o644, "b"), true),
            (None, file(0o755, "b"), true),
            (file(0o644, "a"), None, true),
            (file(0o644, "a"), file(0o755, "b"), false),
            (file(0o755, "a"), None, false),
            (link.clone(), file(0o644, "b"), false),
            (file(0o644, "a"), link, false),
        ] {
            let path = "a".into();
            let change = PathChange {
                path,
                before,
                after,
            };
            assert_eq!(change.is_of_content_alone(), expected, "{change:?}");
        }
    }
}
