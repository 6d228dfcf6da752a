//! Starts a prepared command, collects its output in one loop, and kills its process group at the end.
//!
//! The unsafe code in this file passes descriptors and sets limits between fork and exec, and takes ownership of an
//! inherited descriptor.
#![allow(unsafe_code)]

use std::{
    io::Read,
    os::{
        fd::{AsFd, AsRawFd, FromRawFd, OwnedFd, RawFd},
        unix::process::{CommandExt, ExitStatusExt},
    },
    process::{Child, Command, Stdio},
    time::Duration,
};

use aiex_project::{Cancellation, clock::Stopwatch};
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::Errno,
    process::{
        Pid, Resource, Rlimit, Signal, WaitId, WaitIdOptions, kill_process_group, setrlimit, waitid,
    },
};

use crate::{
    SandboxError,
    error::Result,
    job::{Finished, Job},
    limits::CommandLimits,
    output_buffer::{OutputBuffer, WINDOW_BYTES},
    output_sanitizing::without_controls,
    process_table::threads_of_machine,
    watchdog::Watchdog,
};

/// The largest number of files that one process may have open.
const OPEN_FILES_MAX: u64 = 4096;
/// The address space that one process may have beyond the memory limit. The BEAM reserves gigabytes that it never uses.
const RESERVED_BYTES_MAX: u64 = 12 << 30;
/// The time for which we still read the outputs after the command itself has ended.
const LINGER: Duration = Duration::from_millis(200);

/// A command that is ready to start, with the descriptors that it has to inherit.
pub(crate) struct PreparedCommand {
    pub(crate) command: Command,
    pub(crate) inherited: Vec<OwnedFd>,
}

impl PreparedCommand {
    /// Prepares a job without any sandbox. The command gets only the job's own environment.
    pub(crate) fn plain(job: &Job) -> Self {
        let mut command = Command::new(&job.program);
        command
            .args(&job.arguments)
            .current_dir(&job.directory)
            .env_clear()
            .envs(job.env.iter().cloned());
        Self {
            command,
            inherited: Vec::new(),
        }
    }
}

/// A program that keeps running. Dropping this value kills the program and the processes that it has started.
#[derive(Debug)]
pub struct ServerProcess(pub Child, pub(crate) crate::sandbox::Companions);

impl Drop for ServerProcess {
    fn drop(&mut self) {
        kill_process_group(Pid::from_child(&self.0), Signal::KILL).ok();
        self.0.wait().ok();
    }
}

/// Starts a command like [`spawn`], with one pipe for each of its two outputs.
pub(crate) fn start(
    mut prepared: PreparedCommand,
    stdin: Stdio,
    limits: &CommandLimits,
) -> Result<Child> {
    prepared
        .command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    spawn(prepared, stdin, limits)
}

/// Starts a command whose two outputs share one pipe, which keeps them in order. The child's `stdout` reads that pipe.
fn start_with_one_pipe(
    mut prepared: PreparedCommand,
    stdin: Stdio,
    limits: &CommandLimits,
) -> Result<Child> {
    let failed = |error| SandboxError::io("making a pipe", error);
    let (read_end, write_end) = std::io::pipe().map_err(failed)?;
    prepared
        .command
        .stdout(write_end.try_clone().map_err(failed)?)
        .stderr(write_end);

    let mut child = spawn(prepared, stdin, limits)?;
    child.stdout = Some(OwnedFd::from(read_end).into());
    Ok(child)
}

/// Starts a command in a process group of its own, under the kernel's limits. The caller has already set up its
/// outputs.
pub(crate) fn spawn(
    prepared: PreparedCommand,
    stdin: Stdio,
    limits: &CommandLimits,
) -> Result<Child> {
    let PreparedCommand {
        mut command,
        inherited,
    } = prepared;
    command.stdin(stdin).process_group(0);

    let passed: Vec<RawFd> = inherited.iter().map(AsRawFd::as_raw_fd).collect();
    let limits = kernel_limits(limits);
    // SAFETY: The closure only makes system calls. It allocates nothing and takes no lock.
    unsafe {
        command.pre_exec(move || prepare_child(&passed, limits));
    }

    let started = command.spawn();
    started.map_err(|error| {
        SandboxError::io(
            format!("starting {}", command.get_program().display()),
            error,
        )
    })
}

/// Runs a command until it ends, exceeds a limit or is cancelled. Afterwards its whole process group has been killed.
pub(crate) fn run(
    prepared: PreparedCommand,
    stdin: Stdio,
    job: &Job,
    mut watchdog: Watchdog,
    cancelled: &Cancellation,
    progress: &dyn Fn(&str),
) -> Result<Finished> {
    cancelled.check()?;

    let program = prepared.command.get_program().display().to_string();
    let stopwatch = Stopwatch::start();
    let start = if job.is_command {
        start_with_one_pipe
    } else {
        start
    };
    let mut child = start(prepared, stdin, &watchdog.limits)?;
    let collected = collect(
        &mut child,
        stopwatch,
        job.time_limit,
        &mut watchdog,
        cancelled,
        progress,
    );

    let group = Pid::from_child(&child);
    // Every process that is left in the group is killed, even if collecting the output has failed.
    kill_process_group(group, Signal::KILL).ok();
    let status = child
        .wait()
        .map_err(|error| SandboxError::io(format!("waiting for {program}"), error))?;

    // If somebody reads the output, a cancelled job returns what it has printed. For other jobs, a cancellation is an
    // error.
    if !job.is_command {
        cancelled.check()?;
    }

    let (stdout, stderr, timed_out) =
        collected.map_err(|error| SandboxError::io(format!("reading from {program}"), error))?;
    let mut finished = Finished {
        signal: status.signal(),
        exit: status.code(),
        timed_out,
        stdout: without_controls(&stdout.into_text()),
        stderr: without_controls(&stderr.into_text()),
        duration_ms: stopwatch.elapsed_ms(),
        accesses: Vec::new(),
        broke_rules: false,
        was_cancelled: false,
    };

    if cancelled.is_wanted() && !finished.succeeded() {
        finished.was_cancelled = true;
        finished.remark("it was cancelled; above is what it had printed");
    }
    if let Some(limit) = watchdog.passed {
        finished.exit = None;
        finished.remark(&format!("stopped at {limit}"));
    }
    Ok(finished)
}

/// Takes ownership of a descriptor from [`PreparedCommand::inherited`], in the child process that inherited it.
pub(crate) fn inherited(descriptor: RawFd) -> OwnedFd {
    // SAFETY: The parent opened the descriptor for this process and named it in the arguments, which are read only
    // once.
    unsafe { OwnedFd::from_raw_fd(descriptor) }
}

/// Returns a handle that becomes readable when the child has ended, so that `poll` can wait for that. The caller still
/// has to reap the child. The thread that this starts ends when the child does.
pub(crate) fn exit_notice(child: &Child) -> std::io::Result<Cancellation> {
    let notice = Cancellation::new().map_err(std::io::Error::other)?;
    let (ended, pid) = (notice.clone(), Pid::from_child(child));

    let waiting = std::thread::Builder::new().name("exit-notice".into());
    waiting.spawn(move || {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        // The wait fails if the child has already been reaped, which also means that it has ended.
        rustix::io::retry_on_intr(|| waitid(WaitId::Pid(pid), options)).ok();
        ended.cancel();
    })?;
    Ok(notice)
}

/// Creates a file in memory that holds `bytes`, and positions it at its start.
#[cfg(target_os = "linux")]
pub(crate) fn memory_file(name: &str, bytes: &[u8]) -> std::io::Result<OwnedFd> {
    use std::io::{Seek, Write};
    let descriptor = rustix::fs::memfd_create(name, rustix::fs::MemfdFlags::CLOEXEC)?;
    let mut file = std::fs::File::from(descriptor);
    file.write_all(bytes)?;
    file.rewind()?;
    Ok(file.into())
}

/// Returns the limits that the kernel enforces by itself. They also hold between two checks of the watchdog.
fn kernel_limits(limits: &CommandLimits) -> [(Resource, u64); 5] {
    // The kernel counts all threads of the user. So we add the threads that already exist on the machine, and double
    // the command's share to leave room for other programs.
    let others = threads_of_machine().unwrap_or(u64::MAX);
    [
        (
            Resource::Nproc,
            others.saturating_add(limits.threads.saturating_mul(2)),
        ),
        (Resource::Nofile, OPEN_FILES_MAX),
        (Resource::Fsize, limits.file_bytes),
        (
            Resource::As,
            limits.memory_bytes.saturating_add(RESERVED_BYTES_MAX),
        ),
        (Resource::Core, 0),
    ]
}

/// Applies the limits to this process. A hard limit that is already lower stays as it is.
fn limit_resources(limits: [(Resource, u64); 5]) -> std::io::Result<()> {
    for (resource, wanted) in limits {
        // On macOS, a new process has already reserved more address space than any such limit allows.
        if cfg!(target_os = "macos") && resource == Resource::As {
            continue;
        }

        let ceiling = rustix::process::getrlimit(resource)
            .maximum
            .map_or(wanted, |maximum| maximum.min(wanted));
        setrlimit(
            resource,
            Rlimit {
                current: Some(ceiling),
                maximum: Some(ceiling),
            },
        )?;
    }
    Ok(())
}

/// Runs between fork and exec. It lets the passed descriptors survive the exec, and applies the limits.
fn prepare_child(passed: &[RawFd], limits: [(Resource, u64); 5]) -> std::io::Result<()> {
    for descriptor in passed {
        // SAFETY: The parent keeps these descriptors open until after the exec, and we borrow each for only one call.
        let borrowed = unsafe { std::os::fd::BorrowedFd::borrow_raw(*descriptor) };
        rustix::io::fcntl_setfd(borrowed, rustix::io::FdFlags::empty())?;
    }
    limit_resources(limits)
}

/// Reads both outputs until the command ends or is cancelled, and kills its process group if it exceeds a limit.
/// Returns the standard output, the standard error, and whether the time limit was reached.
fn collect(
    child: &mut Child,
    stopwatch: Stopwatch,
    limit: Duration,
    watchdog: &mut Watchdog,
    cancelled: &Cancellation,
    progress: &dyn Fn(&str),
) -> std::io::Result<(OutputBuffer, OutputBuffer, bool)> {
    let group = Pid::from_child(child);
    let ended = exit_notice(child)?;
    let mut streams = [
        take(child.stdout.take().map(OwnedFd::from))?,
        take(child.stderr.take().map(OwnedFd::from))?,
    ];
    let (mut timed_out, mut deadline, mut exited) = (false, limit, false);

    loop {
        let elapsed = stopwatch.elapsed();
        if elapsed >= deadline {
            // After an exit or a timeout, the deadline only marks the end of the wait for the remaining output.
            if exited || timed_out {
                break;
            }

            timed_out = true;
            watchdog.interrupt(child);
            deadline = elapsed + LINGER;
            kill_process_group(group, Signal::KILL).ok();
            continue;
        }

        if watchdog.objects(child.id()) {
            kill_process_group(group, Signal::KILL).ok();
        }

        let open: Vec<usize> = (0..streams.len())
            .filter(|index| streams[*index].open.is_some())
            .collect();
        if exited && open.is_empty() {
            break;
        }

        let ready = wait(
            &streams,
            &open,
            (!exited).then_some(&ended),
            cancelled,
            (deadline - elapsed).min(watchdog.patience()),
        )?;
        if ready.cancelled {
            watchdog.interrupt(child);
            break;
        }

        for index in open {
            if ready.streams[index] {
                streams[index].drain()?;
                if let Some(lines) = streams[index].window.last_lines() {
                    progress(&without_controls(&lines));
                }
            }
        }

        if ready.exited {
            exited = true;
            // A grandchild may keep the pipes open. We wait a moment for it, and not for the rest of the time limit.
            deadline = stopwatch.elapsed() + LINGER;
        }
    }

    let [stdout, stderr] = streams;
    Ok((stdout.window, stderr.window, timed_out))
}

/// Says which of the events that [`wait`] waits for have happened.
struct Ready {
    streams: [bool; 2],
    exited: bool,
    cancelled: bool,
}

/// Waits at most for `time`, until one of the `open` streams is readable, the command ends or it is cancelled.
fn wait(
    streams: &[OutputPipe; 2],
    open: &[usize],
    ended: Option<&Cancellation>,
    cancelled: &Cancellation,
    time: Duration,
) -> std::io::Result<Ready> {
    let mut watched: Vec<PollFd<'_>> = open
        .iter()
        .filter_map(|index| streams[*index].open.as_ref())
        .map(|file| PollFd::new(file, PollFlags::IN))
        .collect();
    let cancellation_index = watched.len();
    watched.push(PollFd::from_borrowed_fd(cancelled.as_fd(), PollFlags::IN));
    if let Some(ended) = ended {
        watched.push(PollFd::from_borrowed_fd(ended.as_fd(), PollFlags::IN));
    }

    let time = Timespec {
        tv_sec: i64::try_from(time.as_secs()).unwrap_or(i64::MAX),
        tv_nsec: i64::from(time.subsec_nanos()),
    };
    match poll(&mut watched, Some(&time)) {
        Ok(_) | Err(Errno::INTR) => {}
        Err(errno) => return Err(errno.into()),
    }

    let mut ready = Ready {
        streams: [false; 2],
        exited: false,
        cancelled: !watched[cancellation_index].revents().is_empty(),
    };
    for (position, index) in open.iter().enumerate() {
        ready.streams[*index] = !watched[position].revents().is_empty();
    }
    ready.exited = ended.is_some()
        && watched
            .last()
            .is_some_and(|source| !source.revents().is_empty());
    Ok(ready)
}

/// One output of a command, with what has been read from it.
struct OutputPipe {
    /// The pipe, or `None` once its end has been reached.
    open: Option<std::fs::File>,
    window: OutputBuffer,
}

/// Makes a pipe non-blocking, and gives it an empty buffer.
fn take(pipe: Option<OwnedFd>) -> std::io::Result<OutputPipe> {
    let open = pipe.map(std::fs::File::from);
    if let Some(file) = &open {
        rustix::io::ioctl_fionbio(file, true)?;
    }
    Ok(OutputPipe {
        open,
        window: OutputBuffer::new(WINDOW_BYTES),
    })
}

impl OutputPipe {
    /// Reads what the pipe holds now, without waiting for more.
    fn drain(&mut self) -> std::io::Result<()> {
        const CHUNK: usize = 64 << 10;
        /// The number of chunks after which we return, so that an endless writer cannot keep the caller from checking
        /// its limits.
        const CHUNKS_MAX: usize = 64;

        let mut buffer = vec![0; CHUNK];
        for _ in 0..CHUNKS_MAX {
            let Some(file) = &mut self.open else {
                return Ok(());
            };
            match file.read(&mut buffer) {
                Ok(0) => self.open = None,
                Ok(bytes) => self.window.push(&buffer[..bytes]),
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
