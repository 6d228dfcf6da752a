//! The calls of a reply that are not run, as what the model took for granted when it wrote them no longer holds.
//!
//! Reads go on: the model needs their answers either way.

use aiex_contract::NOT_APPLIED;
use aiex_session::{ContentBlock, FinishedToolCall, Role, State, ToolCallIntent, Turn, Verdict};
use aiex_tool_calls::{Effect, RunSubtask, RunTests, Tool, effect_of, git_words, needs_approval};

const STEERED: &str =
    "Not run: the user has written since this reply began. Read their message first.";
const EDIT_FAILED: &str = "Not run: an edit before it in this reply did not apply. Repair that first, then call this again.";
const RED: &str = "Not run: a check before it in this reply failed. Read that result; if you still want this, call it again.";

/// What the model is told in place of this call's result; `None` when it runs.
pub(crate) fn refusal(state: &State, turn: &Turn, call: &ToolCallIntent) -> Option<&'static str> {
    let tool = Tool::parse(&call.name, &call.arguments).ok()?;
    let only_reads = matches!(&tool, Tool::RunCommand(command) if command.only_reads());
    if call.name != RunSubtask::NAME && (only_reads || !needs_approval(&call.name)) {
        return None;
    }
    if !state.unread_steering.is_empty() {
        return Some(STEERED);
    }
    let earlier = earlier_in_reply(state, turn, &call.call_id);
    if earlier.iter().any(|call| is_failed_edit(call)) {
        return Some(EDIT_FAILED);
    }
    let is_red = earlier.iter().rev().find_map(|call| check_has_failed(call));
    (is_red == Some(true) && publishes(&tool)).then_some(RED)
}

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
        .filter_map(|id| {
            turn.finished_tool_calls
                .iter()
                .rfind(|call| call.call_id == *id)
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

fn publishes(tool: &Tool) -> bool {
    let Tool::RunCommand(command) = tool else {
        return matches!(tool, Tool::Commit(commit) if commit.message.is_some());
    };
    command.parts().iter().any(|words| match words[0].as_str() {
        "git" => git_words::subcommand(&words[1..])
            .is_some_and(|(name, _)| ["commit", "push"].contains(&name)),
        "gh" | "glab" | "tea" => words
            .iter()
            .any(|word| ["create", "merge"].contains(&word.as_str())),
        _ => false,
    })
}
