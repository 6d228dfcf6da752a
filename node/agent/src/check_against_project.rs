//! A model's answer, read against the project: calls that stand in it as text, and names that the project does not have.
//!
//! What becomes of the names is said in [`crate::answer_checks`].

use crate::calls_in_text::{self, AnswerFiles, ChangedFiles};
use crate::offline_engine::IndexedSources;
use aiex_analysis::unfounded;
use aiex_context::{ProjectIndex, WorkspaceStore};
use aiex_llm::{ModelRequest, OFFLINE, Reply};
use aiex_session::{ContentBlock, StopReason, Task, Turn};
use std::sync::Arc;

/// What an answer is read with: what was asked, of whom, about which project.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reading {
    task: Task,
    tools: Vec<String>,
    workspace_id: String,
    changed: ChangedFiles,
}

/// What speaks against an answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Doubts {
    /// What it names though the project does not have it.
    pub(crate) unfounded: Vec<String>,
    /// Files that stand in it and cannot be written, each with the reason.
    pub(crate) unwritten: Vec<String>,
}

impl Reading {
    /// `None` for the offline engine, which says what it means.
    pub(crate) fn of(request: &ModelRequest, turn: &Turn) -> Option<Self> {
        (request.model != OFFLINE).then(|| Self {
            task: request.task.clone(),
            tools: request.tools.iter().map(|tool| tool.name.clone()).collect(),
            workspace_id: request.workspace_id.clone(),
            changed: ChangedFiles::of(turn),
        })
    }

    /// Gives the answer as it is meant. Blocks: it reads files.
    pub(crate) fn read(
        self,
        workspaces: &Arc<WorkspaceStore>,
        mut reply: Reply,
    ) -> (Reply, Doubts) {
        let mut doubts = Doubts::default();
        let index = self.index(workspaces);
        let tools: Vec<&str> = self.tools.iter().map(String::as_str).collect();
        reply.content = calls_in_text::understood(reply.content, &tools);
        if let Some(index) = &index {
            let files = AnswerFiles {
                task: &self.task,
                index,
                changed: &self.changed,
                has_tools: !tools.is_empty(),
                is_cut_off: reply.stop == StopReason::MaxTokens,
            };
            (reply.content, doubts.unwritten) = files.as_call(reply.content);
            let may_rename = self
                .task
                .to_carry_out()
                .is_some_and(crate::request_intent::asks_for_change)
                && !tools.contains(&aiex_tool_calls::Refactor::NAME);
            if may_rename && doubts.unwritten.is_empty() {
                calls_in_text::add_renames(&mut reply.content);
            }
        }
        let calls = reply.content.iter().filter(|block| is_call(block)).count();
        if calls > 0 && reply.stop == StopReason::EndTurn {
            reply.stop = StopReason::ToolUse;
        }
        let explains = matches!(self.task, Task::Explain { .. }) && calls == 0;
        if let Some(index) = index.filter(|_| explains) {
            doubts.unfounded = named(&reply.content, &index);
        }
        (reply, doubts)
    }

    fn index(&self, workspaces: &Arc<WorkspaceStore>) -> Option<Arc<ProjectIndex>> {
        if self.workspace_id.is_empty() {
            return None;
        }
        let index = workspaces.index(&self.workspace_id);
        index
            .inspect_err(
                |error| tracing::warn!(%error, "could not check the model's answer against the project"),
            )
            .ok()
    }
}

const fn is_call(block: &ContentBlock) -> bool {
    matches!(block, ContentBlock::ToolUse { .. })
}

fn named(content: &[ContentBlock], index: &ProjectIndex) -> Vec<String> {
    let texts = content.iter().filter_map(|block| match block {
        ContentBlock::Text { text } => Some(format!("{text}\n")),
        _ => None,
    });
    unfounded(
        index.graph(),
        &IndexedSources(index),
        &texts.collect::<String>(),
    )
}
