//! Finds out which files of the project a command wrote, and whether somebody else wrote them at the same time.
//!
//! The kernel announces each system call of the command that may change a file, and holds the call until we answer
//! (seccomp's user notification). Meanwhile inotify reports what anybody does to those files. An event that no
//! announcement explains was caused by somebody else.
//!
//! This collects evidence for undo. It is not a boundary, because every call is allowed to go on. The watching thread
//! ends with [`WriteWatch::finish`].

mod notifications;
mod read_only_paths;
mod system_calls;
mod tally;
#[cfg(test)]
mod tests;

use std::{
    io,
    os::{fd::OwnedFd, unix::net::UnixStream},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread::JoinHandle,
};

use aiex_contract::Writers;
use rustix::event::{PollFd, PollFlags, poll};

use crate::forwarder::receive_socket;
pub(crate) use notifications::announce_writes;
use tally::WriteTally;

/// Watches the writes of one command. It has to be started before the command.
#[derive(Debug)]
pub struct WriteWatch {
    /// The socket over which the command hands its seccomp listener to the thread.
    socket: Arc<OwnedFd>,
    /// Closing this socket ends the thread.
    running: UnixStream,
    /// The watching thread, which returns `None` if it could not watch the command to its end.
    thread: JoinHandle<Option<()>>,
    tally: Arc<Mutex<WriteTally>>,
}

impl WriteWatch {
    /// Starts the thread that will watch a command's writes in `project`.
    ///
    /// # Errors
    /// Fails if the user has reached the limit of descriptors, threads or inotify instances.
    pub fn start(project: &Path) -> io::Result<Self> {
        let tally = Arc::new(Mutex::new(WriteTally::new(project)?));
        let shared = Arc::clone(&tally);
        let (socket, handed_over) = UnixStream::pair()?;
        let (running, ended) = UnixStream::pair()?;

        let thread = std::thread::Builder::new()
            .name("aiex-write-watch".to_owned())
            .spawn(move || watch(&shared, &handed_over, &ended))?;
        Ok(Self {
            socket: Arc::new(socket.into()),
            running,
            thread,
            tally,
        })
    }

    /// Returns the socket to put into [`super::Job::write_watch`].
    pub fn socket(&self) -> Arc<OwnedFd> {
        Arc::clone(&self.socket)
    }

    /// Names absolute paths that the command cannot change, so that [`Self::refused_paths`] can tell whether it tried.
    pub fn expect_read_only(&self, paths: Vec<PathBuf>) {
        locked(&self.tally).read_only.all = paths;
    }

    /// Returns the read-only paths that the command has tried to change.
    pub fn refused_paths(&self) -> Vec<PathBuf> {
        Vec::from_iter(locked(&self.tally).read_only.attempted.clone())
    }

    /// Ends the watch, and returns who wrote which files. Returns `None` if the command ran unwatched, as it does in a
    /// container or when the kernel refuses the filter.
    pub fn finish(self) -> Option<Writers> {
        drop(self.running);
        self.thread.join().ok().flatten()?;
        locked(&self.tally).writers()
    }

    /// Returns who has written which files since the last [`Self::take`], while the command goes on running.
    pub fn peek(&self) -> Option<Writers> {
        locked(&self.tally).writers()
    }

    /// Returns the same as [`Self::peek`], and then starts a new count.
    pub fn take(&self) -> Option<Writers> {
        let mut tally = locked(&self.tally);
        let writers = tally.writers();
        tally.begin_again();
        writers
    }
}

fn locked(tally: &Mutex<WriteTally>) -> MutexGuard<'_, WriteTally> {
    tally.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Answers the command's announcements and reads inotify's events, until the other end of `ended` is closed.
fn watch(tally: &Mutex<WriteTally>, handed_over: &UnixStream, ended: &UnixStream) -> Option<()> {
    let mut first = [handed_over, ended].map(|socket| PollFd::new(socket, PollFlags::IN));
    wait(&mut first)?;

    // The watch was ended before any command handed over a listener.
    if first[0].revents().is_empty() {
        return None;
    }

    let (_, listener) = receive_socket(handed_over).ok()??;
    let events = locked(tally).start_watching();
    let mut has_processes = true;
    loop {
        let mut watched = [
            PollFd::new(ended, PollFlags::IN),
            PollFd::new(&events, PollFlags::IN),
            PollFd::new(&listener, PollFlags::IN),
        ];
        wait(&mut watched[..if has_processes { 3 } else { 2 }])?;
        let [end, _, announced] = watched.map(|source| source.revents());

        let mut tally = locked(tally);
        // The events are read before the call is noted, because a call cannot explain what happened before it.
        tally.read_events();
        if !end.is_empty() {
            return Some(());
        }

        if announced.contains(PollFlags::IN) {
            answer(&listener, &mut tally);
        } else if !announced.is_empty() {
            // The listener has hung up, because the last process is gone. Polling it again would return at once for
            // ever.
            has_processes = false;
        }
    }
}

fn wait(watched: &mut [PollFd<'_>]) -> Option<()> {
    rustix::io::retry_on_intr(|| poll(watched, None))
        .ok()
        .map(drop)
}

/// Notes what the next announced call is about to do, and lets the call go on.
fn answer(listener: &OwnedFd, tally: &mut WriteTally) {
    // Receiving fails if the call was interrupted, or its process has died.
    let Ok(call) = notifications::receive(listener) else {
        return;
    };

    let write = system_calls::read(&call);
    let opened = write.as_ref().ok().and_then(|write| tally.expect(write));

    match (notifications::let_go_on(listener, call.id), opened) {
        // The call goes on, but we could not read which file it changes.
        (Ok(()), _) if write.is_err() => tally.note_gap(),
        // The call was withdrawn, so it will not open the file after all.
        (Err(_), Some(path)) => tally.withdraw_open(&path),
        _ => {}
    }
}
