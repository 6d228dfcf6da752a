//! A request to stop early. It wakes every thread that waits for a program or a lock, and it stays in force afterwards.

use std::{
    net::Shutdown,
    os::{
        fd::{AsFd, BorrowedFd},
        unix::net::UnixStream,
    },
    sync::Arc,
    time::Duration,
};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::error::{ProjectError, Result};

/// A handle that any thread can use to cancel, or to wait for a cancellation. All clones share one state.
///
/// It consists of a pair of sockets, so that `poll` can wait for it together with other descriptors.
#[derive(Debug, Clone)]
pub struct Cancellation(Arc<(UnixStream, UnixStream)>);

impl Cancellation {
    pub fn new() -> Result<Self> {
        let sockets = UnixStream::pair();
        let sockets = sockets.map_err(|error| {
            ProjectError::io("creating the socket that cancels tool calls", error)
        })?;
        Ok(Self(Arc::new(sockets)))
    }

    /// Cancels for good: programs that watch this handle are stopped, and no new program starts. Whoever is in the
    /// middle of a change has to complete it or take it back.
    pub fn cancel(&self) {
        // The shutdown leaves the other socket readable for ever. Only a repeated shutdown can fail, which is harmless.
        self.0.1.shutdown(Shutdown::Write).ok();
    }

    /// Returns true once [`Self::cancel`] has been called.
    pub fn is_wanted(&self) -> bool {
        self.wait(Duration::ZERO)
    }

    /// Waits for a cancellation, at most for `time`. Returns true if the handle is cancelled.
    pub fn wait(&self, time: Duration) -> bool {
        let time = Timespec {
            tv_sec: i64::try_from(time.as_secs()).unwrap_or(i64::MAX),
            tv_nsec: i64::from(time.subsec_nanos()),
        };

        let mut watched = [PollFd::new(self, PollFlags::IN)];
        poll(&mut watched, Some(&time)).is_ok_and(|ready| ready > 0)
    }

    /// Lets the caller stop with `?` after a cancellation.
    ///
    /// # Errors
    /// Returns [`ProjectError::Cancelled`] once [`Self::cancel`] has been called.
    pub fn check(&self) -> Result<()> {
        match self.is_wanted() {
            true => Err(ProjectError::Cancelled),
            false => Ok(()),
        }
    }
}

impl AsFd for Cancellation {
    /// Returns a descriptor that becomes readable at the cancellation, and stays readable.
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.0.as_fd()
    }
}
