//! Asks Git about the repository's state, also after the call has been cancelled. It only reads.

use std::{collections::BTreeSet, fs, path::Path};

use aiex_sandbox::{Access, Job, Mount, Sandbox};

use super::{
    exchange::Exchange,
    read_git::{ProjectGit, output_of},
};
use crate::{
    error::{Error, Result},
    git_tips::GitTips,
};

const TIPS: &str = include_str!("git_tips.sh");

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

impl GitInspector {
    pub(super) fn tips(&self) -> Result<GitTips> {
        let answer = self.run(TIPS, [], [])?;
        Ok(GitTips::parse(&answer.text("tips").unwrap_or_default()))
    }

    /// Returns the tips, and the files with uncommitted changes by their paths from the repository's top.
    pub(super) fn tips_and_dirty_files(&self) -> Result<(GitTips, BTreeSet<String>)> {
        let answer = self.run(TIPS, [], ["dirty".to_owned()])?;
        let tips = GitTips::parse(&answer.text("tips").unwrap_or_default());

        // Each entry begins with two letters for its status and a blank.
        let entries = answer.names("dirty");
        let files = entries.iter().filter_map(|entry| entry.get(3..));
        Ok((tips, files.map(str::to_owned).collect()))
    }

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
