//! The aids for small models: files and calls taken from text, and guesses at what English words ask for.
//!
//! They would mislead a capable model, so the only way to them is a [`SmallModel`], which its route does not have.

mod calls_in_text;
mod neighbour_files;
mod removed_names;
mod request_intent;
mod single_function;

use crate::answer_checks::{Answer, Objection};
use crate::check_against_project::Reading;
use crate::config::Tools;
use crate::confirmation::verdict;
use crate::prompt_context::item;
use aiex_context::ProjectIndex;
use aiex_llm::Reply;
use aiex_session::{ContentBlock, Message, Shown, StopReason, Task, Turn};
use aiex_tool_calls::{Effect, effect_of};
use calls_in_text::AnswerFiles;
pub(crate) use calls_in_text::ChangedFiles;

pub(crate) const HOW_TO_CHANGE: &str = "To change files, write each one whole into your answer: `<file path=\"…\">`, its new text, `</file>`. Leave out files that do not change, and explain nothing. To rename a function or a module, keep its old name in your files and add the line `RENAME Module.function/arity TO name` or `RENAME Module TO Name`; Aiex then renames it everywhere.";

/// A model with few tools or none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SmallModel {
    has_tools: bool,
}

impl SmallModel {
    pub(crate) fn of(tools: Tools) -> Option<Self> {
        (tools != Tools::All).then_some(Self {
            has_tools: tools == Tools::Few,
        })
    }

    /// Turns what stands in an answer as text into calls. Gives the files that cannot be written, with the reasons.
    pub(crate) fn understand(
        self,
        reading: &Reading,
        index: Option<&ProjectIndex>,
        reply: &mut Reply,
    ) -> Vec<String> {
        let tools = Vec::from_iter(reading.tools.iter().map(String::as_str));
        reply.content = calls_in_text::understood(std::mem::take(&mut reply.content), &tools);
        let Some(index) = index else {
            return Vec::new();
        };
        let files = AnswerFiles {
            task: &reading.task,
            index,
            changed: &reading.changed,
            has_tools: self.has_tools,
            is_cut_off: reply.stop == StopReason::MaxTokens,
        };
        let unwritten;
        (reply.content, unwritten) = files.as_call(std::mem::take(&mut reply.content));
        let may_rename = reading
            .task
            .to_carry_out()
            .is_some_and(request_intent::asks_for_change)
            && !tools.contains(&aiex_tool_calls::Refactor::NAME);
        if may_rename && unwritten.is_empty() {
            calls_in_text::add_renames(&mut reply.content);
        }
        unwritten
    }

    pub(crate) fn transcript(self, messages: Vec<Message>) -> Vec<Message> {
        if self.has_tools {
            messages
        } else {
            calls_in_text::as_written(messages)
        }
    }

    /// All the code of a prompt, where one function is enough.
    pub(crate) fn only_excerpt(self, task: &Task, index: &ProjectIndex) -> Option<Shown> {
        (!self.has_tools).then(|| single_function::excerpt(task, index))?
    }

    pub(crate) fn add_files(
        self,
        index: &ProjectIndex,
        question: &str,
        wanted: &mut Vec<(String, String)>,
    ) {
        if request_intent::asks_for_change(question) {
            crate::prompt_context::add_tests(index, wanted);
        }
        if !self.has_tools {
            wanted.extend(neighbour_files::neighbours(index, question, wanted));
        }
    }

    /// It forgets what the system prompt says of changes, and does what stands beside the request.
    #[allow(clippy::unused_self, reason = "only a small model may be told")]
    pub(crate) fn how_to_change(self, task: &Task) -> Option<Shown> {
        let wanted = match task {
            Task::Ask { text, options } => {
                options.may_change_files() && request_intent::asks_for_change(text)
            }
            Task::CreateModule { dry_run, .. } => !dry_run,
            _ => false,
        };
        wanted.then(|| {
            item(
                "task",
                "template",
                "a small model is told here",
                HOW_TO_CHANGE.to_owned(),
            )
        })
    }

    /// What the request seems to ask for, and no call did.
    pub(crate) fn left_undone(self, answer: &Answer<'_>, has_changed: bool) -> Option<Objection> {
        let untouched = request_intent::untouched_files(answer.turn);
        if !answer.doubts.unwritten.is_empty() {
            Some(Objection::Unwritten(answer.doubts.unwritten.clone()))
        } else if !untouched.is_empty() {
            Some(Objection::Untouched(untouched))
        } else {
            (only_shows_code(answer)
                || (!self.has_tools && !has_changed && wants_change(answer.turn)))
            .then_some(Objection::Unchanged)
        }
    }

    /// True when the verdict of the last change ends the turn of a model without tools. Such a model has nothing to look up, so
    /// another call would only retell what holds; of a change that fails it is told once.
    pub(crate) fn ends_with_verdict(self, turn: &Turn) -> bool {
        let calls = &turn.finished_tool_calls;
        let Some(last) = calls.last().and_then(verdict) else {
            return false;
        };
        if !wants_change(turn) || self.has_tools {
            return false;
        }
        if !last.has_failed() {
            return request_intent::untouched_files(turn).is_empty()
                && calls
                    .iter()
                    .all(|it| it.name != aiex_tool_calls::Refactor::NAME || it.status == "ok")
                && turn.last_stop != Some(StopReason::MaxTokens);
        }
        let verdicts = calls.iter().filter_map(verdict);
        verdicts.filter(|verdict| verdict.has_failed()).count() > 1
    }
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
