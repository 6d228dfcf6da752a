//! The end of the test databases of a worker or a worktree.

use std::{fs, path::Path, time::Duration};

use super::{super::Executor, sandbox_job_builder::Start};
use crate::{
    error::{Error, Result},
    path::WorkspacePath,
    sandbox::{Access, Mount},
};

const SCRIPT: &str = aiex_verification::project_vm::DROP_DATABASES;
const TIME_LIMIT: Duration = Duration::from_secs(20);

impl Executor {
    /// Drops the databases that were made under [`crate::Policy::worker`]. No other executor may still use them.
    ///
    /// # Errors
    /// When one is left.
    pub fn drop_worker_databases(&self) -> Result<()> {
        let Some(worker) = &self.config.policy.worker else {
            return Ok(());
        };
        self.drop_databases(&self.config.state_dir.join("sandbox"), worker)
    }

    /// Those that are noted in the directory of a sandbox, under names that begin with `prefix`.
    pub(super) fn drop_databases(&self, place: &Path, prefix: &str) -> Result<()> {
        let entries = fs::read_dir(place.join("home"))
            .into_iter()
            .flatten()
            .flatten();
        let noted = entries.filter(|it| {
            it.file_name()
                .to_str()
                .is_some_and(|it| it.starts_with(prefix) && it.ends_with(".storage"))
        });
        let mut words = Vec::from_iter(noted.map(|it| it.path().display().to_string()));
        if words.is_empty() {
            return Ok(());
        }
        words.splice(..0, ["-e", SCRIPT, "--"].map(str::to_owned));
        let start = Start {
            project: &WorkspacePath::root(),
            program: Path::new("elixir"),
            words: &words,
            environment: "test",
            limit: TIME_LIMIT,
        };
        let mut job = self.project_job(&start)?;
        // the adapter is in the build of whichever Mix project used it
        job.mounts.splice(
            ..0,
            ["build", "home"].map(|name| Mount::same(place.join(name), Access::Write)),
        );
        match self.run_job("dropping the test database", &job)? {
            finished if finished.succeeded() => Ok(()),
            finished => Err(Error::io(
                "dropping the test database",
                std::io::Error::other(finished.combined()),
            )),
        }
    }
}
