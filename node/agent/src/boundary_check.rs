//! An off-by-one check of a comparison that a model without tools adds to a function (ADR 0038).
//!
//! Before its code is written, the model gives an example in which both sides are equal. `>` and `>=` are exchanged only
//! when that example and the old function agree against the new code.

use crate::calls_in_text::WholeFile;
use crate::config::Config;
use crate::session_actor::not_run;
use crate::single_function;
use crate::turn::call_id;
use aiex_analysis::measurement::{SANDBOXES, application};
use aiex_analysis::mutation::{Mutant, mutants};
use aiex_analysis::{Chunk, ChunkKind, FunctionKind, analyze_file, parse, syntax_errors};
use aiex_context::ProjectIndex;
use aiex_session::{
    Command, ContentBlock, FinishedToolCall, Message, Role, SessionId, State, Task, ToolCallIntent,
    Turn,
};
use aiex_tool_calls::{RunTests, TestReport, WriteFile};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The call that asks for the example. Its arguments keep the change for a node that takes over.
pub(crate) const QUESTION: &str = "ask_for_example";
/// The ids of that call and of the example's run begin so.
const ID: &str = "boundary";
const TRIAL: &str = include_str!("boundary_check/trial.exs");
/// What [`TRIAL`] prints when the other operator is right.
const OFF_BY_ONE: &str = "aiex: off by one";

/// A change with one new comparison.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Boundary {
    /// The comparison with `==` as its operator.
    at: String,
    content: String,
    other: Mutant,
}

impl Boundary {
    /// Finds it in an answer that changes one public function.
    pub(crate) fn of(task: &Task, index: &ProjectIndex, answer: &[ContentBlock]) -> Option<Self> {
        let (path, function) = single_function::located(task, index)?;
        let ContentBlock::ToolUse {
            name, arguments, ..
        } = answer.last()?
        else {
            return None;
        };
        let [file] = <[WholeFile; 1]>::try_from(WholeFile::of_call(name, arguments)?).ok()?;
        let is_public = function.kind
            == ChunkKind::Function {
                function: FunctionKind::Def,
            };
        if file.path != path || !is_public {
            return None;
        }
        let old = comparisons(path, &index.source(path)?, function);
        let mut new = comparisons(path, &file.content, function);
        new.retain(|(at, _)| old.iter().all(|(known, _)| known != at));
        let [(at, other)] = <[_; 1]>::try_from(new).ok()?;
        Some(Self {
            at,
            content: file.content,
            other,
        })
    }

    /// Has the model asked for its example.
    pub(crate) fn question(&self, turn: &Turn, session: SessionId) -> Vec<Command> {
        let question = format!(
            "The request was: {}\nWhat must the result be where `{}`? Go by the request, not by the code. \
             Reply with one line only, with concrete values: `assert {}(…) == …`",
            turn.task.to_carry_out().unwrap_or_default(),
            self.at,
            self.function(),
        );
        let call = intent(ID, QUESTION, &json!(self), turn, session);
        let asked = not_run(call.call_id.clone(), "ok", question);
        vec![Command::IntendToolCalls { calls: vec![call] }, asked]
    }

    fn function(&self) -> &str {
        self.other.function.split('/').next().unwrap_or_default()
    }

    fn corrected(&self) -> Option<String> {
        let before = self.content.get(..self.other.start as usize)?;
        let after = self.content.get(self.other.end as usize..)?;
        Some(format!("{before}{}{after}", self.other.replacement))
    }

    /// The arguments of `run_tests`; `None` for an answer without an example.
    fn trial(&self, answer: &Message) -> Option<Value> {
        let texts = answer.content.iter().filter_map(|block| match block {
            ContentBlock::Text { text } => Some(text.lines()),
            _ => None,
        });
        let example = texts
            .flatten()
            .map(|it| it.trim().trim_matches('`'))
            .rfind(|it| {
                it.starts_with("assert ")
                    && it.contains(self.function())
                    && syntax_errors(it).is_empty()
            })?;
        let project = application(&self.other.path);
        let source = &self.other.path[project.len()..];
        let given = [
            &*self.other.module,
            source,
            example,
            &self.content,
            &self.corrected()?,
        ];
        Some(json!({
            "path": format!("{project}test/aiex_boundary_test.exs"),
            "content": format!("given = {{{}}}\n{SANDBOXES}{TRIAL}", given.map(literal).join(", ")),
        }))
    }
}

/// Each `<`, `<=`, `>` and `>=` of a function: the expression with `==` instead, and the change to its counterpart.
fn comparisons(path: &str, text: &str, function: &Chunk) -> Vec<(String, Mutant)> {
    let (tree, name) = (
        parse(text),
        format!("{}/{}", function.name, function.arity.1),
    );
    mutants(&analyze_file(path, text), text, &function.module)
        .into_iter()
        .filter(|it| it.function == name && ["<", "<=", ">", ">="].contains(&&*it.replacement))
        .filter_map(|it| {
            let (start, end) = (it.start as usize, it.end as usize);
            let whole = tree
                .root()
                .descendant_for_byte_range(start, end)?
                .parent()?;
            let (left, right) = (
                text.get(whole.start_byte()..start)?,
                text.get(end..whole.end_byte())?,
            );
            Some((format!("{} == {}", left.trim(), right.trim()), it))
        })
        .collect()
}

/// An Elixir string in which nothing is interpolated.
fn literal(text: &str) -> String {
    let escaped = text
        .replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('#', "\\#");
    format!("\"{}\"", escaped.replace('\r', "\\r"))
}

/// Where a turn is in the check, while its model answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    /// Its first answer may be checked.
    Change,
    Example,
    Over,
}

impl Stage {
    pub(crate) fn of(state: &State, turn: &Turn, limits: &Config) -> Self {
        // the question, the run, the write and its confirmation; the change, the example and a repair
        let has_room = limits.tool_calls_max >= 4 && limits.model_calls_max >= 3;
        match &turn.finished_tool_calls[..] {
            _ if !state.steered_by.is_empty() => Self::Over,
            [] if has_room => Self::Change,
            [call] if call.call_id.starts_with(ID) => Self::Example,
            _ => Self::Over,
        }
    }
}

/// The run of the example, then the write. In a turn that was steered meanwhile, the model writes its change again.
pub(crate) fn wanted(state: &State, turn: &Turn, session: SessionId) -> Option<ToolCallIntent> {
    let (asked, later) = turn.finished_tool_calls.split_first()?;
    if !asked.call_id.starts_with(ID) || !state.steered_by.is_empty() {
        return None;
    }
    let boundary: Boundary = serde_json::from_str(&asked.arguments).ok()?;
    let content = match later {
        [] => {
            let answer = state
                .turn_messages()
                .last()
                .filter(|it| it.role == Role::Assistant)?;
            if let Some(trial) = boundary.trial(answer) {
                return Some(intent(ID, RunTests::NAME, &trial, turn, session));
            }
            boundary.content
        }
        [run] if is_off_by_one(run) => boundary.corrected()?,
        [run] if run.name == RunTests::NAME => boundary.content,
        _ => return None,
    };
    let file = json!({"path": boundary.other.path, "content": content});
    Some(intent("write", WriteFile::NAME, &file, turn, session))
}

fn is_off_by_one(run: &FinishedToolCall) -> bool {
    let report = run.output.text().map(serde_json::from_str::<TestReport>);
    matches!(report, Some(Ok(report)) if report.printed.contains(OFF_BY_ONE))
}

fn intent(
    kind: &str,
    name: &str,
    arguments: &Value,
    turn: &Turn,
    session: SessionId,
) -> ToolCallIntent {
    ToolCallIntent {
        call_id: call_id(kind, session, turn.number, turn.tool_calls, 0),
        tool_use_id: None,
        name: name.to_owned(),
        arguments: arguments.to_string(),
    }
}

/// Takes the check's copies of the file out of a prompt.
pub(crate) fn without_copies(mut messages: Vec<Message>) -> Vec<Message> {
    for block in messages.iter_mut().flat_map(|it| &mut it.content) {
        if let ContentBlock::ToolUse { id, arguments, .. } = block
            && id.starts_with(ID)
        {
            "{}".clone_into(arguments);
        }
    }
    messages
}
