//! Calls that a model writes as text: small models, and servers that do not know a model's own format, leave them in the
//! answer. They are taken for what they are; approval and verification stay as they are for any call.

mod fenced_files;
mod garbled_lines;
mod lenient_json;
mod lost_arity;
mod plain_transcript;
mod rename_lines;
mod resulting_file_text;

pub(crate) use fenced_files::{AnswerFiles, ChangedFiles};
pub(crate) use plain_transcript::as_written;
pub(crate) use rename_lines::add_renames;

use aiex_session::ContentBlock;
use serde_json::{Map, Value};

const OPENS: &str = "<tool_call>";
const CLOSES: &str = "</tool_call>";
/// Most calls that are looked for in one answer.
const CALLS_MAX: usize = 16;

/// Turns the calls that stand in the texts of an answer into calls. An answer with real ones stays as it is.
pub(crate) fn understood(content: Vec<ContentBlock>, tools: &[&str]) -> Vec<ContentBlock> {
    let is_call = |block: &ContentBlock| matches!(block, ContentBlock::ToolUse { .. });
    if tools.is_empty() || content.iter().any(is_call) {
        return content;
    }
    let mut calls = Vec::new();
    let mut understood = Vec::new();
    for block in content {
        let ContentBlock::Text { text } = block else {
            understood.push(block);
            continue;
        };
        let rest = without_calls(&text, tools, &mut calls);
        if !rest.trim().is_empty() {
            understood.push(ContentBlock::Text { text: rest });
        }
    }
    understood.extend(calls);
    understood
}

/// Moves the calls of a text to the others and gives what is left.
fn without_calls(text: &str, tools: &[&str], calls: &mut Vec<ContentBlock>) -> String {
    let (mut left, mut rest) = (String::new(), text);
    while let Some(at) = next_place(rest).filter(|_| calls.len() < CALLS_MAX) {
        let marked = rest[at..].strip_prefix(OPENS);
        let found = match marked {
            Some(inner) => Some(marked_call(inner, tools)),
            None => bare_call(&rest[at..], tools),
        };
        let Some((call, end)) = found else {
            let next = at + rest[at..].chars().next().map_or(1, char::len_utf8);
            left.push_str(&rest[..next]);
            rest = &rest[next..];
            continue;
        };
        calls.push(call.block(calls.len()));
        left.push_str(&rest[..at]);
        rest = &rest[at + end + marked.map_or(0, |_| OPENS.len())..];
    }
    left.push_str(rest);
    match calls.is_empty() {
        true => left,
        // what held nothing but a call
        false => left
            .replace("```json\n\n```", "")
            .replace("```json\n```", "")
            .replace("```\n\n```", "")
            .replace("<tools>\n</tools>", ""),
    }
}

/// Where a marked call stands, or an object that begins a line.
fn next_place(text: &str) -> Option<usize> {
    let marked = text.find(OPENS);
    let begins_line = |at: &usize| {
        text[..*at]
            .chars()
            .rev()
            .find(|letter| *letter != ' ')
            .is_none_or(|letter| letter == '\n')
    };
    let bare = text.match_indices('{').map(|(at, _)| at).find(begins_line);
    match (marked, bare) {
        (Some(marked), Some(bare)) => Some(marked.min(bare)),
        (marked, bare) => marked.or(bare),
    }
}

struct Written {
    name: String,
    arguments: String,
}

impl Written {
    fn block(self, index: usize) -> ContentBlock {
        ContentBlock::ToolUse {
            id: format!("written-{index}"),
            name: self.name,
            arguments: self.arguments,
        }
    }
}

/// What stands between the marks is meant as a call, whatever it is: the model is told what is wrong with it.
fn marked_call(inner: &str, tools: &[&str]) -> (Written, usize) {
    let (body, end) = match inner.find(CLOSES) {
        Some(at) => (&inner[..at], at + CLOSES.len()),
        None => (inner, inner.len()),
    };
    let object = body
        .find('{')
        .and_then(|at| lenient_json::object(&body[at..]));
    let read = object.and_then(|(object, _)| called(object));
    let call = read.unwrap_or_else(|| {
        let named = tools.iter().find(|tool| body.contains(**tool));
        Written {
            name: named.map_or_else(|| "tool_call".to_owned(), ToString::to_string),
            arguments: body.trim().to_owned(),
        }
    });
    (call, end)
}

/// An object is a call only when it names a tool that was announced, and gives arguments.
fn bare_call(text: &str, tools: &[&str]) -> Option<(Written, usize)> {
    let (object, end) = lenient_json::object(text)?;
    let call = called(object).filter(|call| tools.contains(&call.name.as_str()))?;
    Some((call, end))
}

/// Reads `{"name": …, "arguments": …}` in its usual spellings. A recited schema is no call.
fn called(mut object: Map<String, Value>) -> Option<Written> {
    if let Some(Value::Object(function)) = object.remove("function") {
        return called(function);
    }
    let name = ["name", "tool", "tool_name"]
        .iter()
        .find_map(|key| object.get(*key)?.as_str());
    let name = name?.to_owned();
    let arguments = ["arguments", "parameters", "input", "args"];
    let arguments = arguments.iter().find_map(|key| object.get(*key))?;
    let is_schema = arguments["type"] == "object" && arguments["properties"].is_object();
    let arguments = match arguments {
        _ if is_schema => return None,
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    Some(Written { name, arguments })
}

#[cfg(test)]
mod tests;
