//! A directory held by descriptor; every file operation resolves beneath it.
//!
//! A path is opened name by name with `O_NOFOLLOW`, which makes the check and the open one step, so nobody can swap a
//! link in between. No operation here takes an absolute path or `..`.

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

/// Largest text file a tool reads or writes, in bytes.
pub const TEXT_BYTES_MAX: u64 = 4 << 20;
/// Where Hex keeps a person's keys, in its home.
pub const HEX_KEYS_FILE: &str = "hex.config";
/// Bits of the mode that survive a write: set-id bits are dropped.
const MODE_KEPT: RawMode = 0o777;
/// How a directory on the way is opened. Linux can do without the right to list it.
#[cfg(target_os = "linux")]
const TO_PASS: OFlags = OFlags::PATH;
#[cfg(not(target_os = "linux"))]
const TO_PASS: OFlags = OFlags::RDONLY;

/// A text file as it was read: content, hash and what a rewrite must keep.
#[derive(Debug, Clone)]
pub struct TextFile {
    pub content: String,
    pub hash: String,
    pub owner: FileOwner,
}

/// Owner and mode of a file that is about to be replaced.
#[derive(Debug, Clone, Copy)]
pub struct FileOwner {
    mode: RawMode,
    user: u32,
    group: u32,
}

/// One directory that tools may touch.
#[derive(Debug, Clone)]
pub struct Root {
    directory: Arc<OwnedFd>,
    location: PathBuf,
    writable: bool,
    /// Directories beneath it that count as not there.
    hidden: Vec<WorkspacePath>,
    /// For a directory outside. In the project, the person is asked about such a file.
    refuses_hex_keys: bool,
    /// What the present call may not read or write.
    rules: Arc<FileRules>,
}

impl Root {
    /// Opens a directory and keeps it; later renames of the path do not matter.
    ///
    /// # Errors
    /// [`ProjectError::Missing`], [`ProjectError::NotDirectory`] or an I/O error.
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

    /// Leaves out those of the directories that lie beneath it.
    pub fn without(mut self, directories: &[PathBuf]) -> Self {
        let beneath = |directory: &PathBuf| {
            let inside = real_path(directory);
            let inside = inside.strip_prefix(&self.location).ok()?.to_str()?;
            WorkspacePath::parse(inside).ok()
        };
        self.hidden = directories.iter().filter_map(beneath).collect();
        self
    }

    /// Refuses every [`HEX_KEYS_FILE`] beneath it.
    pub const fn without_hex_keys(mut self) -> Self {
        self.refuses_hex_keys = true;
        self
    }

    /// The same directory under other rules.
    pub fn under(&self, rules: &Arc<FileRules>) -> Self {
        Self {
            rules: Arc::clone(rules),
            ..self.clone()
        }
    }

    /// The directories beneath it that are left out.
    pub fn hidden(&self) -> impl Iterator<Item = PathBuf> {
        let hidden = self.hidden.iter();
        hidden.map(|path| self.location.join(path.as_str()))
    }

    /// Where the directory was when it was opened; for display, mounts and child processes.
    pub fn location(&self) -> &Path {
        &self.location
    }

    /// Returns the text of a file, or an empty text if the path is not valid or the file cannot be read as text.
    pub fn text_or_empty(&self, path: &str) -> String {
        let file = WorkspacePath::parse(path).and_then(|path| self.read_text(&path));
        file.map(|file| file.content).unwrap_or_default()
    }

    /// Reads a text file whole.
    ///
    /// # Errors
    /// Everything that is not a readable, regular, UTF-8 file of at most [`TEXT_BYTES_MAX`].
    pub fn read_text(&self, path: &WorkspacePath) -> Result<TextFile> {
        let file = self.open_file(path)?;
        let stat = fs::fstat(&file).map_err(|errno| translate(errno, path.for_kernel()))?;
        require_regular(&stat, path)?;
        let size = u64::try_from(stat.st_size).unwrap_or(0);
        if size > TEXT_BYTES_MAX {
            return Err(too_large(path, size));
        }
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

    /// Reads a text file, or `None` when it does not exist.
    pub fn read_text_if_any(&self, path: &WorkspacePath) -> Result<Option<TextFile>> {
        match self.read_text(path) {
            Ok(file) => Ok(Some(file)),
            Err(ProjectError::Missing { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Says whether something is at the path, without opening it for reading.
    pub fn kind(&self, path: &WorkspacePath) -> Result<FileType> {
        Ok(FileType::from_raw_mode(self.stat(path)?.st_mode))
    }

    /// Refuses a write to a place that tools must not write, before anything is prepared.
    ///
    /// # Errors
    /// [`ProjectError::ReadOnly`], [`ProjectError::Protected`], [`ProjectError::HardLinked`], [`ProjectError::NotRegular`], [`ProjectError::Escape`].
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
            Err(ProjectError::Missing { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Replaces or creates a file in one step: temporary file, fsync, rename, fsync of the directory.
    ///
    /// A reader sees the old or the new text, never a part. `temporary` is a name in the same directory;
    /// a leftover of that name from a crash is removed first.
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
        // a new file gets what the umask leaves of 0666; a replaced one is closed until its mode is known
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
            // the temporary is ours alone; a second failure here leaves only a protected leftover
            fs::unlinkat(&directory, temporary, AtFlags::empty()).ok();
            return Err(error);
        }
        fs::fsync(&directory).map_err(failed)
    }

    /// What a symbolic link holds; `None` for anything else.
    pub fn read_link(&self, path: &WorkspacePath) -> Option<PathBuf> {
        let target = self.at_last_name(path, |directory, name| {
            fs::readlinkat(directory, name, Vec::new())
        });
        Some(target.ok()?.into_string().ok()?.into())
    }

    /// Makes a symbolic link, unless something has that name.
    pub fn link(&self, path: &WorkspacePath, target: &Path) -> Result<()> {
        let (parent, name) = path.split_last().unwrap_or((WorkspacePath::root(), "."));
        fs::symlinkat(target, self.make_directory(&parent)?, name)
            .map_err(|errno| translate(errno, path.for_kernel()))
    }

    /// Removes a file; one that is already gone is fine.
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

    /// Refuses what the rules of the present call do not let it read. Opens nothing.
    pub fn check_readable(&self, path: &WorkspacePath) -> Result<()> {
        self.rules.check_read(&self.location.join(path.as_str()))
    }

    /// Opens a file for reading without following anything; does not block on a FIFO.
    pub fn open_file(&self, path: &WorkspacePath) -> Result<OwnedFd> {
        self.check_readable(path)?;
        // looked at first, because opening a device or a FIFO has effects of its own
        require_regular(&self.stat(path)?, path)?;
        self.open_beneath(path, OFlags::RDONLY | OFlags::NONBLOCK | OFlags::NOCTTY)
    }

    /// Opens a directory for listing.
    pub fn open_directory(&self, path: &WorkspacePath) -> Result<OwnedFd> {
        self.open_beneath(path, OFlags::RDONLY | OFlags::DIRECTORY)
    }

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
        let holder = self.make_directory(&parent)?;
        match fs::mkdirat(&holder, name, Mode::from_raw_mode(0o777)) {
            Ok(()) | Err(Errno::EXIST) => {}
            Err(errno) => return Err(translate(errno, path.for_kernel())),
        }
        fs::fsync(&holder).map_err(|errno| translate(errno, path.for_kernel()))?;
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

    /// Calls `act` with the directory that holds the path's last name, and that name.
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

/// A link is [`Errno::LOOP`], whatever the system calls it.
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

/// Opens a directory on the way.
fn enter(directory: BorrowedFd<'_>, name: &str) -> rustix::io::Result<OwnedFd> {
    open_name(directory, name, TO_PASS | OFlags::DIRECTORY)
}

/// The width of a link count differs between systems.
fn widened(links: impl Into<u64>) -> u64 {
    links.into()
}

/// The path without symbolic links, as far as it is there.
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

fn fill(file: &mut std::fs::File, content: &str, owner: Option<FileOwner>) -> std::io::Result<()> {
    file.write_all(content.as_bytes())?;
    if let Some(owner) = owner {
        let stat = fs::fstat(&*file)?;
        if (stat.st_uid, stat.st_gid) != (owner.user, owner.group) {
            // only root may give files away; for others the file simply becomes theirs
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
