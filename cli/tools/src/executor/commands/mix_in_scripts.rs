//! Makes `mix` in a script or a Makefile behave as `mix` by itself does: the task's environment, our builds, and a test
//! database of its own.

use std::{fs, io::Write as _, os::unix::fs::OpenOptionsExt as _, path::Path};

use aiex_graph::mix_file::read_mix_file;
use aiex_project::WorkspacePath;
use aiex_sandbox::{Access, Job, Mount, Tier};
use aiex_tool_calls::RunCommand;

use super::{super::Executor, exchange::Exchange};
use crate::error::{Error, Result};

/// The environments that such a command finds built; in the order in which their locks are taken.
pub(super) const ENVIRONMENTS: [&str; 2] = ["dev", "test"];
const STAND_IN: &str = include_str!("mix_in_scripts.sh");
/// What the stand-in replaces: `elixir -S mix` would otherwise read it as Elixir.
const PROGRAMS: [&str; 3] = ["mix", "elixir", "iex"];
/// ExUnit prints one of them in every run, by its version.
const SEED_LINES: [&str; 2] = ["Running ExUnit with seed", "Randomized with seed"];
const SHARED_DATABASE: &str = "Aiex could not give this command a test database of its own, so for any tests in it, a repo whose \
    database name does not use MIX_TEST_PARTITION uses the user's; to avoid that, run `mix test` by itself and not in the background";

impl Executor {
    /// True when one of the `parts` of a command that is not Mix or Elixir itself is likely to start Mix.
    pub(super) fn may_start_mix(&self, parts: &[Vec<String>]) -> bool {
        let starts_mix = |words: &Vec<String>| match words[0].as_str() {
            "mix" => true,
            "elixir" | "iex" => words.windows(2).any(|pair| pair == ["-S", "mix"]),
            _ => runs_a_file(words),
        };
        !PROGRAMS.contains(&parts[0][0].as_str())
            && parts.iter().any(starts_mix)
            && self.sandbox().tier() != Tier::Container
            && self.toolchain().is_ok()
    }

    /// For a command whose tests start without our scripts, which rename the database. `output` is what it has printed.
    pub(super) fn remark_on_test_database(
        &self,
        wanted: &RunCommand,
        output: &str,
    ) -> Option<&'static str> {
        let (parts, mixfile) = (wanted.parts(), self.top_mixfile());
        let has_scripts =
            !wanted.background && (parts[0][0] == "mix" || self.may_start_mix(&parts));
        let applies = !has_scripts
            && !self.config.policy.share_test_database
            && may_run_tests(&parts, &test_tasks(&parts, &mixfile), output)
            && (mixfile.contains(":ecto")
                || self
                    .workspace
                    .project()
                    .text_or_empty("mix.lock")
                    .contains("\"ecto\":"));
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

/// True for a Makefile or a script file, whose commands the words do not show.
fn runs_a_file(words: &[String]) -> bool {
    match words[0].as_str() {
        "make" | "just" => true,
        "sh" | "bash" => words.get(1).is_some_and(|it| !it.starts_with('-')),
        program => program.contains('/') && !program.starts_with('/'),
    }
}

fn may_run_tests(parts: &[Vec<String>], tasks: &str, output: &str) -> bool {
    let mut pairs = parts.iter().flat_map(|words| words.windows(2));
    pairs.any(|pair| pair[0] == "mix" && tasks.split(' ').any(|task| task == pair[1]))
        || parts.iter().any(|words| runs_a_file(words))
        || SEED_LINES.iter().any(|line| output.contains(line))
}

fn write_stand_in(directory: &Path) -> std::io::Result<()> {
    fs::create_dir(directory)?;
    for name in PROGRAMS {
        write_program(&directory.join(name), STAND_IN)?;
    }
    Ok(())
}

fn write_program(path: &Path, text: &str) -> std::io::Result<()> {
    let mut options = fs::File::options();
    let mut file = options
        .write(true)
        .create_new(true)
        .mode(0o700)
        .open(path)?;
    file.write_all(text.as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mix_gets_our_scripts_however_a_script_starts_it() {
        let place = tempfile::tempdir().unwrap();
        let own = place.path().join("bin");
        write_stand_in(&own).unwrap();
        let elixir = "#!/bin/sh\necho \"$MIX_ENV $MIX_BUILD_PATH: $*\"\n";
        write_program(&place.path().join("elixir"), elixir).unwrap();
        let path = format!("{}:{}", own.display(), place.path().display());
        for (script, expected) in [
            ("mix test a", "test T: -e BOOT -S mix aiex.run test a"),
            ("mix --version", "dev D: -S mix --version"),
            (
                "elixir --sname a -S mix test",
                "test T: -e BOOT --sname a -S mix aiex.run test",
            ),
            (
                "PATH=$PATH:$PATH; elixir a.exs mix test",
                ": a.exs mix test",
            ),
        ] {
            let ran = std::process::Command::new("/bin/sh")
                .args(["-c", script])
                .env_clear()
                .env("PATH", &path)
                .envs([("AIEX_BOOT", "BOOT"), ("AIEX_TEST_TASKS", "test")])
                .envs([("AIEX_BUILD_DEV", "D"), ("AIEX_BUILD_TEST", "T")])
                .output()
                .unwrap();
            let printed = String::from_utf8_lossy(&ran.stdout);
            assert_eq!(printed.trim(), expected, "{script}: {ran:?}");
        }
    }

    #[test]
    fn tests_are_suspected_also_where_no_word_names_them() {
        for (script, output, expected) in [
            ("mix test", "", true),
            ("elixir -v; make check", "", true),
            ("bin/ci", "", true),
            ("npm run ci", "Randomized with seed 7", true),
            ("npm run ci", "", false),
            ("mix phx.server", "", false),
        ] {
            let command = RunCommand::of_words(["sh", "-c", script].map(str::to_owned).into());
            let found = may_run_tests(&command.parts(), "test", output);
            assert_eq!(found, expected, "{script}");
        }
    }
}
