//! The tools of MCP servers whose definition a provider refuses. One such tool would fail every request of a session.

use super::model_quirks::lock;
use crate::request::ModelRequest;
use crate::stream::{ReplyStream, StreamEvent};
use aiex_dialect::{Request, Tool};
use aiex_session::{ContentBlock, Role};
use futures_util::{StreamExt as _, stream};
use serde_json::Value;
use std::collections::{BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Mutex;

const EXTERNAL: &str = "mcp__";
const EAGER: &str = "eager_input_streaming";
/// What stands before a tool's number in the refusals of Gemini, Anthropic and OpenAI.
const BEFORE_NUMBER: [&str; 3] = ["function_declarations[", "tools.", "tools["];
const TOOLS_MAX: usize = 256;

/// By model.
#[derive(Debug, Default)]
pub(super) struct RefusedTools(Mutex<HashMap<String, Refused>>);

#[derive(Debug, Clone, Default)]
pub(super) struct Refused {
    /// Each name with the hash of its parameters' names: another project may have another tool of that name.
    tools: BTreeSet<(String, u64)>,
    /// The server does not know that field of a tool.
    pub(super) eager_arguments: bool,
}

impl RefusedTools {
    pub(super) fn of(&self, model: &str) -> Refused {
        lock(&self.0).get(model).cloned().unwrap_or_default()
    }

    /// True when the next request goes without what the message names.
    pub(super) fn learn(&self, model: &str, message: &str, body: &[u8]) -> bool {
        let body: Value = serde_json::from_slice(body).unwrap_or_default();
        let mut all = lock(&self.0);
        let refused = all.entry(model.to_owned()).or_default();
        if message.contains(EAGER) {
            refused.eager_arguments = true;
            return body["tools"][0][EAGER] == true;
        }
        let named = named_tool(message, &body).filter(|_| refused.tools.len() < TOOLS_MAX);
        named.map(|tool| refused.tools.insert(tool)).is_some()
    }
}

impl Refused {
    fn has(&self, name: &str, schema: impl FnOnce() -> Value) -> bool {
        self.tools.iter().any(|(known, _)| known == name)
            && self
                .tools
                .contains(&(name.to_owned(), parameters(&schema())))
    }

    pub(super) fn leave_out(&self, request: &mut Request) {
        request.tools.retain(|tool| match tool {
            Tool::Function(function) => !self.has(&function.name, || {
                function
                    .schema
                    .as_ref()
                    .and_then(|schema| serde_json::from_str(schema.as_str()).ok())
                    .unwrap_or_default()
            }),
            _ => true,
        });
    }

    /// For the person, unless an answer of the conversation has said it.
    pub(super) fn remark(&self, request: &ModelRequest) -> Option<String> {
        let refused = request
            .tools
            .iter()
            .filter(|tool| self.has(&tool.name, || Value::clone(&tool.input_schema)));
        let names = Vec::from_iter(refused.map(|tool| tool.name.as_str()));
        let remark = (!names.is_empty()).then(|| {
            format!(
                "\n[Left out, as the provider refuses the definition: {}]",
                names.join(", ")
            )
        })?;
        let mut said = request
            .messages
            .iter()
            .filter(|message| message.role == Role::Assistant)
            .flat_map(|message| &message.content);
        (!said.any(
            |block| matches!(block, ContentBlock::Text { text } if text.contains(remark.trim())),
        ))
        .then_some(remark)
    }
}

pub(super) fn with_remark(events: ReplyStream, remark: Option<String>) -> ReplyStream {
    let Some(remark) = remark else {
        return events;
    };
    let added = move |event| match event {
        Ok(StreamEvent::Finished(mut reply)) => {
            reply.content.push(ContentBlock::Text {
                text: remark.clone(),
            });
            vec![
                Ok(StreamEvent::TextDelta(remark.clone())),
                Ok(StreamEvent::Finished(reply)),
            ]
        }
        other => vec![other],
    };
    events.map(added).flat_map(stream::iter).boxed()
}

fn named_tool(message: &str, body: &Value) -> Option<(String, u64)> {
    let listed = body["tools"][0]
        .get("functionDeclarations")
        .unwrap_or(&body["tools"])
        .as_array()?;
    let tools = Vec::from_iter(
        listed
            .iter()
            .map(|tool| tool.get("function").unwrap_or(tool)),
    );
    let number = BEFORE_NUMBER.iter().find_map(|before| {
        message
            .split_once(before)?
            .1
            .split(['.', ']'])
            .next()?
            .parse::<usize>()
            .ok()
    });
    let is_quoted = |tool: &&&Value| {
        tool["name"]
            .as_str()
            .is_some_and(|name| message.split(['\'', '"', '`']).any(|part| part == name))
    };
    let tool = tools
        .iter()
        .find(is_quoted)
        .or_else(|| tools.get(number?))?;
    let schema = ["input_schema", "parameters", "parametersJsonSchema"]
        .iter()
        .find_map(|key| tool.get(key));
    let name = tool["name"]
        .as_str()
        .filter(|name| name.starts_with(EXTERNAL))?;
    Some((name.to_owned(), parameters(schema.unwrap_or(&Value::Null))))
}

fn parameters(schema: &Value) -> u64 {
    let mut hasher = DefaultHasher::new();
    BTreeSet::from_iter(
        schema["properties"]
            .as_object()
            .into_iter()
            .flat_map(|all| all.keys()),
    )
    .hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_refusal_names_a_servers_tool_by_its_number_or_its_name() {
        let tools = json!([{"name": "read_file"}, {"name": "mcp__a__list"}]);
        let chat = json!({"tools": [{"function": tools[0]}, {"function": tools[1]}]});
        let (plain, gemini) = (
            json!({"tools": tools}),
            json!({"tools": [{"functionDeclarations": tools}]}),
        );
        for (message, body, is_named) in [
            (
                "tools.1.custom.input_schema.properties: keys should match",
                &plain,
                true,
            ),
            (
                "Invalid schema for function 'mcp__a__list': no items",
                &chat,
                true,
            ),
            (
                "tools[0].function_declarations[1].parameters: unknown",
                &gemini,
                true,
            ),
            ("tools.0.custom.input_schema: invalid", &plain, false),
            ("messages.1: too many tools.", &plain, false),
        ] {
            assert_eq!(
                named_tool(message, body).map(|tool| tool.0).as_deref(),
                is_named.then_some("mcp__a__list"),
                "{message}"
            );
        }
    }
}
