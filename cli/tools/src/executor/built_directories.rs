//! Finds each `.git` in `_build` and `node_modules`, which are too large to be listed around every command.
//!
//! A directory is listed again only when its change time is another, which no code can set back.

use std::{
    collections::HashMap,
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use aiex_project::clock::today_s;

/// Directories of one search.
pub(super) const DIRECTORIES_MAX: usize = 200_000;
/// A directory that changed more recently may change again within the same tick of the files' clock.
const SETTLED_S: i64 = 3;

/// A handle on the listings of the last search; its clones share them.
#[derive(Debug, Clone, Default)]
pub(super) struct BuiltDirectories(Arc<Mutex<HashMap<PathBuf, BuiltListing>>>);

#[derive(Debug)]
struct BuiltListing {
    /// Inode and change time; `None` when they would not show the next change.
    stamp: Option<(u64, i64, i64)>,
    directories: Vec<PathBuf>,
    has_git: bool,
}

impl BuiltDirectories {
    /// Follows no link. `None` beyond [`DIRECTORIES_MAX`].
    pub(super) fn repositories(&self, tops: Vec<PathBuf>) -> Option<Vec<PathBuf>> {
        self.repositories_at(tops, today_s())
    }

    fn repositories_at(&self, mut waiting: Vec<PathBuf>, now_s: i64) -> Option<Vec<PathBuf>> {
        let mut listings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (mut earlier, mut found) = (std::mem::take(&mut *listings), Vec::new());
        while let Some(directory) = waiting.pop() {
            let Some(metadata) = directory
                .symlink_metadata()
                .ok()
                .filter(fs::Metadata::is_dir)
            else {
                continue;
            };
            if listings.len() >= DIRECTORIES_MAX {
                return None;
            }
            let stamp = (metadata.ino(), metadata.ctime(), metadata.ctime_nsec());
            let is_settled = metadata.ctime() <= now_s - SETTLED_S;
            let listing = earlier
                .remove(&directory)
                .filter(|listing| listing.stamp == Some(stamp))
                .unwrap_or_else(|| list(&directory, is_settled.then_some(stamp)));
            if listing.has_git {
                found.push(directory.join(".git"));
            }
            waiting.extend(listing.directories.iter().cloned());
            listings.insert(directory, listing);
        }
        Some(found)
    }
}

fn list(directory: &Path, stamp: Option<(u64, i64, i64)>) -> BuiltListing {
    let entries = fs::read_dir(directory).ok();
    let mut listing = BuiltListing {
        stamp: stamp.filter(|_| entries.is_some()),
        directories: Vec::new(),
        has_git: false,
    };
    for entry in entries.into_iter().flatten().flatten() {
        if entry.file_name() == ".git" {
            listing.has_git = true;
        } else if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            listing.directories.push(entry.path());
        }
    }
    listing
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_settled_directory_is_not_listed_again() {
        let place = tempfile::tempdir().unwrap();
        let git = place.path().join("a/b/.git");
        fs::create_dir_all(&git).unwrap();
        std::os::unix::fs::symlink("a", place.path().join("link")).unwrap();
        for (now_s, is_listed_again) in [(0, true), (i64::MAX, false)] {
            let built = BuiltDirectories::default();
            let search = || {
                built
                    .repositories_at(vec![place.path().to_owned()], now_s)
                    .unwrap()
            };
            assert_eq!(search(), [git.as_path()]);
            for listing in built.0.lock().unwrap().values_mut() {
                listing.has_git = false;
            }
            assert_eq!(!search().is_empty(), is_listed_again);
        }
    }
}
