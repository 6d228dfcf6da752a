//! A stored tree that is changed in memory, path by path, and stored again.

use crate::error::Error;
use crate::object_store::{ObjectId, Objects};
use crate::tree::{self, TreeEntry};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

/// Of a directory that has to be made for a file and of which no mode is known.
const DIRECTORY_MODE: u32 = 0o755;

#[derive(Debug, Default)]
pub(crate) struct Draft(BTreeMap<OsString, Node>);

#[derive(Debug)]
enum Node {
    Stored(TreeEntry),
    Opened { mode: u32, inside: Draft },
}

impl Draft {
    pub(crate) fn of(objects: &Objects, tree: ObjectId) -> Result<Self, Error> {
        let entries = tree::read(objects, Some(tree))?.into_iter();
        let nodes = entries.map(|(name, entry)| (name, Node::Stored(entry)));
        Ok(Self(nodes.collect()))
    }

    /// What is at a path, as [`TreeEntry::alone`]. All below something that is left out is left out.
    pub(crate) fn get(
        &mut self,
        objects: &Objects,
        path: &Path,
    ) -> Result<Option<TreeEntry>, Error> {
        let mut names = path.iter();
        let Some(node) = names.next().and_then(|name| self.0.get_mut(name)) else {
            return Ok(None);
        };
        let rest = names.as_path();
        let is_last = rest.as_os_str().is_empty();
        node.open(objects)?;
        match node {
            Node::Opened { mode, .. } if is_last => Ok(Some(TreeEntry::empty_directory(*mode))),
            Node::Opened { inside, .. } => inside.get(objects, rest),
            Node::Stored(entry) if is_last || *entry == TreeEntry::LeftOut => {
                Ok(Some(entry.clone()))
            }
            Node::Stored(_) => Ok(None),
        }
    }

    /// False when something is in the way: a file above the path, or entries in a directory that is to go.
    ///
    /// Directories above it are made, also in the place of one that is left out.
    pub(crate) fn set(
        &mut self,
        objects: &Objects,
        path: &Path,
        entry: Option<TreeEntry>,
    ) -> Result<bool, Error> {
        let mut names = path.iter();
        let Some(name) = names.next() else {
            return Ok(false);
        };
        let rest = names.as_path();
        let is_last = rest.as_os_str().is_empty();
        let mut present = self.0.get_mut(name);
        present
            .as_mut()
            .map(|node| node.open(objects))
            .transpose()?;
        match (present, entry) {
            (Some(Node::Opened { inside, .. }), entry) if !is_last => {
                return inside.set(objects, rest, entry);
            }
            (None, None) => {}
            (None | Some(Node::Stored(TreeEntry::LeftOut)), entry) if !is_last => {
                let above = TreeEntry::empty_directory(DIRECTORY_MODE);
                self.0.insert(name.to_owned(), Node::Stored(above));
                return self.set(objects, path, entry);
            }
            (_, entry) if !is_last => return Ok(entry.is_none()),
            (Some(Node::Opened { mode, .. }), Some(TreeEntry::Directory { mode: new, .. })) => {
                *mode = new;
            }
            (Some(Node::Opened { inside, .. }), _) if !inside.0.is_empty() => return Ok(false),
            (_, None) => drop(self.0.remove(name)),
            (_, Some(entry)) => drop(self.0.insert(name.to_owned(), Node::Stored(entry))),
        }
        Ok(true)
    }

    /// Leaves out whatever is at a path.
    pub(crate) fn leave_out(&mut self, objects: &Objects, path: &Path) -> Result<(), Error> {
        let mut names = path.iter();
        let Some(node) = names.next().and_then(|name| self.0.get_mut(name)) else {
            return Ok(());
        };
        if names.as_path().as_os_str().is_empty() {
            *node = Node::Stored(TreeEntry::LeftOut);
        }
        node.open(objects)?;
        match node {
            Node::Opened { inside, .. } => inside.leave_out(objects, names.as_path()),
            Node::Stored(_) => Ok(()),
        }
    }

    /// The caller commits the objects.
    pub(crate) fn store(self, objects: &mut Objects) -> Result<ObjectId, Error> {
        let mut entries = tree::Entries::new();
        for (name, node) in self.0 {
            let entry = match node {
                Node::Stored(TreeEntry::Directory { mode, entries })
                    if entries == tree::empty() =>
                {
                    TreeEntry::Directory {
                        mode,
                        entries: Self::default().store(objects)?,
                    }
                }
                Node::Stored(entry) => entry,
                Node::Opened { mode, inside } => TreeEntry::Directory {
                    mode,
                    entries: inside.store(objects)?,
                },
            };
            entries.insert(name, entry);
        }
        tree::write(objects, &entries)
    }
}

impl Node {
    fn open(&mut self, objects: &Objects) -> Result<(), Error> {
        if let Self::Stored(TreeEntry::Directory { mode, entries }) = *self {
            let inside = Draft::of(objects, entries)?;
            *self = Self::Opened { mode, inside };
        }
        Ok(())
    }
}
