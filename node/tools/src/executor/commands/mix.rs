//! Runs Mix for the verification, with a directory through which texts go in and results come back.

use std::{fs, path::PathBuf, time::Duration};

use super::{super::Executor, project_copy::Copy, sandbox_job_builder::Start};
use crate::{
    access_log::AccessLog,
    confined_directory::Root,
    error::{Error, Result},
    path::WorkspacePath,
    sandbox::{Access, Finished, Mount},
    verification_plan::MIX_TASKS,
};

/// The file with our own tasks in an exchange.
const TASKS_FILE: &str = "tasks.exs";

/// A directory lent to one run of Mix; removed when dropped.
pub(super) struct Exchange {
    place: tempfile::TempDir,
}

impl Exchange {
    /// Leaves a text for the run.
    pub(super) fn put(&self, name: &str, text: &str) -> Result<()> {
        fs::write(self.place.path().join(name), text)
            .map_err(|error| Error::io("preparing a run of Mix", error))
    }

    /// Reads what the run left there, following no link that its code may have made.
    pub(super) fn text(&self, name: &str) -> Option<String> {
        let root = Root::open(self.place.path(), false).ok()?;
        let file = root.read_text(&WorkspacePath::parse(name).ok()?).ok()?;
        Some(file.content)
    }

    fn shown(&self, name: &str) -> String {
        self.place.path().join(name).display().to_string()
    }
}

/// One start of Mix by the ladder.
pub(super) struct MixTask<'t> {
    /// Where it runs.
    pub(super) project: &'t WorkspacePath,
    pub(super) words: Vec<String>,
    pub(super) environment: &'t str,
    pub(super) limit: Duration,
    /// For our own tasks, `aiex.…`: their first argument is its directory.
    pub(super) exchange: Option<&'t Exchange>,
}

impl Executor {
    pub(super) fn exchange(&self) -> Result<Exchange> {
        let failed = |error| Error::io("preparing a run of Mix", error);
        let runs = self.config.state_dir.join("sandbox");
        fs::create_dir_all(&runs).map_err(failed)?;
        let place = tempfile::Builder::new()
            .prefix("run-")
            .tempdir_in(&runs)
            .map_err(failed)?;
        let exchange = Exchange { place };
        exchange.put(TASKS_FILE, MIX_TASKS)?;
        Ok(exchange)
    }

    /// Runs a task in the project itself, or in a copy with a build of its own.
    pub(super) fn run_mix(
        &self,
        task: &MixTask<'_>,
        copy: Option<&Copy>,
        trail: &mut AccessLog,
    ) -> Result<Finished> {
        let line = shown_line(task);
        let run = self.mix_command(task).and_then(|(program, words)| {
            let start = Start {
                project: task.project,
                program: &program,
                words: &words,
                environment: task.environment,
                limit: self.config.policy.command_limit(None, task.limit),
            };
            let mut job = match copy {
                None => self.project_job(&start)?,
                Some(copy) => {
                    let mut job = self.copied_job(copy, &start)?;
                    if self.sandbox().can_move_mounts() {
                        job.mounts.push(Mount {
                            from: copy.build(),
                            to: self.build_directory(task.project, task.environment),
                            access: Access::Write,
                        });
                    } else {
                        job.mounts.push(Mount::same(copy.build(), Access::Write));
                        let build = copy.build().display().to_string();
                        job.env.retain(|(name, _)| name != "MIX_BUILD_PATH");
                        job.env.push(("MIX_BUILD_PATH".to_owned(), build));
                    }
                    job
                }
            };
            if let Some(exchange) = task.exchange {
                let place = exchange.place.path();
                job.mounts.push(Mount::same(place, Access::Write));
            }
            self.run_job(&line, &job)
        });
        let finished = run.inspect_err(|error| trail.refused("execute", &line, error))?;
        let bytes = finished.stdout.len() as u64;
        trail.allowed_with("execute", &line, self.tier_note(), bytes);
        trail.extend(&finished.accesses);
        Ok(finished)
    }

    /// The program with its arguments; our own tasks are loaded into the VM first.
    fn mix_command(&self, task: &MixTask<'_>) -> Result<(PathBuf, Vec<String>)> {
        let missing = |program: &str| Error::ProgramMissing {
            program: program.into(),
        };
        let Some(exchange) = task.exchange else {
            let mix = self.toolchain().mix().ok_or_else(|| missing("mix"))?;
            return Ok((mix.to_owned(), task.words.clone()));
        };
        let elixir = self.toolchain().elixir().ok_or_else(|| missing("elixir"))?;
        let mut words = ["-r", &exchange.shown(TASKS_FILE), "-S", "mix"]
            .map(ToOwned::to_owned)
            .to_vec();
        words.push(task.words[0].clone());
        words.push(exchange.shown(""));
        words.extend_from_slice(&task.words[1..]);
        Ok((elixir.to_owned(), words))
    }
}

/// The line for the record of accesses.
fn shown_line(task: &MixTask<'_>) -> String {
    let words = task.words.join(" ");
    let words = words.strip_prefix("aiex.").unwrap_or(&words);
    match task.project.as_str() {
        "" => format!("mix {words}"),
        project => format!("mix {words} (in {project})"),
    }
}
