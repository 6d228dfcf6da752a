//! Tells which files of the project a command wrote, and whether somebody else wrote them meanwhile.
//!
//! The kernel announces each system call of the command that may change a file, and waits (seccomp's user notification).
//! inotify reports what happens to those files, by anybody. An event that no announcement explains is somebody else's.
//! This is evidence for undo and no boundary: every call goes on. The thread ends with [`WriteWatch::finish`].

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

/// Watches one command, from before it starts.
#[derive(Debug)]
pub struct WriteWatch {
    /// The command's end of the socket over which its announcements are handed to the thread.
    socket: Arc<OwnedFd>,
    /// Closed to end the thread.
    running: UnixStream,
    /// Gives `None` when it could not watch to the end.
    thread: JoinHandle<Option<()>>,
    tally: Arc<Mutex<WriteTally>>,
}

impl WriteWatch {
    /// # Errors
    /// When the user may have no more descriptors, threads or inotify instances.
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

    /// For [`super::Job::write_watch`].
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

    /// `None` when the command ran unwatched: in a container, or where the kernel refuses.
    pub fn finish(self) -> Option<Writers> {
        drop(self.running);
        self.thread.join().ok().flatten()?;
        locked(&self.tally).writers()
    }

    /// The same while the command runs, since the last [`Self::take`].
    pub fn peek(&self) -> Option<Writers> {
        locked(&self.tally).writers()
    }

    /// As [`Self::peek`], and the count begins anew.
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

fn watch(tally: &Mutex<WriteTally>, handed_over: &UnixStream, ended: &UnixStream) -> Option<()> {
    let mut first = [handed_over, ended].map(|it| PollFd::new(it, PollFlags::IN));
    wait(&mut first)?;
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
        let [end, _, announced] = watched.map(|it| it.revents());
        let mut tally = locked(tally);
        // first: what happened before a call is not explained by it
        tally.read_events();
        if !end.is_empty() {
            return Some(());
        }
        if announced.contains(PollFlags::IN) {
            answer(&listener, &mut tally);
        } else if !announced.is_empty() {
            has_processes = false;
        }
    }
}

fn wait(watched: &mut [PollFd<'_>]) -> Option<()> {
    rustix::io::retry_on_intr(|| poll(watched, None))
        .ok()
        .map(drop)
}

fn answer(listener: &OwnedFd, tally: &mut WriteTally) {
    // it fails when a signal or death took the call back
    let Ok(call) = notifications::receive(listener) else {
        return;
    };
    let write = system_calls::read(&call);
    let opened = write.as_ref().ok().and_then(|write| tally.expect(write));
    match (notifications::let_go_on(listener, call.id), opened) {
        (Ok(()), _) if write.is_err() => tally.note_gap(),
        (Err(_), Some(path)) => tally.withdraw_open(&path),
        _ => {}
    }
}
