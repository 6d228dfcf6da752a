//! The files outside of the project that its tests use: those in the rest of the repository, and in granted folders.
//!
//! They may be very many, so only those are hashed that a test has read. Each is named by its path from the project's
//! root, as in `../NOTICE`, so that records stay true in another checkout.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use serde::Deserialize;

use crate::obstacles::Blocked;

/// The entry of [`crate::inputs::FileHashes`] that changes with any file in the rest of the repository.
pub const SURROUNDINGS: &str = "..";

/// An obstacle names at most this many files.
const NAMED_MAX: usize = 3;

/// The outside files as they were when an attempt began.
pub trait OutsideFiles: std::fmt::Debug {
    /// Returns the name for a path that the VM reports, or `None` for the toolchain, the build and the system.
    fn name(&self, path_in_vm: &Path) -> Option<String>;

    /// Hashes a file, and returns 0 for a missing one.
    ///
    /// Returns `None` if the tests may have seen something else, because the file is hidden or has just been written.
    fn file_hash(&self, name: &str) -> Option<u64>;

    /// Does the same for the names of everything below a directory.
    fn listing_hash(&self, name: &str) -> Option<u64>;

    /// Returns true if the file or the directory's content is on this machine, and the sandbox does not show it.
    fn is_hidden(&self, name: &str, is_listed: bool) -> bool;

    /// Returns the visible files below a directory.
    fn files_below(&self, name: &str) -> Vec<String>;
}

/// Something outside of a Mix project that its code has looked at, as `Aiex.OutsideReads` reports it.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum OutsideRead {
    File(PathBuf),
    /// The code has listed the entries of this directory.
    Directory(PathBuf),
}

/// Returns the names of those reads that the sandbox hides. `root_in_vm` is where the VM sees the workspace.
pub(crate) fn hidden_among(
    reads: &[OutsideRead],
    outside: &dyn OutsideFiles,
    root_in_vm: &Path,
) -> BTreeSet<String> {
    let name_if_hidden = |read: &OutsideRead| {
        let (OutsideRead::File(path) | OutsideRead::Directory(path)) = read;
        if path.starts_with(root_in_vm) {
            return None;
        }

        let is_listed = matches!(read, OutsideRead::Directory(_));
        let name = outside.name(path)?;
        outside.is_hidden(&name, is_listed).then_some(name)
    };

    reads.iter().filter_map(name_if_hidden).collect()
}

/// Returns the obstacle for tests that have looked at hidden files, and so may have passed for want of them.
pub(crate) fn unreadable(names: &BTreeSet<String>) -> Option<Blocked> {
    let mut shown = Vec::from_iter(names.iter().take(NAMED_MAX).cloned()).join(", ");
    if names.len() > NAMED_MAX {
        shown += &format!(" and {} more", names.len() - NAMED_MAX);
    }

    (!names.is_empty()).then(|| {
        Blocked::new(
            format!("the tests read {shown}, which the sandbox hides"),
            "outside of the project, tests see only the repository's files that are neither ignored nor denied; add the folder to read_outside in your config.toml",
        )
    })
}
