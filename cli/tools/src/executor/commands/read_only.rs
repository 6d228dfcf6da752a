//! `run_command` that nobody is asked about: the project is read-only, and it gets nothing that was granted.

use std::path::Path;

use aiex_tool_calls::RunCommand;

use super::{super::Executor, COMMAND_DEFAULT, sandbox_job_builder::Start};
use crate::{
    ToolStatus, Verdict,
    access_log::AccessLog,
    error::Result,
    lock::Lock,
    path::WorkspacePath,
    sandbox::{Access, Finished, Tier},
};

/// A build of its own, so that it cannot change what a verdict runs.
const BUILD: &str = "read-only";

impl Executor {
    /// False where the sandbox could not hold it to that.
    pub(in crate::executor) fn runs_read_only(&self, wanted: &RunCommand) -> bool {
        wanted.only_reads()
            && !self.approved().is_outside()
            && self.can_hide_private_files()
            && matches!(
                self.sandbox().tier(),
                Tier::Bubblewrap | Tier::Landlock | Tier::Seatbelt
            )
    }

    pub(super) fn run_read_only(
        &self,
        wanted: &RunCommand,
        trail: &mut AccessLog,
    ) -> Result<(ToolStatus, String, Option<Verdict>)> {
        let line = wanted.argv.join(" ");
        let finished = self
            .read_only_run(wanted)
            .inspect_err(|error| trail.refused("execute", &line, error))?;
        let text = finished.combined();
        trail.allowed_with("execute", &line, self.tier_note(), text.len() as u64);
        trail.extend(&finished.accesses);
        let status = if finished.succeeded() {
            ToolStatus::Ok
        } else {
            ToolStatus::Failed
        };
        Ok((status, format!("{}\n{text}", finished.end()), None))
    }

    fn read_only_run(&self, wanted: &RunCommand) -> Result<Finished> {
        let (root, argv, parts) = (WorkspacePath::root(), wanted.words(), wanted.parts());
        let _build = Lock::wait_unless(&self.build_lock(BUILD), &self.cancellation)?;
        if parts.iter().any(|it| it[0] == "mix") || self.may_start_mix(&parts) {
            let _seed = Lock::wait_unless(&self.build_lock("test"), &self.cancellation)?;
            self.follow_build(&root, "test")?;
            self.follow(
                &root,
                BUILD,
                Some(self.build_directory(&root, "test")),
                true,
            )?;
        }
        let limit = self
            .config
            .policy
            .command_limit(wanted.timeout_ms, COMMAND_DEFAULT);
        let mut job = self.project_job(&Start {
            project: &root,
            program: Path::new(&argv[0]),
            words: &argv[1..],
            environment: BUILD,
            limit,
        })?;
        let build = self.build_directory(&root, BUILD);
        for mount in job.mounts.iter_mut().filter(|it| {
            matches!(it.access, Access::Write | Access::WriteUnprotected) && it.to != build
        }) {
            mount.access = Access::Read;
        }
        let no_history = self.settle_history(&mut job, &parts, &self.top_mixfile());
        job.services.clear();
        job.env.retain(|(name, _)| !self.is_granted_variable(name));
        job.env.push(("MIX_ENV".to_owned(), "test".to_owned()));
        job.env.extend(wanted.harmless_variables());
        self.lend_scratch(&mut job);
        let mut finished = self.run_job(&wanted.argv.join(" "), &job)?;
        if let Some(why) = no_history {
            finished.remark(why);
        }
        self.remark_on_programs(&parts, &mut finished);
        self.remark_on_private_files(&argv.join(" "), &mut finished);
        Ok(finished)
    }
}
