//! Tests that a model writes are a proposal. Its file is not written: from then on the offline engine speaks, which tries,
//! judges and trims it as it does with its own.
//!
//! Who speaks next is read from the turn's transcript alone, so a node that takes over goes on with the same one.

use crate::offline_fallback::speaker;
use aiex_llm::OFFLINE;
use aiex_session::{ContentBlock, Message, Role, Task, Turn};
use aiex_tool_calls::{Effect, effect_of};
use aiex_tool_calls::{RunTests, WriteFile};
use serde_json::Value;

/// The call that makes the proposal, and the one that tries it in a copy of the project.
const WRITE: &str = WriteFile::NAME;
const TRY: &str = RunTests::NAME;

/// A test file as a model proposed it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Proposed {
    pub(crate) text: String,
    /// Index in the turn's messages where the engine's own work begins.
    pub(crate) judged_from: usize,
}

/// True for a turn in which a model, not the engine, thinks of tests.
pub(crate) fn is_wanted(turn: &Turn) -> bool {
    matches!(turn.task, Task::CreateTests { .. }) && speaker(turn) != OFFLINE
}

/// True for the tools that a model has on its way to a proposal.
pub(crate) fn may_use(tool: &str) -> bool {
    effect_of(tool) == Some(Effect::Read) || [WRITE, TRY].contains(&tool)
}

/// The proposal of a turn, once there is one. `messages` are those of the turn.
pub(crate) fn of_turn(turn: &Turn, messages: &[Message]) -> Option<Proposed> {
    if !is_wanted(turn) {
        return None;
    }
    let said = messages.iter().enumerate();
    let mut said = said.filter(|(_, message)| message.role == Role::Assistant);
    said.find_map(|(index, message)| {
        Some(Proposed {
            text: offered(&message.content)?,
            judged_from: index + 1,
        })
    })
}

/// True until the engine has said something about the proposal.
pub(crate) fn is_unjudged(proposed: &Proposed, messages: &[Message]) -> bool {
    let after = messages.get(proposed.judged_from..).unwrap_or_default();
    after.iter().all(|message| message.role != Role::Assistant)
}

/// True for an answer that holds a proposal.
pub(crate) fn are_in(content: &[ContentBlock]) -> bool {
    offered(content).is_some()
}

/// The file of a `write_file` call; or that of an answer without calls, which is how a dry run ends.
fn offered(content: &[ContentBlock]) -> Option<String> {
    let mut calls = 0;
    for block in content {
        let ContentBlock::ToolUse {
            name, arguments, ..
        } = block
        else {
            continue;
        };
        calls += 1;
        if name == WRITE
            && let Ok(arguments) = serde_json::from_str::<Value>(arguments)
            && let Some(text) = arguments["content"].as_str()
        {
            return Some(text.to_owned());
        }
    }
    let texts = content.iter().filter_map(|block| match block {
        ContentBlock::Text { text } if calls == 0 => Some(text.as_str()),
        _ => None,
    });
    texts.filter_map(shown_file).next_back()
}

/// The last piece of code in a fence, or between the marks of a file, that is a test module.
fn shown_file(text: &str) -> Option<String> {
    let fenced = text.split("```").skip(1).step_by(2);
    let marked = text.split("<file ").skip(1);
    let marked = marked.filter_map(|piece| piece.split("</file>").next());
    let pieces = fenced.chain(marked);
    let code = pieces.filter_map(|piece| piece.split_once('\n').map(|(_heading, code)| code));
    let is_test = |code: &&str| code.contains("defmodule ") && code.contains("test \"");
    code.filter(is_test).last().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_file_is_found_in_a_fence_and_between_marks() {
        let code = "defmodule ATest do\n  test \"it sums\" do\n  end\nend\n";
        for text in [
            format!("Here:\n```elixir\n{code}```\n"),
            format!("<file path=\"test/a_test.exs\">\n{code}</file>"),
        ] {
            assert_eq!(shown_file(&text).as_deref(), Some(code), "{text}");
        }
        assert_eq!(shown_file("```elixir\ndef a, do: 1\n```"), None);
    }
}
