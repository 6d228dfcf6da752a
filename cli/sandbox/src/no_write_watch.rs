//! Stands in for the write watch on systems whose kernel cannot announce writes. Commands run unwatched there, so we do
//! not know who made a change.

use std::{
    io,
    os::fd::OwnedFd,
    path::{Path, PathBuf},
    sync::Arc,
};

use aiex_contract::Writers;

/// A write watch that cannot exist. [`Self::start`] always fails, so the other methods are never called.
#[derive(Debug)]
pub enum NoWriteWatch {}

impl NoWriteWatch {
    pub fn start(_project: &Path) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub const fn socket(&self) -> Arc<OwnedFd> {
        match *self {}
    }

    pub fn expect_read_only(&self, _paths: Vec<PathBuf>) {
        match *self {}
    }

    pub const fn refused_paths(&self) -> Vec<PathBuf> {
        match *self {}
    }

    pub const fn peek(&self) -> Option<Writers> {
        match *self {}
    }

    pub const fn take(&self) -> Option<Writers> {
        match *self {}
    }

    pub const fn finish(self) -> Option<Writers> {
        match self {}
    }
}
