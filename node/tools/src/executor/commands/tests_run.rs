//! `run_tests`: a test file, run for real, once for each seed, and never in the user's tree.

use std::{io::Read as _, time::Duration};

use super::{super::Executor, project_copy::Copy, sandbox_job_builder::Start};
use crate::{
    ToolCall, ToolStatus, Verdict,
    access_log::AccessLog,
    arguments::{self, RunTests},
    confined_directory::Root,
    error::{Error, Result},
    fake_environment::{self, FakeMachine, Variables},
    lock::Lock,
    output_sanitizing::{clip, without_controls},
    path::WorkspacePath,
    test_report::{FORMATTER, FORMATTER_MODULE, RawRun, TestReport},
};

/// Time one run gets unless the call says otherwise; the first one may compile the project.
const RUN_DEFAULT: Duration = Duration::from_secs(180);
/// Runs in one call.
const SEEDS_MAX: usize = 10;
/// Where a run leaves its results, beside the copy.
const RESULTS_FILE: &str = "results.ndjson";
/// Bytes of results read from one run.
const RESULTS_BYTES_MAX: u64 = 8 << 20;
/// Bytes of the reason why no run was made elsewhere.
const REASON_BYTES_MAX: usize = 200;

impl Executor {
    pub(super) fn run_tests(
        &self,
        call: &ToolCall,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String, Option<Verdict>)> {
        let wanted: RunTests = arguments::parse(call)?;
        let path = self
            .check_tests(&wanted)
            .inspect_err(|error| trail.refused("execute", &wanted.path, error))?;
        let project = self.mix_project(&path).ok_or_else(|| Error::NoMixProject {
            path: path.to_string(),
        })?;
        let seeds = if wanted.seeds.is_empty() {
            vec![0]
        } else {
            wanted.seeds.clone()
        };
        let limit = self
            .config
            .policy
            .command_limit(wanted.timeout_ms, RUN_DEFAULT);
        let _build = Lock::wait_unless(&self.build_lock("test"), &self.cancellation)?;
        let (mut runs, mut nowhere_else) = (Vec::new(), None);
        for (number, seed) in seeds.into_iter().enumerate() {
            let line = format!("mix test {path} --seed {seed}");
            let trial = Trial {
                project: &project,
                path: &path,
                content: &wanted.content,
                seed,
                limit,
                moves_clock: wanted.elsewhere,
            };
            let goes = wanted.elsewhere && number > 0 && nowhere_else.is_none();
            let away = goes.then(|| self.try_elsewhere(&trial, FakeMachine::of_run(number)));
            let run = match away.transpose() {
                Ok(Some(run)) => Ok(run),
                Ok(None) => self.run_here(&trial),
                Err(reason) => {
                    nowhere_else = Some(reason);
                    self.run_here(&trial)
                }
            };
            let run = run.inspect_err(|error| trail.refused("execute", &line, error))?;
            trail.allowed_with("execute", &line, self.tier_note(), run.lines.len() as u64);
            // what does not compile once will not compile with another seed
            let hopeless = run.lines.is_empty() && !run.succeeded;
            runs.push(run);
            if hopeless {
                break;
            }
        }
        let mut report = TestReport::new(path.as_str(), &runs);
        report.nowhere_else = nowhere_else;
        let status = if report.passed_here() {
            ToolStatus::Ok
        } else {
            ToolStatus::Failed
        };
        Ok((status, report.into_json(), None))
    }

    fn check_tests(&self, wanted: &RunTests) -> Result<WorkspacePath> {
        let wrong = |reason: &str| Error::Arguments {
            tool: "run_tests".into(),
            reason: reason.into(),
        };
        let path = WorkspacePath::parse(&wanted.path)?;
        self.rules
            .check_read(&self.config.project_root.join(path.as_str()))?;
        if path.is_protected() {
            return Err(Error::Protected {
                path: path.to_string(),
            });
        }
        if !path.as_str().ends_with("_test.exs") {
            return Err(wrong("`path` must end in _test.exs"));
        }
        if wanted.seeds.len() > SEEDS_MAX {
            return Err(wrong("at most 10 `seeds` are possible"));
        }
        if self.toolchain().mix().is_none() {
            return Err(Error::ProgramMissing {
                program: "mix".into(),
            });
        }
        Ok(path)
    }

    /// A run elsewhere, or why the project cannot be built or started there.
    fn try_elsewhere(
        &self,
        trial: &Trial<'_>,
        place: FakeMachine,
    ) -> std::result::Result<RawRun, String> {
        match self.run_elsewhere(trial, place) {
            Ok(run) if run.is_usable() => Ok(run),
            Ok(run) => Err(reason(&run.output)),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Anew for each run: a test may have spoilt the last copy.
    fn run_here(&self, trial: &Trial<'_>) -> Result<RawRun> {
        let copy = self.copy_project()?;
        copy.put(trial.path, trial.content)?;
        let variables = match trial.moves_clock {
            true => fake_environment::clock(&copy.side(), 0).map_err(preparing)?,
            false => Vec::new(),
        };
        let words = ["-S", "mix", "test"].map(str::to_owned);
        self.run_once(&copy, trial, "test", &words, variables)
    }

    /// Runs the file in a copy; `words` say how Elixir comes to run tests.
    pub(super) fn run_once(
        &self,
        copy: &Copy,
        trial: &Trial<'_>,
        environment: &str,
        words: &[String],
        variables: Variables,
    ) -> Result<RawRun> {
        let results = copy.side().join(RESULTS_FILE);
        let formatter = copy.side().join("result_lines.exs");
        std::fs::write(&formatter, FORMATTER)
            .and_then(|()| std::fs::write(&results, ""))
            .map_err(preparing)?;
        let (path, project) = (trial.path.as_str(), trial.project.as_str());
        let test = path.strip_prefix(project).unwrap_or(path);
        let mut arguments = vec!["-r".to_owned(), formatter.display().to_string()];
        arguments.extend_from_slice(words);
        let seed = trial.seed.to_string();
        let options = ["--seed", &seed, "--formatter", FORMATTER_MODULE];
        arguments.push(test.trim_start_matches('/').to_owned());
        arguments.extend(options.map(str::to_owned));
        let elixir = self
            .toolchain()
            .elixir()
            .ok_or_else(|| Error::ProgramMissing {
                program: "elixir".into(),
            })?;
        let start = Start {
            project: trial.project,
            program: elixir,
            words: &arguments,
            environment,
            limit: trial.limit,
        };
        let mut job = self.copied_job(copy, &start)?;
        let shown = results.display().to_string();
        job.env.push(("AIEX_RESULTS".to_owned(), shown));
        job.env.extend(variables);
        let finished = self.run_job("mix test", &job)?;
        let mut lines = String::new();
        // the tests could put a link or a FIFO there
        let file =
            Root::open(&copy.side(), false)?.open_file(&WorkspacePath::parse(RESULTS_FILE)?)?;
        std::fs::File::from(file)
            .take(RESULTS_BYTES_MAX)
            .read_to_string(&mut lines)
            .map_err(|error| Error::io("reading the test results", error))?;
        Ok(RawRun {
            seed: trial.seed,
            lines,
            output: finished.combined(),
            printed: finished.stdout.clone(),
            succeeded: finished.succeeded(),
            timed_out: finished.timed_out,
            duration_ms: finished.duration_ms,
            elsewhere: false,
        })
    }
}

/// One run of a test file.
pub(super) struct Trial<'t> {
    pub(super) project: &'t WorkspacePath,
    pub(super) path: &'t WorkspacePath,
    pub(super) content: &'t str,
    seed: u32,
    limit: Duration,
    /// The tests may move the clock they see.
    moves_clock: bool,
}

pub(super) fn preparing(error: std::io::Error) -> Error {
    Error::io("preparing the test run", error)
}

/// What an output gives as the cause: its first exception, or how it ends.
fn reason(output: &str) -> String {
    let mut lines = output.lines().map(str::trim).filter(|it| !it.is_empty());
    let cause = lines.clone().find(|line| line.starts_with("** ("));
    let cause = cause.or_else(|| lines.next_back()).unwrap_or("no output");
    clip(without_controls(cause), REASON_BYTES_MAX)
}
