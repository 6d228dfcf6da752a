//! A model's answer, read against the project: calls that stand in it as text, and names that the project does not have.
//!
//! What becomes of the names is said in [`crate::answer_checks`].

use crate::config::Tools;
use crate::offline_engine::IndexedSources;
use crate::small_model::{ChangedFiles, SmallModel};
use aiex_analysis::{CheckLimit, Unfounded, unfounded};
use aiex_context::{ProjectIndex, WorkspaceStore};
use aiex_llm::{ModelRequest, OFFLINE, Reply};
use aiex_session::{ContentBlock, StopReason, Task, Turn};
use std::sync::Arc;

/// What an answer is read with: what was asked, of whom, about which project.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reading {
    pub(crate) task: Task,
    pub(crate) tools: Vec<String>,
    workspace_id: String,
    pub(crate) changed: ChangedFiles,
    output_tokens_max: u32,
}

/// What speaks against an answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Doubts {
    /// What it names though the project does not have it.
    pub(crate) unfounded: Vec<String>,
    /// Why `unfounded` may lack some names.
    pub(crate) check_limit: Option<CheckLimit>,
    /// Files that stand in it and cannot be written, each with the reason.
    pub(crate) unwritten: Vec<String>,
    /// What the model had to work with.
    pub(crate) tools: Tools,
    pub(crate) output_tokens_max: u32,
}

impl Reading {
    /// `None` for the offline engine, which says what it means.
    pub(crate) fn of(request: &ModelRequest, turn: &Turn) -> Option<Self> {
        (request.model != OFFLINE).then(|| Self {
            task: request.task.clone(),
            tools: request.tools.iter().map(|tool| tool.name.clone()).collect(),
            workspace_id: request.workspace_id.clone(),
            changed: ChangedFiles::of(turn),
            output_tokens_max: request.output_tokens_max,
        })
    }

    /// Gives the answer as it is meant. Blocks: it reads files.
    pub(crate) fn read(
        self,
        workspaces: &Arc<WorkspaceStore>,
        tools: Tools,
        mut reply: Reply,
    ) -> (Reply, Doubts) {
        let mut doubts = Doubts {
            tools,
            output_tokens_max: self.output_tokens_max,
            ..Doubts::default()
        };
        if reply.stop == StopReason::Refusal {
            reply.content.retain(|block| !is_call(block));
            return (reply, doubts);
        }
        if let Some(small) = SmallModel::of(tools) {
            doubts.unwritten =
                small.understand(&self, self.index(workspaces).as_deref(), &mut reply);
        }
        let calls = reply.content.iter().filter(|block| is_call(block)).count();
        if calls > 0 && reply.stop == StopReason::EndTurn {
            reply.stop = StopReason::ToolUse;
        }
        let explains = matches!(self.task, Task::Explain { .. }) && calls == 0;
        if let Some(index) = explains.then(|| self.index(workspaces)).flatten() {
            let found = named(&reply.content, &index);
            doubts.unfounded = found.names;
            doubts.check_limit = found.limit;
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

fn named(content: &[ContentBlock], index: &ProjectIndex) -> Unfounded {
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
