//! Where Hex keeps the person's keys, and how to lend a directory without them.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The files that may hold them; they need not exist.
pub(super) fn files(variables: &BTreeMap<String, String>) -> impl Iterator<Item = PathBuf> {
    [
        ("HEX_HOME", ""),
        ("HOME", ".hex"),
        ("HOME", ".config/hex"),
        ("XDG_CONFIG_HOME", "hex"),
    ]
    .into_iter()
    .filter_map(|(name, below)| Some(Path::new(variables.get(name)?).join(below)))
    .map(|home| home.join("hex.config"))
}

/// The place itself, or else those of its parts that hold none of the files. Not every sandbox can hide a part of what it lends.
///
/// `files` are real paths.
pub(super) fn parts_without(place: PathBuf, files: &[PathBuf]) -> Vec<PathBuf> {
    let holds_one = |real: PathBuf| files.iter().any(|file| file.starts_with(&real));
    if files.is_empty() || !place.canonicalize().is_ok_and(holds_one) {
        return vec![place];
    }
    let entries = place.read_dir().into_iter().flatten().flatten();
    // a link is not followed: it may lead anywhere
    entries
        .filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()))
        .flat_map(|entry| parts_without(entry.path(), files))
        .collect()
}
