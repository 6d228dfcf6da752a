//! The calls of a reply that are not run, as what the model took for granted when it wrote them no longer holds.
//!
//! Reads go on: the model needs their answers either way.

use crate::confirmation::id_of_check_before;
use crate::publishing::{commits_its_own_changes, publishes};
use aiex_contract::NOT_APPLIED;
use aiex_session::{ContentBlock, FinishedToolCall, Role, State, ToolCallIntent, Turn, Verdict};
use aiex_tool_calls::{Effect, RunSubtask, RunTests, Tool, effect_of, needs_approval};

const STEERED: &str =
    "Not run: the user has written since this reply began. Read their message first.";
const EDIT_FAILED: &str = "Not run: an edit before it in this reply did not apply. Repair that first, then call this again.";
const RED: &str = "Not run: a check before it in this reply failed. Read that result; if you still want this, call it again.";
const LAST_CHECK_FAILED: &str = "Not run: your changes are checked before a commit or a push, and that check failed. Repair them first. If the user asked for this in spite of the failure, call it again.";
const NOT_CHECKED: &str = "Not run: your changes are checked before a commit or a push, and that check could not run. Tell the user why. If they want this without a check, call it again.";
const UNCHECKED_COMMIT: &str = "Not run: this script may change files and then commit them, so they could not be checked in between. Make the change in one call and commit in the next; both can be in one reply.";

/// What the model is told in place of this call's result; `None` when it runs.
pub(crate) fn refusal(state: &State, turn: &Turn, call: &ToolCallIntent) -> Option<String> {
    let tool = Tool::parse(&call.name, &call.arguments).ok()?;
    let only_reads = matches!(&tool, Tool::RunCommand(command) if command.only_reads());
    if call.name != RunSubtask::NAME && (only_reads || !needs_approval(&call.name)) {
        return None;
    }
    if !state.unread_steering.is_empty() {
        return Some(STEERED.to_owned());
    }
    let earlier = earlier_in_reply(state, turn, &call.call_id);
    if earlier.iter().any(|call| is_failed_edit(call)) {
        return Some(EDIT_FAILED.to_owned());
    }
    if !publishes(&tool) {
        return None;
    }
    if matches!(&tool, Tool::RunCommand(command) if commits_its_own_changes(command)) {
        return Some(UNCHECKED_COMMIT.to_owned());
    }

    let check = earlier
        .iter()
        .rfind(|call| check_has_failed(call).is_some())?;
    let has_failed = check_has_failed(check) == Some(true);
    let could_not_run = check.verdict.as_ref().and_then(Verdict::obstacle).is_some();

    // The conversation does not have the check that ran for this very call, so the model reads its result here.
    let is_own_check = check.call_id == id_of_check_before(&call.call_id);
    let result = check.output.shown();
    match (has_failed, is_own_check) {
        (true, true) => Some(format!("{LAST_CHECK_FAILED}\n{result}")),
        (true, false) => Some(RED.to_owned()),
        (false, _) => could_not_run.then(|| format!("{NOT_CHECKED}\n{result}")),
    }
}

/// Returns the finished calls of the last reply before this call, with the checks that ran for them and for this call.
fn earlier_in_reply<'t>(state: &State, turn: &'t Turn, call_id: &str) -> Vec<&'t FinishedToolCall> {
    let reply = state
        .turn_messages()
        .iter()
        .rfind(|message| message.role == Role::Assistant);
    let ids = reply
        .into_iter()
        .flat_map(|reply| &reply.content)
        .filter_map(|block| {
            if let ContentBlock::ToolUse { id, .. } = block {
                Some(id)
            } else {
                None
            }
        });
    ids.take_while(|id| *id != call_id)
        .flat_map(|id| [id_of_check_before(id), id.clone()])
        .chain([id_of_check_before(call_id)])
        .filter_map(|id| {
            turn.finished_tool_calls
                .iter()
                .rfind(|call| call.call_id == id)
        })
        .collect()
}

fn is_failed_edit(call: &FinishedToolCall) -> bool {
    effect_of(&call.name) == Some(Effect::Write)
        && (call.status != "ok" || call.output.shown().starts_with(NOT_APPLIED))
}

/// `None` for a call that checked nothing.
fn check_has_failed(call: &FinishedToolCall) -> Option<bool> {
    let verdict = call.verdict.as_ref().filter(|verdict| verdict.applies());
    // a few tests that pass say nothing of an earlier failure
    verdict
        .map(Verdict::has_failed)
        .or((call.name == RunTests::NAME && call.status == "failed").then_some(true))
}
