//! `run_command` where the policy or the plan lists hosts: the job gets the proxy, and what fetching dependencies needs.

use std::sync::Arc;

use aiex_contract::Need;
use aiex_sandbox::{Access, Finished, Job, Mount, SandboxError};
use aiex_tool_calls::RunCommand;

use super::{super::Executor, downloads::fetches_dependencies, exchange::Exchange};
use crate::{
    access_log::AccessLog,
    egress::{HexRepository, brokered, unlisted_loopback},
    error::{Error, Result},
};

/// Failed connections that the output tells of; the records have all.
const TOLD_MAX: usize = 10;

impl Executor {
    /// Says why a command could not be held to its hosts.
    pub(super) fn check_hosts(&self) -> Result<()> {
        if self.hosts().is_empty() || self.sandbox().tier().has_proxy() {
            return Ok(());
        }
        self.sandbox().check()?;
        Err(SandboxError::Unenforceable {
            reason: "a host allowlist needs a sandbox".into(),
        }
        .into())
    }

    /// The attempts are recorded also when the command is cancelled.
    pub(super) fn run_online(
        &self,
        argv: &[String],
        mut job: Job,
        trail: &mut AccessLog,
    ) -> Result<Finished> {
        let (line, hosts) = (argv.join(" "), &self.hosts());
        self.sandbox().check()?;
        self.check_hosts()?;
        job.env.retain(|(name, _)| name != "HEX_OFFLINE");
        job.env
            .extend(["NO_PROXY", "no_proxy"].map(|name| (name.into(), unlisted_loopback(hosts))));
        let hex = self
            .approved()
            .needs
            .contains(&Need::Hex)
            .then(|| self.hex_repositories());
        let _hex_home = hex
            .as_ref()
            .map(|it| self.lend_hex_settings(&mut job, it))
            .transpose()?;
        let installed = self.lend_build_root(&mut job)?;
        if fetches_dependencies(&RunCommand::of_words(argv.to_vec()).parts()) {
            let deps = self.config.project_root.join("deps");
            let is_checkout =
                |mount: &Mount| mount.to.starts_with(&deps) && mount.to.ends_with(".git");
            job.mounts
                .retain(|mount| mount.access != Access::Read || !is_checkout(mount));
        }
        let (finished, attempts) = brokered(
            hosts,
            &hex.unwrap_or_default(),
            self.tunnel.as_ref(),
            self.config.policy.limits,
            |socket| {
                job.broker = Some(Arc::new(socket));
                self.run_job(&line, &job)
            },
        );
        trail.extend(&attempts);
        let mut finished = finished?;
        if let Some(Err(error)) = installed.map(|it| self.keep_build_tools(it.shown().as_ref())) {
            finished.remark(&error.to_string());
        }
        if !finished.succeeded() && finished.combined().contains("could not read Username") {
            finished
                .remark("the sandbox has no Git credentials; run it again with the need `outside`");
        }
        for attempt in attempts
            .iter()
            .filter(|attempt| !attempt.reason.is_empty())
            .take(TOLD_MAX)
        {
            finished.remark(&format!(
                "no connection to {}: {}",
                attempt.path, attempt.reason
            ));
        }
        Ok(finished)
    }

    fn lend_hex_settings(&self, job: &mut Job, repositories: &[HexRepository]) -> Result<Exchange> {
        let home = Exchange::new(self.sandbox().place())?;
        std::fs::write(
            format!("{}/hex.config", home.shown()),
            HexRepository::config(repositories),
        )
        .map_err(|error| Error::io("preparing Hex's settings", error))?;
        job.env.push(("HEX_HOME".to_owned(), home.shown()));
        job.mounts.push(Mount::same(home.shown(), Access::Write));
        Ok(home)
    }
}
