//! Waits until a file may have been saved. Whether one was, the caller finds out by looking.

use std::{
    collections::BTreeSet,
    os::fd::{AsFd, OwnedFd},
    path::Path,
    time::Duration,
};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::Cancellation;

/// Between two looks without notifications.
const POLL_PAUSE: Duration = Duration::from_millis(150);
/// Also with them: a mounted folder sends none, and an empty one is not watched.
const NOTIFIED_PAUSE: Duration = Duration::from_secs(1);
/// An editor saves in several steps.
const SETTLING: Duration = Duration::from_millis(20);

pub struct TreeWatch {
    /// `None` outside of Linux, and past the user's limit of watches.
    events: Option<OwnedFd>,
}

impl TreeWatch {
    /// Watches the directories of these files.
    pub fn new<'f>(root: &Path, files: impl Iterator<Item = &'f String>) -> Self {
        let directories = files.flat_map(|file| Path::new(file).ancestors().skip(1));
        Self {
            events: notifications(root, &directories.collect()),
        }
    }

    /// Blocks. A tree that takes long to `look` at is polled less often.
    pub fn wait(&self, look: Duration, cancellation: &Cancellation) {
        let pause = if self.events.is_some() {
            NOTIFIED_PAUSE
        } else {
            POLL_PAUSE
        };
        let sources = self
            .events
            .iter()
            .map(AsFd::as_fd)
            .chain([cancellation.as_fd()]);
        let mut watched =
            Vec::from_iter(sources.map(|source| PollFd::from_borrowed_fd(source, PollFlags::IN)));
        let pause = Timespec::try_from(pause.max(look * 10)).ok();
        if poll(&mut watched, pause.as_ref()).is_ok_and(|ready| ready > 0)
            && let Some(events) = &self.events
        {
            cancellation.wait(SETTLING.max(look));
            rustix::io::read(events, &mut vec![0_u8; 1 << 20][..]).ok();
        }
    }
}

#[cfg(target_os = "linux")]
fn notifications(root: &Path, directories: &BTreeSet<&Path>) -> Option<OwnedFd> {
    use rustix::fs::inotify::{self, CreateFlags, WatchFlags};

    let events = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK).ok()?;
    let saves = WatchFlags::CLOSE_WRITE
        | WatchFlags::MOVE
        | WatchFlags::CREATE
        | WatchFlags::DELETE
        | WatchFlags::ATTRIB;
    for directory in directories {
        inotify::add_watch(&events, root.join(directory), saves).ok()?;
    }
    Some(events)
}

#[cfg(not(target_os = "linux"))]
const fn notifications(_root: &Path, _directories: &BTreeSet<&Path>) -> Option<OwnedFd> {
    None
}
