//! What a change is compared with: trees, each given by its difference from the working tree.

use crate::error::Error;
use crate::object_store::Objects;
use crate::tree::TreeEntry;
use aiex_contract::FileChange;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// What stands at a path, apart from any store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Blob {
    File { bytes: Vec<u8>, is_executable: bool },
    Link(PathBuf),
}

/// The paths at which a tree is not the working tree; `None` where it has no file.
pub type Overlay = BTreeMap<String, Option<Blob>>;

/// The default knows nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BaseTree {
    /// A failure is old only if each has it: the tree without the work, and the one without the work since Git last
    /// moved, if that is another.
    pub without_work: Vec<Overlay>,
    /// The sides of the merges that the work made. If there are some, one of them must have the failure, too.
    pub sides: Vec<Overlay>,
    /// False when a part of the work may be left in these trees, so that they excuse no failing test.
    pub is_whole: bool,
}

impl BaseTree {
    pub fn whole(overlay: Overlay) -> Self {
        Self {
            without_work: vec![overlay],
            sides: Vec::new(),
            is_whole: true,
        }
    }

    /// The tree before these changes.
    pub fn before(changes: &[FileChange<String>]) -> Self {
        let blob = |text: &String| Blob::File {
            bytes: text.clone().into(),
            is_executable: false,
        };
        let changed = changes
            .iter()
            .filter(|change| change.before != change.after);
        Self::whole(
            changed
                .map(|change| (change.path.clone(), change.before.as_ref().map(blob)))
                .collect(),
        )
    }

    pub fn trees(&self) -> impl Iterator<Item = &Overlay> {
        self.without_work.iter().chain(&self.sides)
    }

    /// Those at which any of the trees differs.
    pub fn paths(&self) -> impl Iterator<Item = &String> {
        self.trees().flat_map(Overlay::keys)
    }

    pub fn is_working_tree(&self) -> bool {
        self.is_whole && self.paths().next().is_none()
    }
}

impl Blob {
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::File { bytes, .. } => str::from_utf8(bytes)
                .ok()
                .filter(|text| !text.contains('\0')),
            Self::Link(_) => None,
        }
    }

    pub(crate) fn read(
        objects: &Objects,
        entry: Option<&TreeEntry>,
    ) -> Result<Option<Self>, Error> {
        Ok(match entry {
            Some(TreeEntry::File { mode, content }) => Some(Self::File {
                bytes: objects.get(*content)?,
                is_executable: mode & 0o100 != 0,
            }),
            Some(TreeEntry::Symlink { target }) => Some(Self::Link(target.into())),
            Some(TreeEntry::Directory { .. } | TreeEntry::LeftOut) | None => None,
        })
    }

    pub(crate) fn store(&self, objects: &mut Objects) -> Result<TreeEntry, Error> {
        Ok(match self {
            Self::File {
                bytes,
                is_executable,
            } => TreeEntry::File {
                mode: if *is_executable { 0o755 } else { 0o644 },
                content: objects.put(bytes)?,
            },
            Self::Link(target) => TreeEntry::Symlink {
                target: target.into(),
            },
        })
    }
}
