//! Builds the command line of bubblewrap. A command sees a small read-only system and the directories that its job
//! mounts. Everything else is private to it.

use std::{
    collections::BTreeSet,
    ffi::{OsStr, OsString},
    os::fd::AsRawFd,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    SandboxError,
    error::Result,
    job::{Access, Job, Mount},
    process::{PreparedCommand, memory_file},
    seccomp::{Sockets, bytes, filters},
};

/// The parts of `/etc` that programs need for host names, users, time zones, certificates and libraries.
pub(crate) const ETC: [&str; 13] = [
    "/etc/hosts",
    "/etc/nsswitch.conf",
    "/etc/passwd",
    "/etc/group",
    "/etc/localtime",
    "/etc/ssl/certs",
    "/etc/ssl/cert.pem",
    "/etc/pki/tls/certs",
    "/etc/pki/ca-trust/extracted",
    "/etc/ca-certificates/extracted",
    "/etc/alternatives",
    "/etc/ld.so.cache",
    "/etc/erlang",
];
/// The size of the tmpfs that covers a hidden directory. It is small, because it only has to hold mount points.
const COVER_BYTES: u64 = 4096;

/// The options that give a command every namespace that bubblewrap offers, and take all capabilities from it.
const FENCE: [&str; 12] = [
    "--unshare-user",
    "--unshare-pid",
    "--unshare-net",
    "--unshare-ipc",
    "--unshare-uts",
    "--unshare-cgroup-try",
    "--die-with-parent",
    "--new-session",
    "--cap-drop",
    "ALL",
    "--hostname",
    "sandbox",
];

/// Builds the command that runs a job. If `scratch_bytes` is `None`, no tmpfs gets a size, because bubblewrap 0.6 does
/// not know `--size`.
pub(crate) fn command(
    bubblewrap: &Path,
    job: &Job,
    home: &Path,
    scratch_bytes: Option<u64>,
) -> Result<PreparedCommand> {
    let failed = |error: std::io::Error| SandboxError::io("preparing the sandbox", error);
    let mut words = Words::default();
    let cover_bytes = scratch_bytes.and(Some(COVER_BYTES));
    words.add(FENCE);

    // The environment is passed through a descriptor, because every user of the machine can read a command line.
    let setting = |(name, value): &(String, String)| format!("--setenv\0{name}\0{value}\0");
    let settings: String = job.env.iter().map(setting).collect();
    let settings = format!("--clearenv\0{settings}");
    let settings = memory_file("environment", settings.as_bytes()).map_err(failed)?;
    words.add(["--args", &settings.as_raw_fd().to_string()]);

    // A job that sees the whole machine sees its socket files too, so it may not open any socket.
    let sockets = if job.sees_machine {
        words.add(["--ro-bind", "/", "/"]);
        devices(&mut words, scratch_bytes);
        Sockets::None
    } else {
        system(&mut words, scratch_bytes);
        words.bind("--bind", home, home);
        Sockets::Internet
    };

    for mount in &job.mounts {
        match mount.access {
            Access::Hidden => words.tmpfs(&mount.to, cover_bytes),
            Access::Empty => {
                words.tmpfs(&mount.to, cover_bytes);
                words.add([OsStr::new("--remount-ro"), mount.to.as_os_str()]);
            }
            Access::Read => {
                words.bind("--ro-bind", &mount.from, &mount.to);
                withhold(&mut words, mount, &job.withheld, cover_bytes);
            }
            Access::Write | Access::WriteUnprotected => {
                words.bind("--bind", &mount.from, &mount.to);
            }
        }
    }

    // The root becomes read-only last, because all the mount points have to be created in it first.
    words.add(["--remount-ro", "/"]);
    words.add([OsStr::new("--chdir"), job.directory.as_os_str()]);

    let mut inherited = vec![settings];
    for filter in filters(sockets).map_err(|error| failed(std::io::Error::other(error)))? {
        let file = memory_file("seccomp", &bytes(&filter)).map_err(failed)?;
        words.add(["--add-seccomp-fd", &file.as_raw_fd().to_string()]);
        inherited.push(file);
    }

    words.add([OsStr::new("--"), job.program.as_os_str()]);
    let mut command = Command::new(bubblewrap);
    command
        .args(words.0)
        .args(&job.arguments)
        .env_clear()
        .current_dir("/");
    Ok(PreparedCommand { command, inherited })
}

/// Leaves `files` out of a read-only mount. Each directory that may hold one of them is covered with a tmpfs, and its
/// other entries are mounted again.
///
/// We do not cover the file itself, because that mount would vanish when the file is replaced outside the sandbox.
fn withhold(words: &mut Words, mount: &Mount, files: &[PathBuf], cover_bytes: Option<u64>) {
    let Ok(lent) = mount.from.canonicalize() else {
        return;
    };

    // The set is sorted, so a directory is covered before the directories inside it.
    let directories: BTreeSet<&Path> = files.iter().filter_map(|file| file.parent()).collect();
    for directory in directories {
        let Ok(below) = directory.strip_prefix(&lent) else {
            continue;
        };
        let shown_at: PathBuf = mount.to.iter().chain(below).collect();
        words.tmpfs(&shown_at, cover_bytes);

        for entry in directory.read_dir().into_iter().flatten().flatten() {
            let (from, to) = (entry.path(), shown_at.join(entry.file_name()));
            if files.contains(&from) {
                continue;
            }

            // A link is created anew, because a bind mount would follow it, and it may lead anywhere.
            match from.read_link() {
                Ok(target) => words.bind("--symlink", &target, &to),
                Err(_) => words.bind("--ro-bind-try", &from, &to),
            }
        }

        words.add([OsStr::new("--remount-ro"), shown_at.as_os_str()]);
    }
}

/// Adds the read-only system directories, a private `/tmp` and the devices.
fn system(words: &mut Words, scratch_bytes: Option<u64>) {
    words.add(["--ro-bind", "/usr", "/usr"]);
    for directory in ["/bin", "/sbin", "/lib", "/lib32", "/lib64"] {
        // On many systems these directories are links into /usr.
        match std::fs::read_link(directory) {
            Ok(target) => words.add([
                OsStr::new("--symlink"),
                target.as_os_str(),
                directory.as_ref(),
            ]),
            Err(_) => words.add(["--ro-bind-try", directory, directory]),
        }
    }

    for file in ETC {
        words.add(["--ro-bind-try", file, file]);
    }

    words.tmpfs(Path::new("/tmp"), scratch_bytes);
    devices(words, scratch_bytes);
}

/// Adds a private `/proc` and `/dev`, in which files can be created only in `/dev/shm`.
fn devices(words: &mut Words, scratch_bytes: Option<u64>) {
    words.add(["--proc", "/proc", "--dev", "/dev"]);
    // Root could otherwise change the kernel's settings in /proc/sys, which needs no capability.
    words.add(["--remount-ro", "/proc"]);
    words.tmpfs(Path::new("/dev/shm"), scratch_bytes);
    // /dev lies in memory and has no size limit, so a command must not be able to fill it.
    words.add(["--remount-ro", "/dev"]);
}

/// The arguments for bubblewrap that have been collected so far.
#[derive(Default)]
struct Words(Vec<OsString>);

impl Words {
    fn add<const N: usize>(&mut self, words: [impl AsRef<OsStr>; N]) {
        self.0
            .extend(words.iter().map(|word| word.as_ref().to_owned()));
    }

    fn tmpfs(&mut self, at: &Path, bytes: Option<u64>) {
        if let Some(bytes) = bytes {
            self.add(["--size", &bytes.max(1).to_string()]);
        }
        self.add([OsStr::new("--tmpfs"), at.as_os_str()]);
    }

    fn bind(&mut self, kind: &str, from: &Path, to: &Path) {
        self.add([OsStr::new(kind), from.as_os_str(), to.as_os_str()]);
    }
}
