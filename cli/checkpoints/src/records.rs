//! A checkpoint's record on disk: JSON in a file that has its number as its name.

use crate::error::{AtPath as _, Error};
use crate::history::Checkpoint;
use crate::object_store::replace;
use serde::{Deserialize, Serialize};
use std::fs;
use std::path::Path;

/// Its trees may name deltas. Records before 0.4.0 have no version.
const VERSION: u32 = 1;

#[derive(Serialize)]
struct VersionedRecord<'a> {
    version: u32,
    #[serde(flatten)]
    checkpoint: &'a Checkpoint,
}

#[derive(Deserialize)]
struct RecordVersion {
    #[serde(default)]
    version: u32,
}

/// In ascending order.
pub(crate) fn numbers(folder: &Path) -> Result<Vec<u64>, Error> {
    let entries = fs::read_dir(folder).at(folder)?.flatten();
    let mut numbers: Vec<u64> = entries
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .collect();
    numbers.sort_unstable();
    Ok(numbers)
}

pub(crate) fn read(path: &Path) -> Result<Checkpoint, Error> {
    let bytes = fs::read(path).at(path)?;
    let path = path.to_owned();
    if serde_json::from_slice(&bytes).is_ok_and(|it: RecordVersion| it.version > VERSION) {
        return Err(Error::Newer { path });
    }
    serde_json::from_slice(&bytes).map_err(|_| Error::Damaged { path })
}

pub(crate) fn write(path: &Path, checkpoint: &Checkpoint) -> Result<(), Error> {
    replace(
        path,
        &serde_json::to_vec(&VersionedRecord {
            version: VERSION,
            checkpoint,
        })
        .at(path)?,
    )
}
