//! The engine behind the `offline` model: explains, renames and writes tests from the syntax tree alone.
//!
//! Pure in the request: the reply depends on the task, the transcript of the turn and the content-addressed
//! workspace, so every node gives the same (ADR 0005). It acts only by asking for tools, like a model does.

mod answer;
mod answer_size;
mod create_module;
mod create_tests;
mod edits_as_byte_ranges;
mod explain;
mod path_dependencies;
mod refactor;
mod resumable_procedure;
mod search_replace_edits;
mod update_tests;

pub(crate) use create_tests::module_of;
pub(crate) use explain::resolve;

use aiex_analysis::refactor::Request;
use aiex_analysis::{SourceText, is_document};
use aiex_context::{ProjectIndex, WorkspaceStore};
use aiex_contract::PutBack;
use aiex_llm::{Error, ErrorKind, ModelRequest, OFFLINE, OfflineEngine, Reply};
use aiex_session::{ContentBlock, Operation, StopReason, Task, Usage};
use aiex_tool_calls::EditFiles;
use resumable_procedure::{Halt, Replay, ToolRequest, ToolResult};
use serde_json::Value;
use std::borrow::Cow;
use std::sync::Arc;

/// Answers from the workspaces this node knows.
pub struct AnalysisEngine {
    workspaces: Arc<WorkspaceStore>,
}

impl AnalysisEngine {
    /// An engine over the node's workspaces.
    pub const fn new(workspaces: Arc<WorkspaceStore>) -> Self {
        Self { workspaces }
    }
}

/// Why the engine cannot go on, for the person.
#[derive(Debug)]
pub(crate) struct EngineRefusal {
    pub(crate) message: String,
    pub(crate) hint: String,
}

impl EngineRefusal {
    pub(crate) fn new(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self {
            message: message.into(),
            hint: hint.into(),
        }
    }
}

/// The text of the workspace's files, as the analysis reads it.
pub struct IndexedSources<'a>(pub &'a ProjectIndex);

impl SourceText for IndexedSources<'_> {
    fn text(&self, path: &str) -> Option<Cow<'_, str>> {
        self.0.source(path).map(|text| Cow::Owned(text.to_string()))
    }

    fn documents(&self) -> Vec<String> {
        let paths = self.0.paths().filter(|path| is_document(path));
        paths.map(str::to_owned).collect()
    }
}

impl OfflineEngine for AnalysisEngine {
    fn reply(&self, request: &ModelRequest) -> Result<Reply, Error> {
        if request.workspace_id.is_empty() {
            return Err(refused(EngineRefusal::new(
                "the offline engine (used without a model) received no project files",
                "run aiex inside a project; it uploads the source files automatically",
            )));
        }
        let index = self
            .workspaces
            .index(&request.workspace_id)
            .map_err(|error| refused(EngineRefusal::new(error.to_string(), error.hint())))?;
        let mut replay = Replay::of_turn(&request.messages);
        let (content, stop) = match run(&request.task, &index, &mut replay) {
            Ok(text) => {
                let text = answer_size::fitted(text, "The rest of the answer is not shown.");
                (vec![ContentBlock::Text { text }], StopReason::EndTurn)
            }
            Err(Halt::Call(tool, ToolRequest { text, arguments })) => {
                let call = ContentBlock::ToolUse {
                    id: "next".to_owned(),
                    name: tool.to_owned(),
                    arguments: arguments.to_string(),
                };
                (vec![ContentBlock::Text { text }, call], StopReason::ToolUse)
            }
            Err(Halt::Refused(refusal)) => return Err(refused(refusal)),
        };
        Ok(Reply {
            provider: OFFLINE.to_owned(),
            model: OFFLINE.to_owned(),
            content,
            stop,
            usage: Usage::default(),
        })
    }
}

/// Runs a task to its answer.
fn run(task: &Task, index: &ProjectIndex, replay: &mut Replay) -> Result<String, Halt> {
    match task {
        Task::Ask { text, .. } => Ok(answer::run(index, text)),
        Task::Explain { target } => Ok(explain::run(index, target)?),
        Task::CreateTests {
            target,
            dry_run,
            proposed,
            doctests,
        } => {
            let output = create_tests::TestOutput {
                dry_run: *dry_run,
                doctests: *doctests,
            };
            create_tests::run(index, target, proposed, output, replay)
        }
        Task::CreateModule {
            name,
            kind,
            description,
            fields,
            dry_run,
        } => {
            let wanted = create_module::Order {
                name,
                kind,
                description,
                fields,
                dry_run: *dry_run,
            };
            create_module::run(index, &wanted, replay)
        }
        Task::RenameFunction {
            target,
            new_name,
            dry_run,
        } => {
            let request = refactor::rename_function(target, new_name);
            refactor::run(index, &request, *dry_run, replay)
        }
        Task::Refactor {
            operation,
            target,
            name,
            mentions,
            dry_run,
        } => match operation {
            Operation::UpdateTests => update_tests::run(index, target, name, *dry_run, replay),
            Operation::Refactoring(refactoring) => {
                let request = Request {
                    operation: *refactoring,
                    target: target.clone(),
                    name: name.clone(),
                    mentions: *mentions,
                };
                refactor::run(index, &request, *dry_run, replay)
            }
            Operation::Unknown(name) => Err(EngineRefusal::new(
                format!("this node does not support the refactoring {name:?}"),
                "the node may be older than this program; see: aiex refactor code --help",
            )
            .into()),
        },
        Task::Undo { .. } => Err(EngineRefusal::new(
            "the offline engine (used without a model) cannot undo changes",
            "this is a bug; please report it",
        )
        .into()),
    }
}

/// What became of a change that did not verify.
struct Rollback {
    /// Every file is as it was.
    is_complete: bool,
    answer: String,
}

/// Sees to it that a change which did not verify is put back; `None` for one that holds. Executors that do not put files
/// back by themselves get `originals`, the files of an `edit_files` call.
fn roll_back_if_failed(
    change: &ToolResult,
    originals: &[Value],
    replay: &mut Replay,
) -> Result<Option<Rollback>, Halt> {
    let (is_complete, answer) = match (change.put_back(), change.failed_rung()) {
        (None, None) => return Ok(None),
        (Some(PutBack::Done(reason)), _) => (
            true,
            format!("Nothing was changed: {reason}\nEvery file is as it was.\n"),
        ),
        (Some(PutBack::Failed(PutBack::UNWANTED)), _) => (false, "The change did not pass verification, and was kept.\nFinish it by hand and run `aiex verify changes`, or revert it with `aiex undo`.\n".to_owned()),(Some(PutBack::Failed(reason)), _) => (
            false,
            format!(
                "The change failed verification, and its files could not be restored automatically: {reason}\nRun `aiex undo` to restore them.\n"
            ),
        ),
        (None, Some(rung)) => {
            let undone = replay.call(EditFiles::NAME, || ToolRequest {
                text: format!("The verification failed at {rung}: restoring all files.\n"),
                arguments: serde_json::json!({ "files": originals, "verify": false }),
            })?;
            let answer = if undone.is_error {
                format!(
                    "The verification failed at {rung}, and the files could not be restored automatically: {}\nRun `aiex undo` to restore them.\n",
                    undone.output.lines().next().unwrap_or_default()
                )
            } else {
                format!(
                    "Nothing was changed: the verification failed at {rung}, and every file is as it was.\nIf it also fails without the change, fix that first.\n"
                )
            };
            (!undone.is_error, answer)
        }
    };
    Ok(Some(Rollback {
        is_complete,
        answer,
    }))
}

/// `1 test`, `2 tests`.
fn counted(count: usize, noun: &str) -> String {
    let ending = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{ending}")
}

fn refused(refusal: EngineRefusal) -> Error {
    Error::new(ErrorKind::Offline, refusal.message).with_hint(refusal.hint)
}

#[cfg(test)]
mod tests;
