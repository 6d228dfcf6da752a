//! Makes `mix` in a script or a Makefile behave as `mix` by itself does: the task's environment, our builds, and a test
//! database of its own.

use std::{fs, io::Write as _, os::unix::fs::OpenOptionsExt as _, path::Path};

use super::super::Executor;
use super::exchange::Exchange;
use crate::{
    error::{Error, Result},
    path::WorkspacePath,
    sandbox::{Access, Job, Mount, Tier},
};
use aiex_graph::mix_file::read_mix_file;
use aiex_tool_calls::RunCommand;
use aiex_verification::project_vm::BOOT;

/// The environments that such a command finds built; in the order in which their locks are taken.
pub(super) const ENVIRONMENTS: [&str; 2] = ["dev", "test"];
const STAND_IN: &str = include_str!("mix_in_scripts.sh");
const SHARED_DATABASE: &str = "Aiex could not give this command a test database of its own, so a repo whose database name \
    does not use MIX_TEST_PARTITION runs these tests in the user's; to avoid that, run `mix test` by itself and not in the background";

impl Executor {
    /// True when one of the `parts` of a command that is not Mix itself is likely to start Mix.
    pub(super) fn may_start_mix(&self, parts: &[Vec<String>]) -> bool {
        let starts_mix = |words: &Vec<String>| match words[0].as_str() {
            "mix" | "make" | "just" => true,
            "sh" | "bash" => words.get(1).is_some_and(|it| !it.starts_with('-')),
            program => program.contains('/') && !program.starts_with('/'),
        };
        // `elixir -S mix` would read the stand-in as Elixir
        let is_elixir = |words: &Vec<String>| matches!(words[0].as_str(), "elixir" | "iex");
        parts[0][0] != "mix"
            && parts.iter().any(starts_mix)
            && !parts.iter().any(is_elixir)
            && self.sandbox().tier() != Tier::Container
            && self.toolchain().is_ok()
    }

    /// For a command whose tests start without our scripts, which rename the database.
    pub(super) fn remark_on_test_database(&self, wanted: &RunCommand) -> Option<&'static str> {
        let (parts, mixfile) = (wanted.parts(), self.top_mixfile());
        let has_scripts =
            !wanted.background && (parts[0][0] == "mix" || self.may_start_mix(&parts));
        let tasks = test_tasks(&parts, &mixfile);
        let mut pairs = parts.iter().flat_map(|words| words.windows(2));
        let applies = !has_scripts
            && !self.config.policy.share_test_database
            && pairs.any(|pair| pair[0] == "mix" && tasks.split(' ').any(|task| task == pair[1]))
            && (mixfile.contains(":ecto") || self.text_or_empty("mix.lock").contains("\"ecto\":"));
        applies.then_some(SHARED_DATABASE)
    }

    /// Puts the stand-in for `mix` first on a job's path. Needs the locks of [`ENVIRONMENTS`].
    pub(super) fn lend_mix(
        &self,
        job: &mut Job,
        exchange: &Exchange,
        test_tasks: &str,
    ) -> Result<()> {
        let root = WorkspacePath::root();
        self.lend_stand_in(job, exchange, test_tasks)?;
        for environment in ENVIRONMENTS {
            self.follow_build(&root, environment)?;
            let build = self.build_directory(&root, environment);
            job.env
                .push((build_variable(environment), build.display().to_string()));
            job.mounts.push(Mount::same(build, Access::Write));
        }
        Ok(())
    }

    /// The same without builds; each is named by its [`build_variable`].
    pub(super) fn lend_stand_in(
        &self,
        job: &mut Job,
        exchange: &Exchange,
        test_tasks: &str,
    ) -> Result<()> {
        let directory = Path::new(&exchange.shown()).join("bin");
        write_stand_in(&directory).map_err(|error| Error::io("preparing a run of Mix", error))?;
        self.lend_scripts(job, exchange)?;
        job.env
            .retain(|(name, _)| name != "MIX_ENV" && name != "PATH");
        let mut set = |name: &str, value: String| job.env.push((name.to_owned(), value));
        set(
            "PATH",
            format!("{}:{}", directory.display(), self.path_inside().text()),
        );
        set("AIEX_BOOT", BOOT.to_owned());
        set("AIEX_TEST_TASKS", test_tasks.to_owned());
        Ok(())
    }
}

pub(super) fn build_variable(environment: &str) -> String {
    format!("AIEX_BUILD_{}", environment.to_uppercase())
}

/// The tasks that run in the test environment, with blanks between them.
pub(super) fn test_tasks(parts: &[Vec<String>], mixfile: &str) -> String {
    let named = parts
        .iter()
        .filter(|it| it[0] == "mix")
        .filter_map(|it| it.get(1));
    let environments = read_mix_file(mixfile).preferred_environments;
    let preferred = named.filter(|task| environments.get(*task).is_some_and(|it| it == "test"));
    Vec::from_iter(
        ["test", "test.coverage"]
            .into_iter()
            .chain(preferred.map(String::as_str)),
    )
    .join(" ")
}

fn write_stand_in(directory: &Path) -> std::io::Result<()> {
    fs::create_dir(directory)?;
    let mut options = fs::File::options();
    let mut file = options
        .write(true)
        .create_new(true)
        .mode(0o700)
        .open(directory.join("mix"))?;
    file.write_all(STAND_IN.as_bytes())
}
