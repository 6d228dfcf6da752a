//! The settings of the store: the section `[workspaces]` of a node's configuration.

use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::time::Duration;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Places and limits of the store.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Folder of the store; the node sets it below its data directory.
    #[serde(skip)]
    pub dir: PathBuf,
    /// Days that a workspace is kept after its last use; 0: until the store is full.
    pub retain_days: f64,
    /// Disk for contents, file lists and analyses together; absent: a quarter of the disk.
    pub disk_bytes_max: Option<u64>,
    /// Memory for indexes, with the analyses of their files. The one used last is kept whatever its size.
    pub index_memory_bytes_max: u64,
    /// Memory for the analyses used last; mostly the same ones that the indexes have.
    pub analysis_memory_bytes_max: u64,
    /// Memory for texts.
    pub text_memory_bytes_max: u64,
    /// Files that are analysed at a time, over all projects.
    pub analysis_threads: usize,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            dir: PathBuf::from("context"),
            retain_days: 30.0,
            disk_bytes_max: None,
            index_memory_bytes_max: 512 << 20,
            analysis_memory_bytes_max: 256 << 20,
            text_memory_bytes_max: 64 << 20,
            analysis_threads: 2,
        }
    }
}

impl Config {
    /// Checks the settings.
    ///
    /// # Errors
    /// The first one that cannot be used, by its key.
    pub fn check(&self) -> Result<(), &'static str> {
        if !(0.0..=36_600.0).contains(&self.retain_days) {
            return Err("workspaces.retain_days must be between 0 and 36600");
        }
        if self.disk_bytes_max.is_some_and(|bytes| bytes < 1 << 20) {
            return Err("workspaces.disk_bytes_max must be at least 1048576");
        }
        if !(1..=64).contains(&self.analysis_threads) {
            return Err("workspaces.analysis_threads must be between 1 and 64");
        }
        Ok(())
    }

    /// Gives the time between two sweeps: a tenth of what a workspace is kept, from a minute to a day.
    pub fn sweep_every(&self) -> Duration {
        let every = self.retained_for().map_or(DAY, |time| time / 10);
        every.clamp(Duration::from_secs(60), DAY)
    }

    pub(super) fn retained_for(&self) -> Option<Duration> {
        let time = Duration::try_from_secs_f64(self.retain_days * DAY.as_secs_f64());
        time.ok().filter(|time| !time.is_zero())
    }
}
