//! The bubblewrap command line: a small read-only root, the lent directories, private everything else.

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

/// Files of `/etc` that name resolution, users, time zones and certificates need.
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
/// Size of what covers a hidden directory; it holds mount points only.
const COVER_BYTES: u64 = 4096;

/// Everything private that bubblewrap offers, and no way back.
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

/// Builds the command that runs a job. Without `scratch_bytes` no size is named, which bubblewrap 0.6 does not know.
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
    // by a descriptor: every user of the machine can read a command line
    let setting = |(name, value): &(String, String)| format!("--setenv\0{name}\0{value}\0");
    let settings: String = job.env.iter().map(setting).collect();
    let settings = format!("--clearenv\0{settings}");
    let settings = memory_file("environment", settings.as_bytes()).map_err(failed)?;
    words.add(["--args", &settings.as_raw_fd().to_string()]);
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
    // after the last mount point is made: what lies between the mounts is no place to write to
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

/// Covers each directory of the mount that may hold one of the files, and lends its other entries again.
///
/// A mount on the file itself would end when that file is replaced outside.
fn withhold(words: &mut Words, mount: &Mount, files: &[PathBuf], cover_bytes: Option<u64>) {
    let Ok(lent) = mount.from.canonicalize() else {
        return;
    };
    // sorted, so that a directory comes before those in it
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
            // a bind would follow a link, which may lead anywhere
            match from.read_link() {
                Ok(target) => words.bind("--symlink", &target, &to),
                Err(_) => words.bind("--ro-bind-try", &from, &to),
            }
        }
        words.add([OsStr::new("--remount-ro"), shown_at.as_os_str()]);
    }
}

/// The read-only system and the private directories every command has.
fn system(words: &mut Words, scratch_bytes: Option<u64>) {
    words.add(["--ro-bind", "/usr", "/usr"]);
    for directory in ["/bin", "/sbin", "/lib", "/lib32", "/lib64"] {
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

fn devices(words: &mut Words, scratch_bytes: Option<u64>) {
    words.add(["--proc", "/proc", "--dev", "/dev"]);
    // root needs no capability to change the kernel's settings in /proc/sys
    words.add(["--remount-ro", "/proc"]);
    words.tmpfs(Path::new("/dev/shm"), scratch_bytes);
    // it lies in memory and has no size of its own
    words.add(["--remount-ro", "/dev"]);
}

/// The argument list under construction.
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
