//! The wish to end early: wakes what waits for a program or a lock, and stays for all that comes after it.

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

/// A handle for any thread; all clones are one wish.
#[derive(Debug, Clone)]
pub struct Cancellation(Arc<(UnixStream, UnixStream)>);

impl Cancellation {
    pub fn new() -> Result<Self> {
        let wish = UnixStream::pair();
        let wish = wish.map_err(|error| {
            ProjectError::io("creating the socket that cancels tool calls", error)
        })?;
        Ok(Self(Arc::new(wish)))
    }

    /// Ends programs that run, and lets none start again. Effects are completed or taken back, never left half done.
    pub fn cancel(&self) {
        // the other end stays readable from now on; only a repetition can fail
        self.0.1.shutdown(Shutdown::Write).ok();
    }

    /// True from the wish on.
    pub fn is_wanted(&self) -> bool {
        self.wait(Duration::ZERO)
    }

    /// Waits until it is wanted, at most for a time; says whether it is.
    pub fn wait(&self, time: Duration) -> bool {
        let time = Timespec {
            tv_sec: i64::try_from(time.as_secs()).unwrap_or(i64::MAX),
            tv_nsec: i64::from(time.subsec_nanos()),
        };
        let mut watched = [PollFd::new(self, PollFlags::IN)];
        poll(&mut watched, Some(&time)).is_ok_and(|ready| ready > 0)
    }

    /// # Errors
    /// [`ProjectError::Cancelled`] when it is wanted.
    pub fn check(&self) -> Result<()> {
        match self.is_wanted() {
            true => Err(ProjectError::Cancelled),
            false => Ok(()),
        }
    }
}

impl AsFd for Cancellation {
    /// Readable from the wish on.
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.0.as_fd()
    }
}
