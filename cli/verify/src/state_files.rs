//! Names and saves the files in which verdicts keep what they know about each Mix project.

use std::{fs::DirBuilder, os::unix::fs::DirBuilderExt, path::Path};

use aiex_project::{WorkspacePath, digest::parts_hash};

/// The directory of the test maps, inside the state directory.
pub const TEST_MAPS: &str = "test-maps";

/// Returns the name of a project's file in one of the state's directories.
pub(crate) fn file_name(project: &WorkspacePath) -> String {
    parts_hash(&[project.as_str()])[..32].to_owned()
}

/// Saves a record. A failure is only logged, because a lost record merely means that its work is done again.
pub(crate) fn save(file: &Path, bytes: &[u8]) {
    let directory = file.parent().unwrap_or(file);
    let created = DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory);

    // The file is replaced by a rename, which follows no link. A directory that the person names may lie in the project.
    let saved = created.and_then(|()| aiex_atomic_file::replace_private(file, bytes));
    if let Err(error) = saved {
        tracing::warn!(%error, file = %file.display(), "could not save a record; its work will be done again");
    }
}
