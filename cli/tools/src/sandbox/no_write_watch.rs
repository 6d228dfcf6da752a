//! Where the kernel announces no writes: commands run unwatched, so their changes have no known author.

use std::{
    io,
    os::fd::OwnedFd,
    path::{Path, PathBuf},
    sync::Arc,
};

use aiex_contract::Writers;

/// There is none on this system.
#[derive(Debug)]
pub(crate) enum NoWriteWatch {}

impl NoWriteWatch {
    pub(crate) fn start(_project: &Path) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(crate) const fn socket(&self) -> Arc<OwnedFd> {
        match *self {}
    }

    pub(crate) fn expect_read_only(&self, _paths: Vec<PathBuf>) {
        match *self {}
    }

    pub(crate) const fn refused_paths(&self) -> Vec<PathBuf> {
        match *self {}
    }

    pub(crate) const fn peek(&self) -> Option<Writers> {
        match *self {}
    }

    pub(crate) const fn take(&self) -> Option<Writers> {
        match *self {}
    }

    pub(crate) const fn finish(self) -> Option<Writers> {
        match self {}
    }
}
