//! Turns one tree into another on the disk. It works by descriptors and follows no link, and it removes nothing that
//! the first tree does not hold. After a crash, doing it again completes it.

use crate::error::{AtPath as _, Error};
use crate::object_store::{ObjectId, Objects};
use crate::tree::TreeEntry::{self, Directory, File, LeftOut, Symlink};
use crate::tree::{PathChange, differences};
use rustix::fs::{self, AtFlags, Mode, OFlags};
use rustix::io::Errno;
use std::io::Write as _;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

/// A file before it gets its name.
const TEMPORARY: &str = ".aiex-restore.tmp";
const DIRECTORY: OFlags = OFlags::DIRECTORY
    .union(OFlags::NOFOLLOW)
    .union(OFlags::CLOEXEC);

/// Gives the paths that stay as they are, because something is there that no checkpoint could bring back.
pub(crate) fn restore(
    objects: &Objects,
    root: &Path,
    from: Option<ObjectId>,
    to: ObjectId,
) -> Result<Vec<PathBuf>, Error> {
    let mut restorer = Restorer {
        objects,
        kept: Vec::new(),
    };
    let directory = fs::open(root, DIRECTORY, Mode::empty()).at(root)?;
    restorer.directory(&directory, Path::new(""), from, Some(to))?;
    Ok(restorer.kept)
}

struct Restorer<'a> {
    objects: &'a Objects,
    kept: Vec<PathBuf>,
}

impl Restorer<'_> {
    fn directory(
        &mut self,
        directory: &OwnedFd,
        at: &Path,
        from: Option<ObjectId>,
        to: Option<ObjectId>,
    ) -> Result<(), Error> {
        let _only_after_a_crash = fs::unlinkat(directory, TEMPORARY, AtFlags::empty());
        let mut changes = differences(self.objects, from, to)?;
        changes.retain(|change| change.path != Path::new(TEMPORARY));
        changes
            .iter()
            .try_for_each(|change| self.entry(directory, &at.join(&change.path), change))
    }

    fn entry(&mut self, parent: &OwnedFd, path: &Path, change: &PathChange) -> Result<(), Error> {
        let name = change.path.as_path();
        let inside = change.before.as_ref().and_then(TreeEntry::entries);
        let is_free = match (&change.before, &change.after) {
            (_, Some(LeftOut)) | (Some(LeftOut), None) => return Ok(()),
            (Some(LeftOut), _) => false,
            (None, _)
            | (Some(File { .. }), Some(File { .. }))
            | (Some(Directory { .. }), Some(Directory { .. })) => true,
            (Some(Directory { mode, .. }), _) => {
                self.inside(parent, path, *mode, inside, None)?;
                match fs::unlinkat(parent, name, AtFlags::REMOVEDIR) {
                    Err(Errno::NOTEMPTY) => false,
                    removed => removed.at(path).map(|()| true)?,
                }
            }
            (Some(File { .. } | Symlink { .. }), _) => fs::unlinkat(parent, name, AtFlags::empty())
                .at(path)
                .map(|()| true)?,
        };
        match &change.after {
            _ if !is_free => self.kept.push(path.to_owned()),
            None | Some(LeftOut) => {}
            Some(Symlink { target }) => fs::symlinkat(target, parent, name).at(path)?,
            Some(File { mode, content }) => {
                let bytes = self.objects.get(*content)?;
                let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::CLOEXEC;
                let mut file = std::fs::File::from(
                    fs::openat(parent, TEMPORARY, flags, Mode::RUSR | Mode::WUSR).at(path)?,
                );
                file.write_all(&bytes).at(path)?;
                fs::fchmod(&file, mode_of(*mode)).at(path)?;
                fs::renameat(parent, TEMPORARY, parent, name).at(path)?;
            }
            Some(Directory { mode, entries }) => {
                if inside.is_none() {
                    fs::mkdirat(parent, name, Mode::RWXU).at(path)?;
                }
                self.inside(parent, path, *mode, inside, Some(*entries))?;
            }
        }
        Ok(())
    }

    /// Changes what is in a directory, also in a read-only one, and leaves it with `mode`.
    fn inside(
        &mut self,
        parent: &OwnedFd,
        path: &Path,
        mode: u32,
        from: Option<ObjectId>,
        to: Option<ObjectId>,
    ) -> Result<(), Error> {
        let name = path.file_name().unwrap_or_default();
        let directory = fs::openat(parent, name, DIRECTORY, Mode::empty()).at(path)?;
        let present = Mode::from_raw_mode(fs::fstat(&directory).at(path)?.st_mode);
        // only where needed: the directory may be somebody else's
        let change_mode = |from: Mode, to: Mode| {
            if from == to {
                Ok(())
            } else {
                fs::fchmod(&directory, to).at(path)
            }
        };
        change_mode(present, present | Mode::RWXU)?;
        self.directory(&directory, path, from, to)?;
        change_mode(present | Mode::RWXU, mode_of(mode))
    }
}

/// The width of a mode differs between systems; permissions fit all.
const fn mode_of(permissions: u32) -> Mode {
    Mode::from_raw_mode(permissions as fs::RawMode)
}
