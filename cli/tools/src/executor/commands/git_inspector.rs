//! Asks Git about the repository's state, also after the call has been cancelled. It only reads.

use std::{fs, path::Path};

use aiex_project::{ScratchDirectory, git::ScriptRunner};
use aiex_sandbox::{Access, Job, Mount, Sandbox};

use super::{
    exchange::Exchange,
    read_git::{ProjectGit, output_of},
};
use crate::error::{Error, Result};

#[derive(Clone)]
pub(super) struct GitInspector {
    sandbox: Sandbox,
    job: Job,
}

impl ProjectGit<'_> {
    pub(super) fn inspector(&self) -> Result<GitInspector> {
        Ok(GitInspector {
            job: self.personal_git()?.job,
            sandbox: self.tools.sandbox().clone(),
        })
    }
}

impl ScriptRunner for GitInspector {
    type Error = Error;

    fn run_script(&self, script: &str, arguments: Vec<String>) -> Result<ScratchDirectory> {
        Ok(self.run(script, [], arguments)?.into_directory())
    }
}

impl GitInspector {
    /// Runs a script whose first argument is a new directory with the `inputs` in it, and returns that directory.
    pub(super) fn run(
        &self,
        script: &str,
        inputs: impl IntoIterator<Item = (String, Vec<u8>)>,
        arguments: impl IntoIterator<Item = String>,
    ) -> Result<Exchange> {
        let exchange = Exchange::new(self.sandbox.place())?;
        for (name, content) in inputs {
            fs::write(Path::new(&exchange.shown()).join(name), content)
                .map_err(|error| Error::io("preparing a question to Git", error))?;
        }

        let mut job = self.job.clone();
        job.program = "sh".into();
        job.arguments = ["-c", script, "sh", &exchange.shown()]
            .map(str::to_owned)
            .into();
        job.arguments.extend(arguments);
        job.mounts
            .push(Mount::same(exchange.shown(), Access::Write));

        output_of(self.sandbox.run_regardless(&job)?)?;
        Ok(exchange)
    }
}
