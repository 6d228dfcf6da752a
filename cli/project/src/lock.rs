//! Advisory file locks keep the executors of one project apart, whether they run in one process or in several. The
//! kernel releases a lock when its process ends, also after a crash.

use std::{
    fs::{File, OpenOptions},
    path::Path,
    time::Duration,
};

use rustix::fs::{FlockOperation, flock};

use crate::{
    cancellation::Cancellation,
    error::{ProjectError, Result},
};

/// The pause between two attempts of a wait that can be cancelled. We have to poll, because the kernel cannot wait for
/// a lock and for a cancellation at once.
const RETRY: Duration = Duration::from_millis(50);

/// An exclusive lock on a file. The lock is held until this value is dropped.
#[derive(Debug)]
pub struct Lock {
    _file: File,
}

impl Lock {
    /// Waits until the lock is free, and takes it. The file is created if it does not exist.
    pub fn wait(path: &Path) -> Result<Self> {
        let file = open(path)?;

        loop {
            match flock(&file, FlockOperation::LockExclusive) {
                Ok(()) => return Ok(Self { _file: file }),

                // A signal interrupted the wait, so we wait again.
                Err(rustix::io::Errno::INTR) => {}
                Err(errno) => {
                    return Err(ProjectError::io(
                        format!("locking {}", path.display()),
                        errno,
                    ));
                }
            }
        }
    }

    /// Waits like [`Self::wait`], but fails with [`ProjectError::Cancelled`] if the wait is cancelled.
    pub fn wait_unless(path: &Path, cancelled: &Cancellation) -> Result<Self> {
        loop {
            if let Some(lock) = Self::attempt(path)? {
                return Ok(lock);
            }
            if cancelled.wait(RETRY) {
                return Err(ProjectError::Cancelled);
            }
        }
    }

    /// Takes the lock without waiting. Returns `None` if somebody else holds it.
    pub fn attempt(path: &Path) -> Result<Option<Self>> {
        let file = open(path)?;
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(Some(Self { _file: file })),
            Err(rustix::io::Errno::WOULDBLOCK) => Ok(None),
            Err(errno) => Err(ProjectError::io(
                format!("locking {}", path.display()),
                errno,
            )),
        }
    }
}

fn open(path: &Path) -> Result<File> {
    OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .open(path)
        .map_err(|error| ProjectError::io(format!("opening {}", path.display()), error))
}
