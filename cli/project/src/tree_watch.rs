//! Waits until a file may have been saved. The caller then looks at the files to find out whether one really was.

use std::{
    collections::BTreeSet,
    os::fd::{AsFd, OwnedFd},
    path::Path,
    time::Duration,
};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::Cancellation;

/// The pause between two looks at the files when the system sends no notifications.
const POLL_PAUSE: Duration = Duration::from_millis(150);
/// The pause between two looks when the system does send notifications. We still have to look, because a mounted folder
/// may send none, and a directory without files is not watched.
const NOTIFIED_PAUSE: Duration = Duration::from_secs(1);
/// The time that we wait after a notification, because an editor saves a file in several steps.
const SETTLING: Duration = Duration::from_millis(20);

/// Watches the directories of a project for saved files.
pub struct TreeWatch {
    /// The inotify descriptor. It is `None` outside Linux, and when a directory could not be watched, for example
    /// because the user's limit of watches is reached.
    events: Option<OwnedFd>,
}

impl TreeWatch {
    /// Watches every directory between `root` and these files, whose paths are relative to `root`.
    pub fn new<'f>(root: &Path, files: impl Iterator<Item = &'f String>) -> Self {
        let directories = files.flat_map(|file| Path::new(file).ancestors().skip(1));
        Self {
            events: notifications(root, &directories.collect()),
        }
    }

    /// Blocks until a file may have changed, or until the wait is cancelled.
    ///
    /// `look` is the time that the caller's last look at the files took. A tree that is slow to look at is polled less
    /// often.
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

            // We discard the events, because the caller looks at all the files anyway.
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
