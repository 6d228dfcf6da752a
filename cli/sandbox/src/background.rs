//! Runs a command in the background. The command is killed when its handle is dropped, or when it exceeds a limit.

use std::{
    fs::File,
    io::{self, Read},
    os::fd::{AsRawFd, OwnedFd},
    process::Stdio,
    sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc},
    thread::{self, JoinHandle},
    time::Duration,
};

use aiex_project::Cancellation;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::{
    Sandbox, SandboxError, Tier,
    error::Result,
    job::Job,
    output_buffer::OutputBuffer,
    output_sanitizing::without_controls,
    process::{self, ServerProcess},
    published_port::PublishedPort,
    services::is_listening,
    watchdog::{MissedEntries, Watchdog},
};

/// The number of bytes that we keep of what the command printed since its output was last taken.
const UNREAD_BYTES_MAX: usize = 32 << 10;
/// The number of bytes at the end of the output that stay available for the person.
const LAST_BYTES: usize = 4 << 10;
/// The longest time between two checks of the limits.
const WATCH_EVERY: Duration = Duration::from_secs(1);

/// The handle of a command that runs in the background.
pub struct BackgroundProcess {
    shared: Arc<Mutex<BackgroundOutput>>,
    port: Option<u16>,
    /// The forwarding of the command's port to this machine. Only bubblewrap has one, and only while the command runs.
    published: Arc<Mutex<Option<PublishedPort>>>,
    stop: Cancellation,
    /// The thread that starts the command and collects its output. It has to live as long as the command, because
    /// bubblewrap ends a command when the thread that started it ends.
    keeper: Option<JoinHandle<()>>,
}

/// Describes how a background command ended.
#[derive(Debug, Clone)]
pub struct BackgroundEnd {
    pub succeeded: bool,
    /// The end in a few words for a message, such as `exit 1` or `stopped`.
    pub words: String,
}

/// The state that the keeper thread shares with the handle.
struct BackgroundOutput {
    unread: OutputBuffer,
    last: Vec<u8>,
    end: Option<BackgroundEnd>,
}

impl Sandbox {
    /// Starts a job in the background, and returns once its process has started.
    ///
    /// `port` is the port at which the job will listen. Under bubblewrap, that port is published on this machine's
    /// loopback, with the same number if that number is free.
    pub fn start_in_background(
        &self,
        mut job: Job,
        port: Option<u16>,
    ) -> Result<BackgroundProcess> {
        let failed = |error| SandboxError::io("starting a command in the background", error);

        let published = port.filter(|_| self.tier == Tier::Bubblewrap);
        let published = published.map(PublishedPort::open).transpose()?;
        let (published, dialer_socket): (Option<PublishedPort>, Option<OwnedFd>) =
            published.unzip();
        job.published = dialer_socket.as_ref().map(AsRawFd::as_raw_fd).zip(port);

        let (mut prepared, companions) = self.prepare(&job)?;
        prepared.inherited.extend(dialer_socket);
        let (output, write_end) = io::pipe().map_err(failed)?;
        prepared
            .command
            .stdout(write_end.try_clone().map_err(failed)?)
            .stderr(write_end);

        let mut process = BackgroundProcess {
            shared: Arc::new(Mutex::new(BackgroundOutput {
                unread: OutputBuffer::new(UNREAD_BYTES_MAX),
                last: Vec::new(),
                end: None,
            })),
            port: published.as_ref().map(PublishedPort::number).or(port),
            published: Arc::new(Mutex::new(published)),
            stop: Cancellation::new()?,
            keeper: None,
        };

        // The keeper thread starts the command, and reports through this channel whether that worked.
        let (report_start, started) = mpsc::sync_channel(1);
        let (shared, stop, watchdog) = (
            Arc::clone(&process.shared),
            process.stop.clone(),
            self.watchdog(&job),
        );
        let published = Arc::clone(&process.published);
        let keep = move || {
            let child = match process::spawn(prepared, Stdio::null(), &watchdog.limits) {
                Ok(child) => ServerProcess(child, companions),
                Err(error) => return drop(report_start.send(Err(error))),
            };
            report_start.send(Ok(())).ok();

            let end = watch(
                child,
                OwnedFd::from(output).into(),
                watchdog,
                &stop,
                &shared,
            );
            *locked(&published) = None;
            locked(&shared).end = Some(end.unwrap_or_else(|error| failure(error.to_string())));
        };

        let keeper = thread::Builder::new().name("background-keeper".into());
        process.keeper = Some(keeper.spawn(keep).map_err(failed)?);
        started
            .recv()
            .map_err(|error| failed(io::Error::other(error)))??;
        Ok(process)
    }
}

impl BackgroundProcess {
    /// Returns how the command ended, or `None` while it runs.
    pub fn end(&self) -> Option<BackgroundEnd> {
        locked(&self.shared).end.clone()
    }

    /// Returns a function that says whether the command has ended. The function still works after this handle is
    /// dropped.
    pub fn end_test(&self) -> Box<dyn Fn() -> bool + Send> {
        let shared = Arc::clone(&self.shared);
        Box::new(move || locked(&shared).end.is_some())
    }

    /// Returns the port of this machine's loopback at which the command is expected to answer.
    pub const fn port(&self) -> Option<u16> {
        self.port
    }

    /// Returns true if a connection to the command's port is accepted.
    pub fn answers(&self) -> bool {
        match &*locked(&self.published) {
            Some(published) => published.answers(),
            None => self.port.is_some_and(is_listening),
        }
    }

    /// Returns what the command has printed since the last call.
    pub fn take_output(&self) -> String {
        let empty = OutputBuffer::new(UNREAD_BYTES_MAX);
        let unread = std::mem::replace(&mut locked(&self.shared).unread, empty);
        without_controls(&unread.into_text())
    }

    /// Returns the end of the command's output, whether or not it was taken before.
    pub fn last_output(&self) -> String {
        without_controls(&String::from_utf8_lossy(&locked(&self.shared).last))
    }

    pub fn last_line(&self) -> String {
        let output = self.last_output();
        output
            .trim_end()
            .lines()
            .next_back()
            .unwrap_or_default()
            .to_owned()
    }

    /// Kills the command, and waits until it has ended.
    pub fn stop(&mut self) {
        self.stop.cancel();
        self.keeper.take().map(JoinHandle::join);
    }
}

impl Drop for BackgroundProcess {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Collects the output until the command ends, is stopped or exceeds a limit. Dropping `child` then kills what is left.
fn watch(
    mut child: ServerProcess,
    mut output: File,
    mut watchdog: Watchdog,
    stop: &Cancellation,
    shared: &Mutex<BackgroundOutput>,
) -> io::Result<BackgroundEnd> {
    let ended = process::exit_notice(&child.0)?;
    let pause = Timespec::try_from(WATCH_EVERY).map_err(io::Error::other)?;

    // The command outlives the turn that started it. So a remark about uncounted files goes into its own output, and
    // not to the sandbox.
    watchdog.missed = MissedEntries::default();

    let (mut chunk, mut is_open) = (vec![0; 64 << 10], true);
    loop {
        let mut watched = vec![
            PollFd::new(stop, PollFlags::IN),
            PollFd::new(&ended, PollFlags::IN),
        ];
        watched.extend(is_open.then(|| PollFd::new(&output, PollFlags::IN)));
        rustix::io::retry_on_intr(|| poll(&mut watched, Some(&pause)))?;

        let is_ready = |at: usize| {
            watched
                .get(at)
                .is_some_and(|source| !source.revents().is_empty())
        };
        let [is_stopped, has_ended, has_output] = [0, 1, 2].map(is_ready);
        if is_stopped {
            return Ok(failure("stopped".to_owned()));
        }

        // Output is read before the exit is handled, so that the command's last lines are not lost.
        if has_output {
            let length = output.read(&mut chunk)?;
            is_open = length > 0;
            let mut shared = locked(shared);
            shared.unread.push(&chunk[..length]);
            shared.last.extend_from_slice(&chunk[..length]);
            let surplus = shared.last.len().saturating_sub(LAST_BYTES);
            shared.last.drain(..surplus);
        } else if has_ended {
            let status = child.0.wait()?;
            let words = status
                .code()
                .map_or("ended by a signal".to_owned(), |code| {
                    format!("exit {code}")
                });
            return Ok(BackgroundEnd {
                succeeded: status.success(),
                words,
            });
        }

        if watchdog.objects(child.0.id()) {
            return Ok(failure(format!(
                "stopped at {}",
                watchdog.passed.unwrap_or_default()
            )));
        }
        if let Some(remark) = watchdog.missed.take_remark() {
            locked(shared)
                .unread
                .push(format!("\n[{remark}]\n").as_bytes());
        }
    }
}

const fn failure(words: String) -> BackgroundEnd {
    BackgroundEnd {
        succeeded: false,
        words,
    }
}

fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
