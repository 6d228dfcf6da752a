//! `run_command` that nobody is asked about: the project is read-only, and it gets nothing that was granted.

use std::{collections::BTreeSet, path::Path};

use aiex_project::{Lock, WorkspacePath};
use aiex_sandbox::{Access, Finished};
use aiex_tool_calls::RunCommand;

use super::{
    super::Executor,
    COMMAND_DEFAULT, CommandHistory,
    project_copy::{Copy, CopyHashes, CopyPurpose, NOT_WRITABLE},
    sandbox_job_builder::Start,
};
use crate::{ToolStatus, Verdict, access_log::AccessLog, error::Result};

/// A build of its own, so that it cannot change what a verdict runs.
const BUILD: &str = CopyPurpose::ReadOnly.name();

impl Executor {
    /// False where the sandbox could not hold it to that.
    pub(in crate::executor) fn runs_read_only(&self, wanted: &RunCommand) -> bool {
        wanted.only_reads()
            && !self.approved().is_outside()
            && self.sandbox().tier().can_hide_files()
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
        let text = self.fitted_output(&finished);
        trail.allowed_with("execute", &line, self.tier_note(), text.len() as u64);
        trail.extend(&finished.accesses);
        let status = if finished.succeeded() {
            ToolStatus::Ok
        } else {
            ToolStatus::Failed
        };
        Ok((status, format!("{}\n{text}", finished.end()), None))
    }

    /// Tests write temporary files into the project, so Mix runs in a copy.
    fn read_only_run(&self, wanted: &RunCommand) -> Result<Finished> {
        let (root, argv, parts) = (WorkspacePath::root(), wanted.words(), wanted.parts());
        let _build = Lock::wait_unless(&self.build_lock(BUILD), &self.cancellation)?;
        let start = Start {
            project: &root,
            program: Path::new(&argv[0]),
            words: &argv[1..],
            environment: BUILD,
            limit: self
                .config
                .policy
                .command_limit(wanted.timeout_ms, COMMAND_DEFAULT),
        };
        let runs_mix = parts.iter().any(|it| it[0] == "mix") || self.may_start_mix(&parts);
        let copy = runs_mix
            .then(|| self.copy_beneath(CopyPurpose::ReadOnly))
            .transpose()?;
        let mut job = match &copy {
            Some(copy) => {
                let _seed = Lock::wait_unless(&self.build_lock("test"), &self.cancellation)?;
                self.follow_build(&root, "test")?;
                self.git()
                    .with_ignore_rules(self.copied_job(copy, &start)?)?
            }
            None => self.project_job(&start)?,
        };
        let own = [
            Some(self.build_directory(&root, BUILD)),
            copy.as_ref().map(Copy::tree),
        ];
        for mount in &mut job.mounts {
            if matches!(mount.access, Access::Write | Access::WriteUnprotected)
                && !own
                    .iter()
                    .flatten()
                    .any(|place| mount.from.starts_with(place))
            {
                mount.access = Access::Read;
            }
        }
        job.is_command = true;
        job.services.clear();
        job.env.retain(|(name, _)| !self.is_granted_variable(name));
        job.env.push(("MIX_ENV".to_owned(), "test".to_owned()));
        job.env.extend(wanted.harmless_variables());
        self.lend_scratch(&mut job);
        let history = CommandHistory::lend(self, wanted, &mut job)?;
        let hashes = || {
            copy.as_ref()
                .map(|copy| copy.hashes(&mut self.read_files()))
        };
        let before = hashes().unwrap_or_default();
        let finished = self.run_job(&wanted.argv.join(" "), &job);
        let mut finished = history.finish(finished, &mut Vec::new())?;
        self.remark_on_programs(&parts, &mut finished);
        if let Some(names) = changed(&before, &hashes().unwrap_or_default()) {
            finished.remark(&format!(
                "it is read-only, so its changes to the project's files were discarded: {names}"
            ));
        } else if !finished.succeeded()
            && NOT_WRITABLE
                .iter()
                .any(|words| finished.stdout.to_lowercase().contains(words))
        {
            finished.remark("a read-only command can write only to $TMPDIR and $SCRATCH");
        }
        Ok(finished)
    }
}

fn changed(before: &CopyHashes, after: &CopyHashes) -> Option<String> {
    let paths = BTreeSet::from_iter(before.keys().chain(after.keys()));
    let differing = paths
        .into_iter()
        .filter(|path| before.get(path) != after.get(path));
    let names = Vec::from_iter(differing.map(WorkspacePath::as_str));
    (!names.is_empty()).then(|| aiex_checkpoints::named(&names))
}
