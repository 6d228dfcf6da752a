//! A program in the project's sandbox that is spoken to over its standard streams, and outlives the executor.

use std::{path::Path, sync::Arc, time::Duration};

use aiex_project::{WorkspacePath, digest::parts_hash};
use aiex_sandbox::{Access, Job, Mount, Sandbox, SandboxError, ServerProcess};

use super::{
    super::{Executor, create_private},
    sandbox_job_builder::Start,
};
use crate::{
    CommandLimits, Restrictions,
    egress::{brokered, unlisted_loopback},
    error::Result,
};

/// Times the limits of one command, as a server lives for a whole session.
const QUOTA_FACTOR: u64 = 32;

/// A server that is ready to be started.
pub struct ServerLaunch {
    sandbox: Sandbox,
    job: Job,
    hosts: Vec<String>,
    limits: CommandLimits,
}

impl Executor {
    /// The person has added it, so it may write the project and reach `hosts`.
    ///
    /// # Errors
    /// Without a sandbox that can do that.
    pub fn server_launch(
        &self,
        program: &Path,
        words: &[String],
        env: Vec<(String, String)>,
        hosts: &[String],
        file_rules: &Restrictions,
    ) -> Result<ServerLaunch> {
        let start = Start {
            project: &WorkspacePath::root(),
            program,
            words,
            environment: "dev",
            limit: Duration::MAX,
        };
        let line = [program.display().to_string()]
            .into_iter()
            .chain(words.iter().cloned());
        let parts = aiex_tool_calls::RunCommand::of_words(line.collect()).parts();
        let starts_mix = program.ends_with("mix") || self.may_start_mix(&parts);
        let writer = Self {
            may_write: Arc::new(true.into()),
            ..self.under(file_rules).guarded_for_extension(starts_mix)
        };
        let mut job = writer.masked(writer.project_job(&start)?)?;
        // it may start before the policy is known, so it gets no grant that one could forbid
        job.env.retain(|(name, _)| !self.is_granted_variable(name));
        if !hosts.is_empty() {
            if !self.sandbox().tier().has_proxy() {
                return Err(SandboxError::Unenforceable {
                    reason: "a host allowlist needs a sandbox".to_owned(),
                }
                .into());
            }
            // in the shared home, the project's code could replace the package that `npx` has cached
            let home = self
                .sandbox()
                .place()
                .join("servers")
                .join(parts_hash(&[&words.join(" ")]));
            create_private(&home)?;
            job.env
                .push(("HOME".to_owned(), home.display().to_string()));
            job.env.extend(
                ["NO_PROXY", "no_proxy"].map(|name| (name.into(), unlisted_loopback(hosts))),
            );
            job.mounts.push(Mount::same(home, Access::Write));
        }
        job.env.extend(env);
        let mut limits = self.config.policy.limits;
        limits.connections = limits.connections.saturating_mul(QUOTA_FACTOR);
        limits.sent_bytes = limits.sent_bytes.saturating_mul(QUOTA_FACTOR);
        Ok(ServerLaunch {
            sandbox: self.sandbox().clone(),
            job,
            hosts: hosts.to_vec(),
            limits,
        })
    }
}

impl ServerLaunch {
    /// Runs the server, and its proxy, for as long as `speak` does. bubblewrap ends it with this thread.
    ///
    /// # Errors
    /// When it cannot be started.
    pub fn run<T>(mut self, speak: impl FnOnce(ServerProcess) -> T) -> Result<T> {
        if self.hosts.is_empty() {
            return Ok(self.sandbox.start(&self.job).map(speak)?);
        }
        let served = brokered(&self.hosts, &[], None, self.limits, |socket| {
            self.job.broker = Some(Arc::new(socket));
            Ok(self.sandbox.start(&self.job).map(speak)?)
        });
        served.0
    }
}
