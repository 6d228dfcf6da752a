//! Lets a task be written as a procedure although the engine remembers nothing (ADR 0005): it runs from its beginning for
//! every reply, gets the recorded result of each call that it made before, and stops at the first new one.

use super::EngineRefusal;
use aiex_contract::PutBack;
use aiex_session::{ContentBlock, Message, Role};
use serde_json::Value;

/// One call of this turn with its answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ToolResult {
    pub(super) tool: String,
    pub(super) output: String,
    pub(super) is_error: bool,
    failed_step: Option<String>,
}

impl ToolResult {
    /// What became of a change that did not verify, where the executor puts files back by itself.
    pub(super) fn put_back(&self) -> Option<PutBack<'_>> {
        PutBack::read(&self.output)
    }

    /// True when the call changed nothing, and not for want of proof.
    pub(super) fn was_refused(&self) -> bool {
        self.is_error && self.put_back().is_none()
    }

    /// Whether a rung of the verification ladder was left out.
    pub(super) fn was_skipped(&self, rung: &str) -> bool {
        let mut rungs = self
            .output
            .lines()
            .filter_map(|line| line.strip_prefix(rung));
        rungs.any(|rest| rest.starts_with(" skipped"))
    }

    /// The rung of the verification ladder that failed, as the tool's answer names it.
    pub(super) fn failed_rung(&self) -> Option<&'static str> {
        const RUNGS: [&str; 4] = ["parse", "format", "compile", "tests"];
        RUNGS
            .into_iter()
            .find(|rung| self.failed_step.as_deref() == Some(rung))
    }
}

/// The argument of `run_tests` that executors of the first release refuse.
const ELSEWHERE: &str = "elsewhere";

/// What the engine says with a call, and the call's arguments.
pub(super) struct ToolRequest {
    pub(super) text: String,
    pub(super) arguments: Value,
}

/// Why a procedure did not get to its answer.
pub(super) enum Halt {
    /// It needs the result of this tool first.
    Call(&'static str, ToolRequest),
    Refused(EngineRefusal),
}

impl From<EngineRefusal> for Halt {
    fn from(refusal: EngineRefusal) -> Self {
        Self::Refused(refusal)
    }
}

/// The results since the turn's prompt that the procedure has not taken yet.
pub(super) struct Replay {
    results: Vec<ToolResult>,
    is_older_executor: bool,
}

impl Replay {
    /// Reads the messages after the last prompt.
    pub(super) fn of_turn(messages: &[Message]) -> Self {
        let is_prompt = |message: &Message| {
            message.role == Role::User
                && message
                    .content
                    .iter()
                    .any(|block| matches!(block, ContentBlock::Text { .. }))
        };
        let start = messages.iter().rposition(is_prompt).unwrap_or(0);
        let blocks = || {
            messages[start..]
                .iter()
                .flat_map(|message| &message.content)
        };
        let mut results = Vec::new();
        for block in blocks() {
            let ContentBlock::ToolUse { id, name, .. } = block else {
                continue;
            };
            let answer = blocks().find_map(|block| match block {
                ContentBlock::ToolResult {
                    id: answered,
                    output,
                    is_error,
                    failed_step,
                } if answered == id => Some((output.clone(), *is_error, failed_step.clone())),
                _ => None,
            });
            if let Some((output, is_error, failed_step)) = answer {
                results.push(ToolResult {
                    tool: name.clone(),
                    failed_step,
                    output,
                    is_error,
                });
            }
        }
        let (all, unknown) = (results.len(), format!("unknown field `{ELSEWHERE}`"));
        results.retain(|result| !(result.is_error && result.output.contains(&unknown)));
        Self {
            is_older_executor: results.len() < all,
            results,
        }
    }

    /// Takes the next recorded result of a tool, or halts the procedure with the call that `request` makes.
    pub(super) fn call(
        &mut self,
        tool: &'static str,
        request: impl FnOnce() -> ToolRequest,
    ) -> Result<ToolResult, Halt> {
        self.try_call(tool, || Ok(request()))
    }

    /// As [`Self::call`], where the call may be impossible to make.
    pub(super) fn try_call(
        &mut self,
        tool: &'static str,
        request: impl FnOnce() -> Result<ToolRequest, EngineRefusal>,
    ) -> Result<ToolResult, Halt> {
        if let Some(at) = self.results.iter().position(|result| result.tool == tool) {
            return Ok(self.results.remove(at));
        }
        let mut request = request()?;
        if self.is_older_executor
            && let Some(arguments) = request.arguments.as_object_mut()
        {
            arguments.remove(ELSEWHERE);
        }
        Err(Halt::Call(tool, request))
    }
}
