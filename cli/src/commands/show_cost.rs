//! `aiex show cost`

use crate::cost::{PriceList, amount};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::table;
use crate::session_history::{known, whole};
use aiex_client::Client;
use aiex_contract::Event;
use aiex_executor::{Replies, subtask_session};
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::RunSubtask;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// One turn with its subtasks.
struct TurnCost {
    turn: u32,
    asked: String,
    replies: Replies,
    /// False when a subtask may not be read, or is erased.
    is_complete: bool,
}

pub(super) fn run(invocation: &Invocation, by_step: bool) -> Result<Exit, Error> {
    let session_id = invocation.session_id(None)?;
    if by_step {
        return steps(invocation, &session_id);
    }
    let (turns, prices) = invocation.call(async |client| {
        Ok((
            turns(&client, &session_id).await?,
            PriceList::fetch(&client).await?,
        ))
    })?;
    let cost = |it: &TurnCost| prices.of(&it.replies).filter(|_| it.is_complete);
    let total: Option<u64> = turns.iter().map(cost).sum();
    let listed = turns
        .iter()
        .map(|it| json!({"turn": it.turn, "usage": it.replies.total(), "micro_dollars": cost(it)}));
    let document = json!({"session_id": session_id, "turns": Value::from_iter(listed), "micro_dollars": total});
    invocation.output.either(&document, |theme| {
        let row = |it: &TurnCost| {
            let usage = it.replies.total();
            [
                it.turn.to_string(),
                usage.input_tokens.to_string(),
                usage.output_tokens.to_string(),
                amount(cost(it)),
                it.asked.clone(),
            ]
        };
        let rows = Vec::from_iter(turns.iter().map(row));
        let why = total.map_or(
            "; a price or token count is missing, see: aiex list prices",
            |_| {
                if turns
                    .iter()
                    .flat_map(|it| it.replies.usage.values().flatten())
                    .all(|it| it.micro_usd.is_some())
                {
                    ""
                } else {
                    ", at today's prices"
                }
            },
        );
        let table = table(
            ["TURN", "IN", "OUT", "COST", "REQUEST"],
            &rows,
            "no turns",
            theme,
        );
        format!("{table}\n\ntotal: {}{why}", amount(total))
    })?;
    Ok(Exit::Done)
}

fn steps(invocation: &Invocation, session_id: &str) -> Result<Exit, Error> {
    let (_, events) = invocation.call(async |client| whole(&client, session_id, 0).await)?;
    let mut listed = Vec::new();
    let mut rows = Vec::new();
    for (seq, event) in known(&events) {
        if let Event::ModelReplied {
            turn,
            usage,
            provider,
            ..
        } = event
            && provider != "offline"
        {
            listed.push(
                json!({"seq": seq, "turn": turn, "usage": usage, "micro_dollars": usage.micro_usd}),
            );
            rows.push([
                turn.to_string(),
                seq.to_string(),
                usage.input_tokens.to_string(),
                usage.output_tokens.to_string(),
                amount(usage.micro_usd),
            ]);
        }
    }
    invocation.output.either(
        &json!({"session_id": session_id, "steps": listed}),
        |theme| {
            table(
                ["TURN", "EVENT", "IN", "OUT", "COST"],
                &rows,
                "no model calls",
                theme,
            )
        },
    )?;
    Ok(Exit::Done)
}

async fn turns(client: &Client, session_id: &str) -> Result<Vec<TurnCost>, Error> {
    let (mut turns, mut subtasks) = (Vec::<TurnCost>::new(), BTreeSet::new());
    for (_, event) in known(&whole(client, session_id, 0).await?.1) {
        if let Event::TurnStarted { turn, task, .. } = &event {
            turns.push(TurnCost {
                turn: *turn,
                asked: task.headline(),
                replies: Replies::default(),
                is_complete: true,
            });
        }
        let Some(last) = turns.last_mut() else {
            continue;
        };
        last.replies.apply(&event);
        match event {
            Event::ToolCallIntended { call_id, name, .. } if name == RunSubtask::NAME => {
                subtasks.insert(call_id);
            }
            Event::ToolCallFinished {
                call_id, output, ..
            } if subtasks.remove(&call_id) => {
                let Some(child) = output.text().and_then(subtask_session) else {
                    continue;
                };
                match whole(client, child, 0).await {
                    Ok((_, events)) => known(&events)
                        .iter()
                        .for_each(|(_, event)| last.replies.apply(event)),
                    Err(Error::Refused { code, .. }) if code != ErrorCode::Unavailable => {
                        last.is_complete = false;
                    }
                    Err(error) => return Err(error),
                }
            }
            _ => {}
        }
    }
    Ok(turns)
}
