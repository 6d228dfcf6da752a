//! Looks at directories and files without reading their content.

use std::{
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

/// A number that changes when one of some files is written, replaced, added or removed. Their order does not matter.
#[derive(Debug, Default, Clone, Copy)]
pub struct ChangeStamp(u64);

impl ChangeStamp {
    /// Returns the stamp of a single file, which need not exist.
    pub fn of(file: &Path) -> u64 {
        let mut stamp = Self::default();
        stamp.add(file, file.symlink_metadata().ok().as_ref());
        stamp.value()
    }

    pub(crate) fn add(&mut self, file: &Path, found: Option<&fs::Metadata>) {
        let mut hasher = blake3::Hasher::new();
        hasher.update(file.as_os_str().as_encoded_bytes());

        // No program can set the time of the last change of status.
        if let Some(found) = found {
            for number in [
                found.size().cast_signed(),
                found.ctime(),
                found.ctime_nsec(),
            ] {
                hasher.update(&number.to_le_bytes());
            }
        }

        let first_bytes = hasher.finalize().as_bytes().first_chunk().copied();
        self.0 = self
            .0
            .wrapping_add(first_bytes.map_or(0, u64::from_le_bytes));
    }

    pub(crate) const fn value(self) -> u64 {
        self.0
    }
}

/// Returns a hash of the names, sizes and times of some files. It changes when one of the files does.
pub fn signature(files: impl IntoIterator<Item = PathBuf>) -> String {
    signature_below(Path::new(""), files)
}

/// Returns the same as [`signature`], but for paths relative to `top`, so that it stays the same in a copy.
pub fn signature_below(top: &Path, files: impl IntoIterator<Item = PathBuf>) -> String {
    let mut hasher = blake3::Hasher::new();
    for file in files {
        if let Ok(entry) = file.symlink_metadata() {
            hasher.update(
                file.strip_prefix(top)
                    .unwrap_or(&file)
                    .as_os_str()
                    .as_encoded_bytes(),
            );
            for number in [
                entry.size().cast_signed(),
                entry.mtime(),
                entry.mtime_nsec(),
            ] {
                hasher.update(&number.to_le_bytes());
            }
        }
    }
    hasher.finalize().to_hex().to_string()
}

/// Returns the sorted names of a directory's entries, or no names if the directory cannot be read.
pub fn names(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut names: Vec<String> = entries
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect();
    names.sort();
    names
}
