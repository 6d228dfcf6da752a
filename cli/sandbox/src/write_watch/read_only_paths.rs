//! Notices when a command tries to change a path that is read-only for it. The sandbox refuses the change, but a
//! script may go on without a word, so the output cannot tell.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use super::system_calls::{AnnouncedWrite, WRITING};

/// The files and directories that are read-only for a command, as absolute paths.
#[derive(Debug, Default)]
pub(super) struct ReadOnlyPaths {
    pub(super) all: Vec<PathBuf>,
    /// The read-only paths that the command has tried to change.
    pub(super) attempted: BTreeSet<PathBuf>,
}

impl ReadOnlyPaths {
    /// Takes note of a system call before it runs. A call that would have changed nothing anyway does not count.
    pub(super) fn note(&mut self, write: &AnnouncedWrite) {
        if self.all.is_empty() {
            return;
        }

        let exists = |path: &Path| path.symlink_metadata().is_ok();
        match write {
            // The kernel announces every `openat2`, whose flags a filter cannot see.
            AnnouncedWrite::Open { flags, .. } if flags & WRITING == 0 => {}
            AnnouncedWrite::Open { path, .. } | AnnouncedWrite::Alter(path) => {
                // These calls follow a link in the last part of the path.
                let real = path.canonicalize();
                self.note_change(real.as_deref().unwrap_or(path));
            }
            AnnouncedWrite::Create(path) if !exists(path) => self.note_change(path),
            AnnouncedWrite::Remove(path) if exists(path) => self.note_change(path),
            AnnouncedWrite::Rename { from, to } => {
                self.note_change(from);
                self.note_change(to);
                self.note_move(from);
            }
            AnnouncedWrite::Create(_) | AnnouncedWrite::Remove(_) => {}
        }
    }

    fn note_change(&mut self, path: &Path) {
        if let Some(path) = with_real_parent(path) {
            let hit = self
                .all
                .iter()
                .filter(|read_only| path.starts_with(read_only));
            self.attempted.extend(hit.cloned());
        }
    }

    /// A directory that holds a read-only path cannot be moved either.
    fn note_move(&mut self, directory: &Path) {
        if let Some(directory) = with_real_parent(directory) {
            let hit = self
                .all
                .iter()
                .filter(|read_only| read_only.starts_with(&directory));
            self.attempted.extend(hit.cloned());
        }
    }
}

fn with_real_parent(path: &Path) -> Option<PathBuf> {
    Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
}
