//! A command that goes on by itself. It ends when it is dropped, and when it passes a limit.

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

/// Bytes kept of what was printed since the last reading.
const UNREAD_BYTES_MAX: usize = 32 << 10;
/// Bytes of the end of the output that stay for the person.
const LAST_BYTES: usize = 4 << 10;
const WATCH_EVERY: Duration = Duration::from_secs(1);

/// The handle on such a command.
pub struct BackgroundProcess {
    said: Arc<Mutex<BackgroundOutput>>,
    port: Option<u16>,
    /// `None` without a sandbox, where the command opens the machine's port itself.
    published: Arc<Mutex<Option<PublishedPort>>>,
    stop: Cancellation,
    /// Starts the command, which bubblewrap ends with the thread that started it.
    keeper: Option<JoinHandle<()>>,
}

/// How it ended.
#[derive(Debug, Clone)]
pub struct BackgroundEnd {
    pub succeeded: bool,
    pub words: String,
}

struct BackgroundOutput {
    unread: OutputBuffer,
    last: Vec<u8>,
    end: Option<BackgroundEnd>,
}

impl Sandbox {
    /// `port` of its own network appears on this machine's loopback: under the same number, if that is free.
    pub fn start_in_background(
        &self,
        mut job: Job,
        port: Option<u16>,
    ) -> Result<BackgroundProcess> {
        let failed = |error| SandboxError::io("starting a command in the background", error);
        let published = port.filter(|_| self.tier == Tier::Bubblewrap);
        let published = published.map(PublishedPort::open).transpose()?;
        let (published, way_in): (Option<PublishedPort>, Option<OwnedFd>) = published.unzip();
        job.published = way_in.as_ref().map(AsRawFd::as_raw_fd).zip(port);
        let (mut prepared, companions) = self.prepare(&job)?;
        prepared.inherited.extend(way_in);
        let (output, written) = io::pipe().map_err(failed)?;
        prepared
            .command
            .stdout(written.try_clone().map_err(failed)?)
            .stderr(written);
        let mut process = BackgroundProcess {
            said: Arc::new(Mutex::new(BackgroundOutput {
                unread: OutputBuffer::new(UNREAD_BYTES_MAX),
                last: Vec::new(),
                end: None,
            })),
            port: published.as_ref().map(PublishedPort::number).or(port),
            published: Arc::new(Mutex::new(published)),
            stop: Cancellation::new()?,
            keeper: None,
        };
        let (tell, started) = mpsc::sync_channel(1);
        let (said, stop, watchdog) = (
            Arc::clone(&process.said),
            process.stop.clone(),
            self.watchdog(&job),
        );
        let published = Arc::clone(&process.published);
        let keep = move || {
            let child = match process::spawn(prepared, Stdio::null(), &watchdog.limits) {
                Ok(child) => ServerProcess(child, companions),
                Err(error) => return drop(tell.send(Err(error))),
            };
            tell.send(Ok(())).ok();
            let end = watch(child, OwnedFd::from(output).into(), watchdog, &stop, &said);
            *locked(&published) = None;
            locked(&said).end = Some(end.unwrap_or_else(|error| failure(error.to_string())));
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
    /// `None` while it runs.
    pub fn end(&self) -> Option<BackgroundEnd> {
        locked(&self.said).end.clone()
    }

    /// Tells whether it has ended, also after this handle is gone.
    pub fn end_test(&self) -> Box<dyn Fn() -> bool + Send> {
        let said = Arc::clone(&self.said);
        Box::new(move || locked(&said).end.is_some())
    }

    /// Of this machine's loopback.
    pub const fn port(&self) -> Option<u16> {
        self.port
    }

    /// True when it accepts connections at its port.
    pub fn answers(&self) -> bool {
        match &*locked(&self.published) {
            Some(published) => published.answers(),
            None => self.port.is_some_and(is_listening),
        }
    }

    /// What it has printed since the last time.
    pub fn take_output(&self) -> String {
        let empty = OutputBuffer::new(UNREAD_BYTES_MAX);
        let unread = std::mem::replace(&mut locked(&self.said).unread, empty);
        without_controls(&unread.into_text())
    }

    pub fn last_output(&self) -> String {
        without_controls(&String::from_utf8_lossy(&locked(&self.said).last))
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

    /// Returns when it has ended.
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

/// Collects the output until the command ends or has to.
fn watch(
    mut child: ServerProcess,
    mut output: File,
    mut watchdog: Watchdog,
    stop: &Cancellation,
    said: &Mutex<BackgroundOutput>,
) -> io::Result<BackgroundEnd> {
    let ended = process::exit_notice(&child.0)?;
    let pause = Timespec::try_from(WATCH_EVERY).map_err(io::Error::other)?;
    // it outlasts the turn of its sandbox, so its own output tells
    watchdog.missed = MissedEntries::default();
    let (mut chunk, mut is_open) = (vec![0; 64 << 10], true);
    loop {
        let mut watched = vec![
            PollFd::new(stop, PollFlags::IN),
            PollFd::new(&ended, PollFlags::IN),
        ];
        watched.extend(is_open.then(|| PollFd::new(&output, PollFlags::IN)));
        rustix::io::retry_on_intr(|| poll(&mut watched, Some(&pause)))?;
        let is_ready = |at: usize| watched.get(at).is_some_and(|it| !it.revents().is_empty());
        let [is_stopped, has_ended, has_output] = [0, 1, 2].map(is_ready);
        if is_stopped {
            return Ok(failure("stopped".to_owned()));
        }
        if has_output {
            let length = output.read(&mut chunk)?;
            is_open = length > 0;
            let mut said = locked(said);
            said.unread.push(&chunk[..length]);
            said.last.extend_from_slice(&chunk[..length]);
            let surplus = said.last.len().saturating_sub(LAST_BYTES);
            said.last.drain(..surplus);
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
            locked(said)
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
