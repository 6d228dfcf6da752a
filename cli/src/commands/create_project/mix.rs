//! Writes the files and has Mix judge them, in the sandbox.

use super::report::Checked;
use super::target_directory::TargetDirectory;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use aiex_executor::tool_host::ToolHost;
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::RunCommand;
use aiex_tools::{ToolCall, ToolOutcome, ToolStatus};
use uuid::Uuid;

/// One start of Mix for everything. A new project has no warning to begin with.
const JUDGE: [&str; 9] = [
    "mix",
    "do",
    "format",
    "--check-formatted",
    "+",
    "compile",
    "--warnings-as-errors",
    "+",
    "test",
];
/// Time for all of it, also on a busy machine.
const JUDGE_MS: u64 = 300_000;

/// Carries the write out, then the check.
///
/// # Errors
/// When a file cannot be written, or Mix is not content.
pub(super) fn write_and_judge(
    invocation: &Invocation,
    workplace: &Workplace,
    site: &TargetDirectory,
    write: ToolCall,
) -> Result<Checked, Error> {
    let settings = invocation.settings(None)?;
    let mut place = invocation.tools_place(workplace, &settings);
    // an application reads the configuration that it shares
    place.read_outside.extend(site.umbrella.clone());
    let starting = ToolHost::start(place)?;
    invocation.block_on(async {
        let mut host = starting.ready().await?;
        let written = outcome(&mut host, write).await?;
        if written.status != ToolStatus::Ok {
            return Err(Error::refused(
                ErrorCode::Internal,
                format!(
                    "the project could not be written: {}",
                    first_line(&written.output)
                ),
                "run aiex doctor to find the cause",
            ));
        }
        if !host.capabilities.elixir_available {
            return Ok(Checked::NotRun(
                "Elixir was not found; install 1.14 or later".to_owned(),
            ));
        }
        judged(invocation, &outcome(&mut host, judge()).await?)
    })
}

async fn outcome(host: &mut ToolHost, call: ToolCall) -> Result<ToolOutcome, Error> {
    host.run(call)?;
    let finished = host.finished().await;
    finished
        .map(|finished| finished.outcome)
        .ok_or_else(|| Error::internal("the thread that runs tool calls exited unexpectedly"))
}

fn judge() -> ToolCall {
    let arguments = serde_json::json!({
        "argv": JUDGE, "env": { "MIX_ENV": "test" }, "timeout_ms": JUDGE_MS,
    });
    ToolCall {
        call_id: Uuid::new_v4().to_string(),
        name: RunCommand::NAME.to_owned(),
        arguments: arguments.to_string(),
    }
}

fn judged(invocation: &Invocation, outcome: &ToolOutcome) -> Result<Checked, Error> {
    match outcome.status {
        ToolStatus::Ok => {
            let mut lines = outcome.output.lines().rev();
            let tests =
                lines.find(|line| line.contains(" failure") || line.starts_with("Result: "));
            Ok(Checked::Passed(tests.unwrap_or_default().trim().to_owned()))
        }
        // only a missing sandbox, or an Elixir that does not run in it, refuses Mix
        ToolStatus::Denied => Ok(Checked::NotRun(first_line(&outcome.output).to_owned())),
        ToolStatus::Failed => {
            invocation.output.note(outcome.output.trim_end());
            Err(Error::refused(
                ErrorCode::VerificationFailed,
                "the new project failed its Mix checks, so its files were removed",
                "see the reason above; aiex doctor checks Elixir and the sandbox",
            ))
        }
    }
}

fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}
