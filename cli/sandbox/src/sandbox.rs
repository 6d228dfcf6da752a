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

/// The sandbox of one executor, with the tier that has passed its probes.
#[derive(Debug, Clone)]
pub struct Sandbox {
    pub(crate) tier: Tier,
    pub(crate) note: String,
    pub(crate) bubblewrap: Option<PathBuf>,
    /// This is false if bubblewrap does not know `--size`, which it has from version 0.7 on.
    pub(crate) limits_scratch: bool,
    pub(crate) container: Option<Container>,
    pub(crate) place: PathBuf,
    pub(crate) home: PathBuf,
    pub(crate) scratch: PathBuf,
    /// The directory of the files that we give commands to load. Commands do not get a writable mount of it.
    pub(crate) scripts: PathBuf,
    pub(crate) limits: CommandLimits,
    pub(crate) missed: MissedEntries,
    pub(crate) cancelled: Cancellation,
}

/// The helpers that have to live as long as a command, and that are dropped after it.
#[derive(Debug, Default)]
pub(crate) struct Companions {
    pub(crate) services: Option<Services>,
    _offspring: Option<Offspring>,
}

/// Describes the project and the machine for which a sandbox is wanted.
pub struct SandboxSite<'s> {
    pub project: &'s Path,
    /// The directory in which the sandbox keeps its files and runs its probes.
    pub state: &'s Path,
    /// The path of `bwrap`, if it is installed.
    pub bubblewrap: Option<&'s Path>,
    /// The caller's environment, which a command prefix is started with.
    pub variables: &'s BTreeMap<String, String>,
}

/// The settings that choose and limit the sandbox.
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
    /// Tries the tiers from the best to the worst, and keeps the first one that passes all its probes.
    ///
    /// This never fails. If no tier can be used, the result has [`Tier::None`] and refuses every job.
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

            // Bubblewrap 0.6 rejects `--size`, but it is still a good sandbox without that option.
            if probed
                .as_ref()
                .is_err_and(|reason| reason.contains("option --size"))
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

        // A policy that names a real tier never falls back to running without a sandbox.
        let requires_sandbox = policy
            .tier
            .is_some_and(|wanted| wanted != Tier::Unsandboxed);
        sandbox.tier = if policy.allow_unsandboxed && !requires_sandbox {
            Tier::Unsandboxed
        } else {
            notes.push("allow_unsandboxed is off".to_owned());
            Tier::None
        };
        sandbox.note = notes.join("; ");
        sandbox
    }

    /// Uses the command prefix as the tier, if it leads into this project.
    fn enter_container(mut self, site: &SandboxSite<'_>, prefix: &[String]) -> Self {
        let mut container = Container {
            prefix: prefix.to_vec(),
            variables: site.variables.clone(),
            project: site.project.to_owned(),
            project_inside: site.project.to_owned(),
        };
        (self.tier, self.container) = (Tier::Container, Some(container.clone()));

        // Our folder lies in the project, so Git has to ignore it.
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

    /// Returns why better tiers were not chosen, and what the chosen tier cannot do here. The text is empty if all is
    /// well.
    pub fn note(&self) -> &str {
        &self.note
    }

    /// Returns the directory that holds our builds, our copies of the project, and other files that we mount for
    /// commands.
    pub fn place(&self) -> &Path {
        &self.place
    }

    /// Returns a path as commands see it. Only a container sees it at another place.
    pub fn inside(&self, path: &Path) -> PathBuf {
        let translated = self.container.as_ref().zip(path.to_str());
        translated.map_or(path.to_owned(), |(container, path)| {
            container.inside(path).into()
        })
    }

    /// Stores a file for commands to load, and returns its path. The name includes a hash of the content, so a file
    /// that already exists need not be written again.
    pub fn script(&self, name: &str, content: &[u8]) -> Result<PathBuf> {
        let path = self
            .scripts
            .join(format!("{:.16}-{name}", blake3::hash(content).to_hex()));

        if !path.exists() {
            let written = tempfile::NamedTempFile::new_in(&self.scripts).and_then(|new| {
                std::fs::write(new.path(), content)?;
                // Everybody may read the file, because a container may run as another user.
                new.as_file()
                    .set_permissions(PermissionsExt::from_mode(0o644))?;
                Ok(new.persist(&path)?)
            });
            written.map_err(|error| SandboxError::io("preparing the sandbox", error))?;
        }
        Ok(path)
    }

    /// Returns the writable home directory of commands.
    pub fn home(&self) -> &Path {
        &self.home
    }

    /// Returns the directory in which commands write temporary files. Under bubblewrap, each command has its own.
    pub fn temporary(&self) -> &Path {
        if self.tier == Tier::Bubblewrap {
            Path::new("/tmp")
        } else {
            &self.scratch
        }
    }

    /// Returns true if the tier can show a directory at another path.
    pub fn can_move_mounts(&self) -> bool {
        self.tier == Tier::Bubblewrap
    }

    /// Returns true if a later mount can cover a part of an earlier one, while the rest stays as it was.
    pub fn can_cover_mounts(&self) -> bool {
        matches!(self.tier, Tier::Bubblewrap | Tier::Seatbelt)
    }

    /// Returns advice on how to fix the problem that [`Self::note`] describes.
    pub fn remedy(&self) -> &'static str {
        let best = match self.container {
            Some(_) => Tier::Container,
            None if cfg!(target_os = "macos") => Tier::Seatbelt,
            None => Tier::Bubblewrap,
        };
        remedy::remedy(best, self.bubblewrap.is_some(), &self.note)
    }

    /// Fails with the reason if there is no tier in which jobs can run.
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

    /// Runs a job until it ends or exceeds a limit. `progress` gets the last lines of the output as they arrive.
    ///
    /// # Errors
    /// Returns [`SandboxError::NoSandbox`] if no tier can run the job, and an I/O error if the program cannot be
    /// started. A cancellation is an error too, unless it interrupts a job that has [`Job::is_command`] set.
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

    /// Runs a job even if the call has been cancelled. This is for cleaning up after a command.
    pub fn run_regardless(&self, job: &Job) -> Result<Finished> {
        Self {
            cancelled: Cancellation::new()?,
            ..self.clone()
        }
        .run(job, &|_| {})
    }

    /// Adds a remark to a failed command that appears to have hit one of the kernel's limits.
    pub fn explain_limits(&self, finished: &mut Finished) {
        let has_scratch = self.tier == Tier::Bubblewrap && self.limits_scratch;
        self.limits.explain(finished, has_scratch);
    }

    /// Returns a remark if, since the last call, a job had too many files for the disk growth limit to count.
    pub fn take_remark(&self) -> Option<String> {
        self.missed.take_remark()
    }

    /// Starts a job with pipes for its three streams, and leaves it running. The job gets no services. No watchdog
    /// checks it, so only the kernel's limits apply.
    pub fn start(&self, job: &Job) -> Result<ServerProcess> {
        let (command, companions) = self.prepare(&Job {
            services: Vec::new(),
            ..job.clone()
        })?;
        process::start(command, Stdio::piped(), &self.limits)
            .map(|child| ServerProcess(child, companions))
    }

    /// Starts a job that answers requests, and that is killed after `idle` without a request. `mark` begins the lines
    /// with which the job frames each answer.
    pub fn keep(&self, job: &Job, mark: &str, idle: Duration) -> Result<ResidentProcess> {
        self.cancelled.check()?;
        ResidentProcess::start(self, job, mark, idle)
    }

    /// Returns a watchdog that measures disk growth in the job's writable mounts and in the scratch directory.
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

    /// Builds the command for a job, and starts the helpers that have to live as long as it does.
    pub(crate) fn prepare(&self, job: &Job) -> Result<(PreparedCommand, Companions)> {
        let forwards = self.tier.forwards_services() && !job.services.is_empty();
        let ports = Vec::from_iter(std::collections::BTreeSet::from_iter(
            job.services.iter().copied(),
        ));
        let services = forwards.then(|| Services::start(&ports, job.service_gate.clone()));
        let (services, services_socket) = services.transpose()?.unzip();

        let broker = job
            .broker
            .as_ref()
            .map(|socket| socket.try_clone())
            .transpose()
            .map_err(|error| SandboxError::io("starting the proxy", error))?;
        let openings = Openings {
            proxy: broker.as_ref().map(AsRawFd::as_raw_fd),
            published: job.published,
            services: services_socket
                .as_ref()
                .map(|socket| (socket.as_raw_fd(), ports)),
        };

        let mut command = self.command(job, openings)?;

        // Under Seatbelt, the proxy's listener is opened outside, so the command does not need the broker's socket.
        command.inherited.extend(
            services_socket
                .into_iter()
                .chain(broker.filter(|_| self.tier != Tier::Seatbelt)),
        );

        // Under bubblewrap, all processes end with the first one. The processes in a container are not ours to kill.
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

    /// Returns true if a job's writes can be watched. A watched program cannot gain privileges, which a setuid
    /// bubblewrap has to do. The processes in a container are not our children, so they cannot be watched either.
    #[cfg(target_os = "linux")]
    fn can_watch_writes(&self) -> bool {
        let program = self
            .bubblewrap
            .as_ref()
            .and_then(|path| path.metadata().ok());
        let is_setuid =
            program.is_some_and(|metadata| metadata.permissions().mode() & libc::S_ISUID != 0);
        self.tier == Tier::Landlock || self.tier == Tier::Bubblewrap && !is_setuid
    }

    /// Builds the command that runs a job in the current tier.
    #[cfg_attr(not(target_os = "linux"), allow(unused_variables))]
    pub(crate) fn command(&self, job: &Job, openings: Openings) -> Result<PreparedCommand> {
        Ok(match (self.tier, &self.container) {
            #[cfg(target_os = "linux")]
            (Tier::Bubblewrap, _) => {
                let program = self.bubblewrap.as_deref().unwrap_or(Path::new("bwrap"));

                // The forwarder is needed only if a port has to be opened inside.
                let opens_ports = openings.proxy.is_some()
                    || openings.services.is_some()
                    || openings.published.is_some();
                let forwarded = opens_ports
                    .then(|| forwarder::before(job, &openings))
                    .transpose()?;
                let size = self.limits_scratch.then_some(self.limits.scratch_bytes);
                bubblewrap::command(program, forwarded.as_ref().unwrap_or(job), &self.home, size)?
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
