//! What the real server checks in a request: mostly that it can be decoded.

use crate::refusal::Refusal;
use crate::request_summary::{Asked, Speaker, Thoughts, Turn, tokens};
use serde_json::Value;

/// The window of a request that names none.
const WINDOW: u64 = 4_096;

/// Reads a request. A stream is the default here, and nobody has to answer a tool's call.
pub(crate) fn read(body: &Value) -> Result<Asked, Refusal> {
    let model = body["model"].as_str().filter(|model| !model.is_empty());
    let model = model.ok_or_else(|| Refusal::new(400, "model is required"))?;
    match &body["format"] {
        Value::Null | Value::Object(_) => {}
        Value::String(format) if matches!(format.as_str(), "" | "json") => {}
        other => {
            let message =
                format!("invalid format: {other}; expected \"json\" or a valid JSON Schema object");
            return Err(Refusal::new(400, message));
        }
    }
    let mut asked = Asked {
        model: model.to_owned(),
        stream: body["stream"] != false,
        include_usage: true,
        tools: body.get("tools").map(Value::to_string).unwrap_or_default(),
        output_tokens_max: body["options"]["num_predict"].as_u64(),
        thoughts: match body["think"] {
            Value::Bool(false) => Thoughts::Off,
            _ => Thoughts::Shown,
        },
        ..Asked::default()
    };
    let messages = match &body["messages"] {
        Value::Null => &[][..],
        Value::Array(messages) => messages,
        _ => return Err(undecodable("messages", "[]api.Message")),
    };
    for message in messages {
        read_message(message, &mut asked)?;
    }
    check_window(body, &asked)?;
    Ok(asked)
}

/// A prompt beyond the window loses its beginning, unless the caller forbids it (ollama/ollama, server/prompt.go).
fn check_window(body: &Value, asked: &Asked) -> Result<(), Refusal> {
    let window = body["options"]["num_ctx"].as_u64().unwrap_or(WINDOW);
    match body["truncate"] == false && tokens(asked.input_bytes()) > window {
        true => Err(Refusal::new(
            400,
            "the input length exceeds the context length",
        )),
        false => Ok(()),
    }
}

fn read_message(message: &Value, asked: &mut Asked) -> Result<(), Refusal> {
    let mut text = String::new();
    for field in ["content", "thinking"] {
        match &message[field] {
            Value::Null => {}
            Value::String(said) => text.push_str(said),
            _ => return Err(undecodable(&format!("messages.{field}"), "string")),
        }
    }
    for call in message["tool_calls"].as_array().into_iter().flatten() {
        let function = &call["function"];
        if !function["arguments"].is_object() {
            let field = "messages.tool_calls.function.arguments";
            return Err(undecodable(field, "api.ToolCallFunctionArguments"));
        }
        text.push_str(function["name"].as_str().unwrap_or_default());
        text.push_str(&function["arguments"].to_string());
    }
    let speaker = match message["role"].as_str().unwrap_or_default() {
        "system" => {
            asked.system.push_str(&text);
            return Ok(());
        }
        "user" => Speaker::User,
        "assistant" => Speaker::Assistant,
        "tool" => Speaker::Tool,
        other => return Err(Refusal::new(400, format!("invalid role: {other}"))),
    };
    asked.turns.push(Turn { speaker, text });
    Ok(())
}

fn undecodable(field: &str, kind: &str) -> Refusal {
    let message = format!(
        "json: cannot unmarshal value into Go struct field ChatRequest.{field} of type {kind}"
    );
    Refusal::new(400, message)
}
