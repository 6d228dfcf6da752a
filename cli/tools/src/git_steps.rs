//! Keeps what one call changed in Git's directory, so that undo can put branches, stashes and the index back.
//!
//! A step holds the earlier content of each changed file. It never needs objects, because no sandboxed command can
//! delete one. Only calls that nobody was asked about get a step: a commit that the user approved stays after an undo.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use aiex_project::git::GitTips;
use aiex_project::{digest::parts_hash, listing::names};
use serde::{Deserialize, Serialize};

use crate::git_quarantine::hash;

const DIRECTORY: &str = "git-steps";
/// Written last, so it says that the step is whole.
const RECORD: &str = "step.json";
/// Each step may hold a copy of the index, so only the newest are kept.
const STEPS_MAX: usize = 200;

/// The changes of one call.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct GitStep {
    /// The directory that holds the record and the earlier contents.
    #[serde(skip)]
    place: PathBuf,
    /// Git's directory with the objects and references. The paths of `files` begin there.
    common: PathBuf,
    pub(crate) files: BTreeMap<PathBuf, FileVersions>,
    pub(crate) before: GitTips,
    pub(crate) after: GitTips,
}

/// The hashes of one file's content; `None` where there is no such file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FileVersions {
    pub(crate) before: Option<String>,
    pub(crate) after: Option<String>,
}

impl GitStep {
    /// Begins the step of a call. Call [`Self::keep`] for each file before it changes, and then [`Self::finish`].
    pub(crate) fn begin(
        state: &Path,
        call_id: &str,
        common: &Path,
        before: GitTips,
    ) -> io::Result<Self> {
        remove_oldest(&state.join(DIRECTORY));
        let place = place_of(state, call_id);
        fs::create_dir_all(&place)?;

        Ok(Self {
            place,
            common: common.to_owned(),
            files: BTreeMap::new(),
            after: before.clone(),
            before,
        })
    }

    /// Returns the step that a call left, if it left one.
    pub(crate) fn of_call(state: &Path, call_id: &str) -> Option<Self> {
        let place = place_of(state, call_id);
        let step = serde_json::from_slice(&fs::read(place.join(RECORD)).ok()?).ok()?;
        Some(Self { place, ..step })
    }

    /// Copies a file of Git's directory that may be about to change.
    pub(crate) fn keep(&mut self, path: &Path) -> io::Result<()> {
        let file = self.common.join(path);
        let content = read_if_any(&file)?;
        let before = content.as_deref().map(hash);

        if let (Some(content), Some(name)) = (&content, &before) {
            let mut copy = File::create(self.place.join(name))?;
            copy.write_all(content)?;
            // Git compares the index's time with the times of the files, so the copy keeps it.
            copy.set_modified(file.metadata()?.modified()?)?;
        }

        let after = before.clone();
        self.files
            .insert(path.to_owned(), FileVersions { before, after });
        Ok(())
    }

    /// Records what became of the kept files. A step that has only refreshed the index is not stored.
    pub(crate) fn finish(&mut self, after: GitTips) -> io::Result<()> {
        self.after = after;
        for (path, versions) in &mut self.files {
            versions.after = read_if_any(&self.common.join(path))?.as_deref().map(hash);
        }
        self.files
            .retain(|_, versions| versions.before != versions.after);

        let is_unchanged = self.before.has_checkout_of(&self.after);
        if is_unchanged && self.files.keys().all(|path| is_incidental(path)) {
            return fs::remove_dir_all(&self.place);
        }
        aiex_atomic_file::replace_private(&self.place.join(RECORD), &serde_json::to_vec(self)?)
    }

    /// Returns the hash of what a file of Git's directory holds now.
    pub(crate) fn present_version(&self, path: &Path) -> io::Result<Option<String>> {
        Ok(read_if_any(&self.common.join(path))?.as_deref().map(hash))
    }

    /// Puts the earlier files back, and removes the step. The caller has checked that nobody changed Git's state since.
    pub(crate) fn revert(&self) -> io::Result<()> {
        // A reference may have moved from one file into another, so nothing is deleted before all is written.
        let (written, deleted): (Vec<_>, Vec<_>) = self
            .files
            .iter()
            .partition(|(_, versions)| versions.before.is_some());

        // A branch `a/b` may stand where the file of a branch `a` has to go, so such a file comes last.
        let (blocked, free): (Vec<_>, Vec<_>) = written.into_iter().partition(|(path, _)| {
            let is_in_the_way = |other: &Path| other.starts_with(path) || path.starts_with(other);
            deleted.iter().any(|(other, _)| is_in_the_way(other))
        });

        for (path, versions) in free.into_iter().chain(deleted).chain(blocked) {
            // An editor refreshes the index at any time. Any other file that has changed is somebody else's now.
            if path.ends_with("index") || self.present_version(path)? == versions.after {
                self.restore(path, versions.before.as_deref())?;
            }
        }

        match fs::remove_dir_all(&self.place) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    /// Replaces or deletes a file under Git's own lock.
    fn restore(&self, path: &Path, version: Option<&str>) -> io::Result<()> {
        let file = self.common.join(path);
        let lock = PathBuf::from(format!("{}.lock", file.display()));
        fs::create_dir_all(file.parent().unwrap_or(&self.common))?;
        let mut locked = File::create_new(&lock).map_err(|error| {
            io::Error::other(format!("cannot create {}: {error}", lock.display()))
        })?;

        let restored = match version {
            Some(name) => File::open(self.place.join(name)).and_then(|mut copy| {
                io::copy(&mut copy, &mut locked)?;
                locked.set_modified(copy.metadata()?.modified()?)?;
                fs::rename(&lock, &file)
            }),
            None => fs::remove_file(&file),
        };
        if version.is_none() || restored.is_err() {
            fs::remove_file(&lock).ok();
        }

        // An empty `rebase-merge` would still mean that a rebase is under way. Git itself needs `refs/heads`.
        let emptied = path.ancestors().skip(1).take_while(|above| {
            version.is_none()
                && !["", "refs", "refs/heads", "refs/tags"]
                    .map(Path::new)
                    .contains(above)
        });
        for above in emptied {
            fs::remove_dir(self.common.join(above)).ok();
        }
        restored
    }
}

/// Returns true for a file that Git rewrites in passing, and whose change is no reason to keep Git's state.
pub(crate) fn is_incidental(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_log = path.iter().any(|part| part == "logs") && !path.starts_with("refs");

    // The stash is nothing but its log.
    is_log && !path.ends_with("refs/stash")
        || !path.starts_with("refs")
            && ([
                "index",
                "config",
                "ORIG_HEAD",
                "COMMIT_EDITMSG",
                "AUTO_MERGE",
            ]
            .contains(&&*name)
                || name.starts_with("sharedindex."))
}

fn place_of(state: &Path, call_id: &str) -> PathBuf {
    state.join(DIRECTORY).join(parts_hash(&[call_id]))
}

fn remove_oldest(directory: &Path) {
    let mut steps = Vec::from_iter(names(directory).iter().map(|name| directory.join(name)));
    steps.sort_by_cached_key(|step| step.metadata().and_then(|found| found.modified()).ok());
    for step in steps.iter().rev().skip(STEPS_MAX) {
        fs::remove_dir_all(step).ok();
    }
}

fn read_if_any(file: &Path) -> io::Result<Option<Vec<u8>>> {
    use io::ErrorKind::{IsADirectory, NotADirectory, NotFound};

    match fs::read(file) {
        Err(error) if [NotFound, IsADirectory, NotADirectory].contains(&error.kind()) => Ok(None),
        read => read.map(Some),
    }
}
