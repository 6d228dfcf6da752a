//! The next step of a turn, as a pure function of what was committed.
//!
//! Nothing here waits, calls or remembers. A node that takes a session over replays its events and asks the
//! same question; the answer is the same, so the work goes on where it stood (ADR 0003).

use crate::config::{Config, Tools};
use crate::confirmation;
use crate::invalid_or_repeated_calls::{self, RequestedCall};
use crate::lost_premise;
use crate::offline_fallback::speaker;
use crate::proposed_tests;
use crate::publishing::publishes;
use crate::small_model::SmallModel;
use crate::turn_limits;
use crate::undo::UndoPlan;
use aiex_llm::OFFLINE;
use aiex_session::{
    ContentBlock, ErrorCode, FinishedToolCall, OpenToolCall, Role, SessionId, State, Task,
    ToolCallIntent, Turn, TurnEnd, TurnNumber,
};
use aiex_tool_calls::{CallGroup, RunSubtask, Tool, leading_group, needs_approval};

/// What to do next.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Step {
    /// Record the intent, then call the model.
    CallModel {
        call_id: String,
    },
    /// The intent is there and its outcome was lost with a node: call again under the same id.
    RepeatModelCall {
        call_id: String,
    },
    /// Record these intents.
    IntendTools(Vec<ToolCallIntent>),
    /// Record these neighbouring edits as one change, or else the first of them.
    IntendEdits(Vec<ToolCallIntent>),
    /// Record calls that nobody need carry out, with what the model is told.
    AnswerTools(Vec<(ToolCallIntent, String)>),
    /// A person said no: record that the open calls are over, and the turn with them.
    EndDenied {
        denied: Vec<String>,
    },
    /// Outcomes are outstanding: hand calls to the executor, put questions to a person.
    AwaitTools {
        dispatch: Vec<String>,
        ask: Vec<String>,
    },
    Finish(TurnEnd),
}

/// Decides the next step of the running turn; `None` when no turn runs.
///
/// `undo` is what a [`Task::Undo`] comes to, worked out from the session's file changes. `worked_ms` is the turn's
/// time without its waits for a person or an executor.
pub(crate) fn next_step(
    state: &State,
    session: SessionId,
    undo: Option<&UndoPlan>,
    limits: &Config,
    worked_ms: u64,
) -> Option<Step> {
    let turn = state.turn.as_ref()?;
    let denied: Vec<String> = turn
        .open_tool_calls
        .iter()
        .filter(|call| call.approval.as_ref().is_some_and(|answer| !answer.granted))
        .map(|call| call.call_id.clone())
        .collect();
    if !denied.is_empty()
        || turn
            .finished_tool_calls
            .last()
            .is_some_and(is_denied_subtask)
    {
        return Some(Step::EndDenied { denied });
    }
    if let Some(limit) = turn_limits::reached(turn, session, limits, worked_ms) {
        return Some(Step::Finish(TurnEnd::LimitReached { limit }));
    }
    if !turn.open_tool_calls.is_empty() {
        return Some(await_tools(&turn.open_tool_calls));
    }
    if let Task::Undo { .. } = turn.task {
        return Some(undo_step(turn, session, undo));
    }
    if let Some(open) = &turn.open_model_call {
        let call_id = open.call_id.clone();
        return Some(Step::RepeatModelCall { call_id });
    }
    Some(match step_of_conversation(state, turn, session, limits) {
        call @ Step::CallModel { .. } => {
            turn_limits::before_model_call(turn, session, limits, worked_ms).unwrap_or(call)
        }
        other => other,
    })
}

/// One that had started, so a person said no in it; the policy denies before that.
fn is_denied_subtask(call: &FinishedToolCall) -> bool {
    let has_started = |output: &str| output.starts_with(RunSubtask::SESSION_LINE);
    call.name == RunSubtask::NAME
        && call.status == "denied"
        && call.output.text().is_some_and(has_started)
}

fn step_of_conversation(state: &State, turn: &Turn, session: SessionId, limits: &Config) -> Step {
    let asked = state.unanswered_tool_uses();
    let unanswered: &[RequestedCall<'_>] = match may_run(state, turn) {
        true => &asked,
        false => &[],
    };
    let planned = u32::try_from(unanswered.len()).unwrap_or(u32::MAX);
    if turn.tool_calls.saturating_add(planned) > limits.tool_calls_max {
        return Step::Finish(TurnEnd::LimitReached {
            limit: "tool_calls".to_owned(),
        });
    }
    if !unanswered.is_empty() {
        return step_of_calls(state, turn, unanswered, limits.tools_of(&turn.model));
    }
    let answered = state
        .turn_messages()
        .last()
        .is_some_and(|message| message.role == Role::Assistant);
    // calls that may not run are answered so by the next call of the model
    let is_answered = answered && asked.is_empty() && !awaits_judgement(state, turn);
    if is_answered
        || SmallModel::of(limits.tools_of(&turn.model)).is_some_and(|it| it.ends_with_verdict(turn))
        || confirmation::is_given(turn)
    {
        return match confirmation::wanted(turn, session) {
            Some(call) => Step::IntendTools(vec![call]),
            None => Step::Finish(TurnEnd::Completed),
        };
    }

    Step::CallModel {
        call_id: call_id("model", session, turn.number, turn.model_calls, 0),
    }
}

/// The offline engine asks for what it means; a model may be told that it did not.
fn step_of_calls(state: &State, turn: &Turn, asked: &[RequestedCall<'_>], tools: Tools) -> Step {
    let messages = state.turn_messages();
    let by_engine = speaker(turn) == OFFLINE || proposed_tests::of_turn(turn, messages).is_some();
    if by_engine {
        let intents = asked.iter().map(|(id, name, arguments)| ToolCallIntent {
            call_id: (*id).to_owned(),
            tool_use_id: None,
            name: (*name).to_owned(),
            arguments: (*arguments).to_owned(),
        });
        return Step::IntendTools(intents.collect());
    }
    let mut sorted = invalid_or_repeated_calls::sorted(turn, &state.external_tools, asked, tools);
    if let Some(end) = invalid_or_repeated_calls::given_up(turn, messages, &sorted) {
        return Step::Finish(end);
    }
    if !sorted.answered.is_empty() {
        return Step::AnswerTools(sorted.answered);
    }
    if let Some(reason) = sorted
        .to_run
        .first()
        .and_then(|call| lost_premise::refusal(state, turn, call))
    {
        return Step::AnswerTools(vec![(sorted.to_run.remove(0), reason)]);
    }
    if let Some(check) = sorted
        .to_run
        .first()
        .filter(|call| Tool::parse(&call.name, &call.arguments).is_ok_and(|tool| publishes(&tool)))
        .and_then(|call| confirmation::wanted_before(turn, &call.call_id))
    {
        return Step::IntendTools(vec![check]);
    }
    match leading_group(sorted.to_run.iter().map(|it| (&*it.name, &*it.arguments))) {
        CallGroup::SideBySide(calls) => Step::IntendTools(sorted.to_run.drain(..calls).collect()),
        CallGroup::Edits(calls) => Step::IntendEdits(sorted.to_run.drain(..calls).collect()),
    }
}

/// What a model would write as tests is its proposal, and runs as nobody's call. The engine that judges it does all.
fn may_run(state: &State, turn: &Turn) -> bool {
    let messages = state.turn_messages();
    proposed_tests::of_turn(turn, messages)
        .is_none_or(|proposed| !proposed_tests::is_unjudged(&proposed, messages))
}

fn awaits_judgement(state: &State, turn: &Turn) -> bool {
    let messages = state.turn_messages();
    proposed_tests::of_turn(turn, messages)
        .is_some_and(|proposed| proposed_tests::is_unjudged(&proposed, messages))
}

fn await_tools(open: &[OpenToolCall]) -> Step {
    let (mut dispatch, mut ask) = (Vec::new(), Vec::new());
    for call in open {
        let undecided = call.approval.is_none() && needs_approval(&call.name);
        let list = if undecided { &mut ask } else { &mut dispatch };
        list.push(call.call_id.clone());
    }
    Step::AwaitTools { dispatch, ask }
}

/// Undo asks no model: one call puts the files back, its outcome ends the turn.
fn undo_step(turn: &Turn, session: SessionId, undo: Option<&UndoPlan>) -> Step {
    if let Some(done) = turn.finished_tool_calls.last() {
        return Step::Finish(match done.status.as_str() {
            "ok" => TurnEnd::Completed,
            "denied" => TurnEnd::Failed {
                code: ErrorCode::ApprovalDenied,
                message: "the files were not restored: the change was denied".to_owned(),
                hint: "see the tool output above for the reason".to_owned(),
            },
            _ => TurnEnd::Failed {
                code: ErrorCode::Conflict,
                message: "the files were not restored".to_owned(),
                hint: "the files listed above were changed after that turn".to_owned(),
            },
        });
    }
    match undo {
        Some(UndoPlan::Call { name, arguments }) => Step::IntendTools(vec![ToolCallIntent {
            call_id: executor_call_id("tool", session, turn, 0),
            tool_use_id: None,
            name: name.clone(),
            arguments: arguments.clone(),
        }]),
        Some(UndoPlan::Impossible { message, hint }) => Step::Finish(TurnEnd::Failed {
            code: ErrorCode::Conflict,
            message: message.clone(),
            hint: hint.clone(),
        }),
        // the call was intended and is over, or the plan was not asked for: nothing more to do
        None => Step::Finish(TurnEnd::Completed),
    }
}

/// A call id every node derives alike: at most 40 characters of `[a-z0-9_]`, as the strictest provider wants.
pub(crate) fn call_id(
    kind: &str,
    session: SessionId,
    turn: TurnNumber,
    call: u32,
    index: usize,
) -> String {
    id_of_place(kind, &format!("{kind}/{session}/{turn}/{call}/{index}"))
}

/// The id of a call that an executor runs. It also depends on the turn's request.
///
/// An executor answers an id that it knows from its ledger, without running the call. After a quorum restore a new turn can
/// have the number of a lost one, and must not get that turn's results.
pub(crate) fn executor_call_id(
    kind: &str,
    session: SessionId,
    turn: &Turn,
    index: usize,
) -> String {
    let Turn {
        number,
        model_calls,
        request_id,
        ..
    } = turn;
    id_of_place(
        kind,
        &format!("{kind}/{session}/{number}/{model_calls}/{index}/{request_id}"),
    )
}

fn id_of_place(kind: &str, place: &str) -> String {
    let digest = blake3::hash(place.as_bytes()).to_hex();
    format!("{kind}_{}", &digest.as_str()[..24])
}

/// Gives the calls of a reply the ids they have everywhere from now on: providers repeat theirs.
pub(crate) fn with_own_call_ids(
    content: Vec<ContentBlock>,
    session: SessionId,
    turn: &Turn,
) -> Vec<ContentBlock> {
    let own = |(index, block)| match block {
        ContentBlock::ToolUse {
            id,
            name,
            arguments,
        } => ContentBlock::ToolUse {
            id: aiex_session::with_given_call_id(
                executor_call_id("tool", session, turn, index),
                if speaker(turn) == OFFLINE { "" } else { &id },
            ),
            name,
            arguments,
        },
        other => other,
    };
    content.into_iter().enumerate().map(own).collect()
}

#[cfg(test)]
mod tests;
