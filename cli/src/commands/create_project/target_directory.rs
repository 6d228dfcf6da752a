//! Where a new project goes: a directory that holds nothing yet, alone or among the applications of an umbrella.

use crate::error::Error;
use crate::project::umbrella_around;
use aiex_proto::code::ErrorCode;
use std::fs;
use std::path::{Component, Path, PathBuf};

/// A free place.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct TargetDirectory {
    /// The project's directory; may not exist yet.
    pub(super) directory: PathBuf,
    /// Whether that is the working directory.
    pub(super) is_here: bool,
    /// The umbrella it becomes a part of.
    pub(super) umbrella: Option<PathBuf>,
    /// The name of the application: that of the directory.
    pub(super) app: String,
}

impl TargetDirectory {
    /// Looks at the place that a person named.
    ///
    /// # Errors
    /// When something stands there already.
    pub(super) fn find(cwd: &Path, typed: &Path) -> Result<Self, Error> {
        let directory = real(&plain(&cwd.join(typed)))?;
        check_free(&directory)?;
        let name = directory.file_name().unwrap_or_default();
        Ok(Self {
            app: name.to_string_lossy().into_owned(),
            is_here: directory == real(cwd)?,
            umbrella: umbrella_around(&directory).map(Path::to_owned),
            directory,
        })
    }

    /// From the project to its umbrella: `../..`.
    pub(super) fn way_up(&self) -> Option<String> {
        let inside = self.directory.strip_prefix(self.umbrella.as_ref()?).ok()?;
        Some(vec![".."; inside.components().count()].join("/"))
    }
}

/// The path without `.` and `..`, as `Path.expand/1` takes them away.
fn plain(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => {
                plain.pop();
            }
            part => plain.push(part),
        }
    }
    plain
}

/// The path with the symbolic links of what exists of it followed.
fn real(path: &Path) -> Result<PathBuf, Error> {
    let existing = path.ancestors().find(|path| path.exists());
    let existing = existing.unwrap_or(Path::new("/"));
    let real =
        fs::canonicalize(existing).map_err(|error| Error::file("resolve", existing, &error))?;
    match path.strip_prefix(existing) {
        Ok(rest) if rest != Path::new("") => Ok(real.join(rest)),
        _ => Ok(real),
    }
}

/// A repository may have been made before the project: `.git` alone counts as nothing.
fn check_free(directory: &Path) -> Result<(), Error> {
    let taken = |what: &str| {
        Err(Error::refused(
            ErrorCode::Conflict,
            format!("{} {what}", directory.display()),
            "name a directory that does not exist yet, or an empty one; nothing is overwritten",
        ))
    };
    if !directory.exists() {
        return Ok(());
    }
    if !directory.is_dir() {
        return taken("is a file");
    }
    let entries =
        fs::read_dir(directory).map_err(|error| Error::file("read", directory, &error))?;
    for entry in entries {
        let entry = entry.map_err(|error| Error::file("read", directory, &error))?;
        if entry.file_name() != ".git" {
            return taken("is not empty");
        }
    }
    Ok(())
}
