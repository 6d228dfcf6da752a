//! Advisory locks between executors of one project, in one process or several; freed by any death.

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

/// How often a lock is tried whose wait can be cancelled: the kernel wakes for one of both only.
const RETRY: Duration = Duration::from_millis(50);

/// Held until dropped.
#[derive(Debug)]
pub struct Lock {
    _file: File,
}

impl Lock {
    /// Waits until the lock is ours.
    pub fn wait(path: &Path) -> Result<Self> {
        let file = open(path)?;
        loop {
            match flock(&file, FlockOperation::LockExclusive) {
                Ok(()) => return Ok(Self { _file: file }),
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

    /// Waits until the lock is ours, or until that is no longer wanted.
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

    /// Takes the lock if nobody has it.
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
