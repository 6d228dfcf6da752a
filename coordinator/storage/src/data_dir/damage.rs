//! Corruption found while the node runs, in a part of its state that had not been read for long. The file `DAMAGED` records
//! it, as the next start does not read that part and would trust the disk again.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Once,
};

use super::write_durably;
use crate::{Error, first_failure::FirstFailure};

pub(super) const FILE: &str = "DAMAGED";
pub(super) const NEW_FILE: &str = "DAMAGED.new";

/// The corruption found in one data directory.
pub(crate) struct Damage {
    directory: PathBuf,
    written: Once,
    pub(crate) first_failure: FirstFailure,
}

impl Damage {
    /// Reads what an earlier run of the node recorded.
    ///
    /// # Errors
    /// [`Error::Quarantined`] with its reason when it did, or [`Error::Io`].
    pub(super) fn look(directory: &Path) -> Result<Self, Error> {
        match fs::read_to_string(directory.join(FILE)) {
            Ok(reason) => Err(Error::Quarantined {
                reason: reason.trim_end().to_owned(),
            }),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(Self {
                directory: directory.to_owned(),
                written: Once::new(),
                first_failure: FirstFailure::default(),
            }),
            Err(e) => Err(Error::from_io(directory, &e)),
        }
    }

    /// Passes on the result of a database call. The first corruption is recorded and reported. May write to the disk.
    pub(crate) fn check<T>(&self, result: Result<T, rocksdb::Error>) -> Result<T, Error> {
        let error = match result {
            Ok(value) => return Ok(value),
            Err(error) => Error::from(error),
        };
        if let Error::Quarantined { reason } = &error {
            self.written.call_once(|| self.write(reason));
            self.first_failure.note(&error);
        }
        Err(error)
    }

    fn write(&self, reason: &str) {
        let (target, temporary) = (self.directory.join(FILE), self.directory.join(NEW_FILE));
        let written = write_durably(&target, &temporary, format!("{reason}\n").as_bytes());
        if let Err(error) = written {
            tracing::error!(%error, "could not write the marker file DAMAGED; after a restart the node may use this damaged disk again");
        }
    }
}
