//! Runs a job under Landlock. Our own program is started again, restricts itself, and then becomes the command.
//!
//! The new process has only one thread, so it can safely both allocate and restrict itself. This works only in a
//! program whose `main` calls [`crate::reexec_main_if_child`] first. Other programs do not have this tier.
//!
//! Landlock cannot exclude a part of a directory that it allows. So we protect entries such as `.git` by allowing
//! writes to all the other entries one by one.
//!
//! Outside a pod, the command has no network. The preloaded library `loopback.c` gives its programs a private loopback
//! that is made of unix sockets.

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

/// The first argument that makes our program restrict itself and become a command. People never type it.
pub(crate) const CHILD_ARGUMENT: &str = "--aiex-sandbox-child";
/// The newest version of Landlock that we ask for. An older kernel enforces what it can, and the probes decide whether
/// that is enough.
const NEWEST: ABI = ABI::V6;
/// The directories that every command may read, in addition to the parts of `/etc` that bubblewrap mounts.
const READABLE: [&str; 5] = ["/usr", "/bin", "/sbin", "/lib", "/lib64"];
/// The devices that every command may read and write.
const DEVICES: [&str; 4] = ["/dev/null", "/dev/zero", "/dev/urandom", "/dev/random"];
/// The largest number of a directory's entries that are allowed one by one. Any further entries get no rule.
const ENTRIES_MAX: usize = 4096;
/// Linux limits a single argument to 128 KiB, so the description of a large fence is passed in pieces.
const ARGUMENT_BYTES_MAX: usize = 100_000;

/// The shared library that is compiled from `loopback.c`.
pub(crate) const LOOPBACK: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/loopback.so"));
/// The proxy's port on the private loopback. It cannot collide with a service, because none is forwarded below 1024.
const PROXY_PORT: u16 = 1023;
const PRELOAD: &str = "LD_PRELOAD";

/// The restrictions and the command, which the new process receives as JSON in an argument.
#[derive(Debug, Serialize, Deserialize)]
struct Fence {
    readable: Vec<PathBuf>,
    /// The directories that may be listed, although some of their entries may not be read.
    listable: Vec<PathBuf>,
    writable: Vec<PathBuf>,
    program: PathBuf,
    arguments: Vec<String>,
    /// The libraries to preload into the command. They must not load into our own program, which starts unrestricted.
    preloaded: Vec<String>,
    /// The name of the private loopback. It is `None` in a pod, and for a job that may open no socket.
    network: Option<String>,
    /// This is true in a worker's pod. The pod has a network of its own, so internet sockets may be opened.
    is_pod: bool,
    openings: Openings,
}

/// Builds the command that runs a job. `loopback` is the path of the preloaded library, or `None` in a pod.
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

    // The job's own libraries are taken out of the environment, so that they do not load before the restrictions apply.
    let (preloaded, env): (Vec<_>, Vec<_>) = job
        .env
        .iter()
        .cloned()
        .partition(|(name, _)| name == PRELOAD && !fence.is_pod);
    if job.sees_machine {
        fence.readable.push("/".into());
        fence.writable.clear();
    } else if let Some(loopback) = loopback {
        fence.readable.push(loopback.to_owned());
        fence.preloaded.push(loopback.display().to_string());
        fence
            .preloaded
            .extend(preloaded.into_iter().map(|(_, value)| value));
        fence.network = Some(format!("aiex-{}", unique_name()));
    }

    for (index, mount) in job.mounts.iter().enumerate() {
        if mount.from != mount.to {
            return Err(SandboxError::NoSandbox {
                remedy: "aiex doctor shows how to get a sandbox here",
                reason: "the Landlock sandbox cannot mount a directory at another path".into(),
            });
        }
        fence
            .lend(mount, &job.mounts[index + 1..])
            .map_err(failed)?;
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
    /// Allows access to a mount, without the parts that `later` mounts hide or make read-only.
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

        // A pod's tree is its own, so it has no entries that need protection.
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

/// Returns the sorted entries of a directory. Symbolic links are left out, because a rule for a link would allow its
/// target.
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

/// Keeps only the entries whose names are not protected.
fn unprotected(mut entries: Vec<PathBuf>) -> Vec<PathBuf> {
    entries.retain(|entry| {
        let name = entry.file_name().and_then(|name| name.to_str());
        name.is_some_and(|name| !WorkspacePath::root().child(name).is_protected())
    });
    entries
}

/// Returns paths that cover everything in `found` but the `hidden` paths. A directory that contains a hidden path is
/// replaced by its other entries.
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

/// Restricts this process as the JSON in `text` says, and replaces it with the command. It returns only if that fails,
/// with the reason.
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
        // The listeners are opened after the restriction, because Landlock lets a process connect only to abstract
        // sockets that were created inside its own domain.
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

/// Applies Landlock and the seccomp filters to this process, and checks that both are in force.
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

    // We test the filter instead of trusting it. Outside a pod, it is not in force if an internet socket can be opened.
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

/// Applies the Landlock rules to this process, and returns how much of them the kernel enforces.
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
        // A path that cannot be opened, usually because it does not exist, gets no rule.
        if let Ok(descriptor) = PathFd::new(path) {
            ruleset = ruleset.add_rule(PathBeneath::new(descriptor, access))?;
        }
    }
    Ok(ruleset.restrict_self()?.ruleset)
}
