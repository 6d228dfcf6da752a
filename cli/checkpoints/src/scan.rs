//! Stores the working tree as it is. It is listed first and read afterwards, so that one past a limit costs little.

use crate::draft::Draft;
use crate::error::{AtPath as _, Error};
use crate::history::Config;
use crate::object_store::{ObjectId, Objects};
use crate::stat_cache::StatCache;
use crate::tree::{self, Entries, TreeEntry};
use aiex_project_files::Directory;
use rustix::fs::{Mode, OFlags};
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

const ENTRIES_MAX: u64 = 100_000;
const MIB_MAX: u64 = 1_024;
/// A directory this many levels below the root is left out.
pub(crate) const DEPTH_MAX: usize = 64;
pub(crate) const FILE_BYTES_MAX: u64 = 16 << 20;
/// No restore may change these.
pub(crate) const NEVER_KEPT: [&str; 2] = [".git", ".aiex.toml"];

type ContentBefore<'a> = &'a mut dyn FnMut(&Objects, &Path) -> Option<ObjectId>;

enum Found {
    File(Metadata),
    Symlink,
    Directory(Metadata, Vec<(OsString, Found)>),
    LeftOut,
}

/// Gives the id of the tree. What `also` has, and `paths`, are taken even where they do not belong to the project: they
/// are about to be written. Large files are stored as their difference to those of the tree `earlier`.
pub(crate) fn scan(
    config: &Config,
    objects: &mut Objects,
    cache: &mut StatCache,
    also: Option<ObjectId>,
    paths: &BTreeSet<PathBuf>,
    earlier: &dyn Fn() -> Option<ObjectId>,
) -> Result<ObjectId, Error> {
    let mut lister = Lister {
        config,
        objects,
        named: paths
            .iter()
            .flat_map(|it| it.ancestors())
            .map(|it| config.root.join(it))
            .collect(),
        depth: 0,
        entries: 0,
        bytes: 0,
    };
    let found = lister.list(&config.root, Some(&Directory::top(&config.root)), also)?;
    let mut opened = None;
    let mut content_before = |objects: &Objects, path: &Path| {
        let tree = opened
            .get_or_insert_with(|| Draft::of(objects, earlier()?).ok())
            .as_mut()?;
        tree.get(objects, path.strip_prefix(&config.root).ok()?)
            .ok()??
            .content()
    };
    let id = store(objects, cache, &config.root, found, &mut content_before)?;
    objects.commit().map(|()| id)
}

struct Lister<'a> {
    config: &'a Config,
    objects: &'a Objects,
    /// Taken whatever the rules say, with the directories above them.
    named: BTreeSet<PathBuf>,
    depth: usize,
    entries: u64,
    bytes: u64,
}

impl Lister<'_> {
    /// Without `rules` nothing in the directory belongs to the project.
    fn list(
        &mut self,
        directory: &Path,
        rules: Option<&Directory>,
        also: Option<ObjectId>,
    ) -> Result<Vec<(OsString, Found)>, Error> {
        let also = tree::read(self.objects, also)?;
        let entries = fs::read_dir(directory)
            .and_then(Iterator::collect::<io::Result<Vec<_>>>)
            .at(directory)?;
        self.depth += 1;
        let found = entries
            .iter()
            .map(|entry| {
                let name = entry.file_name();
                let wanted = also
                    .get(&name)
                    .filter(|entry| **entry != TreeEntry::LeftOut);
                let found = unless_out_of_reach(self.look_at(entry, rules, wanted))?;
                Ok((name, found.unwrap_or(Found::LeftOut)))
            })
            .collect();
        self.depth -= 1;
        found
    }

    fn look_at(
        &mut self,
        entry: &fs::DirEntry,
        rules: Option<&Directory>,
        wanted: Option<&TreeEntry>,
    ) -> Result<Found, Error> {
        self.entries += 1;
        for (what, count, limit) in [
            ("files", self.entries, ENTRIES_MAX),
            ("MiB", self.bytes >> 20, MIB_MAX),
        ] {
            if count > limit {
                return Err(Error::TooLarge { what, limit });
            }
        }
        let path = entry.path();
        let metadata = entry.metadata().at(&path)?;
        let is_ours = || path == self.config.store || self.config.hidden.contains(&path);
        let name = entry.file_name();
        let inside = rules
            .filter(|_| metadata.is_dir())
            .and_then(|it| it.enter(&name));
        let belongs =
            inside.is_some() || !metadata.is_dir() && rules.is_some_and(|it| it.has_file(&name));
        let is_left_out = NEVER_KEPT.iter().any(|never| name == *never)
            || (metadata.is_dir() && (is_ours() || self.depth >= DEPTH_MAX))
            || !(belongs || wanted.is_some() || self.named.contains(&path));
        Ok(match metadata.file_type() {
            _ if is_left_out => Found::LeftOut,
            kind if kind.is_dir() => Found::Directory(
                metadata,
                self.list(&path, inside.as_ref(), wanted.and_then(TreeEntry::entries))?,
            ),
            kind if kind.is_symlink() => Found::Symlink,
            kind if kind.is_file() && metadata.len() <= FILE_BYTES_MAX => {
                self.bytes += metadata.len();
                Found::File(metadata)
            }
            _ => Found::LeftOut,
        })
    }
}

fn store(
    objects: &mut Objects,
    cache: &mut StatCache,
    directory: &Path,
    found: Vec<(OsString, Found)>,
    before: ContentBefore<'_>,
) -> Result<ObjectId, Error> {
    let mode = |metadata: &Metadata| metadata.mode() & 0o7777;
    let mut entries = Entries::new();
    for (name, found) in found {
        let path = directory.join(&name);
        let entry = match found {
            Found::LeftOut => None,
            Found::Symlink => unless_out_of_reach(fs::read_link(&path).at(&path))?.map(|target| {
                TreeEntry::Symlink {
                    target: target.into(),
                }
            }),
            Found::Directory(metadata, inside) => Some(TreeEntry::Directory {
                mode: mode(&metadata),
                entries: store(objects, cache, &path, inside, before)?,
            }),
            Found::File(metadata) => {
                store_file(objects, cache, &path, &metadata, before)?.map(|content| {
                    TreeEntry::File {
                        mode: mode(&metadata),
                        content,
                    }
                })
            }
        };
        entries.insert(name, entry.unwrap_or(TreeEntry::LeftOut));
    }
    tree::write(objects, &entries)
}

fn store_file(
    objects: &mut Objects,
    cache: &mut StatCache,
    path: &Path,
    metadata: &Metadata,
    before: ContentBefore<'_>,
) -> Result<Option<ObjectId>, Error> {
    if let Some(id) = cache.get(metadata) {
        return Ok(Some(id));
    }
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let Some(file) = unless_out_of_reach(rustix::fs::open(path, flags, Mode::empty()).at(path))?
    else {
        return Ok(None);
    };
    let mut bytes = Vec::with_capacity(metadata.len() as usize + 1);
    if File::from(file)
        .take(FILE_BYTES_MAX + 1)
        .read_to_end(&mut bytes)
        .at(path)? as u64
        > FILE_BYTES_MAX
    {
        return Ok(None);
    }
    let id = objects.put_after(&bytes, |objects| before(objects, path))?;
    // `aiex` before 0.4.0 shares the cache, and takes what it names for whole
    if objects.is_whole(id) {
        cache.insert(metadata, id);
    }
    Ok(Some(id))
}

/// What vanishes meanwhile or is somebody else's does not cost the rest.
fn unless_out_of_reach<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(Error::Io { source, .. })
            if matches!(
                source.kind(),
                ErrorKind::NotFound | ErrorKind::PermissionDenied
            ) =>
        {
            Ok(None)
        }
        other => other.map(Some),
    }
}
