//! `aiex run command ARGV`

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::session_calls::{command_note, leave_note};
use crate::single_calls::run_once;
use aiex_executor::request_id;
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::RunCommand;
use aiex_tools::{Policy, PreparedCall, Restrictions, ToolCall, ToolStatus};
use serde_json::json;

pub(super) fn run(
    invocation: &Invocation,
    argv: &[String],
    is_outside: bool,
) -> Result<Exit, Error> {
    // the tools take no blank in a program's name
    let starter = argv[0]
        .contains(char::is_whitespace)
        .then(|| "env".to_owned());
    let argv: Vec<String> = starter.into_iter().chain(argv.iter().cloned()).collect();
    let arguments = json!({"argv": argv, "timeout_ms": Policy::COMMAND_MAX.as_secs() * 1_000});
    let call = ToolCall {
        call_id: request_id(),
        name: RunCommand::NAME.to_owned(),
        arguments: arguments.to_string(),
    };
    // the policy binds agents; this is the person's own command
    let outcome = crate::single_calls::unless_interrupted(run_once(
        invocation,
        call,
        Restrictions {
            covers_needs: true,
            ..Restrictions::default()
        },
        is_outside.then(|| PreparedCall::of_own_command(argv.clone())),
    )?)?;
    if outcome.status == ToolStatus::Denied {
        return Err(Error::refused(
            ErrorCode::PermissionDenied,
            outcome.output,
            "see: aiex doctor",
        ));
    }
    invocation
        .output
        .either(&outcome, |_| printable(&outcome.output).into_owned())?;
    if invocation.global.session.is_some() {
        let session_id = invocation.session_id(None)?;
        invocation.call(async |client| {
            leave_note(
                &client,
                &session_id,
                command_note(&argv.join(" "), &outcome.output),
            )
            .await
        })?;
    }
    Ok(if outcome.status == ToolStatus::Ok {
        Exit::Done
    } else {
        Exit::Failed
    })
}
