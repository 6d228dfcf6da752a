//! A model's answer, read against the project: calls that stand in it as text, and names that the project does not have.
//!
//! What becomes of the names is said in [`crate::answer_checks`].

use crate::boundary_check::{Boundary, Stage};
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
    stage: Stage,
}

/// What speaks against an answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Doubts {
    /// What it names though the project does not have it.
    pub(crate) unfounded: Vec<String>,
    /// Files that stand in it and cannot be written, each with the reason.
    pub(crate) unwritten: Vec<String>,
    /// Its change, held back until an example has checked it.
    pub(crate) boundary: Option<Box<Boundary>>,
}

impl Reading {
    /// `None` for the offline engine, which says what it means, and for an example, which changes no file.
    pub(crate) fn of(request: &ModelRequest, turn: &Turn, stage: Stage) -> Option<Self> {
        (request.model != OFFLINE && stage != Stage::Example).then(|| Self {
            task: request.task.clone(),
            tools: request.tools.iter().map(|tool| tool.name.clone()).collect(),
            workspace_id: request.workspace_id.clone(),
            changed: ChangedFiles::of(turn),
            stage,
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
            let said =
                (tools.is_empty() && self.stage == Stage::Change).then(|| reply.content.clone());
            (reply.content, doubts.unwritten) = files.as_call(reply.content);
            if let Some(said) = said
                && let Some(boundary) = Boundary::of(&self.task, index, &reply.content)
            {
                (reply.content, doubts.boundary) = (said, Some(Box::new(boundary)));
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
