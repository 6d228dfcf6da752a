//! Calls that the agent answers by itself: no executor is asked, and no person.
//!
//! A tool that does not exist and arguments that cannot be read are the model's to mend. It is told, and whoever asks for
//! nothing else several times in a row has its turn ended: every try is paid for. A repeated call runs, until it is a loop.

use crate::config::Tools;
use crate::prompt::may_use;
use aiex_session::{
    ContentBlock, ErrorCode, ExternalTool, FinishedToolCall, Message, Role, StopReason,
    ToolCallIntent, Turn, TurnEnd,
};
use aiex_tool_calls::{Effect, ReadFile, ReadOutput, Tool, effect_of};

/// What such an answer begins with; no executor's does.
const NOT_DONE: &str = "Not carried out: ";
/// Replies in a row that came to nothing; one more ends the turn.
const FRUITLESS_REPLIES_MAX: usize = 2;
/// So many equal answers to one call are a loop; of a command, which may hunt a flaky test, it takes more.
const SAME_ANSWERS_MAX: usize = 10;
const SAME_RUNS_MAX: usize = 30;
/// They are looked for among the last so many calls.
const LOOP_CALLS_MAX: usize = 60;

/// A call as a model asked for it: id, tool, arguments.
pub(crate) type RequestedCall<'a> = (&'a str, &'a str, &'a str);

/// What becomes of the calls of one reply.
#[derive(Debug, Default)]
pub(crate) struct Sorted {
    /// For an executor, with their arguments as they are meant.
    pub(crate) to_run: Vec<ToolCallIntent>,
    /// Answered here, each with what the model is told.
    pub(crate) answered: Vec<(ToolCallIntent, String)>,
}

/// Sorts the calls that a model asked for in its last reply.
pub(crate) fn sorted(
    turn: &Turn,
    external: &[ExternalTool],
    asked: &[RequestedCall<'_>],
    tools: Tools,
) -> Sorted {
    let mut sorted = Sorted::default();
    for (id, name, arguments) in asked {
        let intent = |arguments: String| ToolCallIntent {
            call_id: (*id).to_owned(),
            tool_use_id: None,
            name: (*name).to_owned(),
            arguments,
        };
        // their arguments are their servers' to judge
        if turn.task.to_carry_out().is_some() && external.iter().any(|tool| tool.name == *name) {
            sorted.to_run.push(intent((*arguments).to_owned()));
            continue;
        }
        match judged(turn, name, arguments, tools) {
            Ok(meant) => sorted.to_run.push(intent(meant)),
            Err(why) => {
                let told = format!("{NOT_DONE}{why}");
                sorted
                    .answered
                    .push((intent((*arguments).to_owned()), told));
            }
        }
    }
    sorted
}

/// The end of a turn whose model asks for nothing that can be done, again and again. `messages` are those of the turn.
pub(crate) fn given_up(turn: &Turn, messages: &[Message], sorted: &Sorted) -> Option<TurnEnd> {
    let (_, why) = sorted.answered.last()?;
    if !sorted.to_run.is_empty() || fruitless_replies(messages) < FRUITLESS_REPLIES_MAX {
        return None;
    }
    let why = why.trim_start_matches(NOT_DONE).lines().next();
    Some(TurnEnd::Failed {
        code: ErrorCode::ProviderFailed,
        message: format!(
            "`{}` keeps making tool calls that cannot run: {}",
            turn.model,
            why.unwrap_or_default()
        ),
        hint: "make the request more specific, or try another model with --model".to_owned(),
    })
}

/// The arguments as they are meant, or why the call is not carried out.
fn judged(turn: &Turn, name: &str, arguments: &str, tools: Tools) -> Result<String, String> {
    // a denied approval would end the turn without an answer
    if turn.task.ask_options().is_some_and(|it| it.answers_only)
        && aiex_tool_calls::needs_approval(name)
    {
        return Err("there are no tools here.\nhint: answer from what you were given".to_owned());
    }
    let only_reads = || {
        let meant = aiex_tool_calls::understood(name, arguments).unwrap_or_default();
        matches!(Tool::parse(name, &meant), Ok(Tool::RunCommand(command)) if command.only_reads())
    };
    if turn.task.ask_options().is_some_and(|it| it.plan)
        && aiex_tool_calls::is_tool(name)
        && aiex_tool_calls::needs_approval(name)
        && !only_reads()
    {
        return Err(format!(
            "`{name}` is not available while you plan.\nhint: put this step into the plan; a command with `read_only` runs"
        ));
    }
    if !may_use(&turn.task, name) {
        let tools = aiex_tool_calls::specs().into_iter().map(|spec| spec.name);
        let names: Vec<&str> = tools.filter(|tool| may_use(&turn.task, tool)).collect();
        return Err(format!(
            "there is no tool `{name}` here.\nhint: the tools are {}",
            names.join(", ")
        ));
    }
    let meant = aiex_tool_calls::understood(name, arguments).map_err(|error| {
        if turn.last_stop == Some(StopReason::MaxTokens) {
            return format!(
                "your answer reached its limit of tokens in the middle of this call.\n\
                 hint: write less at once: one file or one edit a call, and nothing around it ({error})"
            );
        }
        format!("{error}\nhint: {}", error.hint())
    })?;
    Ok((name == ReadFile::NAME)
        // a small model would copy the numbers into its edits
        .then(|| {
            ReadFile::taking_images(&meant)
                .or_else(|| ReadFile::numbering(&meant).filter(|_| tools == Tools::All))
        })
        .flatten()
        .unwrap_or(meant))
}

/// True when the last call has given the same answer again and again, and no change came in between that could explain it.
pub(crate) fn is_in_loop(calls: &[FinishedToolCall]) -> bool {
    let Some(last) = calls.last().filter(|it| it.name != ReadOutput::NAME) else {
        return false;
    };
    let recent = calls
        .iter()
        .rev()
        .take(LOOP_CALLS_MAX)
        .take_while(|it| it.changed_paths.is_empty() || !last.changed_paths.is_empty());
    let same = recent.filter(|it| {
        (&it.name, &it.arguments, &it.status) == (&last.name, &last.arguments, &last.status)
    });
    if matches!(effect_of(&last.name), Some(Effect::Execute | Effect::Check)) {
        // times and seeds differ though nothing else does
        let plain = |call: &FinishedToolCall| {
            call.output
                .shown()
                .replace(|it: char| it.is_ascii_digit(), "")
        };
        return same.filter(|it| plain(it) == plain(last)).count() >= SAME_RUNS_MAX;
    }
    same.filter(|it| it.output == last.output).count() >= SAME_ANSWERS_MAX
}

fn is_own(output: Option<&str>) -> bool {
    output.is_some_and(|output| output.starts_with(NOT_DONE))
}

/// The replies before the last one all of whose calls were answered here, counted from the end.
fn fruitless_replies(messages: &[Message]) -> usize {
    let replies = messages.iter().rev();
    let replies = replies.filter(|message| message.role == Role::Assistant);
    replies
        .skip(1)
        .take_while(|reply| is_fruitless(reply, messages))
        .count()
}

fn is_fruitless(reply: &Message, messages: &[Message]) -> bool {
    let answer = |wanted: &str| {
        let mut blocks = messages.iter().flat_map(|message| &message.content);
        blocks.find_map(|block| match block {
            ContentBlock::ToolResult { id, output, .. } if id == wanted => Some(output.as_str()),
            _ => None,
        })
    };
    let calls = reply.content.iter().filter_map(|block| match block {
        ContentBlock::ToolUse { id, .. } => Some(is_own(answer(id))),
        _ => None,
    });
    let calls: Vec<bool> = calls.collect();
    !calls.is_empty() && calls.into_iter().all(|own| own)
}
