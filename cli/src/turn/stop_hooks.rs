//! The hooks at the end of a turn. The policy decides about each as about a command, since the model reads its output.

use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use crate::rulings::{self, Door};
use aiex_executor::tool_host::{self, ExecutorLocation};
use aiex_policy::Deed;
use aiex_tool_calls::RunCommand;
use aiex_tools::{Grant, HookAnswer, HookEvent};

/// With the granted hooks.
pub(super) fn with_hooks(workplace: &Workplace, mut place: ExecutorLocation) -> ExecutorLocation {
    let hooks = workplace.setup.hooks.iter().map(|it| it.1.clone());
    place.hooks = hooks
        .filter(|it| place.grants.contains(&Grant::Hook(it.script.clone())))
        .collect();
    place
}

/// What the model should be told, if a hook does not accept the turn's end.
pub(super) fn objection(
    invocation: &Invocation,
    session_id: &str,
    is_repeated: bool,
) -> Result<Option<String>, Error> {
    let workplace = invocation.workplace()?;
    if workplace
        .setup
        .hooks
        .iter()
        .all(|it| it.1.event != HookEvent::Stop)
    {
        return Ok(None);
    }
    let place = with_hooks(
        &workplace,
        invocation.tools_place(&workplace, &invocation.settings(None)?),
    );
    let mut objections = Vec::new();
    for hook in place
        .hooks
        .iter()
        .filter(|it| it.event == HookEvent::Stop)
        .cloned()
    {
        let deed = Deed::of_call(
            RunCommand::NAME,
            &serde_json::json!({"argv": ["sh", "-c", hook.script]}).to_string(),
        );
        let permission = match rulings::permission(invocation, &workplace, Door::Hook, deed) {
            Ok(permission) => permission,
            Err(Error::Interrupted) => return Err(Error::Interrupted),
            Err(error) => {
                invocation
                    .output
                    .warn(&printable(&format!("a Stop hook was not run: {error}")));
                continue;
            }
        };
        let (executor, (tell, told)) = (
            tool_host::open(place.clone())?,
            tokio::sync::oneshot::channel(),
        );
        let cancellation = executor.cancellation();
        invocation.output.progress("running a Stop hook");
        let session_id = session_id.to_owned();
        std::thread::spawn(move || {
            tell.send(executor.stop_hook(&hook, &permission.restrictions, &session_id, is_repeated))
                .is_ok()
        });
        let report =
            invocation.block_on(async { Ok(told.await.map_err(|_| tool_host::thread_ended())?) });
        cancellation.cancel();
        invocation.output.rest();
        if let Some(report) = report? {
            invocation.output.warn(&printable(&report.said));
            objections.extend((report.answer == HookAnswer::Objects).then_some(report.said));
        }
    }
    Ok((!objections.is_empty()).then(|| objections.join("\n")))
}
