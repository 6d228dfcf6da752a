//! Compares a file with the pointer that Git LFS has stored in its place.

use std::{fs::File, io::Read as _, os::unix::fs::PermissionsExt as _, path::Path};

use aiex_checkpoints::Blob;
use sha2::{Digest as _, Sha256};

use crate::{Root, WorkspacePath};

const FIRST_LINE: &str = "version https://git-lfs.github.com/spec/v1";
const BUFFER_BYTES: usize = 64 << 10;

/// Returns true if `pointer` stands for exactly the file that is at `path` in `directory` now.
pub(super) fn points_to(pointer: &Blob, directory: &Path, path: &str) -> bool {
    let Blob::File { is_executable, .. } = pointer else {
        return false;
    };

    let present = pointer_for(directory, path);
    present.is_some_and(|(text, is_executable_now)| {
        pointer.text() == Some(&text) && *is_executable == is_executable_now
    })
}

/// Returns the pointer that Git LFS would store for a file, and whether the file is executable.
fn pointer_for(directory: &Path, path: &str) -> Option<(String, bool)> {
    let root = Root::open(directory, false).ok()?;
    let mut file = File::from(root.open_file(&WorkspacePath::parse(path).ok()?).ok()?);
    let found = file.metadata().ok()?;

    let (mut hasher, mut buffer) = (Sha256::new(), vec![0; BUFFER_BYTES]);
    loop {
        match file.read(&mut buffer).ok()? {
            0 => break,
            count => hasher.update(&buffer[..count]),
        }
    }

    let digits = String::from_iter(hasher.finalize().iter().map(|byte| format!("{byte:02x}")));
    let text = format!("{FIRST_LINE}\noid sha256:{digits}\nsize {}\n", found.len());
    Some((text, found.permissions().mode() & 0o100 != 0))
}
