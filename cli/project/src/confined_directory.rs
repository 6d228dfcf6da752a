//! Confines file operations to one directory, which is held open by a descriptor.
//!
//! A path is opened name by name with `O_NOFOLLOW`. That makes the check and the open one step, so nobody can swap in a
//! link between the two. No operation beneath a root accepts an absolute path or `..`.

use std::{
    io::{Read, Write},
    os::fd::{AsFd, BorrowedFd, OwnedFd},
    path::{Path, PathBuf},
    sync::Arc,
};

use rustix::{
    fs::{self, AtFlags, FileType, Mode, OFlags, RawMode, Stat},
    io::{Errno, retry_on_intr},
};

use crate::{
    digest::content_hash,
    error::{ProjectError, Result},
    file_rules::FileRules,
    path::WorkspacePath,
};

/// The size in bytes of the largest text file that a tool reads whole or writes.
pub const TEXT_BYTES_MAX: u64 = 4 << 20;
/// The name of the file in Hex's home directory that holds the person's keys.
pub const HEX_KEYS_FILE: &str = "hex.config";
/// The bits of a file's mode that survive a rewrite. The set-id bits and the sticky bit are dropped.
const MODE_KEPT: RawMode = 0o777;
/// The flags for opening a directory that a path only passes through. On Linux this needs no permission to list it.
#[cfg(target_os = "linux")]
const TO_PASS: OFlags = OFlags::PATH;
#[cfg(not(target_os = "linux"))]
const TO_PASS: OFlags = OFlags::RDONLY;

/// A text file as it was read, with its hash and with the owner that a rewrite has to keep.
#[derive(Debug, Clone)]
pub struct TextFile {
    pub content: String,
    pub hash: String,
    pub owner: FileOwner,
}

/// The owner and the mode of a file, which its replacement should get too.
#[derive(Debug, Clone, Copy)]
pub struct FileOwner {
    mode: RawMode,
    user: u32,
    group: u32,
}

/// A directory that tools may reach. Every path is resolved beneath it.
#[derive(Debug, Clone)]
pub struct Root {
    directory: Arc<OwnedFd>,
    location: PathBuf,
    writable: bool,
    /// The directories beneath the root in which every path is refused.
    hidden: Vec<WorkspacePath>,
    /// This is set for a directory outside the project. Inside the project, the person is asked about such a file
    /// instead.
    refuses_hex_keys: bool,
    /// The rules that say which files the current call may not read or write.
    rules: Arc<FileRules>,
}

impl Root {
    /// Opens a directory and keeps it open, so that renaming it later does not redirect any operation.
    ///
    /// # Errors
    /// Returns [`ProjectError::Missing`], [`ProjectError::Unreadable`], [`ProjectError::NotDirectory`] or an I/O error.
    pub fn open(location: &Path, writable: bool) -> Result<Self> {
        let shown = location.display().to_string();
        let location = location
            .canonicalize()
            .map_err(|error| match error.kind() {
                std::io::ErrorKind::NotFound => ProjectError::Missing {
                    path: shown.clone(),
                },
                std::io::ErrorKind::PermissionDenied => ProjectError::Unreadable {
                    path: shown.clone(),
                },
                _ => ProjectError::io(format!("resolving {shown}"), error),
            })?;

        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
        let directory =
            fs::open(&location, flags, Mode::empty()).map_err(|errno| translate(errno, &shown))?;

        Ok(Self {
            directory: Arc::new(directory),
            rules: Arc::default(),
            location,
            writable,
            hidden: Vec::new(),
            refuses_hex_keys: false,
        })
    }

    /// Hides the given directories. Those that do not lie beneath this root are ignored.
    pub fn without(mut self, directories: &[PathBuf]) -> Self {
        let beneath = |directory: &PathBuf| {
            let inside = real_path(directory);
            let inside = inside.strip_prefix(&self.location).ok()?.to_str()?;
            WorkspacePath::parse(inside).ok()
        };

        self.hidden = directories.iter().filter_map(beneath).collect();
        self
    }

    /// Makes the root refuse every file that is called [`HEX_KEYS_FILE`].
    pub const fn without_hex_keys(mut self) -> Self {
        self.refuses_hex_keys = true;
        self
    }

    /// Returns the same directory with other file rules.
    pub fn under(&self, rules: &Arc<FileRules>) -> Self {
        Self {
            rules: Arc::clone(rules),
            ..self.clone()
        }
    }

    /// Returns the absolute paths of the hidden directories beneath this root.
    pub fn hidden(&self) -> impl Iterator<Item = PathBuf> {
        let hidden = self.hidden.iter();
        hidden.map(|path| self.location.join(path.as_str()))
    }

    /// Returns the real path that the directory had when it was opened. Messages, mounts and child processes need it.
    pub fn location(&self) -> &Path {
        &self.location
    }

    /// Returns the text of a file, or an empty text if the path is not valid or the file cannot be read as text.
    pub fn text_or_empty(&self, path: &str) -> String {
        let file = WorkspacePath::parse(path).and_then(|path| self.read_text(&path));
        file.map(|file| file.content).unwrap_or_default()
    }

    /// Reads a whole text file.
    ///
    /// # Errors
    /// Fails unless the path names a readable, regular UTF-8 file of at most [`TEXT_BYTES_MAX`] bytes without a NUL.
    pub fn read_text(&self, path: &WorkspacePath) -> Result<TextFile> {
        let file = self.open_file(path)?;
        let stat = fs::fstat(&file).map_err(|errno| translate(errno, path.for_kernel()))?;
        require_regular(&stat, path)?;
        let size = u64::try_from(stat.st_size).unwrap_or(0);
        if size > TEXT_BYTES_MAX {
            return Err(too_large(path, size));
        }

        // The file may have grown since we asked for its size. Reading one byte past the limit reveals that.
        let mut bytes = Vec::with_capacity(usize::try_from(size).unwrap_or(0) + 1);
        std::fs::File::from(file)
            .take(TEXT_BYTES_MAX + 1)
            .read_to_end(&mut bytes)
            .map_err(|error| ProjectError::io(format!("reading {path}"), error))?;
        if bytes.len() as u64 > TEXT_BYTES_MAX {
            return Err(too_large(path, bytes.len() as u64));
        }

        let content = decode(bytes, path)?;
        Ok(TextFile {
            hash: content_hash(&content),
            content,
            owner: FileOwner {
                mode: stat.st_mode & MODE_KEPT,
                user: stat.st_uid,
                group: stat.st_gid,
            },
        })
    }

    /// Reads a text file like [`Self::read_text`], but returns `None` if the file does not exist.
    pub fn read_text_if_any(&self, path: &WorkspacePath) -> Result<Option<TextFile>> {
        match self.read_text(path) {
            Ok(file) => Ok(Some(file)),
            Err(ProjectError::Missing { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns the type of the entry at the path, without opening it or following a link.
    pub fn kind(&self, path: &WorkspacePath) -> Result<FileType> {
        Ok(FileType::from_raw_mode(self.stat(path)?.st_mode))
    }

    /// Checks that tools may write the path, so that a write can be refused before anything is prepared.
    ///
    /// # Errors
    /// Fails if a rule forbids the write, the root is read-only or the name is protected. It also fails if the path
    /// passes a link, or names anything but a regular file with one hard link.
    pub fn check_writable(&self, path: &WorkspacePath) -> Result<()> {
        self.rules.check_write(&self.location.join(path.as_str()))?;
        if !self.writable {
            return Err(ProjectError::ReadOnly {
                path: path.to_string(),
            });
        }
        if path.is_protected() {
            return Err(ProjectError::Protected {
                path: path.to_string(),
            });
        }

        match self.stat(path) {
            Ok(stat) => {
                require_regular(&stat, path)?;
                if stat.st_nlink > 1 {
                    return Err(ProjectError::HardLinked {
                        path: path.to_string(),
                        links: widened(stat.st_nlink),
                    });
                }
                Ok(())
            }
            // A file that does not exist yet may be created.
            Err(ProjectError::Missing { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Replaces or creates a file atomically, so that a reader sees the old text or the new text and never a part.
    ///
    /// The text goes into a file called `temporary` in the same directory. That file is synced and renamed, and then
    /// the directory is synced. If a crash has left a file of that name behind, it is removed first.
    pub fn write_text(
        &self,
        path: &WorkspacePath,
        content: &str,
        owner: Option<FileOwner>,
        temporary: &str,
    ) -> Result<()> {
        self.check_writable(path)?;
        let Some((parent, name)) = path.split_last() else {
            return Err(ProjectError::NotRegular {
                path: path.to_string(),
                found: "a directory",
            });
        };

        let directory = self.make_directory(&parent)?;
        let failed = |errno: Errno| translate(errno, path.for_kernel());
        let flags =
            OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        // A new file gets what the umask leaves of 0666. A replacement stays private until it gets the old file's mode.
        let mode = Mode::from_raw_mode(if owner.is_some() { 0o600 } else { 0o666 });
        let created = match fs::openat(&directory, temporary, flags, mode) {
            Err(Errno::EXIST) => {
                fs::unlinkat(&directory, temporary, AtFlags::empty()).map_err(failed)?;
                fs::openat(&directory, temporary, flags, mode)
            }
            other => other,
        };

        let mut file = std::fs::File::from(created.map_err(failed)?);
        let written = fill(&mut file, content, owner)
            .map_err(|error| ProjectError::io(format!("writing {path}"), error))
            .and_then(|()| fs::renameat(&directory, temporary, &directory, name).map_err(failed));
        if let Err(error) = written {
            // Nobody else uses the temporary file. If removing it fails too, only a file with a protected name is left.
            fs::unlinkat(&directory, temporary, AtFlags::empty()).ok();
            return Err(error);
        }

        fs::fsync(&directory).map_err(failed)
    }

    /// Returns the target of a symbolic link, or `None` if the path is not a link that can be read.
    pub fn read_link(&self, path: &WorkspacePath) -> Option<PathBuf> {
        let target = self.at_last_name(path, |directory, name| {
            fs::readlinkat(directory, name, Vec::new())
        });
        Some(target.ok()?.into_string().ok()?.into())
    }

    /// Creates a symbolic link and the directories above it, and fails if the name is taken. This does not call
    /// [`Self::check_writable`].
    pub fn link(&self, path: &WorkspacePath, target: &Path) -> Result<()> {
        let (parent, name) = path.split_last().unwrap_or((WorkspacePath::root(), "."));
        fs::symlinkat(target, self.make_directory(&parent)?, name)
            .map_err(|errno| translate(errno, path.for_kernel()))
    }

    /// Removes a file. It is not an error if the file is already gone.
    pub fn remove_file(&self, path: &WorkspacePath) -> Result<()> {
        self.check_writable(path)?;
        let Some((parent, name)) = path.split_last() else {
            return Err(ProjectError::NotRegular {
                path: path.to_string(),
                found: "a directory",
            });
        };

        let directory = match self.open_directory(&parent) {
            Err(ProjectError::Missing { .. }) => return Ok(()),
            other => other?,
        };

        match fs::unlinkat(&directory, name, AtFlags::empty()) {
            Ok(()) | Err(Errno::NOENT) => {
                fs::fsync(&directory).map_err(|errno| translate(errno, path.for_kernel()))
            }
            Err(errno) => Err(translate(errno, path.for_kernel())),
        }
    }

    /// Fails if the rules of the current call forbid reading the path. This opens nothing.
    pub fn check_readable(&self, path: &WorkspacePath) -> Result<()> {
        self.rules.check_read(&self.location.join(path.as_str()))
    }

    /// Opens a regular file for reading. This follows no link, and does not block on a FIFO.
    pub fn open_file(&self, path: &WorkspacePath) -> Result<OwnedFd> {
        self.check_readable(path)?;

        // We check the type first, because merely opening a device or a FIFO can have effects.
        require_regular(&self.stat(path)?, path)?;
        self.open_beneath(path, OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY)
    }

    /// Opens a directory for listing.
    pub fn open_directory(&self, path: &WorkspacePath) -> Result<OwnedFd> {
        self.open_beneath(path, OFlags::RDONLY | OFlags::DIRECTORY)
    }

    /// Opens a directory, after creating it and the directories above it if they are missing.
    fn make_directory(&self, path: &WorkspacePath) -> Result<OwnedFd> {
        match self.open_directory(path) {
            Err(ProjectError::Missing { .. }) => {}
            other => return other,
        }

        let Some((parent, name)) = path.split_last() else {
            return Err(ProjectError::Missing {
                path: path.to_string(),
            });
        };
        let parent_directory = self.make_directory(&parent)?;
        match fs::mkdirat(&parent_directory, name, Mode::from_raw_mode(0o777)) {
            // Somebody else may have created the directory in the meantime.
            Ok(()) | Err(Errno::EXIST) => {}
            Err(errno) => return Err(translate(errno, path.for_kernel())),
        }
        fs::fsync(&parent_directory).map_err(|errno| translate(errno, path.for_kernel()))?;

        self.open_directory(path)
    }

    fn stat(&self, path: &WorkspacePath) -> Result<Stat> {
        self.at_last_name(path, |directory, name| {
            fs::statat(directory, name, AtFlags::SYMLINK_NOFOLLOW)
        })
    }

    fn open_beneath(&self, path: &WorkspacePath, flags: OFlags) -> Result<OwnedFd> {
        self.at_last_name(path, |directory, name| open_name(directory, name, flags))
    }

    /// Walks down the path without following a link. Then it calls `act` with the directory that holds the last name,
    /// and with that name.
    fn at_last_name<T>(
        &self,
        path: &WorkspacePath,
        act: impl FnOnce(BorrowedFd<'_>, &str) -> rustix::io::Result<T>,
    ) -> Result<T> {
        if self.hidden.iter().any(|hidden| path.is_beneath(hidden)) {
            return Err(ProjectError::PathRefused {
                path: path.to_string(),
                reason: "it is internal to aiex",
            });
        }

        let failed = |errno| translate(errno, path.for_kernel());
        let mut names = path.for_kernel().split('/');
        let last = names.next_back().unwrap_or(".");
        if self.refuses_hex_keys && last.eq_ignore_ascii_case(HEX_KEYS_FILE) {
            return Err(ProjectError::PathRefused {
                path: path.to_string(),
                reason: "it may hold the user's Hex keys",
            });
        }

        // `WorkspacePath::child` does not check its name, so a `..` can still get this far.
        if names.clone().chain([last]).any(|name| name == "..") {
            return Err(failed(Errno::XDEV));
        }

        let mut reached: Option<OwnedFd> = None;
        for name in names {
            let directory = reached.as_ref().unwrap_or(&self.directory);
            reached = Some(enter(directory.as_fd(), name).map_err(failed)?);
        }
        act(reached.as_ref().unwrap_or(&self.directory).as_fd(), last).map_err(failed)
    }
}

/// Opens one entry of a directory. A symbolic link always fails with [`Errno::LOOP`], although systems differ in the
/// error that they report for it.
fn open_name(directory: BorrowedFd<'_>, name: &str, flags: OFlags) -> rustix::io::Result<OwnedFd> {
    let flags = flags | OFlags::CLOEXEC | OFlags::NOFOLLOW;
    retry_on_intr(|| fs::openat(directory, name, flags, Mode::empty())).map_err(|errno| {
        let found = fs::statat(directory, name, AtFlags::SYMLINK_NOFOLLOW);
        match found.map(|stat| FileType::from_raw_mode(stat.st_mode)) {
            Ok(FileType::Symlink) => Errno::LOOP,
            _ => errno,
        }
    })
}

/// Opens a directory that a path passes through.
fn enter(directory: BorrowedFd<'_>, name: &str) -> rustix::io::Result<OwnedFd> {
    open_name(directory, name, TO_PASS | OFlags::DIRECTORY)
}

/// Converts a link count, whose integer type differs between systems.
fn widened(links: impl Into<u64>) -> u64 {
    links.into()
}

/// Resolves the symbolic links in the part of the path that exists, and keeps the rest as it is.
fn real_path(path: &Path) -> PathBuf {
    let real = |above: &Path| {
        Some(
            above
                .canonicalize()
                .ok()?
                .join(path.strip_prefix(above).ok()?),
        )
    };

    path.ancestors()
        .find_map(real)
        .unwrap_or_else(|| path.to_owned())
}

/// Writes the content, gives the file its owner and mode, and syncs it to the disk.
fn fill(file: &mut std::fs::File, content: &str, owner: Option<FileOwner>) -> std::io::Result<()> {
    file.write_all(content.as_bytes())?;

    if let Some(owner) = owner {
        let stat = fs::fstat(&*file)?;
        if (stat.st_uid, stat.st_gid) != (owner.user, owner.group) {
            // Only root may give a file away. For any other user, the rewritten file becomes their own.
            let given = fs::fchown(
                &*file,
                Some(fs::Uid::from_raw(owner.user)),
                Some(fs::Gid::from_raw(owner.group)),
            );
            if given.is_err() {
                tracing::debug!("owner of a rewritten file could not be kept");
            }
        }
        fs::fchmod(&*file, Mode::from_raw_mode(owner.mode))?;
    }

    file.sync_all()
}

/// Turns the bytes of a file into text. A NUL anywhere makes the file binary.
fn decode(bytes: Vec<u8>, path: &WorkspacePath) -> Result<String> {
    if let Some(offset) = bytes.iter().position(|byte| *byte == 0) {
        return Err(ProjectError::Binary {
            path: path.to_string(),
            offset,
        });
    }

    String::from_utf8(bytes).map_err(|error| ProjectError::NotUtf8 {
        path: path.to_string(),
        offset: error.utf8_error().valid_up_to(),
    })
}

fn require_regular(stat: &Stat, path: &WorkspacePath) -> Result<()> {
    let found = match FileType::from_raw_mode(stat.st_mode) {
        FileType::RegularFile => return Ok(()),
        FileType::Symlink => {
            return Err(ProjectError::Escape {
                path: path.to_string(),
            });
        }
        FileType::Directory => "a directory",
        FileType::Fifo => "a FIFO",
        FileType::Socket => "a socket",
        FileType::CharacterDevice | FileType::BlockDevice => "a device",
        _ => "something else",
    };

    Err(ProjectError::NotRegular {
        path: path.to_string(),
        found,
    })
}

fn too_large(path: &WorkspacePath, bytes: u64) -> ProjectError {
    ProjectError::TooLarge {
        path: path.to_string(),
        bytes,
        limit: TEXT_BYTES_MAX,
    }
}

/// Turns the error of a system call on `path` into the error that a person or a model reads.
pub fn translate(errno: Errno, path: &str) -> ProjectError {
    let path = path.to_owned();
    match errno {
        Errno::LOOP | Errno::XDEV => ProjectError::Escape { path },
        Errno::NOENT => ProjectError::Missing { path },
        Errno::NOTDIR => ProjectError::NotDirectory { path },
        Errno::ISDIR => ProjectError::NotRegular {
            path,
            found: "a directory",
        },
        Errno::ACCESS | Errno::PERM => ProjectError::Unreadable { path },
        errno => ProjectError::io(format!("opening {path}"), errno),
    }
}

#[cfg(test)]
mod tests;
