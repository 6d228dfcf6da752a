//! A command that stays and answers requests on its standard input. It ends when it is dropped, when it passes a limit,
//! and after a while without a request.
//!
//! The command brackets what it prints for a request with the lines `MARK begin` and `MARK STATUS`.

use std::{
    fs::File,
    io::{self, ErrorKind, Read, Write},
    os::fd::{AsFd, OwnedFd},
    process::Stdio,
    sync::{Arc, Mutex, PoisonError, mpsc},
    thread::{self, JoinHandle},
    time::Duration,
};

use aiex_project::{Cancellation, clock::Stopwatch};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::{
    Sandbox, SandboxError,
    error::Result,
    job::{Finished, Job},
    output_buffer::{OutputBuffer, WINDOW_BYTES},
    output_sanitizing::without_controls,
    process::{self, ServerProcess},
    services::Services,
    watchdog::Watchdog,
};

/// Time between two looks at a command that waits for a request.
const IDLE_PAUSE: Duration = Duration::from_secs(1);
/// The same while it works; a quick request is answered before the first.
const WORKING_PAUSE: Duration = Duration::from_millis(200);
/// Bytes read in one step, and the longest line that is kept whole.
const CHUNK_BYTES: usize = 64 << 10;

/// The handle on such a command.
pub struct ResidentProcess {
    running: Arc<Mutex<Option<Conversation>>>,
    stop: Cancellation,
    /// Starts the command, which bubblewrap ends with the thread that started it, and watches it between requests.
    keeper: Option<JoinHandle<()>>,
}

/// What came of a request.
pub struct ResidentReply {
    /// `None` when the command ended instead.
    pub status: Option<String>,
    pub finished: Finished,
}

struct Conversation {
    process: ServerProcess,
    watchdog: Watchdog,
    input: File,
    /// Both outputs, in the order they were written.
    output: File,
    /// What follows the last whole line.
    partial: Vec<u8>,
    mark: String,
    asked: Stopwatch,
}

impl ResidentProcess {
    pub(crate) fn start(sandbox: &Sandbox, job: &Job, mark: &str, idle: Duration) -> Result<Self> {
        let (running, stop) = (Arc::<Mutex<Option<_>>>::default(), Cancellation::new()?);
        let (tell, started) = mpsc::sync_channel(1);
        let keep = {
            let (sandbox, job, mark) = (sandbox.clone(), job.clone(), mark.to_owned());
            let (running, stop) = (Arc::clone(&running), stop.clone());
            move || {
                let set = |to| *running.lock().unwrap_or_else(PoisonError::into_inner) = to;
                let begun = Conversation::start(&sandbox, &job, mark);
                tell.send(begun.map(|it| set(Some(it)))).ok();
                while !stop.wait(IDLE_PAUSE) {
                    if let Ok(mut running) = running.try_lock() {
                        running.take_if(|it| it.asked.elapsed() > idle || !it.is_well());
                        if running.is_none() {
                            break;
                        }
                    }
                }
                set(None);
            }
        };
        let failed = |error| SandboxError::io("starting the project's VM", error);
        let keeper = thread::Builder::new().name("resident-keeper".into());
        let resident = Self {
            keeper: Some(keeper.spawn(keep).map_err(failed)?),
            running,
            stop,
        };
        let started = started.recv();
        started.map_err(|error| failed(io::Error::other(error)))??;
        Ok(resident)
    }

    /// Sends a request and waits for its status; `None` when the command had ended before. `echo` gets all
    /// that it prints, as it comes.
    ///
    /// # Errors
    /// [`aiex_project::ProjectError::Cancelled.into()`], or when its streams fail. It has ended then.
    pub fn ask(
        &self,
        request: &[u8],
        limit: Duration,
        cancelled: &Cancellation,
        progress: &dyn Fn(&str),
        echo: &dyn Fn(&str),
    ) -> Result<Option<ResidentReply>> {
        let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(mut conversation) = running.take() else {
            return Ok(None);
        };
        let reply = conversation.ask(request, limit, cancelled, progress, echo);
        cancelled.check()?;
        let reply =
            reply.map_err(|error| SandboxError::io("talking to the project's VM", error))?;
        *running = reply.status.is_some().then_some(conversation);
        Ok(Some(reply))
    }
}

impl Drop for ResidentProcess {
    fn drop(&mut self) {
        self.stop.cancel();
        self.keeper.take().map(JoinHandle::join);
    }
}

impl Conversation {
    fn start(sandbox: &Sandbox, job: &Job, mark: String) -> Result<Self> {
        let failed = |error| SandboxError::io("starting the project's VM", error);
        let (mut prepared, companions) = sandbox.prepare(job)?;
        let (output, written) = io::pipe().map_err(failed)?;
        let (read, input) = io::pipe().map_err(failed)?;
        let errors = written.try_clone().map_err(failed)?;
        prepared.command.stdout(written).stderr(errors);
        let child = process::spawn(prepared, Stdio::from(read), &sandbox.limits)?;
        let process = ServerProcess(child, companions);
        let [input, output] = [OwnedFd::from(input), output.into()].map(File::from);
        for pipe in [&input, &output] {
            rustix::io::ioctl_fionbio(pipe, true).map_err(|errno| failed(errno.into()))?;
        }
        Ok(Self {
            watchdog: sandbox.watchdog(job),
            process,
            input,
            output,
            partial: Vec::new(),
            mark,
            asked: Stopwatch::start(),
        })
    }

    /// What it prints between requests is dropped, so that it never waits for a reader.
    fn is_well(&mut self) -> bool {
        let ended = matches!(self.output.read(&mut vec![0; CHUNK_BYTES]), Ok(0));
        !ended && !self.watchdog.objects(self.process.0.id())
    }

    fn ask(
        &mut self,
        mut request: &[u8],
        limit: Duration,
        cancelled: &Cancellation,
        progress: &dyn Fn(&str),
        echo: &dyn Fn(&str),
    ) -> io::Result<ResidentReply> {
        let stopwatch = Stopwatch::start();
        let mut said = OutputBuffer::new(WINDOW_BYTES);
        let mut chunk = vec![0; CHUNK_BYTES];
        let mut status = None;
        while status.is_none() && stopwatch.elapsed() < limit && !cancelled.is_wanted() {
            // one that has ended reads nothing, and its output says why
            if let Ok(written) = self.input.write(request) {
                request = &request[written..];
            }
            self.wait(!request.is_empty(), cancelled)?;
            match self.output.read(&mut chunk) {
                Ok(0) => break,
                Ok(length) => status = self.take_in(&chunk[..length], &mut said, echo),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
            if let Some(line) = said
                .last_lines()
                .as_deref()
                .and_then(|lines| lines.lines().next_back())
            {
                progress(&without_controls(line));
            }
            let is_due = status.is_none() && stopwatch.elapsed() > WORKING_PAUSE;
            if is_due && self.watchdog.objects(self.process.0.id()) {
                break;
            }
        }
        self.asked = Stopwatch::start();
        said.push(&std::mem::take(&mut self.partial));
        let mut finished = Finished {
            exit: Some(i32::from(status.as_deref() != Some("ok"))),
            signal: None,
            timed_out: status.is_none() && stopwatch.elapsed() >= limit,
            stdout: without_controls(said.into_text().trim_end()),
            stderr: String::new(),
            duration_ms: stopwatch.elapsed_ms(),
            accesses: self
                .process
                .1
                .services
                .iter()
                .flat_map(Services::take_records)
                .collect(),
            broke_rules: false,
            was_cancelled: false,
        };
        if let Some(limit) = &self.watchdog.passed {
            finished.exit = None;
            finished.remark(&format!("stopped at {limit}"));
        }
        Ok(ResidentReply { status, finished })
    }

    fn wait(&self, has_more: bool, cancelled: &Cancellation) -> io::Result<()> {
        let mut watched = vec![
            PollFd::new(&self.output, PollFlags::IN),
            PollFd::from_borrowed_fd(cancelled.as_fd(), PollFlags::IN),
        ];
        watched.extend(has_more.then(|| PollFd::new(&self.input, PollFlags::OUT)));
        let pause = Timespec::try_from(WORKING_PAUSE).map_err(io::Error::other)?;
        rustix::io::retry_on_intr(|| poll(&mut watched, Some(&pause)))?;
        Ok(())
    }

    /// Gives the status once it has come.
    fn take_in(
        &mut self,
        bytes: &[u8],
        said: &mut OutputBuffer,
        echo: &dyn Fn(&str),
    ) -> Option<String> {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.partial.extend_from_slice(piece);
            // those of ExUnit, which are shown before their line ends
            let are_dots = self.partial.iter().all(|byte| *byte == b'.');
            if !piece.ends_with(b"\n") && !are_dots && self.partial.len() < CHUNK_BYTES {
                break;
            }
            let line = std::mem::take(&mut self.partial);
            let word = line.strip_prefix(self.mark.as_bytes());
            match word.map(<[u8]>::trim_ascii) {
                None => {
                    echo(&without_controls(&String::from_utf8_lossy(&line)));
                    said.push(&line);
                }
                Some(b"begin") => *said = OutputBuffer::new(WINDOW_BYTES),
                Some(status) => return Some(String::from_utf8_lossy(status).into_owned()),
            }
        }
        None
    }
}
