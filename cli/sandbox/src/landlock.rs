//! The Landlock tier: our own program starts anew, fences itself in, and becomes the command.
//!
//! Starting anew gives a process with one thread, in which restricting and allocating are both safe.
//! It works only in programs whose `main` calls [`crate::reexec_main_if_child`] first; in others the tier is
//! not there. Landlock cannot take a part out of what it allows, so the project's protected entries are
//! kept by allowing writes to all its other entries one by one.
//!
//! There is no network. A preloaded library, `loopback.c`, gives programs a private loopback over unix sockets.

use std::{
    ffi::OsStr,
    os::{
        linux::net::SocketAddrExt,
        unix::{
            ffi::OsStrExt,
            net::{SocketAddr, UnixListener},
            process::CommandExt,
        },
    },
    path::{Path, PathBuf},
    process::Command,
};

use aiex_project::{WorkspacePath, clock::unique_name};
use landlock::{
    ABI, Access, AccessFs, CompatLevel, Compatible, PathBeneath, PathFd, Ruleset, RulesetAttr,
    RulesetCreatedAttr, RulesetStatus, Scope,
};
use serde::{Deserialize, Serialize};

use crate::{
    SandboxError,
    error::Result,
    forwarder::{Openings, name_proxy, send_socket},
    job::{self, Job},
    process::{PreparedCommand, inherited},
    reexec::require_reexec,
    seccomp::{Sockets, filters},
};

/// First argument of a program that is to fence itself in. Not a flag people type.
pub(crate) const CHILD_ARGUMENT: &str = "--aiex-sandbox-child";
/// Newest rules asked for; older kernels give what they have, and the probes judge it.
const NEWEST: ABI = ABI::V6;
/// Readable by every command, with what bubblewrap lends of `/etc`.
const READABLE: [&str; 5] = ["/usr", "/bin", "/sbin", "/lib", "/lib64"];
/// Harmless devices.
const DEVICES: [&str; 4] = ["/dev/null", "/dev/zero", "/dev/urandom", "/dev/random"];
/// Entries of one writable directory that are allowed one by one.
const ENTRIES_MAX: usize = 4096;
/// Linux limits a single argument to 128 KiB, so the description of a large fence is passed in pieces.
const ARGUMENT_BYTES_MAX: usize = 100_000;

/// The compiled `loopback.c`.
pub(crate) const LOOPBACK: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/loopback.so"));
/// On the private loopback; no service is forwarded below 1024.
const PROXY_PORT: u16 = 1023;
const PRELOAD: &str = "LD_PRELOAD";

#[derive(Debug, Serialize, Deserialize)]
struct Fence {
    readable: Vec<PathBuf>,
    /// Directories whose names may be listed, but not all of their contents read.
    listable: Vec<PathBuf>,
    writable: Vec<PathBuf>,
    program: PathBuf,
    arguments: Vec<String>,
    /// Libraries for the command; not for our own program, which runs before the fence stands.
    preloaded: Vec<String>,
    /// Names the private loopback; `None` where no socket may be opened.
    network: Option<String>,
    /// The network is a pod's own, so internet sockets may be opened.
    is_pod: bool,
    openings: Openings,
}

/// Builds the command that runs a job; without `loopback` for a pod.
pub(crate) fn command(
    job: &Job,
    home: &Path,
    scratch: &Path,
    loopback: Option<&Path>,
    openings: Openings,
) -> Result<PreparedCommand> {
    let failed = |error: std::io::Error| SandboxError::io("preparing the sandbox", error);
    require_reexec()?;
    let mut fence = Fence {
        readable: READABLE
            .iter()
            .chain(&super::bubblewrap::ETC)
            .map(PathBuf::from)
            .collect(),
        listable: Vec::new(),
        writable: vec![home.to_owned(), scratch.to_owned()],
        program: job.program.clone(),
        arguments: job.arguments.clone(),
        preloaded: Vec::new(),
        network: None,
        is_pod: loopback.is_none() && !job.sees_machine,
        openings,
    };
    let (preloaded, env): (Vec<_>, Vec<_>) = job
        .env
        .iter()
        .cloned()
        .partition(|it| it.0 == PRELOAD && !fence.is_pod);
    if job.sees_machine {
        fence.readable.push("/".into());
        fence.writable.clear();
    } else if let Some(loopback) = loopback {
        fence.readable.push(loopback.to_owned());
        fence.preloaded.push(loopback.display().to_string());
        fence.preloaded.extend(preloaded.into_iter().map(|it| it.1));
        fence.network = Some(format!("aiex-{}", unique_name()));
    }
    for (at, mount) in job.mounts.iter().enumerate() {
        if mount.from != mount.to {
            return Err(SandboxError::NoSandbox {
                remedy: "aiex doctor shows how to get a sandbox here",
                reason: "the Landlock sandbox cannot mount a directory at another path".into(),
            });
        }
        fence.lend(mount, &job.mounts[at + 1..]).map_err(failed)?;
    }
    let text = serde_json::to_string(&fence).map_err(|error| failed(error.into()))?;
    let mut command = Command::new("/proc/self/exe");
    command
        .arg(CHILD_ARGUMENT)
        .args(
            text.as_bytes()
                .chunks(ARGUMENT_BYTES_MAX)
                .map(OsStr::from_bytes),
        )
        .env_clear()
        .envs(env)
        .current_dir(&job.directory);
    Ok(PreparedCommand {
        command,
        inherited: Vec::new(),
    })
}

impl Fence {
    /// Lends it without the parts that `later` mounts hide or make read-only.
    fn lend(&mut self, mount: &job::Mount, later: &[job::Mount]) -> std::io::Result<()> {
        use job::Access::{Empty, Hidden, Read, Write, WriteUnprotected};
        let place = &mount.to;
        let parts = |kinds: &[job::Access]| {
            let inside = later
                .iter()
                .filter(|part| kinds.contains(&part.access) && part.to.starts_with(place));
            Vec::from_iter(inside.map(|part| part.to.as_path()))
        };
        if matches!(mount.access, Hidden | Empty) {
            return Ok(());
        }
        if self.is_pod && mount.access == WriteUnprotected {
            self.writable.push(place.clone());
            return Ok(());
        }
        let hidden = parts(&[Hidden, Empty]);
        if !hidden.is_empty() && !hidden.contains(&place.as_path()) {
            self.listable.push(place.clone());
        }
        self.readable
            .extend(entries_beside(&hidden, vec![place.clone()])?);
        let written = match mount.access {
            Write => vec![place.clone()],
            WriteUnprotected => unprotected(entries(place)?),
            Read | Hidden | Empty => Vec::new(),
        };
        self.writable
            .extend(entries_beside(&parts(&[Hidden, Empty, Read]), written)?);
        Ok(())
    }
}

/// What lies directly in a directory, but for symbolic links.
fn entries(directory: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut entries: Vec<PathBuf> = std::fs::read_dir(directory)?
        .take(ENTRIES_MAX)
        .filter_map(|entry| {
            let entry = entry.ok()?;
            (!entry.file_type().ok()?.is_symlink()).then(|| entry.path())
        })
        .collect();
    entries.sort();
    Ok(entries)
}

/// What a command may write in a directory: all entries that tools may write, but no new ones beside them.
fn unprotected(mut entries: Vec<PathBuf>) -> Vec<PathBuf> {
    entries.retain(|entry| {
        let name = entry.file_name().and_then(|name| name.to_str());
        name.is_some_and(|name| !WorkspacePath::root().child(name).is_protected())
    });
    entries
}

/// The entries without what is hidden: a directory with something hidden gives way to what else is in it.
fn entries_beside(hidden: &[&Path], found: Vec<PathBuf>) -> std::io::Result<Vec<PathBuf>> {
    let mut beside = Vec::new();
    for entry in found {
        if hidden.iter().any(|hidden| *hidden == entry) {
            continue;
        }
        if hidden.iter().any(|hidden| hidden.starts_with(&entry)) {
            beside.extend(entries_beside(hidden, entries(&entry)?)?);
        } else {
            beside.push(entry);
        }
    }
    Ok(beside)
}

/// Returns only what went wrong.
pub(crate) fn become_command(text: &[u8]) -> String {
    let fence: Fence = match serde_json::from_slice(text) {
        Ok(fence) => fence,
        Err(error) => return format!("the sandbox launcher cannot parse its command: {error}"),
    };
    if let Err(reason) = restrict(&fence) {
        return reason;
    }
    let mut command = Command::new(&fence.program);
    if let Some(network) = &fence.network {
        // behind the fence, as Landlock lets it connect only to abstract sockets of its own
        let listen = |port: u16| {
            UnixListener::bind_addr(&SocketAddr::from_abstract_name(format!(
                "{network}:{port:05}"
            ))?)
        };
        if let Err(error) = fence
            .openings
            .open_services(|port| Ok(vec![listen(port)?.into()]))
        {
            return format!("forwarding services: {error}");
        }
        if let Some(broker) = fence.openings.proxy {
            if let Err(error) = listen(PROXY_PORT)
                .and_then(|listener| send_socket(&inherited(broker), 0, &listener))
            {
                return format!("starting the proxy: {error}");
            }
            name_proxy(&mut command, PROXY_PORT);
        }
        command
            .env("AIEX_LOOPBACK", network)
            .env(PRELOAD, fence.preloaded.join(":"));
    }
    if fence.is_pod
        && let Err(error) = fence.openings.open_proxy(&mut command)
    {
        return format!("starting the proxy: {error}");
    }
    let error = command.args(&fence.arguments).exec();
    format!("{}: {error}", fence.program.display())
}

fn restrict(fence: &Fence) -> std::result::Result<(), String> {
    let status = rules(fence).map_err(|error| format!("landlock: {error}"))?;
    if status == RulesetStatus::NotEnforced {
        return Err("landlock: the kernel does not enforce it".into());
    }
    let sockets = match fence.network {
        _ if fence.is_pod => Sockets::Internet,
        Some(_) => Sockets::Local,
        None => Sockets::None,
    };
    for filter in filters(sockets).map_err(|error| format!("seccomp: {error}"))? {
        seccompiler::apply_filter(&filter).map_err(|error| format!("seccomp: {error}"))?;
    }
    // believed only when seen: a socket that opens here means the filter is not in force
    let internet = rustix::net::socket(
        rustix::net::AddressFamily::INET,
        rustix::net::SocketType::STREAM,
        None,
    );
    if internet.is_ok() && !fence.is_pod {
        return Err("seccomp: the filter is not active".into());
    }
    Ok(())
}

fn rules(fence: &Fence) -> std::result::Result<RulesetStatus, landlock::RulesetError> {
    let all = AccessFs::from_all(NEWEST);
    let mut ruleset = Ruleset::default()
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(all)?
        .scope(Scope::from_all(NEWEST))?
        .create()?;
    let readable = fence
        .readable
        .iter()
        .map(|path| (path.as_path(), AccessFs::from_read(NEWEST)));
    let writable = fence.writable.iter().map(|path| (path.as_path(), all));
    let listable = fence
        .listable
        .iter()
        .map(|path| (path.as_path(), AccessFs::ReadDir.into()));
    let devices = DEVICES
        .iter()
        .map(|path| (Path::new(path), AccessFs::ReadFile | AccessFs::WriteFile));
    for (path, access) in readable.chain(listable).chain(writable).chain(devices) {
        // what is not there needs no permission
        if let Ok(descriptor) = PathFd::new(path) {
            ruleset = ruleset.add_rule(PathBeneath::new(descriptor, access))?;
        }
    }
    Ok(ruleset.restrict_self()?.ruleset)
}
