//! Runs commands behind a boundary that the kernel keeps, proved by probes before it is relied on.
//!
//! Best first: bubblewrap (own file system view, own processes, own network with loopback only) plus
//! seccomp; Landlock plus seccomp (no network at all); nothing, which the policy must allow by name.
//! The tier is what probes found at first use, not what is installed.

mod bubblewrap;
mod forwarder;
mod job;
mod landlock;
mod limits;
mod masks;
mod output_buffer;
mod probe;
mod process;
mod seccomp;
mod watchdog;

use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde::{Deserialize, Serialize};

use crate::{
    cancellation::Cancellation,
    error::{Error, Result},
    policy::Policy,
    toolchain::Toolchain,
};
pub(crate) use forwarder::receive_listener;
pub(crate) use job::{Access, Finished, Job, Mount};
pub use landlock::reexec_main_if_child;
pub use limits::CommandLimits;
pub(crate) use masks::Masks;
pub use process::ServerProcess;
use watchdog::Watchdog;

/// How well commands are fenced in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Tier {
    /// Namespaces by bubblewrap, and seccomp.
    Bubblewrap,
    /// Landlock and seccomp; no network, not even loopback.
    Landlock,
    /// None, and the policy allows that.
    Unsandboxed,
    /// None: commands are refused.
    None,
}

impl Tier {
    /// The name in results and records.
    pub fn name(self) -> &'static str {
        match self {
            Self::Bubblewrap => "bubblewrap",
            Self::Landlock => "landlock",
            Self::Unsandboxed => "unsandboxed",
            Self::None => "none",
        }
    }
}

/// The proved boundary of one executor.
#[derive(Debug)]
pub(crate) struct Sandbox {
    tier: Tier,
    note: String,
    bubblewrap: Option<PathBuf>,
    home: PathBuf,
    scratch: PathBuf,
    limits: CommandLimits,
    cancelled: Cancellation,
}

impl Sandbox {
    /// Tries the tiers, best first, and keeps the first whose probes all hold.
    pub(crate) fn prove(
        state: &Path,
        toolchain: &Toolchain,
        policy: &Policy,
        cancelled: Cancellation,
    ) -> Self {
        let place = state.join("sandbox");
        let mut sandbox = Self {
            tier: Tier::None,
            note: String::new(),
            bubblewrap: toolchain.bubblewrap().map(Path::to_owned),
            home: place.join("home"),
            scratch: place.join("tmp"),
            limits: policy.limits,
            cancelled,
        };
        let mut notes = Vec::new();
        for directory in [&sandbox.home, &sandbox.scratch] {
            if let Err(error) = std::fs::create_dir_all(directory) {
                notes.push(format!("{}: {error}", directory.display()));
            }
        }
        for tier in [Tier::Bubblewrap, Tier::Landlock] {
            if policy.sandbox.is_some_and(|wanted| wanted != tier) {
                notes.push(format!("{}: not wanted by the policy", tier.name()));
                continue;
            }
            sandbox.tier = tier;
            match probe::run(&sandbox, state) {
                Ok(()) => {
                    sandbox.note = notes.join("; ");
                    return sandbox;
                }
                Err(reason) => notes.push(format!("{}: {reason}", tier.name())),
            }
        }
        let refused = policy
            .sandbox
            .is_some_and(|wanted| wanted != Tier::Unsandboxed);
        sandbox.tier = if policy.allow_unsandboxed && !refused {
            Tier::Unsandboxed
        } else {
            Tier::None
        };
        sandbox.note = notes.join("; ");
        sandbox
    }

    pub(crate) fn tier(&self) -> Tier {
        self.tier
    }

    /// Why better tiers were not taken; empty for the best.
    pub(crate) fn note(&self) -> &str {
        &self.note
    }

    /// The writable home directory of commands.
    pub(crate) fn home(&self) -> &Path {
        &self.home
    }

    /// A writable directory for temporary files, private to the sandbox where the tier can do that.
    pub(crate) fn temporary(&self) -> &Path {
        if self.tier == Tier::Bubblewrap {
            Path::new("/tmp")
        } else {
            &self.scratch
        }
    }

    /// Says whether a directory can be shown at another path.
    pub(crate) fn can_move_mounts(&self) -> bool {
        self.tier == Tier::Bubblewrap
    }

    /// Runs a job to its end or one of its limits.
    ///
    /// # Errors
    /// [`Error::NoSandbox`] below policy; an I/O error when the program cannot be started; [`Error::Cancelled`].
    pub(crate) fn run(&self, job: &Job, progress: &dyn Fn(&str)) -> Result<Finished> {
        let is_written =
            |mount: &&Mount| matches!(mount.access, Access::Write | Access::WriteUnprotected);
        let written = job
            .mounts
            .iter()
            .filter(is_written)
            .map(|mount| mount.from.as_path());
        let watchdog = Watchdog::new(
            self.limits,
            written.chain([self.scratch.as_path()]).collect(),
        );
        let (command, stdin) = match &job.broker {
            None => (self.command(job)?, Stdio::null()),
            Some(socket) => {
                let socket = socket
                    .try_clone()
                    .map_err(|error| Error::io("starting the proxy", error))?;
                (self.command(&forwarder::before(job)?)?, socket.into())
            }
        };
        let mut finished = process::run(
            command,
            stdin,
            job.time_limit,
            watchdog,
            &self.cancelled,
            progress,
        )?;
        self.limits
            .explain(&mut finished, self.tier == Tier::Bubblewrap);
        Ok(finished)
    }

    /// Starts a job and leaves it running.
    pub(crate) fn start(&self, job: &Job) -> Result<ServerProcess> {
        process::start(self.command(job)?, Stdio::piped(), &self.limits).map(ServerProcess)
    }

    fn command(&self, job: &Job) -> Result<process::PreparedCommand> {
        Ok(match self.tier {
            Tier::Bubblewrap => {
                let program = self.bubblewrap.as_deref().unwrap_or(Path::new("bwrap"));
                bubblewrap::command(program, job, &self.home, self.limits.scratch_bytes)?
            }
            Tier::Landlock => landlock::command(job, &self.home, &self.scratch)?,
            Tier::Unsandboxed => process::PreparedCommand::plain(job),
            Tier::None => {
                return Err(Error::NoSandbox {
                    reason: self.note.clone(),
                });
            }
        })
    }
}
