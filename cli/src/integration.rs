//! Aiex's verdict inside another agent: its settings, its sessions, and what it is told.

pub(crate) mod entries;
mod json_settings;
pub(crate) mod registry;
pub(crate) mod reply;
pub(crate) mod settings_file;
mod toml_settings;
pub(crate) mod verdicts;
