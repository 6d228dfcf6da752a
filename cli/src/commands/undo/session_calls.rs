//! Collects all calls whose work an undo or a rewind has to take back, also those that the session's log lacks.

use crate::error::Error;
use crate::invocation::Invocation;
use crate::session_history::{known, whole};
use aiex_checkpoints::SessionWork;
use aiex_contract::{Content, Event, FileChange, ToolCall};
use aiex_executor::{subtask_session, tool_host};
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::RunSubtask;
use std::collections::{BTreeMap, BTreeSet};

/// Returns the work of these events, with the calls of their subtasks and with edits whose outcome was never sent.
pub(in crate::commands) fn session_work(
    invocation: &Invocation,
    events: &[(u64, Event)],
) -> Result<SessionWork, Error> {
    let mut all = with_calls_of_subtasks(invocation, events)?;
    all.extend(unsent_outcomes(invocation, &all)?);
    Ok(SessionWork::of(&all))
}

/// Puts the calls of each subtask in the place of the changes that the subtask reported.
///
/// That report has only texts. The checkpoints of the subtask's own calls also hold binary, ignored and denied files.
fn with_calls_of_subtasks(
    invocation: &Invocation,
    events: &[(u64, Event)],
) -> Result<Vec<Event>, Error> {
    let mut all = Vec::new();
    let mut subtask_calls = BTreeSet::new();

    for (_, event) in events {
        match event {
            Event::ToolCallIntended { call_id, name, .. } if name == RunSubtask::NAME => {
                subtask_calls.insert(call_id);
            }
            Event::ToolCallFinished {
                turn,
                call_id,
                output,
                ..
            } if subtask_calls.contains(call_id) => {
                if let Some(session_id) = subtask_session(&output.shown())
                    && let Some(calls) = calls_of_subtask(invocation, session_id, *turn)?
                {
                    all.extend(calls);
                    continue;
                }
            }
            _ => {}
        }
        all.push(event.clone());
    }
    Ok(all)
}

/// Returns the intents and outcomes of a subtask's calls, as calls of its parent's turn.
///
/// Returns `None` if the subtask's session was erased or is closed to this user. Its report then has to do.
fn calls_of_subtask(
    invocation: &Invocation,
    session_id: &str,
    parent_turn: u32,
) -> Result<Option<Vec<Event>>, Error> {
    let received = match invocation.call(async |client| whole(&client, session_id, 0).await) {
        Ok((_, received)) => received,
        Err(Error::Refused {
            code: ErrorCode::NotFound | ErrorCode::PermissionDenied,
            ..
        }) => return Ok(None),
        Err(error) => return Err(error),
    };

    let calls = known(&received).into_iter().filter_map(|(_, mut event)| {
        let (Event::ToolCallIntended { turn, .. } | Event::ToolCallFinished { turn, .. }) =
            &mut event
        else {
            return None;
        };
        *turn = parent_turn;
        Some(event)
    });
    Ok(Some(calls.collect()))
}

/// Returns the outcomes of edits whose program ended before it told the session of them. The ledger here knows those.
fn unsent_outcomes(invocation: &Invocation, events: &[Event]) -> Result<Vec<Event>, Error> {
    let mut open = BTreeMap::new();
    for event in events {
        match event {
            Event::ToolCallIntended {
                turn,
                call_id,
                name,
                arguments,
                ..
            } if tool_host::changes_files(name) => {
                let call = ToolCall {
                    call_id: call_id.clone(),
                    name: name.clone(),
                    arguments: arguments.clone(),
                };
                open.insert(call_id, (*turn, call));
            }
            Event::ToolCallFinished { call_id, .. } => drop(open.remove(call_id)),
            _ => {}
        }
    }
    if open.is_empty() {
        return Ok(Vec::new());
    }

    let place = invocation.tools_place(&invocation.workplace()?, &invocation.settings(None)?);
    let executor = tool_host::open(place)?;
    let recalled = open.into_values().filter_map(|(turn, call)| {
        let outcome = executor.recall(&call)?;
        Some(Event::ToolCallFinished {
            turn,
            call_id: call.call_id,
            status: outcome.status.as_str().to_owned(),
            output: Content::Inline(outcome.output),
            accesses: outcome.accesses,
            changes: outcome.changes.into_iter().map(inline).collect(),
            verdict: None,
        })
    });
    Ok(recalled.collect())
}

fn inline(change: aiex_tools::FileChange) -> FileChange {
    FileChange {
        path: change.path,
        before: change.before.map(Content::Inline),
        after: change.after.map(Content::Inline),
    }
}
