//! Runs a command that stays alive and answers requests on its standard input. The command is killed when its handle is
//! dropped, when it exceeds a limit, or when it has had no request for a while.
//!
//! The command prints the line `MARK begin` before its output for a request, and the line `MARK STATUS` after it.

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

/// The time between two checks of a command that is waiting for a request.
const IDLE_PAUSE: Duration = Duration::from_secs(1);
/// The longest time between two checks of a command that is working. A quick request is answered before the first
/// check.
const WORKING_PAUSE: Duration = Duration::from_millis(200);
/// The number of bytes that are read in one step. A longer line may be handled in pieces.
const CHUNK_BYTES: usize = 64 << 10;

/// The handle of a command that answers requests.
pub struct ResidentProcess {
    /// The running command, or `None` once it has ended. The lock is held for the whole of a request.
    running: Arc<Mutex<Option<Conversation>>>,
    stop: Cancellation,
    /// The thread that starts the command and checks it between requests. It has to live as long as the command,
    /// because bubblewrap ends a command when the thread that started it ends.
    keeper: Option<JoinHandle<()>>,
}

/// The result of one request.
pub struct ResidentReply {
    /// The status that the command printed. It is `None` if the command ended or was stopped before it answered.
    pub status: Option<String>,
    pub finished: Finished,
}

/// A running command with the pipes to and from it.
struct Conversation {
    process: ServerProcess,
    watchdog: Watchdog,
    input: File,
    /// The pipe that carries both outputs, in the order in which they were written.
    output: File,
    /// The bytes that have been read since the last complete line.
    partial: Vec<u8>,
    mark: String,
    /// Measures the time since the last request ended, or since the start if there was none.
    asked: Stopwatch,
}

impl ResidentProcess {
    pub(crate) fn start(sandbox: &Sandbox, job: &Job, mark: &str, idle: Duration) -> Result<Self> {
        let (running, stop) = (Arc::<Mutex<Option<_>>>::default(), Cancellation::new()?);
        let (report_start, started) = mpsc::sync_channel(1);

        let keep = {
            let (sandbox, job, mark) = (sandbox.clone(), job.clone(), mark.to_owned());
            let (running, stop) = (Arc::clone(&running), stop.clone());
            move || {
                let set = |to| *running.lock().unwrap_or_else(PoisonError::into_inner) = to;
                let begun = Conversation::start(&sandbox, &job, mark);
                report_start
                    .send(begun.map(|conversation| set(Some(conversation))))
                    .ok();

                while !stop.wait(IDLE_PAUSE) {
                    // If the lock is taken, a request is in progress, and that request checks the limits itself.
                    if let Ok(mut running) = running.try_lock() {
                        running.take_if(|conversation| {
                            conversation.asked.elapsed() > idle || !conversation.is_healthy()
                        });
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

    /// Sends a request and waits for its status. Returns `None` if the command had already ended. `progress` gets the
    /// latest line of the output, and `echo` gets all of the output as it arrives.
    ///
    /// # Errors
    /// Fails if the request is cancelled or the command's pipes fail. The command is killed in both cases.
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

        // A command that gave no status cannot take another request, so it is dropped, which kills it.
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

    /// Returns true if the idle command is still running and within its limits. This discards what the command has
    /// printed since the last request, so that it does not block on a full pipe.
    fn is_healthy(&mut self) -> bool {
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
        let mut printed = OutputBuffer::new(WINDOW_BYTES);
        let mut chunk = vec![0; CHUNK_BYTES];
        let mut status = None;

        while status.is_none() && stopwatch.elapsed() < limit && !cancelled.is_wanted() {
            // A failed write is ignored. Either the pipe is full for now, or the command has ended and its output says
            // why.
            if let Ok(written) = self.input.write(request) {
                request = &request[written..];
            }

            self.wait(!request.is_empty(), cancelled)?;
            match self.output.read(&mut chunk) {
                Ok(0) => break,
                Ok(length) => status = self.take_in(&chunk[..length], &mut printed, echo),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }

            if let Some(line) = printed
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
        printed.push(&std::mem::take(&mut self.partial));
        let mut finished = Finished {
            exit: Some(i32::from(status.as_deref() != Some("ok"))),
            signal: None,
            timed_out: status.is_none() && stopwatch.elapsed() >= limit,
            stdout: without_controls(printed.into_text().trim_end()),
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

    /// Waits briefly for output or a cancellation. If the request `has_more` to send, room in the input pipe ends the
    /// wait too.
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

    /// Adds newly read bytes to the reply, line by line. Returns the status once its line has arrived.
    fn take_in(
        &mut self,
        bytes: &[u8],
        printed: &mut OutputBuffer,
        echo: &dyn Fn(&str),
    ) -> Option<String> {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.partial.extend_from_slice(piece);

            // An incomplete line waits for its end. ExUnit's dots are an exception, because they show progress as they
            // come.
            let are_dots = self.partial.iter().all(|byte| *byte == b'.');
            if !piece.ends_with(b"\n") && !are_dots && self.partial.len() < CHUNK_BYTES {
                break;
            }

            let line = std::mem::take(&mut self.partial);
            let word = line.strip_prefix(self.mark.as_bytes());
            match word.map(<[u8]>::trim_ascii) {
                None => {
                    echo(&without_controls(&String::from_utf8_lossy(&line)));
                    printed.push(&line);
                }
                // What the command printed before this line does not belong to the reply.
                Some(b"begin") => *printed = OutputBuffer::new(WINDOW_BYTES),
                Some(status) => return Some(String::from_utf8_lossy(status).into_owned()),
            }
        }
        None
    }
}
