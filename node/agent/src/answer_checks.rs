//! What speaks against taking an answer for the end of its turn.
//!
//! The model is told once and asked again; what is still so after that is said to the person at the answer's end. Both are
//! part of the same append as the answer, so a node that takes over knows whether the model was told.

use crate::check_against_project::Doubts;
use crate::config::{Config, Tools};
use crate::confirmation::{self, verdict};
use crate::offline_fallback::{self, speaker};
use crate::proposed_tests;
use crate::small_model::{HOW_TO_CHANGE, SmallModel};

use crate::session_actor::told;
use crate::turn::call_id;
use aiex_llm::OFFLINE;
use aiex_session::{
    Command, ContentBlock, ErrorCode, Message, Notes, SessionId, StopReason, Task, ToolCallIntent,
    Turn, TurnEnd,
};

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
pub(crate) enum Objection {
    /// Thinking took all of the output limit.
    OnlyThought,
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
            Self::Empty | Self::OnlyThought => "check_answer",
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
            Self::OnlyThought => {
                "Your thinking used up the output limit. Go on, and answer or call a tool."
                    .to_owned()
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
            Self::OnlyThought | Self::Empty | Self::NothingCreated => None,
            Self::Unfounded(names) => Some(format!(
                "\nNamed above, but not found in the project: {} (excluded and hidden files were not searched)",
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
    if answer.stop == StopReason::Refusal {
        let message = format!(
            "the provider of `{}` refused to answer; what it refused is left out of later prompts",
            answer.turn.model
        );
        return Settled {
            remarks: Vec::new(),
            commands: vec![fail(message)],
        };
    }
    if by_engine || answer.content.iter().any(calls) {
        return Settled::default();
    }
    let remark = |text| ContentBlock::Text { text };
    if crate::turn_limits::announced(answer.turn).is_some() {
        return Settled {
            remarks: limits_met(answer).into_iter().map(remark).collect(),
            commands: Vec::new(),
        };
    }
    if crate::prompt_notes::has_only_notes(answer.content) {
        let call_id = call_id(
            "check",
            session,
            answer.turn.number,
            answer.turn.model_calls,
            0,
        );
        let go_on = "Your notes are kept. Go on with the request.".to_owned();
        return Settled {
            remarks: Vec::new(),
            commands: own_call(call_id, aiex_contract::NOTICE, &[], go_on),
        };
    }
    let objections = objections(answer);
    let commands = consequences(answer, &objections, session, limits, default_model);
    let mut remarks: Vec<String> = objections.iter().filter_map(Objection::to_person).collect();
    // said once, below the answer that stands
    if commands.is_empty() {
        remarks.extend(limits_met(answer));
    }
    remarks.extend(stop_remark(answer).filter(|_| objections != [Objection::OnlyThought]));
    Settled {
        remarks: remarks.into_iter().map(remark).collect(),
        commands,
    }
}

/// Remarks on what was left out of the prompt, and out of the check of names.
fn limits_met(answer: &Answer<'_>) -> Vec<String> {
    let names = answer.doubts.check_limit.map(|limit| limit.to_string());
    let notes = answer.messages.first().and_then(Notes::left_out_of);
    let met = names.into_iter().chain(notes);
    met.map(|limit| format!("\n({limit})")).collect()
}

fn objections(answer: &Answer<'_>) -> Vec<Objection> {
    let says = |block: &ContentBlock| match block {
        ContentBlock::Text { text } => !text.trim().is_empty(),
        ContentBlock::Other { .. } => true,
        _ => false,
    };
    if !answer.content.iter().any(says) {
        return vec![if answer.stop == StopReason::MaxTokens {
            Objection::OnlyThought
        } else {
            Objection::Empty
        }];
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
    let unfounded = &answer.doubts.unfounded;
    if !unfounded.is_empty() {
        objections.push(Objection::Unfounded(unfounded.clone()));
    }
    objections.extend(failing(turn).map(Objection::Failing));
    objections
        .extend(SmallModel::of(answer.doubts.tools).and_then(|it| it.left_undone(answer, changed)));
    objections
}

/// The failed rung of the last verdict, unless a command may have repaired it since.
fn failing(turn: &Turn) -> Option<String> {
    let mut verdicts = turn.finished_tool_calls.iter().rev().filter_map(verdict);
    let failed = verdicts.next()?.failed_step()?;
    (!confirmation::is_due(turn)).then(|| failed.name.clone())
}

fn consequences(
    answer: &Answer<'_>,
    objections: &[Objection],
    session: SessionId,
    limits: &Config,
    default_model: &str,
) -> Vec<Command> {
    let (turn, tools) = (answer.turn, answer.doubts.tools);
    let checks = || {
        turn.finished_tool_calls
            .iter()
            .filter(|call| call.name.starts_with(CHECK))
    };

    let was_told = |objection: &&Objection| {
        // a capable model has read the verdict, and one without tools was asked to mend it there
        let with_verdict = tools != Tools::Few && matches!(objection, Objection::Failing(_));
        with_verdict || checks().any(|call| call.name == objection.check())
    };
    let may_ask = turn.model_calls < crate::turn_limits::model_calls_max(turn, limits)
        && turn.tool_calls < limits.tool_calls_max
        && checks().count() < ASKED_AGAIN_MAX;
    let new = objections.iter().find(|objection| !was_told(objection));
    let call_id = call_id("check", session, turn.number, turn.model_calls, 0);
    let named = format!("`{}`", turn.model);
    let has = |kind: fn(&Objection) -> bool| objections.iter().any(kind);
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
        (_, Some(Objection::OnlyThought)) => vec![fail(format!(
            "{named} used all {} output tokens for thinking; a lower --effort needs fewer",
            answer.doubts.output_tokens_max
        ))],
        (_, Some(Objection::Empty)) => {
            vec![fail(format!("{named} returned an empty answer twice"))]
        }
        (_, Some(Objection::NothingCreated)) => {
            vec![fail(format!(
                "{named} wrote no file, so nothing was created"
            ))]
        }
        // a failed verdict has an exit code of its own
        _ if has(|it| matches!(it, Objection::Unwritten(_)))
            && !has(|it| matches!(it, Objection::Failing(_))) =>
        {
            vec![fail(format!(
                "the files in the last answer of {named} were rejected, and not written"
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

fn stop_remark(answer: &Answer<'_>) -> Option<String> {
    let why = match answer.stop {
        StopReason::MaxTokens => format!(
            "it reached its limit of {} tokens",
            answer.doubts.output_tokens_max
        ),
        StopReason::Other => "the provider ended it for a reason of its own".to_owned(),
        StopReason::EndTurn
        | StopReason::ToolUse
        | StopReason::StopSequence
        | StopReason::Refusal => return None,
    };
    Some(format!(
        "\n(The answer stops here: {why}. `aiex ask --continue \"go on\"` asks for the rest.)"
    ))
}

fn listed(names: &[String]) -> String {
    let quoted: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    quoted.join(", ")
}
