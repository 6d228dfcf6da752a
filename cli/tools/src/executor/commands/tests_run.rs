//! `run_tests`: a test file, run for real, once for each seed, and never in the user's tree.

use std::{path::Path, time::Duration};

use aiex_project::{Lock, ProjectError, WorkspacePath};
use aiex_sandbox::output_sanitizing::{clip, without_controls};
use aiex_tool_calls::{RunTests, TestReport};
use aiex_verify::{
    describe, is_source_error,
    obstacles::{self, Blocked},
    tally::Tally,
    unchecked_step,
};

use super::{super::Executor, exchange::Exchange, project_copy::Copy, sandbox_job_builder::Start};
use crate::{
    ToolStatus, Verdict,
    access_log::AccessLog,
    error::{Error, Result},
    fake_environment::{self, FakeMachine, Variables},
    test_report::{FORMATTER_MODULE, RawRun, has_results, into_json, joined},
};

/// Time one run gets unless the call says otherwise; the first one may compile the project.
const RUN_DEFAULT: Duration = Duration::from_secs(180);
/// Runs in one call.
const SEEDS_MAX: usize = 10;
/// Where a run leaves its results, in its exchange.
const RESULTS_FILE: &str = "results.ndjson";
/// Bytes of the reason why no run was made elsewhere.
const REASON_BYTES_MAX: usize = 200;

impl Executor {
    pub(in crate::executor) fn run_tests(
        &self,
        wanted: &RunTests,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String, Option<Verdict>)> {
        let path = self
            .check_tests(wanted)
            .inspect_err(|error| trail.refused("execute", &wanted.path, error))?;
        let project = self
            .mix_projects()
            .nearest(&path)
            .ok_or_else(|| Error::NoMixProject {
                path: path.to_string(),
            })?;
        let _build = Lock::wait_unless(&self.build_lock("test"), &self.cancellation)?;
        let (report, blocked) = self.with_offers(|| match self.toolchain() {
            Err(error) => (Ok(None), Some(error.into())),
            Ok(_) => match self.run_seeds(wanted, &project, &path, trail) {
                Ok((report, blocked)) => (Ok(Some(report)), blocked),
                Err(error) => (Err(error), None),
            },
        });
        Ok(match (report?, blocked) {
            (Some(report), None) if report.passed_here() => {
                (ToolStatus::Ok, into_json(report), None)
            }
            (Some(report), None) => (ToolStatus::Failed, into_json(report), None),
            (_, blocked) => {
                let steps = blocked.map(|it| unchecked_step("tests", it.obstacle));
                let verdict = Verdict {
                    steps: steps.into_iter().collect(),
                    warm: false,
                };
                (ToolStatus::Failed, describe(&verdict), Some(verdict))
            }
        })
    }

    /// Also says why the tests could not be run, where the machine is the cause.
    fn run_seeds(
        &self,
        wanted: &RunTests,
        project: &WorkspacePath,
        path: &WorkspacePath,
        trail: &mut AccessLog,
    ) -> Result<(TestReport, Option<Blocked>)> {
        let seeds = if wanted.seeds.is_empty() {
            vec![0]
        } else {
            wanted.seeds.clone()
        };
        let limit = self
            .config
            .policy
            .command_limit(wanted.timeout_ms, RUN_DEFAULT);
        self.follow_build(project, "test")?;
        if self.dependencies(project).is_some() {
            // what they write into their own folders while they compile has to last
            self.prepare_vm(project, trail)?;
        }
        let (mut runs, mut nowhere_else) = (Vec::new(), None);
        for (number, seed) in seeds.into_iter().enumerate() {
            let line = format!("mix test {path} --seed {seed}");
            let trial = Trial {
                project,
                path,
                content: &wanted.content,
                seed,
                limit,
                moves_clock: wanted.elsewhere,
            };
            let goes = wanted.elsewhere && number > 0 && nowhere_else.is_none();
            let away = goes.then(|| self.try_elsewhere(&trial, FakeMachine::of_run(number)));
            let run = match away.transpose() {
                Ok(Some(run)) => Ok(run),
                Ok(None) if number == 0 => self
                    .run_warm(&trial)
                    .transpose()
                    .unwrap_or_else(|| self.run_here(&trial)),
                Ok(None) => self.run_here(&trial),
                Err(reason) => {
                    nowhere_else = Some(reason);
                    self.run_here(&trial)
                }
            };
            let run = run.inspect_err(|error| trail.refused("execute", &line, error))?;
            trail.allowed_with("execute", &line, self.tier_note(), run.lines.len() as u64);
            trail.extend(&run.accesses);
            if let Some(blocked) = self.obstacle_of(&run) {
                return Ok((joined(path.as_str(), &[]), Some(blocked)));
            }
            // what does not compile once will not compile with another seed
            let hopeless = !has_results(&run.lines) && !run.succeeded;
            runs.push(run);
            if hopeless {
                break;
            }
        }
        let mut report = joined(path.as_str(), &runs);
        report.nowhere_else = nowhere_else;
        Ok((report, None))
    }

    /// The file is new, so no run without it could tell more.
    fn obstacle_of(&self, run: &RawRun) -> Option<Blocked> {
        if run.succeeded || run.elsewhere || run.timed_out || is_source_error(&run.output) {
            return None;
        }
        let blocked = obstacles::explain(&run.needs, &run.output, self);
        if !has_results(&run.lines) {
            return match blocked {
                Some(blocked) if blocked.is_certain => Some(blocked),
                // what the file raises while it is loaded is its own fault
                _ if run.output.contains("_test.exs") => None,
                likely => Some(Blocked::unexplained(
                    "the tests do not start",
                    &run.output,
                    likely,
                )),
            };
        }
        let failures = Tally::read(&run.lines).failures();
        let messages: String = failures
            .into_iter()
            .filter_map(|test| test.message)
            .collect();
        obstacles::explain(&run.needs, &messages, self)
            .filter(|it| it.is_certain && it.is_told_by(&messages))
    }

    fn check_tests(&self, wanted: &RunTests) -> Result<WorkspacePath> {
        let wrong = |reason: &str| Error::from(RunTests::unusable(reason));
        let path = WorkspacePath::parse(&wanted.path)?;
        self.rules
            .check_read(&self.config.project_root.join(path.as_str()))?;
        if path.is_protected() {
            return Err(ProjectError::Protected {
                path: path.to_string(),
            }
            .into());
        }
        if !path.as_str().ends_with("_test.exs") {
            return Err(wrong("`path` must end in _test.exs"));
        }
        if wanted.seeds.len() > SEEDS_MAX {
            return Err(wrong("at most 10 `seeds` are possible"));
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
        let words = ["-S", "mix", "aiex.run", "test"].map(str::to_owned);
        self.run_once(&copy, trial, &words, &variables)
    }

    /// Runs the file in a copy; `words` say how Elixir comes to run tests.
    pub(super) fn run_once(
        &self,
        copy: &Copy,
        trial: &Trial<'_>,
        words: &[String],
        variables: &Variables,
    ) -> Result<RawRun> {
        let mut arguments = words.to_vec();
        let (test, seed) = (
            trial.path.relative_to(trial.project),
            trial.seed.to_string(),
        );
        arguments
            .extend([test, "--seed", &seed, "--formatter", FORMATTER_MODULE].map(str::to_owned));
        let start = Start {
            project: trial.project,
            program: Path::new("elixir"),
            words: &arguments,
            environment: "test",
            limit: trial.limit,
        };
        let exchange = Exchange::new(self.sandbox().place())?;
        let mut job = self.copied_job(copy, &start)?;
        self.load_scripts(&mut job, &exchange)?;
        job.env.push((
            "AIEX_RESULTS".to_owned(),
            format!("{}/{RESULTS_FILE}", exchange.shown()),
        ));
        job.env.extend_from_slice(variables);
        let finished = self.run_job("mix test", &job)?;
        let (lines, output) = (
            exchange.text(RESULTS_FILE).unwrap_or_default(),
            finished.combined(),
        );
        if !has_results(&lines) && self.lend_own_dependencies(copy, trial.project, &output) {
            return self.run_once(copy, trial, words, variables);
        }
        Ok(RawRun {
            seed: trial.seed,
            lines,
            output,
            needs: exchange.needs(),
            succeeded: finished.succeeded(),
            timed_out: finished.timed_out,
            duration_ms: finished.duration_ms,
            printed: finished.stdout,
            accesses: finished.accesses,
            elsewhere: false,
        })
    }
}

/// One run of a test file.
pub(super) struct Trial<'t> {
    pub(super) project: &'t WorkspacePath,
    pub(super) path: &'t WorkspacePath,
    pub(super) content: &'t str,
    pub(super) seed: u32,
    pub(super) limit: Duration,
    /// The tests may move the clock they see.
    pub(super) moves_clock: bool,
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
