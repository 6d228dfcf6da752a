//! `read_docs` for Elixir and OTP: Elixir reads its own files, in a sandbox without the project.

use std::{path::Path, time::Duration};

use aiex_project::WorkspacePath;
use aiex_sandbox::{Access, Mount};
use aiex_tool_calls::ReadDocs;

use super::{super::Executor, sandbox_job_builder::Start};
use crate::{
    access_log::AccessLog,
    error::{Error, Result},
};

const SCRIPT: &str = aiex_verify::project_vm::INSTALLED_DOCS;
const TIME_LIMIT: Duration = Duration::from_secs(30);
const EXIT_NO_MODULE: i32 = 3;

impl Executor {
    pub(in crate::executor) fn installed_docs(
        &self,
        wanted: &ReadDocs,
        trail: &mut AccessLog,
    ) -> Result<String> {
        let target = wanted.parts();
        let script = self
            .sandbox()
            .script("installed_docs.exs", SCRIPT.as_bytes())?;
        let words = [
            script.display().to_string(),
            target.module.to_owned(),
            // a name is no option of `elixir`
            format!("={}", target.name.unwrap_or_default()),
            target.arity.map(|it| it.to_string()).unwrap_or_default(),
            wanted.source.to_string(),
        ];
        let start = Start {
            project: &WorkspacePath::root(),
            program: Path::new("elixir"),
            words: &words,
            environment: "dev",
            limit: TIME_LIMIT,
        };
        let mut job =
            self.plain_job("/".into(), &start, vec![Mount::same(script, Access::Read)])?;
        job.env.push(("LANG".to_owned(), "C.UTF-8".to_owned()));
        let finished = self.sandbox().run(&job, &|_| {})?;
        trail.allowed_with(
            "read",
            &wanted.target,
            self.tier_note(),
            finished.stdout.len() as u64,
        );
        match finished.exit {
            Some(0) => Ok(finished.stdout),
            Some(EXIT_NO_MODULE) => Err(Error::NoSuchModule {
                module: target.module.to_owned(),
            }),
            _ => Err(Error::Toolchain {
                reason: format!("{}: {:.500}", finished.end(), finished.stderr),
            }),
        }
    }
}
