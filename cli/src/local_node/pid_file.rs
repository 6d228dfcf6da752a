//! The note about the running node: which process, which addresses.

use super::started_settings::Settings;
use crate::error::Error;
use aiex_executor::project_state::replace_file;
use serde::{Deserialize, Serialize};
use std::fs;
use std::path::Path;

const NAME: &str = "node.json";

/// What is known of a started node. The file is readable by its owner alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) pid: i32,
    /// Start time of the process in clock ticks since boot: tells it from a later process with the same id.
    /// Only releases up to 0.2 rely on it; 0 without `/proc`.
    pub(crate) process_started_ticks: u64,
    /// It holds the lock of [`super::process::running_lock`], as nodes do that 0.3 or later has started.
    #[serde(default)]
    pub(crate) holds_lock: bool,
    pub(crate) started_unix_ms: i64,
    /// Address for clients.
    pub(crate) client: String,
    /// Address of `/readyz` and `/metrics`.
    pub(crate) operations: String,
    /// What it was told when it started; absent in notes of version 0.1.
    #[serde(default)]
    pub(crate) settings: Option<Settings>,
}

impl Record {
    /// Reads the note; a missing or damaged one means that nothing is known.
    pub(crate) fn read(dir: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(dir.join(NAME)).ok()?).ok()
    }

    pub(super) fn write(&self, dir: &Path) -> Result<(), Error> {
        let bytes = serde_json::to_vec(self).map_err(|error| Error::internal(error.to_string()))?;
        Ok(replace_file(&dir.join(NAME), &bytes)?)
    }

    pub(super) fn forget(dir: &Path) {
        let _may_be_gone = fs::remove_file(dir.join(NAME));
    }
}
