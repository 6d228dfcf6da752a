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
