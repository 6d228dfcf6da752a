//! The directory in which one VM leaves its results, and what a job needs to load our scripts into that VM.

use std::{ops::Deref, path::Path};

use aiex_project::ScratchDirectory;
use aiex_sandbox::{Access, Job, Mount};
use aiex_verify::project_vm::{BOOT, SCRIPT};

use super::super::Executor;
use crate::error::Result;

const NEEDS_FILE: &str = "needs";

/// The directory is removed when this is dropped.
pub(super) struct Exchange {
    place: ScratchDirectory,
}

impl Deref for Exchange {
    type Target = ScratchDirectory;

    fn deref(&self) -> &ScratchDirectory {
        &self.place
    }
}

impl Exchange {
    pub(super) fn new(parent: &Path) -> Result<Self> {
        Ok(Self {
            place: ScratchDirectory::new(parent)?,
        })
    }

    pub(super) fn into_directory(self) -> ScratchDirectory {
        self.place
    }

    /// The lines of `Aiex.Needs`.
    pub(super) fn needs(&self) -> String {
        self.text(NEEDS_FILE).unwrap_or_default()
    }
}

impl Executor {
    /// Has a job of `elixir` load our scripts before it reads its other arguments.
    pub(super) fn load_scripts(&self, job: &mut Job, exchange: &Exchange) -> Result<()> {
        job.arguments
            .splice(..0, ["-e".to_owned(), BOOT.to_owned()]);
        self.lend_scripts(job, exchange)
    }

    /// Gives a job what [`BOOT`] needs.
    pub(super) fn lend_scripts(&self, job: &mut Job, exchange: &Exchange) -> Result<()> {
        let script = self.sandbox().script("aiex.exs", SCRIPT.as_bytes())?;
        let variables = [
            ("AIEX_SCRIPT", script.clone()),
            ("AIEX_SCRIPT_CACHE", self.sandbox().home().to_owned()),
            ("AIEX_NEEDS", exchange.place.path().join(NEEDS_FILE)),
        ];
        job.env
            .extend(variables.map(|(name, path)| (name.to_owned(), path.display().to_string())));
        job.env.push(("AIEX_BOOT".to_owned(), BOOT.to_owned()));
        job.mounts.push(Mount::same(script, Access::Read));
        job.mounts
            .push(Mount::same(exchange.place.path(), Access::Write));
        Ok(())
    }
}
