//! The tree that goes to a worker, how it follows the worker's disk, and what is checked when it comes back.

use crate::authors::Author;
use crate::error::{AtPath as _, Error};
use crate::history::Checkpoints;
use crate::object_store::ObjectId;
use crate::restore::restore;
use crate::take_back::Planned;
use crate::tree::{self, PathChange, TreeEntry};
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};

const ENTRIES_MAX: u64 = 100_000;
const MIB_MAX: u64 = 256;
const DEPTH_MAX: usize = 64;

impl Checkpoints<'_> {
    /// Stores the working tree, with `also` even if it is ignored, and without the paths that `stays` names.
    pub fn tree_to_send(
        &mut self,
        also: &BTreeSet<PathBuf>,
        stays: &dyn Fn(&Path) -> bool,
    ) -> Result<ObjectId, Error> {
        let present = self.present_with(None, also)?;
        let tree = self.without(Path::new(""), present, stays)?;
        self.check_received(tree).map(|()| tree)
    }

    /// The content at one path of a tree.
    pub fn file(&self, tree: ObjectId, path: &Path) -> Result<Option<ObjectId>, Error> {
        Ok(crate::draft::Draft::of(&self.objects, tree)?
            .get(&self.objects, path)?
            .and_then(|it| it.content()))
    }

    /// The same tree with other contents at some paths; `None` removes one. Only a file's content is replaced.
    pub fn with_contents(
        &mut self,
        tree: ObjectId,
        contents: &[(PathBuf, Option<Vec<u8>>)],
    ) -> Result<ObjectId, Error> {
        let mut draft = crate::draft::Draft::of(&self.objects, tree)?;
        for (path, bytes) in contents {
            let mut bytes = bytes.clone();
            let mode = match draft.get(&self.objects, path)? {
                Some(TreeEntry::File { mode, content }) => {
                    // Git stores LF where a checkout may have CR LF
                    if let Some(text) = bytes
                        .as_deref()
                        .and_then(|it| str::from_utf8(it).ok())
                        .filter(|it| !it.contains('\r'))
                        && self.content(content)?.ends_with(b"\r\n")
                    {
                        bytes = Some(text.replace('\n', "\r\n").into());
                    }
                    mode
                }
                Some(TreeEntry::Symlink { .. }) if bytes.is_none() => 0,
                None => 0o644,
                Some(_) => continue,
            };
            let content = bytes.as_ref().map(|it| self.objects.put(it)).transpose()?;
            draft.set(
                &self.objects,
                path,
                content.map(|content| TreeEntry::File { mode, content }),
            )?;
        }
        let tree = draft.store(&mut self.objects)?;
        self.check_received(tree).map(|()| tree)
    }

    /// The text files in which two trees differ.
    pub fn changed_texts(
        &self,
        before: ObjectId,
        after: ObjectId,
    ) -> Result<Vec<aiex_contract::FileChange<String>>, Error> {
        let mut texts = Vec::new();
        for change in self.changes(before, after)? {
            let [before, after] = [change.before, change.after].map(|it| {
                it.and_then(|it| it.content())
                    .map(|id| self.content(id))
                    .transpose()
            });
            if let [Ok(before), Ok(after)] =
                [before?, after?].map(|it| it.map(String::from_utf8).transpose())
                && before != after
                && let Some(path) = change.path.to_str()
            {
                texts.push(aiex_contract::FileChange {
                    path: path.to_owned(),
                    before,
                    after,
                });
            }
        }
        Ok(texts)
    }

    /// The paths at which there was something that the tree does not hold.
    pub fn left_out(&self, tree: ObjectId) -> Result<Vec<PathBuf>, Error> {
        let mut paths = Vec::new();
        self.visit(Path::new(""), tree, &mut |path, _, entry| {
            paths.extend((*entry == TreeEntry::LeftOut).then(|| path.to_owned()));
            Ok(())
        })?;
        Ok(paths)
    }

    /// The paths of a tree's files and links.
    pub fn files(&self, tree: ObjectId) -> Result<BTreeSet<PathBuf>, Error> {
        let all = self.changes(tree::empty(), tree)?.into_iter();
        Ok(all
            .filter(|it| !it.is_of_directory())
            .map(|it| it.path)
            .collect())
    }

    /// `last` with what has changed on the disk since; `written` counts also where it is ignored. Forbidden changes are put
    /// back. Also gives the changed paths that the new tree does not have.
    pub fn follow_disk(
        &mut self,
        last: ObjectId,
        written: &BTreeSet<PathBuf>,
        is_forbidden: &dyn Fn(&Path) -> bool,
    ) -> Result<(ObjectId, Vec<PathBuf>), Error> {
        let present = self.present_with(Some(last), written)?;
        let changes = self.changes(last, present)?.into_iter();
        let (forbidden, allowed): (Vec<_>, Vec<_>) =
            changes.partition(|it| it.path.iter().any(is_reserved) || is_forbidden(&it.path));
        let planned = |change: PathChange| Planned {
            change: PathChange {
                after: change.after.map(|it| plain(it.alone())),
                ..change
            },
            takes_from: Author::Aiex,
        };
        let (mut draft, _) =
            self.drafted(last, &Vec::from_iter(allowed.into_iter().map(planned)))?;
        let mut lost = tree::out_of_reach(&self.objects, Path::new(""), present, last)?;
        let is_large = |path: &PathBuf| {
            self.config
                .root
                .join(path)
                .symlink_metadata()
                .is_ok_and(|it| it.is_file() && it.len() > crate::scan::FILE_BYTES_MAX)
        };
        lost.extend(self.left_out(present)?.into_iter().filter(is_large));
        for path in written {
            if draft.get(&self.objects, path)? == Some(TreeEntry::LeftOut) {
                lost.push(path.clone());
            }
        }
        let tree = draft.store(&mut self.objects)?;
        if tree != last {
            self.check_received(tree)?;
        }
        if !forbidden.is_empty() {
            restore(&self.objects, &self.config.root, Some(present), tree)?;
        }
        lost.extend(forbidden.into_iter().map(|it| it.path));
        lost.sort();
        lost.dedup();
        Ok((tree, lost))
    }

    /// Refuses a tree that is incomplete, too large, or unsafe to write.
    pub fn check_received(&mut self, tree: ObjectId) -> Result<(), Error> {
        self.objects.put(&[0])?;
        self.objects.commit()?;
        let (mut entries, mut bytes) = (0, 0);
        self.visit(Path::new(""), tree, &mut |path, name, entry| {
            let is_one_name =
                Path::new(name).file_name() == Some(name) && !name.as_encoded_bytes().contains(&0);
            let flaws = [
                (!is_one_name, "is not a valid file name"),
                (
                    *entry != TreeEntry::LeftOut && is_reserved(name),
                    "belongs to Git or Aiex",
                ),
                (
                    *entry != plain(entry.clone()),
                    "has the setuid or setgid bit, or cannot be read by its owner",
                ),
                (path.iter().count() > DEPTH_MAX, "is nested too deeply"),
            ];
            if let Some((_, reason)) = flaws.into_iter().find(|it| it.0) {
                return Err(Error::Untrusted {
                    path: path.to_owned(),
                    reason,
                });
            }
            entries += 1;
            if let Some(content) = entry.content() {
                bytes += self.objects.length(content).at(path)?;
            }
            if entries > ENTRIES_MAX {
                return Err(Error::TooLarge {
                    what: "files",
                    limit: ENTRIES_MAX,
                });
            }
            if bytes > MIB_MAX << 20 {
                return Err(Error::TooLarge {
                    what: "MiB, the limit for a worker",
                    limit: MIB_MAX,
                });
            }
            Ok(())
        })
    }

    pub(crate) fn visit(
        &self,
        at: &Path,
        directory: ObjectId,
        see: &mut impl FnMut(&Path, &OsStr, &TreeEntry) -> Result<(), Error>,
    ) -> Result<(), Error> {
        for (name, entry) in tree::read(&self.objects, Some(directory))? {
            let path = at.join(&name);
            see(&path, &name, &entry)?;
            if let Some(inside) = entry.entries() {
                self.visit(&path, inside, see)?;
            }
        }
        Ok(())
    }

    fn without(
        &mut self,
        at: &Path,
        directory: ObjectId,
        stays: &dyn Fn(&Path) -> bool,
    ) -> Result<ObjectId, Error> {
        let mut entries = tree::read(&self.objects, Some(directory))?;
        for (name, entry) in &mut entries {
            let path = at.join(name);
            *entry = match plain(entry.clone()) {
                _ if is_reserved(name) => TreeEntry::LeftOut,
                TreeEntry::Directory { mode, entries } => TreeEntry::Directory {
                    mode,
                    entries: self.without(&path, entries, stays)?,
                },
                _ if stays(&path) => TreeEntry::LeftOut,
                other => other,
            };
        }
        tree::write(&mut self.objects, &entries)
    }
}

/// True for a name that no sent tree may hold. Some file systems ignore case, and characters without a width.
pub fn is_reserved(name: &OsStr) -> bool {
    let visible = name
        .to_string_lossy()
        .replace(|it| matches!(it, '\u{200c}'..='\u{206f}' | '\u{feff}'), "");
    let folded = visible.trim_end_matches(['.', ' ']).to_lowercase();
    folded == ".git" || folded == "git~1" || folded.starts_with(".aiex")
}

fn plain(entry: TreeEntry) -> TreeEntry {
    match entry {
        TreeEntry::File { mode, content } => TreeEntry::File {
            mode: mode & 0o777 | 0o400,
            content,
        },
        TreeEntry::Directory { mode, entries } => TreeEntry::Directory {
            mode: mode & 0o777 | 0o500,
            entries,
        },
        other => other,
    }
}
