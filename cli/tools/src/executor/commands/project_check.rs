//! Runs one of the project's own checks, such as `mix credo`, in a copy of the project.

use std::path::Path;

use aiex_project::{Lock, WorkspacePath};
use aiex_sandbox::Finished;
use aiex_tool_calls::RunCommand;

use super::{exchange::Exchange, mix_in_scripts, project_copy::Copy, sandbox_job_builder::Start};
use crate::{Executor, Policy, error::Result};

/// Runs the script in a copy, because an alias such as `mix precommit` also formats files and changes the lock.
pub(super) fn run(tools: &Executor, script: &str) -> Result<Finished> {
    let _lock = Lock::wait_unless(&tools.build_lock("test"), &tools.cancellation)?;
    let copy = tools.copy_project()?;
    let finished = run_in(tools, &copy, script)?;

    let needs_own_dependencies = !finished.succeeded()
        && tools.lend_own_dependencies(&copy, &WorkspacePath::root(), &finished.combined());
    if needs_own_dependencies {
        return run_in(tools, &copy, script);
    }
    Ok(finished)
}

fn run_in(tools: &Executor, copy: &Copy, script: &str) -> Result<Finished> {
    let words = ["sh", "-c", script].map(str::to_owned);
    let start = Start {
        project: &WorkspacePath::root(),
        program: Path::new(&words[0]),
        words: &words[1..],
        environment: "test",
        limit: tools.config.policy.command_limit(None, Policy::COMMAND_MAX),
    };
    let mut job = tools.copied_job(copy, &start)?;

    let exchange = Exchange::new(tools.sandbox().place())?;
    if tools.may_start_mix(&RunCommand::of_words(words.to_vec()).parts()) {
        let build = tools.build_directory(start.project, copy.build_name());

        tools.lend_stand_in(&mut job, &exchange, "")?;
        job.env.push(("MIX_ENV".to_owned(), "test".to_owned()));
        job.env.push((
            mix_in_scripts::build_variable("test"),
            build.display().to_string(),
        ));
    }

    tools.run_job(script, &job)
}
