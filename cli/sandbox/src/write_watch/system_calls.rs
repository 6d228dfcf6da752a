//! The system calls that change files: the filter that announces them, and what an announced one is about to do.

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

/// An `open` with none of these changes nothing.
pub(super) const WRITING: i32 = libc::O_WRONLY | libc::O_RDWR | libc::O_CREAT | libc::O_TRUNC;
/// Has this number everywhere; `libc` does not name it on every architecture.
const SYS_FCHMODAT2: c_long = 452;

/// What a call is about to do, by absolute paths whose links are not resolved yet.
#[derive(Debug)]
pub(super) enum AnnouncedWrite {
    Open {
        path: PathBuf,
        flags: i32,
    },
    /// Its length, mode, owner or times.
    Alter(PathBuf),
    /// A directory or a link.
    Create(PathBuf),
    Remove(PathBuf),
    Rename {
        from: PathBuf,
        to: PathBuf,
    },
}

/// Which arguments of a call name a file.
#[derive(Debug, Clone, Copy)]
enum Named {
    Path(usize),
    /// A directory's descriptor, followed by a path.
    At(usize),
    Descriptor(usize),
}

#[derive(Debug, Clone, Copy)]
enum Form {
    /// The flags are this argument.
    Open(Named, usize),
    /// The flags are the first field of the third argument.
    OpenHow,
    Creat,
    Alter(Named),
    Create(Named),
    Remove(Named),
    Rename(Named, Named),
}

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

/// Those that only some architectures have.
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
/// `renameat`, in the table that newer architectures share.
#[cfg(not(target_arch = "x86_64"))]
const OLDER_CALLS: &[(c_long, Form)] = &[(38, Form::Rename(At(0), At(2)))];

/// Does not ask for the architecture: the sandbox's own filter ends a process that uses another one.
pub(super) fn filter() -> Vec<sock_filter> {
    const LOAD_WORD: u16 = 0x20;
    const JUMP_IF_EQUAL: u16 = 0x15;
    const JUMP_IF_ANY_BIT: u16 = 0x45;
    const RETURN: u16 = 0x06;
    /// Where the arguments begin in `seccomp_data`; each has eight bytes, the low ones first.
    const ARGUMENTS_AT: u32 = 16;
    let step = |code, jt, jf, k| sock_filter { code, jt, jf, k };
    let announce = step(RETURN, 0, 0, libc::SECCOMP_RET_USER_NOTIF);
    let allow = step(RETURN, 0, 0, libc::SECCOMP_RET_ALLOW);
    let mut filter = vec![step(LOAD_WORD, 0, 0, 0)];
    for (number, form) in CALLS.iter().chain(OLDER_CALLS) {
        let number = *number as u32;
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

/// Reads the paths out of the process that waits.
///
/// # Errors
/// When it is gone, or the kernel does not let its parent look into it.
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

struct WaitingProcess {
    /// Its own in `/proc`.
    directory: PathBuf,
    arguments: [u64; 6],
}

impl WaitingProcess {
    /// A sandbox has the project at the path at which this process has it.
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

    fn text(&self, argument: usize) -> io::Result<PathBuf> {
        // `futimens` names its file by the descriptor alone
        if self.arguments[argument] == 0 {
            return Ok(PathBuf::new());
        }
        let mut bytes = [0; PATH_BYTES_MAX];
        let length = self.memory(argument, &mut bytes)?;
        let end = bytes[..length].iter().position(|byte| *byte == 0);
        Ok(OsStr::from_bytes(&bytes[..end.ok_or(io::ErrorKind::InvalidFilename)?]).into())
    }

    /// Reads as far as the memory is mapped.
    fn memory(&self, argument: usize, bytes: &mut [u8]) -> io::Result<usize> {
        File::open(self.directory.join("mem"))?.read_at(bytes, self.arguments[argument])
    }
}
