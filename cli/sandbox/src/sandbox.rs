//! Chooses the tier that works on this machine, and starts jobs in it.

use std::{
    collections::BTreeMap,
    os::{fd::AsRawFd, unix::fs::PermissionsExt},
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use aiex_project::Cancellation;

use crate::{
    Access, CONTAINER_FOLDER, CommandLimits, Finished, Job, Mount, ResidentProcess, SandboxError,
    ServerProcess, Tier,
    container::Container,
    error::Result,
    forwarder::{self, Openings},
    offspring::Offspring,
    probe,
    process::{self, PreparedCommand},
    remedy, seatbelt,
    services::Services,
    watchdog::{MissedEntries, Watchdog},
};

#[cfg(target_os = "linux")]
use crate::{bubblewrap, landlock, write_watch};

/// The proved boundary of one executor.
#[derive(Debug, Clone)]
pub struct Sandbox {
    pub(crate) tier: Tier,
    pub(crate) note: String,
    pub(crate) bubblewrap: Option<PathBuf>,
    /// Bubblewrap knows `--size`, as it does from 0.7 on.
    pub(crate) limits_scratch: bool,
    pub(crate) container: Option<Container>,
    pub(crate) place: PathBuf,
    pub(crate) home: PathBuf,
    pub(crate) scratch: PathBuf,
    /// Holds what we give commands to load; never writable for them.
    pub(crate) scripts: PathBuf,
    pub(crate) limits: CommandLimits,
    pub(crate) missed: MissedEntries,
    pub(crate) cancelled: Cancellation,
}

/// What lives as long as a command, and is dropped after it.
#[derive(Debug, Default)]
pub(crate) struct Companions {
    pub(crate) services: Option<Services>,
    _offspring: Option<Offspring>,
}

/// Where a sandbox is wanted.
pub struct SandboxSite<'s> {
    pub project: &'s Path,
    pub state: &'s Path,
    pub bubblewrap: Option<&'s Path>,
    /// The caller's environment.
    pub variables: &'s BTreeMap<String, String>,
}

/// What the settings say about the sandbox.
#[derive(Debug, Clone, Default)]
pub struct SandboxPolicy {
    /// The one tier to use. Without it, the best tier that works here is used.
    pub tier: Option<Tier>,
    /// Commands may run without any sandbox if no tier works.
    pub allow_unsandboxed: bool,
    /// The words that start a program in a container, which then takes the place of every tier.
    pub prefix: Option<Vec<String>>,
    pub limits: CommandLimits,
}

impl Sandbox {
    /// Tries the tiers, best first, and keeps the first whose probes all hold.
    pub fn prove(site: &SandboxSite<'_>, policy: &SandboxPolicy, cancelled: Cancellation) -> Self {
        let place = match policy.prefix.as_deref() {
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
        if let Some(prefix) = policy.prefix.as_deref() {
            return sandbox.enter_container(site, prefix);
        }
        let tried = if policy.tier == Some(Tier::Pod) {
            &[Tier::Pod]
        } else {
            Tier::TRIED
        };
        for &tier in tried {
            if policy.tier.is_some_and(|wanted| wanted != tier) {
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
            .tier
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

    pub fn tier(&self) -> Tier {
        self.tier
    }

    /// Why better tiers were not taken; empty for the best.
    pub fn note(&self) -> &str {
        &self.note
    }

    /// Holds builds, copies of the project and what else commands are lent of ours.
    pub fn place(&self) -> &Path {
        &self.place
    }

    /// A path as commands see it.
    pub fn inside(&self, path: &Path) -> PathBuf {
        let translated = self.container.as_ref().zip(path.to_str());
        translated.map_or(path.to_owned(), |(container, path)| {
            container.inside(path).into()
        })
    }

    /// Keeps a file for commands to load, under a name that its content decides.
    pub fn script(&self, name: &str, content: &[u8]) -> Result<PathBuf> {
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
            written.map_err(|error| SandboxError::io("preparing the sandbox", error))?;
        }
        Ok(path)
    }

    /// The writable home directory of commands.
    pub fn home(&self) -> &Path {
        &self.home
    }

    /// A writable directory for temporary files, private to the sandbox where the tier can do that.
    pub fn temporary(&self) -> &Path {
        if self.tier == Tier::Bubblewrap {
            Path::new("/tmp")
        } else {
            &self.scratch
        }
    }

    /// Says whether a directory can be shown at another path.
    pub fn can_move_mounts(&self) -> bool {
        self.tier == Tier::Bubblewrap
    }

    /// Says whether a later mount can take a part out of an earlier one.
    pub fn can_cover_mounts(&self) -> bool {
        matches!(self.tier, Tier::Bubblewrap | Tier::Seatbelt)
    }

    /// What to do about [`Self::note`].
    pub fn remedy(&self) -> &'static str {
        let best = match self.container {
            Some(_) => Tier::Container,
            None if cfg!(target_os = "macos") => Tier::Seatbelt,
            None => Tier::Bubblewrap,
        };
        remedy::remedy(best, self.bubblewrap.is_some(), &self.note)
    }

    /// Says why no job can run.
    pub fn check(&self) -> Result<()> {
        if self.tier == Tier::None {
            let reason = self.note.clone();
            return Err(SandboxError::NoSandbox {
                remedy: self.remedy(),
                reason,
            });
        }
        Ok(())
    }

    /// Runs a job to its end or one of its limits.
    ///
    /// # Errors
    /// [`SandboxError::NoSandbox`] below policy; an I/O error when the program cannot be started; [`aiex_project::ProjectError::Cancelled.into()`].
    pub fn run(&self, job: &Job, progress: &dyn Fn(&str)) -> Result<Finished> {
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
    pub fn run_regardless(&self, job: &Job) -> Result<Finished> {
        Self {
            cancelled: Cancellation::new()?,
            ..self.clone()
        }
        .run(job, &|_| {})
    }

    /// Names the limit behind a failure, where there is one.
    pub fn explain_limits(&self, finished: &mut Finished) {
        let has_scratch = self.tier == Tier::Bubblewrap && self.limits_scratch;
        self.limits.explain(finished, has_scratch);
    }

    /// Says that the files of a job were too many to count, if that happened since the last time.
    pub fn take_remark(&self) -> Option<String> {
        self.missed.take_remark()
    }

    /// Starts a job and leaves it running, without services.
    pub fn start(&self, job: &Job) -> Result<ServerProcess> {
        let (command, companions) = self.prepare(&Job {
            services: Vec::new(),
            ..job.clone()
        })?;
        process::start(command, Stdio::piped(), &self.limits)
            .map(|child| ServerProcess(child, companions))
    }

    /// Starts a job that answers requests, and ends after `idle` without one.
    pub fn keep(&self, job: &Job, mark: &str, idle: Duration) -> Result<ResidentProcess> {
        self.cancelled.check()?;
        ResidentProcess::start(self, job, mark, idle)
    }

    pub(crate) fn watchdog(&self, job: &Job) -> Watchdog {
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

    pub(crate) fn prepare(&self, job: &Job) -> Result<(PreparedCommand, Companions)> {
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
            .map_err(|error| SandboxError::io("starting the proxy", error))?;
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
    pub(crate) fn command(&self, job: &Job, openings: Openings) -> Result<PreparedCommand> {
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
                return Err(SandboxError::NoSandbox {
                    remedy: self.remedy(),
                    reason,
                });
            }
            (Tier::Seatbelt, _) => seatbelt::command(job, &self.home, &self.scratch)?,
            (Tier::Container, Some(container)) => container.command(job),
            (Tier::Unsandboxed, _) => PreparedCommand::plain(job),
            (Tier::None | Tier::Container, _) => {
                return Err(SandboxError::NoSandbox {
                    remedy: self.remedy(),
                    reason: self.note.clone(),
                });
            }
        })
    }
}
