//! What a run put on the disk, taken back unless it is kept.

use crate::error::Error;
use std::fs;
use std::path::{Path, PathBuf};

/// Removes files and directories when dropped, and nothing that others put beside them.
#[derive(Debug, Default)]
pub(super) struct Traces {
    files: Vec<PathBuf>,
    /// In the order in which they were made.
    directories: Vec<PathBuf>,
}

impl Traces {
    /// Makes a directory with those above it.
    ///
    /// # Errors
    /// When it cannot be made.
    pub(super) fn make_directory(&mut self, directory: &Path) -> Result<(), Error> {
        let missing: Vec<&Path> = directory
            .ancestors()
            .take_while(|path| !path.exists())
            .collect();
        for path in missing.into_iter().rev() {
            fs::create_dir(path).map_err(|error| Error::file("create", path, &error))?;
            self.directories.push(path.to_owned());
        }
        Ok(())
    }

    /// Takes note of a file that is about to be written.
    ///
    /// # Errors
    /// When its directory cannot be made.
    pub(super) fn expect_file(&mut self, file: PathBuf) -> Result<(), Error> {
        if let Some(directory) = file.parent() {
            self.make_directory(directory)?;
        }
        self.files.push(file);
        Ok(())
    }

    /// Leaves everything where it is.
    pub(super) fn keep(mut self) {
        self.files.clear();
        self.directories.clear();
    }
}

impl Drop for Traces {
    fn drop(&mut self) {
        for file in &self.files {
            let _was_not_written = fs::remove_file(file);
        }
        for directory in self.directories.iter().rev() {
            let _holds_something_else = fs::remove_dir(directory);
        }
    }
}
