//! Starting a running node again when its settings or its program were changed since.

use super::process::is_connected;
use super::started_settings::Told;
use super::{LocalNode, Record, launch};
use crate::environment;
use crate::error::Error;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::UNIX_EPOCH;

/// What became of a running node whose settings are no longer those of today.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Renewal {
    /// Nothing has changed since it started, or none runs.
    NotNeeded,
    /// It was started again; the names of what had changed.
    Restarted(Vec<String>),
    /// It goes on as it was: what had changed, and why it was not started again.
    Kept {
        changed: Vec<String>,
        reason: String,
    },
}

impl LocalNode {
    /// What a node started now would be told.
    pub(super) fn told(&self) -> Told {
        let mut told = Told::read(
            &self.node_config,
            &self.dir,
            environment::node_variables(),
            environment::named_variable,
        );
        // Reading the whole program would slow every command down.
        if let Some(program) = self.find_binary().ok().and_then(|it| it.metadata().ok()) {
            told.settings.insert(
                "the program aiex-node".to_owned(),
                format!(
                    "{} {}.{}",
                    program.len(),
                    program.mtime(),
                    program.mtime_nsec()
                ),
            );
        }
        told
    }

    /// The settings that were changed after the running node had read them.
    pub(crate) fn changed_settings(&self, record: &Record) -> Vec<String> {
        match &record.settings {
            Some(earlier) => self.told().changed_since(earlier, &self.node_config),
            None if is_newer(&self.node_config, record.started_unix_ms) => {
                vec![self.node_config.display().to_string()]
            }
            None => Vec::new(),
        }
    }

    /// Starts a running node again when its settings were changed since, unless that would disturb or harm somebody.
    ///
    /// # Errors
    /// As [`LocalNode::start`] and [`LocalNode::stop`].
    pub(crate) fn renew(&self) -> Result<Renewal, Error> {
        let Some(record) = self.running() else {
            return Ok(Renewal::NotNeeded);
        };
        let changed = self.changed_settings(&record);
        if changed.is_empty() {
            return Ok(Renewal::NotNeeded);
        }
        let missing = self.told().missing;
        let reason = if is_connected(&record.client) {
            Some("another program is connected to it".to_owned())
        } else if let [first, ..] = missing.as_slice() {
            Some(format!("{first} is not set in this shell"))
        } else {
            match self.find_binary() {
                Ok(binary) => launch::complaint(&binary, self),
                Err(error) => Some(error.to_string()),
            }
        };
        if let Some(reason) = reason {
            return Ok(Renewal::Kept { changed, reason });
        }
        let _lock = self.lock()?;
        if self.running().as_ref() == Some(&record) {
            self.end(&record)?;
            let binary = self.find_binary()?;
            // Where other tools know it, unless somebody took the place meanwhile.
            launch::launch(&binary, self, [&record.client, &record.operations])
                .or_else(|_| launch::launch(&binary, self, [launch::ANY_PORT; 2]))?;
        }
        Ok(Renewal::Restarted(changed))
    }
}

fn is_newer(file: &Path, than_unix_ms: i64) -> bool {
    let changed = fs::metadata(file).and_then(|metadata| metadata.modified());
    let changed = changed
        .ok()
        .and_then(|at| at.duration_since(UNIX_EPOCH).ok());
    changed.is_some_and(|since| i64::try_from(since.as_millis()).is_ok_and(|at| at > than_unix_ms))
}
