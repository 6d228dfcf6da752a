//! A directory in which another program leaves its results. That program is not trusted, so no link there is followed.

use std::{fs, io::Read as _, os::unix::fs::PermissionsExt as _, path::Path};

use aiex_checkpoints::Blob;
use rustix::{
    io::Errno,
    process::{Pid, test_kill_process},
};

use crate::{
    ProjectError, Root, WorkspacePath, error::Result, file_copy::COPY_BYTES_MAX, listing::names,
};

const PREFIX: &str = "exchange-";
/// At most this much of one text is read. The results of 100,000 tests fit.
const TEXT_BYTES_MAX: u64 = 32 << 20;

/// The directory is removed when this is dropped.
#[derive(Debug)]
pub struct ScratchDirectory(tempfile::TempDir);

impl ScratchDirectory {
    /// Makes a new directory in `parent`, and removes those that killed programs have left there.
    pub fn new(parent: &Path) -> Result<Self> {
        for name in names(parent) {
            let owner = name
                .strip_prefix(PREFIX)
                .and_then(|rest| rest.split('-').next());
            if owner.is_some_and(|pid| !is_running(pid)) {
                fs::remove_dir_all(parent.join(&name)).ok();
            }
        }

        tempfile::Builder::new()
            .prefix(&format!("{PREFIX}{}-", std::process::id()))
            .tempdir_in(parent)
            .map(Self)
            .map_err(|error| ProjectError::io("making a directory for a program's results", error))
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// Returns the path as an argument for the program.
    pub fn shown(&self) -> String {
        self.path().display().to_string()
    }

    /// Returns the text of a result, or `None` if the program has not written it.
    pub fn text(&self, name: &str) -> Option<String> {
        let root = Root::open(self.path(), false).ok()?;
        let file = root.open_file(&WorkspacePath::parse(name).ok()?).ok()?;

        let bytes = content(&file.into(), TEXT_BYTES_MAX)?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Returns the entries of a list that Git has written with `-z`.
    pub fn names(&self, name: &str) -> Vec<String> {
        let list = self.text(name).unwrap_or_default();
        list.split_terminator('\0').map(str::to_owned).collect()
    }

    /// Returns a file or a link that the program has put there.
    pub fn blob(&self, name: &str) -> Option<Blob> {
        let root = Root::open(self.path(), false).ok()?;
        let path = WorkspacePath::root().child(name);
        if let Some(target) = root.read_link(&path) {
            return Some(Blob::Link(target));
        }

        let file = fs::File::from(root.open_file(&path).ok()?);
        Some(Blob::File {
            is_executable: file.metadata().ok()?.permissions().mode() & 0o100 != 0,
            bytes: content(&file, COPY_BYTES_MAX)?,
        })
    }
}

fn is_running(pid: &str) -> bool {
    let pid = pid.parse().ok().and_then(Pid::from_raw);
    pid.is_some_and(|pid| test_kill_process(pid) != Err(Errno::SRCH))
}

fn content(file: &fs::File, bytes_max: u64) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    file.take(bytes_max).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}
