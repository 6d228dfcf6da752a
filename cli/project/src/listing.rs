//! Looks at directories and files without reading their content.

use std::{
    fs,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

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
