//! Tells a job which test databases are this checkout's, and drops those of a worker or a worktree at its end.

use std::{fs, path::Path, time::Duration};

use aiex_project::{WorkspacePath, listing::names};
use aiex_sandbox::{Access, Mount};

use super::{super::Executor, sandbox_job_builder::Start};
use crate::{
    database_numbers::may_calculate_with_partition,
    error::{Error, Result},
};

const SCRIPT: &str = aiex_verify::project_vm::DROP_DATABASES;
const TIME_LIMIT: Duration = Duration::from_secs(20);
/// The number that the project sees, and the number that the names of its test databases must have.
pub(super) const DATABASE_VARIABLES: [&str; 2] = ["MIX_TEST_PARTITION", "AIEX_TEST_DATABASE"];
/// Names the databases of rehearsals, also when tests use the person's own database.
const CHECKOUT_VARIABLE: &str = "AIEX_CHECKOUT";

impl Executor {
    /// Returns the variables that give a job in this Mix project databases of its own.
    pub(super) fn database_variables(&self, project: &WorkspacePath) -> Vec<(String, String)> {
        let long = self.database_numbers.long.to_string();
        let mut variables = vec![(CHECKOUT_VARIABLE.to_owned(), long.clone())];
        if self.config.policy.share_test_database {
            return variables;
        }

        // With the long number, the project itself derives our names, also in commands that run without our scripts.
        let partition = if self.needs_short_partition(project) {
            self.database_numbers.short.to_string()
        } else {
            long.clone()
        };
        let names = DATABASE_VARIABLES.map(str::to_owned);
        variables.extend(names.into_iter().zip([partition, long]));
        variables
    }

    fn needs_short_partition(&self, project: &WorkspacePath) -> bool {
        let folder = self.mix_projects().owner_of(project).child("config");
        let scripts = names(&self.config.project_root.join(folder.as_str()));
        let scripts = scripts
            .iter()
            .filter(|name| Path::new(name).extension() == Some("exs".as_ref()));

        scripts
            .map(|name| folder.child(name))
            .chain([project.child("test").child("test_helper.exs")])
            .any(|file| {
                may_calculate_with_partition(&self.workspace.project().text_or_empty(file.as_str()))
            })
    }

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
