//! Tools for a model whose server has none: they are told in words, and calls and their answers stand in the text.
//!
//! The marks are those that many open models were taught with. What comes back is read by the agent, as from any model
//! that writes its calls down.

use crate::request::ModelRequest;
use aiex_session::{ContentBlock, Message};

/// Words by which servers refuse tools: Ollama; llama-server and vLLM started without them.
const REFUSED: [&str; 4] = [
    "does not support tools",
    "tools param requires",
    "\"auto\" tool choice requires",
    "tool use is not supported",
];

const HOW: &str = "You have tools. To call one, write a line like this and stop there; what it says comes in <tool_response>:\n\
    <tool_call>{\"name\": \"read_file\", \"arguments\": {\"path\": \"lib/a.ex\"}}</tool_call>\n\
    The tools, each with the schema of its arguments:";

/// True when a server says that it or the model has no tools.
pub(crate) fn are_refused(message: &str) -> bool {
    REFUSED.iter().any(|words| message.contains(words))
}

/// The same request without tools.
pub(crate) fn written(asked: &ModelRequest) -> ModelRequest {
    let mut system = asked.system.clone();
    if !asked.tools.is_empty() {
        system.push_str(&format!("\n\n{HOW}"));
    }
    for tool in &asked.tools {
        let (name, description, schema) = (&tool.name, &tool.description, &tool.input_schema);
        system.push_str(&format!("\n{name}: {description} {schema}"));
    }
    let messages = asked.messages.iter().map(|message| Message {
        content: message.content.iter().map(in_words).collect(),
        ..message.clone()
    });
    ModelRequest {
        system,
        messages: messages.collect(),
        tools: Vec::new(),
        ..asked.clone()
    }
}

fn in_words(block: &ContentBlock) -> ContentBlock {
    let text = match block {
        ContentBlock::ToolUse {
            name, arguments, ..
        } => format!("<tool_call>{{\"name\": \"{name}\", \"arguments\": {arguments}}}</tool_call>"),
        ContentBlock::ToolResult { output, .. } => {
            format!("<tool_response>\n{output}\n</tool_response>")
        }
        other => return other.clone(),
    };
    ContentBlock::Text { text }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metering_trait::Payer;
    use crate::request::ToolSpec;
    use aiex_session::{Role, Task};
    use serde_json::json;

    #[test]
    fn tools_calls_and_their_answers_stand_in_the_text() {
        let call = ContentBlock::ToolUse {
            id: "1".to_owned(),
            name: "read".to_owned(),
            arguments: r#"{"path":"a"}"#.to_owned(),
        };
        let answer = ContentBlock::ToolResult {
            failed_step: None,
            id: "1".to_owned(),
            output: "x = 1".to_owned(),
            is_error: false,
        };
        let message = |role, content| Message { role, content };
        let asked = ModelRequest {
            wants_long_cache: false,
            model: "small".to_owned(),
            system: "Be kind.".to_owned(),
            messages: vec![
                message(Role::Assistant, vec![call]),
                message(Role::User, vec![answer]),
            ],
            tools: vec![ToolSpec {
                name: "read".to_owned(),
                description: "Reads a file.".to_owned(),
                input_schema: json!({"type": "object"}).into(),
            }],
            output_tokens_max: 9,
            temperature: None,
            call_id: "c".to_owned(),
            task: Task::ask("x".to_owned()),
            workspace_id: String::new(),
            payer: Payer::default(),
            prompt_tokens: 0,
        };
        let written = written(&asked);
        assert!(written.tools.is_empty());
        assert!(written.system.starts_with("Be kind.\n\nYou have tools."));
        assert!(
            written
                .system
                .ends_with("\nread: Reads a file. {\"type\":\"object\"}")
        );
        let text = |at: usize| match &written.messages[at].content[..] {
            [ContentBlock::Text { text }] => text.clone(),
            other => panic!("{other:?}"),
        };
        let call = r#"<tool_call>{"name": "read", "arguments": {"path":"a"}}</tool_call>"#;
        assert_eq!(text(0), call);
        assert_eq!(text(1), "<tool_response>\nx = 1\n</tool_response>");
    }
}
