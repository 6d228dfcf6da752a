//! The rules inside a turn: one call to the model at a time, intents before outcomes.

use super::{TOOL_CALLS_PER_REPLY_MAX, check_id, check_name, need_user, outcome_digest};
use crate::command::{Actor, Command, Rejection, ToolCallIntent, ToolCallOutcome};
use crate::state::{State, Turn};
use aiex_contract::{ErrorCode, Event, Role, Task, TurnEnd, TurnNumber};
use std::collections::BTreeSet;

pub(super) fn start_turn(
    state: &State,
    request_id: String,
    task: Task,
    model: String,
    workspace_id: String,
) -> Result<Vec<Event>, Rejection> {
    check_id("request id", &request_id)?;
    check_name("model", &model)?;
    check_name("workspace id", &workspace_id)?;
    if let Some(known) = state.turn_requests.get(&request_id) {
        if known.task_digest == crate::codec::digest(&task) {
            return Ok(Vec::new());
        }
        return Err(Rejection::conflict(
            format!(
                "request {request_id} started turn {} for another task",
                known.turn
            ),
            "use a new request id for a new prompt",
        ));
    }
    if let Some(turn) = &state.turn {
        return Err(Rejection::conflict(
            format!("turn {} is still running", turn.number),
            "follow the running turn with: aiex resume session; Ctrl-C there ends it",
        ));
    }
    let Some(turn) = state.turns.checked_add(1) else {
        return Err(Rejection::new(
            ErrorCode::LimitReached,
            "the session has reached its turn limit",
            "fork the session to continue",
        ));
    };
    Ok(vec![Event::TurnStarted {
        turn,
        request_id,
        task,
        model,
        workspace_id,
    }])
}

/// The commands that only the node running the turn may give.
pub(super) fn decide_for_node(
    state: &State,
    turn: &Turn,
    command: Command,
) -> Result<Vec<Event>, Rejection> {
    match command {
        Command::IntendModelCall {
            call_id,
            model,
            prompt_tokens,
            prompt_digest,
            shown,
            worked_ms,
        } => {
            check_id("call id", &call_id)?;
            check_name("model", &model)?;
            no_open_calls(turn, "the model is asked again")?;
            Ok(vec![Event::ModelCallIntended {
                turn: turn.number,
                call_id,
                model,
                prompt_tokens,
                prompt_digest,
                shown,
                worked_ms,
            }])
        }
        Command::RecordModelReply {
            call_id,
            provider,
            content,
            stop,
            usage,
        } => {
            need_open_model_call(turn, &call_id)?;
            Ok(vec![Event::ModelReplied {
                turn: turn.number,
                call_id,
                provider,
                content,
                stop,
                usage,
            }])
        }
        Command::RecordModelFailure {
            call_id,
            code,
            message,
            retryable,
        } => {
            need_open_model_call(turn, &call_id)?;
            Ok(vec![Event::ModelCallFailed {
                turn: turn.number,
                call_id,
                code,
                message,
                retryable,
            }])
        }
        Command::IntendToolCalls { calls } => intend_tool_calls(state, turn, calls),
        _ => Err(Rejection::invalid(
            "internal error: this command cannot be recorded as part of a turn",
            "this is a bug; report it with the node's log",
        )),
    }
}

fn intend_tool_calls(
    state: &State,
    turn: &Turn,
    calls: Vec<ToolCallIntent>,
) -> Result<Vec<Event>, Rejection> {
    if calls.is_empty() || calls.len() > TOOL_CALLS_PER_REPLY_MAX {
        return Err(Rejection::new(
            ErrorCode::LimitReached,
            format!(
                "the model's reply has {} tool calls; expected 1 to {TOOL_CALLS_PER_REPLY_MAX}",
                calls.len()
            ),
            "ask for fewer calls in one reply",
        ));
    }
    if turn.open_model_call.is_some() {
        return Err(Rejection::conflict(
            "internal error: cannot record tool calls: the model has not answered yet",
            "this is a bug; report it with the node's log",
        ));
    }
    let mut ids = BTreeSet::new();
    for call in &calls {
        check_id("call id", &call.call_id)?;
        let known = state.finished_calls.contains_key(&call.call_id)
            || state.abandoned_calls.contains_key(&call.call_id)
            || turn
                .open_tool_calls
                .iter()
                .any(|open| open.call_id == call.call_id);
        if known || !ids.insert(&call.call_id) {
            return Err(Rejection::conflict(
                format!("tool call {} was already recorded", call.call_id),
                "give every tool call its own id; retry a pending call with the same id, without recording it again",
            ));
        }
    }
    check_tool_uses(state, turn, &calls)?;
    let turn = turn.number;
    let intended = |call: ToolCallIntent| Event::ToolCallIntended {
        turn,
        tool_use_id: call.tool_use_id.filter(|id| *id != call.call_id),
        call_id: call.call_id,
        name: call.name,
        arguments: call.arguments,
        awaits_plan: false,
    };
    Ok(calls.into_iter().map(intended).collect())
}

/// Keeps the conversation one that providers accept: one call per tool use, and results right after
/// the message that asked.
fn check_tool_uses(state: &State, turn: &Turn, calls: &[ToolCallIntent]) -> Result<(), Rejection> {
    let open = &turn.open_tool_calls;
    let mut taken: BTreeSet<&str> = open.iter().map(|c| c.tool_use_id.as_str()).collect();
    let asked: BTreeSet<&str> = state.unanswered_tool_uses().iter().map(|u| u.0).collect();
    let last = state.messages.last();
    let results_begun = !open.is_empty() && last.is_some_and(|m| m.role == Role::User);
    for call in calls {
        let id = call.tool_use_id.as_ref().unwrap_or(&call.call_id).as_str();
        if !taken.insert(id) {
            return Err(Rejection::conflict(
                format!(
                    "internal error: another pending tool call already handles the model's tool request {id}"
                ),
                "this is a bug; report it with the node's log",
            ));
        }
        if results_begun && !asked.contains(id) {
            return Err(Rejection::conflict(
                format!(
                    "cannot start the extra tool call {id} while tool calls from the model's last reply are pending"
                ),
                "send the results of the pending tool calls, then retry this call",
            ));
        }
    }
    Ok(())
}

pub(super) fn decide_approval(
    state: &State,
    call_id: String,
    granted: bool,
    reason: String,
    actor: &Actor,
) -> Result<Vec<Event>, Rejection> {
    if granted {
        need_user(actor, "grant an approval")?;
    }
    let turn = super::running(state)?;
    let open = turn.open_tool_calls.iter().find(|c| c.call_id == call_id);
    let Some(call) = open else {
        return Err(unknown_call(&call_id));
    };
    match &call.approval {
        Some(known) if known.granted == granted => Ok(Vec::new()),
        Some(known) => Err(Rejection::conflict(
            format!("{} already decided tool call {call_id}", known.by),
            "a tool call's first approval or denial is final",
        )),
        None => Ok(vec![Event::ApprovalDecided {
            counts_elsewhere: None,
            turn: turn.number,
            plan: super::plan_rules::digest(state, &call_id),
            call_id,
            granted,
            by: actor.to_string(),
            reason,
        }]),
    }
}

pub(super) fn finish_tool_call(
    state: &State,
    call_id: String,
    outcome: ToolCallOutcome,
) -> Result<Vec<Event>, Rejection> {
    if !matches!(outcome.status.as_str(), "ok" | "failed" | "denied") {
        return Err(Rejection::invalid(
            format!("{:?} is not a tool call status", outcome.status),
            "use ok, failed or denied",
        ));
    }
    let known = state.finished_calls.get(&call_id);
    let Some(turn) = turn_of_call(state, &call_id).or(known.map(|_| 0)) else {
        return Err(unknown_call(&call_id));
    };
    let event = Event::ToolCallFinished {
        turn,
        call_id: call_id.clone(),
        status: outcome.status,
        output: outcome.output,
        accesses: outcome.accesses,
        changes: outcome.changes,
        verdict: outcome.verdict,
    };
    match known {
        None => Ok(vec![event]),
        Some((_, digest)) if *digest == outcome_digest(&event) => Ok(Vec::new()),
        Some(_) => Err(Rejection::conflict(
            format!("tool call {call_id} already ended with another outcome"),
            "a tool call's first result is final; on a retry, the client must send the same result",
        )),
    }
}

fn turn_of_call(state: &State, call_id: &str) -> Option<TurnNumber> {
    let open = state.turn.as_ref().and_then(|turn| {
        let mut calls = turn.open_tool_calls.iter();
        calls
            .find(|call| call.call_id == call_id)
            .map(|_| turn.number)
    });
    open.or_else(|| state.abandoned_calls.get(call_id).map(|call| call.turn))
}

pub(super) fn finish_turn(turn: &Turn, end: TurnEnd) -> Result<Vec<Event>, Rejection> {
    if end == TurnEnd::Completed {
        no_open_calls(turn, "the turn is completed")?;
    }
    Ok(vec![Event::TurnFinished {
        turn: turn.number,
        end,
    }])
}

fn no_open_calls(turn: &Turn, before: &str) -> Result<(), Rejection> {
    let id = match (&turn.open_model_call, turn.open_tool_calls.first()) {
        (Some(call), _) => &call.call_id,
        (None, Some(call)) => &call.call_id,
        (None, None) => return Ok(()),
    };
    Err(Rejection::conflict(
        format!("the model or tool call {id} has no result yet"),
        format!("record its result before {before}"),
    ))
}

fn need_open_model_call(turn: &Turn, call_id: &str) -> Result<(), Rejection> {
    match &turn.open_model_call {
        Some(open) if open.call_id == call_id => Ok(()),
        Some(open) => Err(Rejection::conflict(
            format!(
                "internal error: the running model call is {}, not {call_id}",
                open.call_id
            ),
            "this is a bug; report it with the node's log",
        )),
        None => Err(Rejection::conflict(
            format!("internal error: model call {call_id} is not running"),
            "this is a bug; report it with the node's log",
        )),
    }
}

fn unknown_call(call_id: &str) -> Rejection {
    Rejection::new(
        ErrorCode::NotFound,
        format!("tool call {call_id} is unknown or has already finished"),
        "check the call id; only a pending tool call can be answered",
    )
}
