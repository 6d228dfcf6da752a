//! The file that a page is written into: new, or a page that this command wrote before. Whole, or as it was.

use super::page::{GENERATOR, PageHeader};
use crate::environment::{self, Environment};
use crate::error::Error;
use crate::present::table::time;
use crate::project;
use aiex_executor::project_state;
use aiex_proto::code::ErrorCode;
use std::fs::{self, File};
use std::io::{ErrorKind, Read as _};
use std::path::{Path, PathBuf};

/// The mark of a page stands within so many bytes.
const HEAD_BYTES: u64 = 1_024;

/// A place where a page may be written.
#[derive(Debug)]
pub(super) struct PageFile {
    pub(super) path: PathBuf,
    /// As it was named.
    shown: String,
}

impl PageFile {
    /// Looks before anything is written.
    ///
    /// # Errors
    /// When something else is there, or no directory to write into.
    pub(super) fn new(named: &Path, cwd: &Path) -> Result<Self, Error> {
        let path = cwd.join(named);
        let shown = named.display().to_string();
        let refused =
            |message: String, hint| Err(Error::refused(ErrorCode::Conflict, message, hint));
        match fs::symlink_metadata(&path) {
            Ok(found) if found.is_dir() => {
                return refused(
                    format!("{shown} is a directory"),
                    "name a file in it, such as report.html",
                );
            }
            Ok(found) if !found.is_file() || !is_page(&path) => {
                return refused(
                    format!("{shown} exists and is not a report written by this command"),
                    "name another file, or remove this one first",
                );
            }
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let named = named.parent().filter(|dir| !dir.as_os_str().is_empty());
                let dir = named.unwrap_or(Path::new("."));
                fs::read_dir(cwd.join(dir))
                    .map_err(|error| Error::file("write into", dir, &error))?;
            }
            Err(error) => return Err(Error::file("write", named, &error)),
        }
        Ok(Self { path, shown })
    }

    /// Puts the page there, readable by its owner alone.
    pub(super) fn write(&self, page: &str) -> Result<(), Error> {
        Ok(project_state::replace_file(&self.path, page.as_bytes())?)
    }

    /// What a person reads afterwards.
    pub(super) fn told(&self) -> String {
        format!("wrote {}, open it in a browser", self.shown)
    }
}

/// Whether this command wrote a file. One that cannot be read is somebody else's.
fn is_page(path: &Path) -> bool {
    let mut head = Vec::new();
    let read = File::open(path).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
    read.is_ok() && String::from_utf8_lossy(&head).contains(GENERATOR)
}

/// What the page is about, and the time on it.
pub(super) fn subject(named: &Path, environment: &Environment) -> PageHeader {
    let place = environment.cwd.join(named);
    let (project, part) = project::heading(&place, environment.home.as_deref());
    PageHeader {
        project,
        part,
        path: named
            .strip_prefix("./")
            .unwrap_or(named)
            .display()
            .to_string(),
        written: time(environment::now_unix_ms(), &environment::time_zone()),
    }
}

#[cfg(test)]
mod tests;
