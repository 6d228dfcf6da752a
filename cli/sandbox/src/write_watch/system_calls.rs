//! Knows the system calls that change files. This file builds the filter that announces them, and reads what an
//! announced call is about to do.

use std::{
    ffi::OsStr,
    fs::{self, File},
    io,
    os::unix::{ffi::OsStrExt, fs::FileExt},
    path::{Path, PathBuf},
};

use Named::{At, Descriptor, Path as Plain};
use aiex_project::PATH_BYTES_MAX;
use libc::{c_long, sock_filter};

/// The flags with which an `open` can change a file.
pub(super) const WRITING: i32 = libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT | libc::O_TRUNC;
/// The number of `fchmodat2`. It is the same on every architecture, but `libc` does not define it for all of them.
const SYS_FCHMODAT2: c_long = 452;

/// Describes what a call is about to do. The paths are absolute, and their links are not resolved yet.
#[derive(Debug)]
pub(super) enum AnnouncedWrite {
    Open {
        path: PathBuf,
        flags: i32,
    },
    /// The call changes the length, the mode, the owner or the times of a file.
    Alter(PathBuf),
    /// The call creates a directory or a link.
    Create(PathBuf),
    Remove(PathBuf),
    Rename {
        from: PathBuf,
        to: PathBuf,
    },
}

/// Says which arguments of a call name a file. The numbers are positions in the list of arguments.
#[derive(Debug, Clone, Copy)]
enum Named {
    Path(usize),
    /// This argument is a directory's descriptor, and the next one is a path relative to it.
    At(usize),
    Descriptor(usize),
}

/// Says what a system call does, and where it has its arguments.
#[derive(Debug, Clone, Copy)]
enum Form {
    /// The call opens a file, and has its flags in the argument at this position.
    Open(Named, usize),
    /// The call is `openat2`, whose third argument points to a struct that begins with the flags.
    OpenHow,
    Creat,
    Alter(Named),
    Create(Named),
    Remove(Named),
    Rename(Named, Named),
}

/// The calls that change files and that every architecture has.
const CALLS: &[(c_long, Form)] = &[
    (libc::SYS_openat, Form::Open(At(0), 2)),
    (libc::SYS_openat2, Form::OpenHow),
    (libc::SYS_truncate, Form::Alter(Plain(0))),
    (libc::SYS_fchmod, Form::Alter(Descriptor(0))),
    (libc::SYS_fchmodat, Form::Alter(At(0))),
    (SYS_FCHMODAT2, Form::Alter(At(0))),
    (libc::SYS_fchown, Form::Alter(Descriptor(0))),
    (libc::SYS_fchownat, Form::Alter(At(0))),
    (libc::SYS_utimensat, Form::Alter(At(0))),
    (libc::SYS_mkdirat, Form::Create(At(0))),
    (libc::SYS_symlinkat, Form::Create(At(1))),
    (libc::SYS_linkat, Form::Create(At(2))),
    (libc::SYS_unlinkat, Form::Remove(At(0))),
    (libc::SYS_renameat2, Form::Rename(At(0), At(2))),
];

/// The calls that only some architectures have.
#[cfg(target_arch = "x86_64")]
const OLDER_CALLS: &[(c_long, Form)] = &[
    (libc::SYS_open, Form::Open(Plain(0), 1)),
    (libc::SYS_creat, Form::Creat),
    (libc::SYS_chmod, Form::Alter(Plain(0))),
    (libc::SYS_chown, Form::Alter(Plain(0))),
    (libc::SYS_utime, Form::Alter(Plain(0))),
    (libc::SYS_utimes, Form::Alter(Plain(0))),
    (libc::SYS_mkdir, Form::Create(Plain(0))),
    (libc::SYS_symlink, Form::Create(Plain(1))),
    (libc::SYS_link, Form::Create(Plain(1))),
    (libc::SYS_unlink, Form::Remove(Plain(0))),
    (libc::SYS_rmdir, Form::Remove(Plain(0))),
    (libc::SYS_rename, Form::Rename(Plain(0), Plain(1))),
    (libc::SYS_renameat, Form::Rename(At(0), At(2))),
];
/// The number 38 is `renameat` in the table that newer architectures share.
#[cfg(not(target_arch = "x86_64"))]
const OLDER_CALLS: &[(c_long, Form)] = &[(38, Form::Rename(At(0), At(2)))];

/// Builds the filter that announces the calls which may change a file. It does not check the architecture, because the
/// sandbox's own filter kills a process that uses another one.
pub(super) fn filter() -> Vec<sock_filter> {
    const LOAD_WORD: u16 = 0x20;
    const JUMP_IF_EQUAL: u16 = 0x15;
    const JUMP_IF_ANY_BIT: u16 = 0x45;
    const RETURN: u16 = 0x06;
    /// The offset of the arguments in `seccomp_data`. Each argument has eight bytes, with the low bytes first.
    const ARGUMENTS_AT: u32 = 16;

    let step = |code, jt, jf, k| sock_filter { code, jt, jf, k };
    let announce = step(RETURN, 0, 0, libc::SECCOMP_RET_USER_NOTIF);
    let allow = step(RETURN, 0, 0, libc::SECCOMP_RET_ALLOW);

    let mut filter = vec![step(LOAD_WORD, 0, 0, 0)];
    for (number, form) in CALLS.iter().chain(OLDER_CALLS) {
        let number = *number as u32;

        // Most opens only read, so an open is announced only if its flags allow a change.
        if let Form::Open(_, flags) = form {
            filter.extend([
                step(JUMP_IF_EQUAL, 0, 4, number),
                step(LOAD_WORD, 0, 0, ARGUMENTS_AT + 8 * *flags as u32),
                step(JUMP_IF_ANY_BIT, 0, 1, WRITING.unsigned_abs()),
                announce,
                allow,
            ]);
        } else {
            filter.extend([step(JUMP_IF_EQUAL, 0, 1, number), announce]);
        }
    }

    filter.push(allow);
    filter
}

/// Reads from the memory of the waiting process what its call is about to do.
///
/// # Errors
/// Fails if the process is gone, or if the kernel does not let us look into it.
pub(super) fn read(call: &libc::seccomp_notif) -> io::Result<AnnouncedWrite> {
    let process = WaitingProcess {
        directory: Path::new("/proc").join(call.pid.to_string()),
        arguments: call.data.args,
    };
    let mut calls = CALLS.iter().chain(OLDER_CALLS);
    let found = calls.find(|(number, _)| *number == c_long::from(call.data.nr));
    let open = |named, flags| {
        process
            .path(named)
            .map(|path| AnnouncedWrite::Open { path, flags })
    };

    match found.ok_or(io::ErrorKind::Unsupported)?.1 {
        Form::Open(named, flags) => open(named, process.arguments[flags] as i32),
        Form::OpenHow => {
            let mut flags = [0; 8];
            process.memory(2, &mut flags)?;
            open(At(0), u64::from_ne_bytes(flags) as i32)
        }
        Form::Creat => open(Plain(0), libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC),
        Form::Alter(named) => process.path(named).map(AnnouncedWrite::Alter),
        Form::Create(named) => process.path(named).map(AnnouncedWrite::Create),
        Form::Remove(named) => process.path(named).map(AnnouncedWrite::Remove),
        Form::Rename(from, to) => Ok(AnnouncedWrite::Rename {
            from: process.path(from)?,
            to: process.path(to)?,
        }),
    }
}

/// A process whose system call is waiting for our answer.
struct WaitingProcess {
    /// The directory of the process in `/proc`.
    directory: PathBuf,
    arguments: [u64; 6],
}

impl WaitingProcess {
    /// Returns the absolute path that the arguments name. It needs no translation, because the sandbox shows the
    /// project at the same path at which we see it.
    fn path(&self, named: Named) -> io::Result<PathBuf> {
        let (descriptor, text) = match named {
            Plain(text) => (libc::AT_FDCWD, self.text(text)?),
            At(first) => (self.arguments[first] as i32, self.text(first + 1)?),
            Descriptor(only) => (self.arguments[only] as i32, PathBuf::new()),
        };
        if text.is_absolute() {
            return Ok(text);
        }

        let link = match descriptor {
            libc::AT_FDCWD => "cwd".to_owned(),
            number => format!("fd/{number}"),
        };
        let base = fs::read_link(self.directory.join(link))?;
        Ok(base.join(text).components().collect())
    }

    /// Reads the path that an argument points to.
    fn text(&self, argument: usize) -> io::Result<PathBuf> {
        // `futimens` passes a null pointer, and names its file by the descriptor alone.
        if self.arguments[argument] == 0 {
            return Ok(PathBuf::new());
        }

        let mut bytes = [0; PATH_BYTES_MAX];
        let length = self.memory(argument, &mut bytes)?;
        let end = bytes[..length].iter().position(|byte| *byte == 0);
        Ok(OsStr::from_bytes(&bytes[..end.ok_or(io::ErrorKind::InvalidFilename)?]).into())
    }

    /// Reads the memory that an argument points to, and returns the number of bytes. It stops where the mapped memory
    /// ends.
    fn memory(&self, argument: usize, bytes: &mut [u8]) -> io::Result<usize> {
        File::open(self.directory.join("mem"))?.read_at(bytes, self.arguments[argument])
    }
}
