//! What the real server checks in a request, and what it means here.

use crate::names;
use crate::refusal::Refusal;
use crate::request_summary::{Asked, Speaker, Turn};
use crate::schema;
use serde_json::Value;
use std::collections::HashSet;

/// Reads a request and checks what the real server checks.
pub(crate) fn read(body: &Value) -> Result<Asked, Refusal> {
    let model = body["model"].as_str().filter(|model| !model.is_empty());
    let model = model.ok_or_else(|| Refusal::bad("model", "you must provide a model parameter"))?;
    let messages = body["messages"]
        .as_array()
        .filter(|messages| !messages.is_empty());
    let messages = messages.ok_or_else(|| {
        Refusal::bad(
            "messages",
            "Invalid 'messages': empty array. Expected an array with minimum length 1.",
        )
    })?;
    if body["max_tokens"].is_u64() && body["max_completion_tokens"].is_u64() {
        let message =
            "Setting 'max_tokens' and 'max_completion_tokens' at the same time is not supported.";
        return Err(Refusal::bad("max_tokens", message));
    }
    if body.get("stream_options").is_some_and(|it| !it.is_null()) && body["stream"] != true {
        let message = "The 'stream_options' parameter is only allowed when 'stream' is enabled.";
        return Err(Refusal::bad("stream_options", message));
    }
    check_tools(body)?;
    let mut asked = Asked {
        model: model.to_owned(),
        stream: body["stream"] == true,
        include_usage: body["stream"] != true || body["stream_options"]["include_usage"] == true,
        tools: body.get("tools").map(Value::to_string).unwrap_or_default(),
        output_tokens_max: body["max_completion_tokens"]
            .as_u64()
            .or(body["max_tokens"].as_u64()),
        ..Asked::default()
    };
    let mut open_calls: HashSet<String> = HashSet::new();
    for (index, message) in messages.iter().enumerate() {
        read_message(message, index, &mut asked, &mut open_calls)?;
    }
    if !open_calls.is_empty() {
        return Err(unanswered(&open_calls));
    }
    Ok(asked)
}

fn check_tools(body: &Value) -> Result<(), Refusal> {
    let tools = schema::tools(body)?;
    if tools.is_empty() && body["tools"].is_array() {
        return Err(Refusal::bad("tools", "Invalid 'tools': empty array."));
    }
    for (index, tool) in tools.iter().enumerate() {
        if tool["type"] != "function" {
            return Err(Refusal::missing(format!("tools[{index}].type")));
        }
        schema::check_function(&tool["function"], &format!("tools[{index}].function"))?;
    }
    let format = &body["response_format"];
    schema::check_format(format, &format["json_schema"], "response_format")
}

fn read_message(
    message: &Value,
    index: usize,
    asked: &mut Asked,
    open_calls: &mut HashSet<String>,
) -> Result<(), Refusal> {
    let role = message["role"].as_str().unwrap_or_default();
    if role != "tool" && !open_calls.is_empty() {
        return Err(unanswered(open_calls));
    }
    check_images(message, role, index)?;
    let mut text = text_of(&message["content"], index)?;
    let speaker = match role {
        "system" | "developer" => {
            asked.system.push_str(&text);
            return Ok(());
        }
        "user" => Speaker::User,
        "assistant" => {
            let calls = message["tool_calls"]
                .as_array()
                .map_or(&[][..], Vec::as_slice);
            if message["content"].is_null() && calls.is_empty() {
                let param = format!("messages.[{index}].content");
                return Err(Refusal::bad(
                    param,
                    "Invalid value for 'content': expected a string, got null.",
                ));
            }
            for call in calls {
                let parts = (
                    call["id"].as_str(),
                    call["function"]["name"].as_str(),
                    call["function"]["arguments"].as_str(),
                );
                let (Some(id), Some(name), Some(arguments)) = parts else {
                    let param = format!("messages[{index}].tool_calls");
                    return Err(Refusal::bad(
                        param,
                        "a tool call needs id, function.name and function.arguments (a string)",
                    ));
                };
                names::check_openai(name, &format!("messages[{index}].tool_calls.function.name"))?;
                open_calls.insert(id.to_owned());
                text.push_str(name);
                text.push_str(arguments);
            }
            text.push_str(message["reasoning_content"].as_str().unwrap_or_default());
            Speaker::Assistant
        }
        "tool" => {
            let id = message["tool_call_id"].as_str().unwrap_or_default();
            if !open_calls.remove(id) {
                let message = "messages with role 'tool' must be a response to a preceding message with 'tool_calls'.";
                return Err(Refusal::bad(
                    format!("messages.[{index}].role"),
                    format!("Invalid parameter: {message}"),
                ));
            }
            Speaker::Tool
        }
        other => {
            let param = format!("messages[{index}].role");
            return Err(Refusal::bad(param, format!("Invalid value: '{other}'.")));
        }
    };
    asked.turns.push(Turn { speaker, text });
    Ok(())
}

/// Only the user shows images (OpenHands/OpenHands#7700).
fn check_images(message: &Value, role: &str, index: usize) -> Result<(), Refusal> {
    let mut parts = message["content"].as_array().into_iter().flatten();
    if role == "user" || !parts.any(|part| part["type"] == "image_url") {
        return Ok(());
    }
    let message = format!(
        "Invalid 'messages[{index}]'. Image URLs are only allowed for messages with role 'user', but this message with role '{role}' contains an image URL."
    );
    Err(Refusal::bad(format!("messages[{index}]"), message))
}

fn unanswered(open_calls: &HashSet<String>) -> Refusal {
    let mut ids: Vec<&str> = open_calls.iter().map(String::as_str).collect();
    ids.sort_unstable();
    let message = "An assistant message with 'tool_calls' must be followed by tool messages responding to each 'tool_call_id'.";
    Refusal::bad(
        "messages",
        format!(
            "{message} The following tool_call_ids did not have response messages: {}",
            ids.join(", ")
        ),
    )
}

fn text_of(content: &Value, index: usize) -> Result<String, Refusal> {
    match content {
        Value::Null => Ok(String::new()),
        Value::String(text) => Ok(text.clone()),
        Value::Array(parts) => Ok(parts
            .iter()
            .filter_map(|part| part["text"].as_str())
            .collect::<String>()),
        _ => Err(Refusal::bad(
            format!("messages[{index}].content"),
            "Invalid type for 'content'.",
        )),
    }
}
