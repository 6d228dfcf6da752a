//! What speaks against taking an answer for the end of its turn.
//!
//! The model is told once and asked again; what is still so after that is said to the person at the answer's end. Both are
//! part of the same append as the answer, so a node that takes over knows whether the model was told.

use crate::check_against_project::Doubts;
use crate::config::{Config, Tools};
use crate::confirmation::verdict;
use crate::offline_fallback::{self, speaker};
use crate::prompt_context::HOW_TO_CHANGE;
use crate::proposed_tests;
use crate::request_intent;
use crate::session_actor::told;
use crate::turn::call_id;
use aiex_llm::OFFLINE;
use aiex_session::{
    Command, ContentBlock, ErrorCode, Message, SessionId, StopReason, Task, ToolCallIntent, Turn,
    TurnEnd,
};
use aiex_tool_calls::{Effect, effect_of};
use serde_json::json;

/// Times that the model of one turn is asked again for its answer.
const ASKED_AGAIN_MAX: usize = 2;
/// The names of the agent's own checks in the transcript begin so. No executor is asked.
pub(crate) const CHECK: &str = "check_";

const HOW: &str = "Change it now: call `edit_file` or `write_file`, or write the whole file between \
    `<file path=\"…\">` and `</file>`.";

/// An answer that would end its turn, and what it is held against.
pub(crate) struct Answer<'a> {
    pub(crate) turn: &'a Turn,
    /// The turn's messages before it.
    pub(crate) messages: &'a [Message],
    pub(crate) content: &'a [ContentBlock],
    pub(crate) stop: StopReason,
    pub(crate) doubts: &'a Doubts,
}

/// What is recorded together with an answer.
#[derive(Debug, Default)]
pub(crate) struct Settled {
    /// For the person, at the answer's end.
    pub(crate) remarks: Vec<ContentBlock>,
    /// What tells the model and has it asked again, hands the work to the offline engine, or ends the turn.
    pub(crate) commands: Vec<Command>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Objection {
    /// Not a word and not a call.
    Empty,
    /// Something was to be created, and no file was written.
    NothingCreated,
    Unfounded(Vec<String>),
    /// Files that it holds and that cannot be written, with the reasons.
    Unwritten(Vec<String>),
    /// The request names these files; no call touched them.
    Untouched(Vec<String>),
    /// A change was asked for, and the answer has code, or words alone, that went into no file.
    Unchanged,
    /// What was changed last does not hold: the rung that failed.
    Failing(String),
}

impl Objection {
    const fn check(&self) -> &'static str {
        match self {
            Self::Empty => "check_answer",
            Self::NothingCreated => "check_created",
            Self::Unfounded(_) => "check_names",
            Self::Unwritten(_) => "check_written",
            Self::Untouched(_) => "check_files",
            Self::Unchanged => "check_change",
            Self::Failing(_) => "check_verdict",
        }
    }

    fn to_model(&self, tools: Tools) -> String {
        let how = match tools {
            Tools::None => HOW_TO_CHANGE,
            Tools::All | Tools::Few => HOW,
        };
        match self {
            Self::Empty => {
                "Your answer was empty. Answer the request in words, or call a tool.".to_owned()
            }
            Self::NothingCreated => {
                format!("No file was written. {how}")
            }
            Self::Unfounded(names) => format!(
                "The project does not have: {}. Write the whole answer again, and name only what the facts or the files show.",
                listed(names)
            ),
            Self::Unwritten(reasons) => format!(
                "Not written: {}. No file was changed: write them again, without that mistake.",
                reasons.join("; ")
            ),
            Self::Untouched(paths) => format!(
                "Not done yet: {} is as it was before, though the request names it. {how} \
                 Only if it needs no change, write the whole answer again without claiming one.",
                listed(paths)
            ),
            Self::Unchanged => format!(
                "No file was changed. {how} Only if no file needs it, write the whole answer again."
            ),
            Self::Failing(rung) => format!(
                "What you changed last does not hold: {rung} failed. Mend it or take it back, then write the whole answer again."
            ),
        }
    }

    /// `None` where the end of the turn says it.
    fn to_person(&self) -> Option<String> {
        match self {
            Self::Empty | Self::NothingCreated => None,
            Self::Unfounded(names) => Some(format!(
                "\nNamed above, but not found in the project: {}",
                listed(names)
            )),
            Self::Unwritten(reasons) => Some(format!("\nNot written: {}", reasons.join("; "))),
            Self::Untouched(paths) => Some(format!(
                "\nNot changed, though the request names it: {}",
                listed(paths)
            )),
            Self::Unchanged => Some("\nNo file was changed.".to_owned()),
            Self::Failing(rung) => Some(format!(
                "\nThe last change did not pass verification: {rung} failed."
            )),
        }
    }
}

/// Judges the answer of a model. One that asks for tools ends nothing.
pub(crate) fn settle(
    answer: &Answer<'_>,
    session: SessionId,
    limits: &Config,
    default_model: &str,
) -> Settled {
    let calls = |block: &ContentBlock| matches!(block, ContentBlock::ToolUse { .. });
    let by_engine = speaker(answer.turn) == OFFLINE
        || proposed_tests::of_turn(answer.turn, answer.messages).is_some();
    if by_engine || answer.content.iter().any(calls) {
        return Settled::default();
    }
    let tools = limits.of_route(&answer.turn.model, None).tools;
    let objections = objections(answer, tools);
    let remark = |text| ContentBlock::Text { text };
    let remarks = objections.iter().filter_map(Objection::to_person);
    let cut_off =
        (answer.stop == StopReason::MaxTokens).then(|| cut_off(limits, &answer.turn.model));
    let remarks = remarks.chain(cut_off).map(remark).collect();
    Settled {
        remarks,
        commands: consequences(answer.turn, &objections, session, limits, default_model),
    }
}

fn objections(answer: &Answer<'_>, tools: Tools) -> Vec<Objection> {
    let says = |block: &ContentBlock| match block {
        ContentBlock::Text { text } => !text.trim().is_empty(),
        ContentBlock::Other { .. } => true,
        _ => false,
    };
    if !answer.content.iter().any(says) {
        return vec![Objection::Empty];
    }
    let turn = answer.turn;
    let changed = turn
        .finished_tool_calls
        .iter()
        .any(|call| !call.changed_paths.is_empty());
    let to_be_created = match &turn.task {
        Task::CreateModule { dry_run, .. } => !changed && !dry_run,
        Task::CreateTests { .. } => !proposed_tests::are_in(answer.content),
        _ => false,
    };
    if to_be_created {
        return vec![Objection::NothingCreated];
    }
    let mut objections = Vec::new();
    let Doubts {
        unfounded,
        unwritten,
        ..
    } = answer.doubts;
    if !unfounded.is_empty() {
        objections.push(Objection::Unfounded(unfounded.clone()));
    }
    objections.extend(failing(turn).map(Objection::Failing));
    let untouched = request_intent::untouched_files(turn);
    if !unwritten.is_empty() {
        objections.push(Objection::Unwritten(unwritten.clone()));
    } else if !untouched.is_empty() {
        objections.push(Objection::Untouched(untouched));
    } else if only_shows_code(answer) || (tools == Tools::None && !changed && wants_change(turn)) {
        objections.push(Objection::Unchanged);
    }
    objections
}

/// True for an answer with functions in it, to a request for a change that no call tried to make.
fn only_shows_code(answer: &Answer<'_>) -> bool {
    let Some(text) = answer.turn.task.to_carry_out() else {
        return false;
    };
    let mut calls = answer.turn.finished_tool_calls.iter();
    let tried = calls
        .any(|call| effect_of(&call.name) == Some(Effect::Write) || !call.changed_paths.is_empty());
    let is_code = |line: &str| {
        ["def ", "defp ", "defmodule "]
            .iter()
            .any(|word| line.starts_with(word))
    };
    let shows = |block: &ContentBlock| matches!(block, ContentBlock::Text { text } if text.lines().map(str::trim).any(is_code));
    request_intent::asks_for_change(text) && !tried && answer.content.iter().any(shows)
}

fn wants_change(turn: &Turn) -> bool {
    turn.task
        .to_carry_out()
        .is_some_and(request_intent::asks_for_change)
}

/// True when the verdict of the last change ends the turn of a model without tools. Such a model has nothing to look up, so
/// another call would only retell what holds; of a change that fails it is told once.
pub(crate) fn ends_with_verdict(turn: &Turn, limits: &Config) -> bool {
    let calls = &turn.finished_tool_calls;
    let Some(last) = calls.last().and_then(verdict) else {
        return false;
    };
    if !wants_change(turn) || limits.of_route(&turn.model, None).tools != Tools::None {
        return false;
    }
    if last.passed() {
        return request_intent::untouched_files(turn).is_empty()
            && calls
                .iter()
                .all(|it| it.name != aiex_tool_calls::Refactor::NAME || it.status == "ok")
            && turn.last_stop != Some(StopReason::MaxTokens);
    }
    let verdicts = calls.iter().filter_map(verdict);
    verdicts.filter(|verdict| !verdict.passed()).count() > 1
}

/// The failed rung of the last verdict.
fn failing(turn: &Turn) -> Option<String> {
    let mut verdicts = turn.finished_tool_calls.iter().rev().filter_map(verdict);
    let failed = verdicts
        .next()?
        .steps
        .iter()
        .find(|step| step.status == "failed")?;
    Some(failed.name.clone())
}

fn consequences(
    turn: &Turn,
    objections: &[Objection],
    session: SessionId,
    limits: &Config,
    default_model: &str,
) -> Vec<Command> {
    let checks = || {
        turn.finished_tool_calls
            .iter()
            .filter(|call| call.name.starts_with(CHECK))
    };
    let tools = limits.of_route(&turn.model, None).tools;
    let was_told = |objection: &&Objection| {
        // a model without tools is asked to mend it together with the verdict
        let with_verdict = tools == Tools::None && matches!(objection, Objection::Failing(_));
        with_verdict || checks().any(|call| call.name == objection.check())
    };
    let may_ask = turn.model_calls < limits.model_calls_max
        && turn.tool_calls < limits.tool_calls_max
        && checks().count() < ASKED_AGAIN_MAX;
    let new = objections.iter().find(|objection| !was_told(objection));
    let call_id = call_id("check", session, turn.number, turn.model_calls, 0);
    let named = format!("`{}`", turn.model);
    match (new, objections.first()) {
        (_, Some(Objection::NothingCreated)) if offline_fallback::is_below(turn, default_model) => {
            let why = format!("{named} wrote no file; falling back to the offline engine.");
            own_call(call_id, offline_fallback::HANDED_OVER, &[], why)
        }
        (Some(objection), _) if may_ask => {
            let names = match objection {
                Objection::Unfounded(names) | Objection::Untouched(names) => names.as_slice(),
                _ => &[],
            };
            own_call(call_id, objection.check(), names, objection.to_model(tools))
        }
        (_, Some(Objection::Empty)) => {
            vec![fail(format!("{named} returned an empty answer twice"))]
        }
        (_, Some(Objection::NothingCreated)) => {
            vec![fail(format!(
                "{named} wrote no file, so nothing was created"
            ))]
        }
        _ => Vec::new(),
    }
}

/// One call and its answer, as if the model had asked for the check.
fn own_call(call_id: String, name: &str, names: &[String], answer: String) -> Vec<Command> {
    let arguments = match names {
        [] => json!({}),
        names => json!({ "names": names }),
    };
    let calls = vec![ToolCallIntent {
        call_id: call_id.clone(),
        tool_use_id: None,
        name: name.to_owned(),
        arguments: arguments.to_string(),
    }];
    vec![Command::IntendToolCalls { calls }, told(call_id, answer)]
}

fn fail(message: String) -> Command {
    Command::FinishTurn {
        end: TurnEnd::Failed {
            code: ErrorCode::ProviderFailed,
            message,
            hint: "earlier changes are kept; ask again, or try another model with --model"
                .to_owned(),
        },
    }
}

fn cut_off(limits: &Config, model: &str) -> String {
    format!(
        "\n(The answer stops here: it reached its limit of {} tokens. `aiex ask --continue \"go on\"` asks for the rest.)",
        limits.of_route(model, None).output_tokens_max
    )
}

fn listed(names: &[String]) -> String {
    let quoted: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    quoted.join(", ")
}
