//! Falls back to the offline engine for what it can do as well, when the model cannot be asked or only talks where something
//! was to be created.
//!
//! Only the cluster's default model has a fallback: who named one wants that one's answer, or to know that there is none.

use aiex_llm::OFFLINE;
use aiex_session::{ContentBlock, Message, Task, Turn};

/// Stands in the transcript as the call with which a model's turn went to the engine. No executor is asked.
pub(crate) const HANDED_OVER: &str = "offline_engine";

/// The model that a turn's next call goes to.
pub(crate) fn speaker(turn: &Turn) -> &str {
    match turn.model_failure.is_some() || is_handed_over(turn) {
        true => OFFLINE,
        false => &turn.model,
    }
}

/// True when a turn goes on without its model, whose call just failed. What a model has begun is not taken over.
pub(crate) fn holds(turn: &Turn, default_model: &str) -> bool {
    is_below(turn, default_model) && turn.tool_calls == 0
}

/// True for work of the default model that the engine can do as well.
pub(crate) fn is_below(turn: &Turn, default_model: &str) -> bool {
    let is_known = matches!(
        turn.task,
        Task::Explain { .. } | Task::CreateModule { .. } | Task::CreateTests { .. }
    );
    is_known && turn.model == default_model && speaker(turn) != OFFLINE
}

/// Where the engine's own work begins in the messages of a turn that was handed over.
pub(crate) fn begins(turn: &Turn, messages: &[Message]) -> Option<usize> {
    let is_handover = |block: &ContentBlock| matches!(block, ContentBlock::ToolUse { name, .. } if name == HANDED_OVER);
    let handed_over = |message: &Message| message.content.iter().any(is_handover);
    let at = messages.iter().position(handed_over)?;
    // its result is the message after it
    is_handed_over(turn).then_some(at + 2)
}

fn is_handed_over(turn: &Turn) -> bool {
    let mut calls = turn.finished_tool_calls.iter();
    calls.any(|call| call.name == HANDED_OVER)
}

/// What ends the answer of a turn that went on without its model.
pub(crate) fn remark(turn: &Turn, answer: &[ContentBlock]) -> Option<ContentBlock> {
    let model = &turn.model;
    let text = match &turn.model_failure {
        Some(failure) => {
            format!("\n`{model}` failed, so no model was used: {failure}\n")
        }
        None if is_handed_over(turn) => {
            format!("\n`{model}` wrote no file, so this was made without a model.\n")
        }
        None => return None,
    };
    let is_whole = |block: &ContentBlock| !matches!(block, ContentBlock::ToolUse { .. });
    answer
        .iter()
        .all(is_whole)
        .then_some(ContentBlock::Text { text })
}
