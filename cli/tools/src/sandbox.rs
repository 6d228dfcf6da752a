//! Runs commands behind a boundary that the kernel keeps, proved by probes before it is relied on.
//!
//! Best first: bubblewrap (own file system view, own processes, own network with loopback only) plus
//! seccomp; Landlock plus seccomp (a loopback over unix sockets); nothing, which the policy must allow by name.
//! macOS has Seatbelt in the place of the first two. A command prefix that the person granted takes the place of all.
//! The tier is what probes found at first use, not what is installed.
#![cfg_attr(
    not(target_os = "linux"),
    allow(dead_code, reason = "parts of the Linux tiers")
)]

mod background;
#[cfg(target_os = "linux")]
mod bubblewrap;
mod container;
mod forwarder;
mod job;
#[cfg(target_os = "linux")]
mod landlock;
mod limits;
mod masks;
#[cfg(not(target_os = "linux"))]
mod no_write_watch;
mod offspring;
mod output_buffer;
mod outside;
mod probe;
mod process;
mod process_table;
mod published_port;
mod reexec;
mod remedy;
mod resident;
mod seatbelt;
#[cfg(target_os = "linux")]
mod seccomp;
mod service_gate;
mod services;
mod tier;
mod watchdog;
#[cfg(target_os = "linux")]
mod write_watch;

use std::{
    collections::BTreeMap,
    os::{fd::AsRawFd, unix::fs::PermissionsExt},
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use crate::{
    cancellation::Cancellation,
    error::{Error, Result},
    policy::Policy,
};
pub(crate) use background::BackgroundProcess;
use container::Container;
pub(crate) use container::FOLDER as CONTAINER_FOLDER;
use forwarder::Openings;
pub(crate) use forwarder::receive_listener;
pub(crate) use job::{Access, Finished, Job, Mount};
pub use limits::CommandLimits;
pub(crate) use masks::Masks;
#[cfg(not(target_os = "linux"))]
pub(crate) use no_write_watch::NoWriteWatch as WriteWatch;
use offspring::Offspring;
use process::PreparedCommand;
pub use process::ServerProcess;
pub use reexec::reexec_main_if_child;
pub(crate) use resident::ResidentProcess;
pub(crate) use service_gate::{ServiceGate, TEST_TASK_VARIABLE};
use services::Services;
pub(crate) use services::{accept_next, is_listening};
pub use tier::Tier;
use watchdog::{MissedEntries, Watchdog};
#[cfg(target_os = "linux")]
pub(crate) use write_watch::WriteWatch;

/// The proved boundary of one executor.
#[derive(Debug, Clone)]
pub(crate) struct Sandbox {
    tier: Tier,
    note: String,
    bubblewrap: Option<PathBuf>,
    /// Bubblewrap knows `--size`, as it does from 0.7 on.
    limits_scratch: bool,
    container: Option<Container>,
    place: PathBuf,
    home: PathBuf,
    scratch: PathBuf,
    /// Holds what we give commands to load; never writable for them.
    scripts: PathBuf,
    limits: CommandLimits,
    missed: MissedEntries,
    cancelled: Cancellation,
}

/// What lives as long as a command, and is dropped after it.
#[derive(Debug, Default)]
pub(crate) struct Companions {
    services: Option<Services>,
    _offspring: Option<Offspring>,
}

/// Where a sandbox is wanted.
pub(crate) struct SandboxSite<'s> {
    pub(crate) project: &'s Path,
    pub(crate) state: &'s Path,
    pub(crate) bubblewrap: Option<&'s Path>,
    /// The caller's environment.
    pub(crate) variables: &'s BTreeMap<String, String>,
}

impl Sandbox {
    /// Tries the tiers, best first, and keeps the first whose probes all hold.
    pub(crate) fn prove(site: &SandboxSite<'_>, policy: &Policy, cancelled: Cancellation) -> Self {
        let place = match policy.prefix() {
            Some(_) => site.project.join(CONTAINER_FOLDER),
            None => site.state.join("sandbox"),
        };
        let mut sandbox = Self {
            tier: Tier::None,
            note: String::new(),
            bubblewrap: site.bubblewrap.map(Path::to_owned),
            limits_scratch: true,
            container: None,
            home: place.join("home"),
            scratch: place.join("tmp"),
            scripts: place.join("scripts"),
            place,
            limits: policy.limits,
            missed: MissedEntries::default(),
            cancelled,
        };
        let mut notes = Vec::new();
        for directory in [&sandbox.home, &sandbox.scratch, &sandbox.scripts] {
            if let Err(error) = std::fs::create_dir_all(directory) {
                notes.push(format!("{}: {error}", directory.display()));
            }
        }
        if let Some(prefix) = policy.prefix() {
            return sandbox.enter_container(site, prefix);
        }
        let tried = if policy.sandbox == Some(Tier::Pod) {
            &[Tier::Pod]
        } else {
            Tier::TRIED
        };
        for &tier in tried {
            if policy.sandbox.is_some_and(|wanted| wanted != tier) {
                notes.push(format!("{}: not selected by the policy", tier.name()));
                continue;
            }
            sandbox.tier = tier;
            let mut probed = probe::run(&sandbox, site.state);
            if probed
                .as_ref()
                .is_err_and(|said| said.contains("option --size"))
            {
                sandbox.limits_scratch = false;
                probed = probe::run(&sandbox, site.state);
                notes.extend(
                    probed
                        .is_ok()
                        .then(|| "before 0.7 it cannot limit the size of /tmp".to_owned()),
                );
            }
            match probed {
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
            notes.push("allow_unsandboxed is off".to_owned());
            Tier::None
        };
        sandbox.note = notes.join("; ");
        sandbox
    }

    fn enter_container(mut self, site: &SandboxSite<'_>, prefix: &[String]) -> Self {
        let mut container = Container {
            prefix: prefix.to_vec(),
            variables: site.variables.clone(),
            project: site.project.to_owned(),
            project_inside: site.project.to_owned(),
        };
        (self.tier, self.container) = (Tier::Container, Some(container.clone()));
        let ignored = std::fs::write(self.place.join(".gitignore"), "*\n");
        let ignored = ignored.map_err(|error| format!("{}: {error}", self.place.display()));
        match ignored.and_then(|()| probe::find_project(&self)) {
            Ok(inside) => {
                container.project_inside = inside;
                self.container = Some(container);
            }
            Err(reason) => (self.tier, self.note) = (Tier::None, format!("container: {reason}")),
        }
        self
    }

    pub(crate) fn tier(&self) -> Tier {
        self.tier
    }

    /// Why better tiers were not taken; empty for the best.
    pub(crate) fn note(&self) -> &str {
        &self.note
    }

    /// Holds builds, copies of the project and what else commands are lent of ours.
    pub(crate) fn place(&self) -> &Path {
        &self.place
    }

    /// A path as commands see it.
    pub(crate) fn inside(&self, path: &Path) -> PathBuf {
        let translated = self.container.as_ref().zip(path.to_str());
        translated.map_or(path.to_owned(), |(container, path)| {
            container.inside(path).into()
        })
    }

    /// Keeps a file for commands to load, under a name that its content decides.
    pub(crate) fn script(&self, name: &str, content: &[u8]) -> Result<PathBuf> {
        let path = self
            .scripts
            .join(format!("{:.16}-{name}", blake3::hash(content).to_hex()));
        if !path.exists() {
            let written = tempfile::NamedTempFile::new_in(&self.scripts).and_then(|new| {
                std::fs::write(new.path(), content)?;
                // the user of a container may be another one
                new.as_file()
                    .set_permissions(PermissionsExt::from_mode(0o644))?;
                Ok(new.persist(&path)?)
            });
            written.map_err(|error| Error::io("preparing the sandbox", error))?;
        }
        Ok(path)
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

    /// Says whether a later mount can take a part out of an earlier one.
    pub(crate) fn can_cover_mounts(&self) -> bool {
        matches!(self.tier, Tier::Bubblewrap | Tier::Seatbelt)
    }

    /// What to do about [`Self::note`].
    pub(crate) fn remedy(&self) -> &'static str {
        let best = match self.container {
            Some(_) => Tier::Container,
            None if cfg!(target_os = "macos") => Tier::Seatbelt,
            None => Tier::Bubblewrap,
        };
        remedy::remedy(best, self.bubblewrap.is_some(), &self.note)
    }

    /// Says why no job can run.
    pub(crate) fn check(&self) -> Result<()> {
        if self.tier == Tier::None {
            let reason = self.note.clone();
            return Err(Error::NoSandbox {
                remedy: self.remedy(),
                reason,
            });
        }
        Ok(())
    }

    /// Runs a job to its end or one of its limits.
    ///
    /// # Errors
    /// [`Error::NoSandbox`] below policy; an I/O error when the program cannot be started; [`Error::Cancelled`].
    pub(crate) fn run(&self, job: &Job, progress: &dyn Fn(&str)) -> Result<Finished> {
        let (command, companions) = self.prepare(job)?;

        let mut finished = process::run(
            command,
            Stdio::null(),
            job,
            self.watchdog(job),
            &self.cancelled,
            progress,
        )?;
        finished
            .accesses
            .extend(companions.services.iter().flat_map(Services::take_records));
        self.explain_limits(&mut finished);
        Ok(finished)
    }

    /// For what has to be put in order after a command, also when that was cancelled.
    pub(crate) fn run_regardless(&self, job: &Job) -> Result<Finished> {
        Self {
            cancelled: Cancellation::new()?,
            ..self.clone()
        }
        .run(job, &|_| {})
    }

    /// Names the limit behind a failure, where there is one.
    pub(crate) fn explain_limits(&self, finished: &mut Finished) {
        let has_scratch = self.tier == Tier::Bubblewrap && self.limits_scratch;
        self.limits.explain(finished, has_scratch);
    }

    /// Says that the files of a job were too many to count, if that happened since the last time.
    pub(crate) fn take_remark(&self) -> Option<String> {
        self.missed.take_remark()
    }

    /// Starts a job and leaves it running, without services.
    pub(crate) fn start(&self, job: &Job) -> Result<ServerProcess> {
        let (command, companions) = self.prepare(&Job {
            services: Vec::new(),
            ..job.clone()
        })?;
        process::start(command, Stdio::piped(), &self.limits)
            .map(|child| ServerProcess(child, companions))
    }

    /// Starts a job that answers requests, and ends after `idle` without one.
    pub(crate) fn keep(&self, job: &Job, mark: &str, idle: Duration) -> Result<ResidentProcess> {
        self.cancelled.check()?;
        ResidentProcess::start(self, job, mark, idle)
    }

    fn watchdog(&self, job: &Job) -> Watchdog {
        let is_written =
            |mount: &&Mount| matches!(mount.access, Access::Write | Access::WriteUnprotected);
        let written = job.mounts.iter().filter(is_written);
        let written = written.map(|mount| mount.from.as_path());
        let mut watchdog = Watchdog::new(
            self.limits,
            written.chain([self.scratch.as_path()]).collect(),
        );
        watchdog.missed = self.missed.clone();
        watchdog
    }

    fn prepare(&self, job: &Job) -> Result<(PreparedCommand, Companions)> {
        let forwards = self.tier.forwards_services() && !job.services.is_empty();
        let ports = Vec::from_iter(std::collections::BTreeSet::from_iter(
            job.services.iter().copied(),
        ));
        let services = forwards.then(|| Services::start(&ports, job.service_gate.clone()));
        let (services, way_out) = services.transpose()?.unzip();
        let broker = job
            .broker
            .as_ref()
            .map(|it| it.try_clone())
            .transpose()
            .map_err(|error| Error::io("starting the proxy", error))?;
        let openings = Openings {
            proxy: broker.as_ref().map(AsRawFd::as_raw_fd),
            published: job.published,
            services: way_out.as_ref().map(|it| (it.as_raw_fd(), ports)),
        };
        let mut command = self.command(job, openings)?;
        command.inherited.extend(
            way_out
                .into_iter()
                .chain(broker.filter(|_| self.tier != Tier::Seatbelt)),
        );
        // bubblewrap has processes of its own, which end with its first; a container's are not ours
        let has_own_processes = matches!(self.tier, Tier::Bubblewrap | Tier::Container);
        let offspring = (!has_own_processes).then(|| Offspring::of(&mut command.command));
        #[cfg(target_os = "linux")]
        if let Some(socket) = job.write_watch.clone().filter(|_| self.can_watch_writes()) {
            write_watch::announce_writes(&mut command.command, socket);
        }
        Ok((
            command,
            Companions {
                services,
                _offspring: offspring,
            },
        ))
    }

    /// A watched program gains no privileges, which a setuid bubblewrap needs; a container's processes are not ours.
    #[cfg(target_os = "linux")]
    fn can_watch_writes(&self) -> bool {
        let program = self.bubblewrap.as_ref().and_then(|it| it.metadata().ok());
        let is_setuid = program.is_some_and(|it| it.permissions().mode() & libc::S_ISUID != 0);
        self.tier == Tier::Landlock || self.tier == Tier::Bubblewrap && !is_setuid
    }

    #[cfg_attr(not(target_os = "linux"), allow(unused_variables))]
    fn command(&self, job: &Job, openings: Openings) -> Result<PreparedCommand> {
        Ok(match (self.tier, &self.container) {
            #[cfg(target_os = "linux")]
            (Tier::Bubblewrap, _) => {
                let program = self.bubblewrap.as_deref().unwrap_or(Path::new("bwrap"));
                let opens = openings.proxy.is_some()
                    || openings.services.is_some()
                    || openings.published.is_some();
                let begun = opens
                    .then(|| forwarder::before(job, &openings))
                    .transpose()?;
                let size = self.limits_scratch.then_some(self.limits.scratch_bytes);
                bubblewrap::command(program, begun.as_ref().unwrap_or(job), &self.home, size)?
            }
            #[cfg(target_os = "linux")]
            (Tier::Landlock, _) => {
                let loopback = self.script("loopback.so", landlock::LOOPBACK)?;
                landlock::command(job, &self.home, &self.scratch, Some(&loopback), openings)?
            }
            #[cfg(target_os = "linux")]
            (Tier::Pod, _) => landlock::command(job, &self.home, &self.scratch, None, openings)?,
            #[cfg(not(target_os = "linux"))]
            (Tier::Bubblewrap | Tier::Landlock | Tier::Pod, _) => {
                let reason = format!("{} needs Linux", self.tier.name());
                return Err(Error::NoSandbox {
                    remedy: self.remedy(),
                    reason,
                });
            }
            (Tier::Seatbelt, _) => seatbelt::command(job, &self.home, &self.scratch)?,
            (Tier::Container, Some(container)) => container.command(job),
            (Tier::Unsandboxed, _) => PreparedCommand::plain(job),
            (Tier::None | Tier::Container, _) => {
                return Err(Error::NoSandbox {
                    remedy: self.remedy(),
                    reason: self.note.clone(),
                });
            }
        })
    }
}
