//! What bounds a turn, and the last model call before that, in which the model sums up.

use crate::config::{Config, Tools};
use crate::invalid_or_repeated_calls::is_in_loop;
use crate::offline_fallback::speaker;
use crate::turn::{Step, call_id};
use aiex_contract::{NOTICE, TurnLimits};
use aiex_llm::OFFLINE;
use aiex_session::{SessionId, ToolCallIntent, Turn, TurnEnd};
use aiex_tool_calls::RunSubtask;
use serde_json::{Value, json};

/// A shorter turn has nothing to sum up.
const SUMMED_UP_CALLS_MIN: u32 = 3;

fn own(turn: &Turn) -> TurnLimits {
    turn.task
        .ask_options()
        .map(|it| it.limits)
        .unwrap_or_default()
}

pub(crate) fn model_calls_max(turn: &Turn, config: &Config) -> u32 {
    config
        .model_calls_max
        .min(own(turn).model_calls.unwrap_or(u32::MAX))
}

/// What each finished subtask cost, in millionths of a dollar; `None` without a price.
fn subtask_costs(turn: &Turn) -> impl Iterator<Item = Option<u64>> {
    turn.finished_tool_calls
        .iter()
        .filter(|call| call.name == RunSubtask::NAME)
        .filter_map(|call| call.output.text())
        .map(RunSubtask::micro_usd_of)
}

/// The limits whose use is known only afterwards: name, use and the most.
fn measures(turn: &Turn, config: &Config, worked_ms: u64) -> [(&'static str, u64, u64); 3] {
    let (usage, own) = (turn.usage, own(turn));
    // every call reads the whole conversation again, most of it from the provider's cache
    let uncached = usage.input_tokens.saturating_sub(usage.cache_read_tokens);
    [
        (
            "tokens",
            uncached.saturating_add(usage.output_tokens),
            config.turn_tokens_max,
        ),
        (
            "time",
            worked_ms,
            config
                .turn_ms_max
                .min(own.minutes.map_or(u64::MAX, |it| u64::from(it) * 60_000)),
        ),
        (
            "cost",
            subtask_costs(turn)
                .flatten()
                .fold(usage.micro_usd.unwrap_or(0), u64::saturating_add),
            own.micro_usd
                .unwrap_or(u64::MAX)
                .min((config.turn_usd_max * 1e6) as u64),
        ),
    ]
}

/// The limit that the model was told of in the last call's result, and the id of that call.
pub(crate) fn announced(turn: &Turn) -> Option<(String, &str)> {
    let notice = turn
        .finished_tool_calls
        .last()
        .filter(|it| it.name == NOTICE && it.call_id.starts_with(NOTICE))?;
    Some((
        serde_json::from_str::<Value>(&notice.arguments).ok()?["limit"]
            .as_str()?
            .to_owned(),
        &notice.call_id,
    ))
}

/// The limit that ends the turn now.
pub(crate) fn reached(
    turn: &Turn,
    session: SessionId,
    config: &Config,
    worked_ms: u64,
) -> Option<String> {
    let has_summed_up = |(_, id): &(String, &str)| {
        turn.open_model_call.is_none() && *id != notice_id(turn, session)
    };
    let passed = measures(turn, config, worked_ms)
        .into_iter()
        .find(|(_, used, most)| used > most);
    passed
        .map(|(limit, ..)| limit.to_owned())
        .or_else(|| Some(announced(turn).filter(has_summed_up)?.0))
}

/// What comes in the place of the next model call when a limit is near.
pub(crate) fn before_model_call(
    turn: &Turn,
    session: SessionId,
    config: &Config,
    worked_ms: u64,
) -> Option<Step> {
    let end = |limit: &str| {
        Step::Finish(TurnEnd::LimitReached {
            limit: limit.to_owned(),
        })
    };
    if turn.model_calls >= model_calls_max(turn, config) {
        return Some(end("model_calls"));
    }
    // without a price, the next call might pass any limit
    let is_unpriced = (turn.usage.has_tokens() && turn.usage.micro_usd.is_none())
        || subtask_costs(turn).any(|cost| cost.is_none());
    if own(turn).micro_usd.is_some() && is_unpriced && speaker(turn) != OFFLINE {
        return Some(end("cost"));
    }
    if speaker(turn) == OFFLINE
        || turn.model_calls < SUMMED_UP_CALLS_MIN
        || announced(turn).is_some()
    {
        return None;
    }
    let is_looping = is_in_loop(&turn.finished_tool_calls);
    if config.tools_of(&turn.model) != Tools::All {
        return is_looping.then(|| end("repeated_calls"));
    }
    let limit = if is_looping {
        "repeated_calls"
    } else {
        near(turn, config, worked_ms)?
    };
    let notice = ToolCallIntent {
        call_id: notice_id(turn, session),
        tool_use_id: None,
        name: NOTICE.to_owned(),
        arguments: json!({"limit": limit}).to_string(),
    };
    let text = format!(
        "This turn is at its limit of {limit}, and no further call will run. Sum up for the person: what is done, what you found, and what is left."
    );
    Some(Step::AnswerTools(vec![(notice, text)]))
}

fn near(turn: &Turn, config: &Config, worked_ms: u64) -> Option<&'static str> {
    if turn.model_calls + 1 >= model_calls_max(turn, config) {
        return Some("model_calls");
    }
    let tools = (
        "tool_calls",
        turn.tool_calls.into(),
        config.tool_calls_max.into(),
    );
    let mut all = measures(turn, config, worked_ms).into_iter().chain([tools]);
    // room for two average steps, or a twentieth of all
    let is_near = |used: u64, most: u64| {
        used.saturating_add((used / u64::from(turn.model_calls) * 2).max(most / 20)) > most
    };
    all.find(|(_, used, most)| is_near(*used, *most))
        .map(|(limit, ..)| limit)
}

fn notice_id(turn: &Turn, session: SessionId) -> String {
    call_id(NOTICE, session, turn.number, turn.model_calls, 0)
}
