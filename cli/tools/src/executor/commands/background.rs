//! `run_command` with `background`: the command gets a build of its own, so that it holds up no verdict.

use std::{path::Path, time::Duration};

use aiex_project::{Lock, WorkspacePath, clock::Stopwatch};
use aiex_sandbox::{Tier, WriteWatch};
use aiex_tool_calls::RunCommand;

use super::{
    super::{Executor, background_guard::BackgroundGuard},
    COMMAND_DEFAULT, mix_environment,
    sandbox_job_builder::Start,
};
use crate::{
    ToolStatus,
    access_log::AccessLog,
    error::{Error, Result},
};

/// How long a command without a port is watched, so that one which fails at once is told as failed.
const FIRST_OUTPUT: Duration = Duration::from_secs(2);
const LOOK_EVERY: Duration = Duration::from_millis(100);

impl Executor {
    pub(super) fn check_background(&self, wanted: &RunCommand) -> Result<()> {
        let refusal = |reason: &str| Error::Background {
            reason: reason.to_owned(),
            remedy: "the user can start the command in a terminal",
        };
        match self.sandbox().tier() {
            Tier::Container => Err(refusal(
                "background commands are not supported with a command prefix",
            )),
            Tier::Landlock if wanted.port.is_some() => {
                Err(refusal("opening a port needs bubblewrap"))
            }
            _ => self.background.check_room(),
        }
    }

    /// Returns when its port answers, it ends, or the time is up.
    pub(super) fn start_in_background(
        &self,
        wanted: &RunCommand,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String)> {
        let (root, mixfile, argv) = (WorkspacePath::root(), self.top_mixfile(), wanted.words());
        let environment = mix_environment(wanted, &mixfile);
        let build = format!("background-{environment}");
        let start = Start {
            project: &root,
            program: Path::new(&argv[0]),
            words: &argv[1..],
            environment: &build,
            limit: Duration::MAX,
        };
        if self.background.is_idle() && !mixfile.is_empty() {
            let _build = Lock::wait_unless(&self.build_lock(&build), &self.cancellation)?;
            self.follow(
                &root,
                &build,
                self.developers_build(&root, &environment),
                true,
            )?;
        }
        let mut job = self.project_job(&start)?;
        job.env.push(("MIX_ENV".to_owned(), environment));
        job.env.extend(wanted.harmless_variables());
        self.lend_scratch(&mut job);
        self.lend_needs(&mut job);
        job.services.retain(|it| Some(*it) != wanted.port);
        let masks = self.project_masks()?;
        let mut job = self.with_masks(job, masks.as_ref())?;
        let guard = BackgroundGuard::start(self, masks);
        let watch = WriteWatch::start(&self.config.project_root).ok();
        job.write_watch = watch.as_ref().map(WriteWatch::socket);
        let process = self.sandbox().start_in_background(job, wanted.port)?;
        self.background.writes().add(watch, guard, &process);
        let line = wanted.argv.join(" ");
        trail.allowed_with("execute", &line, self.tier_note(), 0);
        let limit = match wanted.port {
            Some(_) => self
                .config
                .policy
                .command_limit(wanted.timeout_ms, COMMAND_DEFAULT),
            None => FIRST_OUTPUT,
        };
        let stopwatch = Stopwatch::start();
        while process.end().is_none() && !process.answers() && stopwatch.elapsed() < limit {
            (self.progress)(&format!("{line}: {}", process.last_line()));
            self.cancellation.wait(LOOK_EVERY);
            self.cancellation.check()?;
        }
        let status = match process.end() {
            Some(end) if !end.succeeded => ToolStatus::Failed,
            _ => ToolStatus::Ok,
        };
        let taken = wanted.port.filter(|it| process.port() != Some(*it));
        let mut told = self.background.keep(line, process);
        if let Some(port) = taken {
            let note = format!(" (port {port} is in use on this machine)\n");
            told = told.replacen('\n', &note, 1);
        }
        if let Some(remark) = self.remark_on_test_database(wanted, &told) {
            told = format!("{}\n[{remark}]\n", told.trim_end());
        }
        Ok((status, self.without_private_excerpts(&told)))
    }
}
