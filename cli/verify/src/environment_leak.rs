//! A setting of the application environment that a test file has left changed.

use serde::Deserialize;

/// One leak, as `Aiex.EnvironmentLeaks` reports it.
#[derive(Debug, Clone, Deserialize)]
pub struct EnvironmentLeak {
    /// The path is relative to the Mix project.
    pub(crate) file: String,
    /// The application and the key, as in `:shop, :rate`.
    pub(crate) setting: String,
    value_hash: u32,
    /// Other files ran at the same time, so one of them may have made the change.
    pub(crate) is_concurrent: bool,
}

impl EnvironmentLeak {
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        (&self.file, &self.setting, self.value_hash)
            == (&other.file, &other.setting, other.value_hash)
    }

    /// Returns the leak's name in a list.
    pub(crate) fn label(&self) -> String {
        format!("{}: {}", self.file, self.setting)
    }
}
