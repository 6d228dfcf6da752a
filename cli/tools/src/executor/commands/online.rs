//! `run_command` where the restrictions list hosts: the job gets the proxy, and what fetching dependencies needs.

use std::sync::Arc;

use super::super::Executor;
use crate::{
    access_log::AccessLog,
    egress::{brokered, unlisted_loopback},
    error::{Error, Result},
    sandbox::{Access, Finished, Job, Mount, Tier},
};

/// Mix tasks that move the checkouts of git dependencies.
const FETCHING_TASKS: [&str; 2] = ["deps.get", "deps.update"];
/// Failed connections that the output tells of; the records have all.
const TOLD_MAX: usize = 10;

impl Executor {
    /// The attempts are recorded also when the command is cancelled.
    pub(super) fn run_online(
        &self,
        argv: &[String],
        mut job: Job,
        trail: &mut AccessLog,
    ) -> Result<Finished> {
        let (line, hosts) = (argv.join(" "), &self.rules.restrictions.hosts);
        match self.sandbox().tier() {
            Tier::Bubblewrap | Tier::Pod => {}
            Tier::Container | Tier::Unsandboxed => {
                return Err(Error::Unenforceable {
                    reason: "a host allowlist needs a sandbox".into(),
                });
            }
            Tier::Landlock | Tier::Seatbelt | Tier::None => {
                let mut finished = self.run_job(&line, &job)?;
                finished.remark("it ran without a network: the proxy needs bubblewrap");
                return Ok(finished);
            }
        }
        job.env.retain(|(name, _)| name != "HEX_OFFLINE");
        job.env
            .extend(["NO_PROXY", "no_proxy"].map(|name| (name.into(), unlisted_loopback(hosts))));
        if matches!(argv, [mix, task, ..] if mix == "mix" && FETCHING_TASKS.contains(&task.as_str()))
        {
            let deps = self.config.project_root.join("deps");
            let is_checkout =
                |mount: &Mount| mount.to.starts_with(&deps) && mount.to.ends_with(".git");
            job.mounts
                .retain(|mount| mount.access != Access::Read || !is_checkout(mount));
        }
        let (finished, attempts) = brokered(
            hosts,
            self.tunnel.as_ref(),
            self.config.policy.limits,
            |socket| {
                job.broker = Some(Arc::new(socket));
                self.run_job(&line, &job)
            },
        );
        trail.extend(&attempts);
        let mut finished = finished?;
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
}
