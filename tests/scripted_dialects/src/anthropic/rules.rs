//! What the real server refuses though it is well-formed, each with the report of somebody who met it.

use crate::refusal::Refusal;
use serde_json::Value;

/// Kinds of image, and how each begins in base64.
const IMAGES: [(&str, &str); 4] = [
    ("image/jpeg", "/9j/"),
    ("image/png", "iVBOR"),
    ("image/gif", "R0lGOD"),
    ("image/webp", "UklGR"),
];

/// Checks what concerns the request as a whole.
pub(super) fn check(body: &Value) -> Result<(), Refusal> {
    check_stops(body)?;
    check_end(body)?;
    check_force(body)?;
    let messages = body["messages"].as_array().into_iter().flatten();
    messages
        .map(|message| &message["content"])
        .try_for_each(check_text)
}

/// BerriAI/litellm#3286
fn check_stops(body: &Value) -> Result<(), Refusal> {
    let mut stops = body["stop_sequences"].as_array().into_iter().flatten();
    match stops.any(|stop| stop.as_str().is_none_or(is_blank)) {
        true => Err(Refusal::bad(
            "stop_sequences",
            "each stop sequence must contain non-whitespace",
        )),
        false => Ok(()),
    }
}

/// can1357/oh-my-pi#333
fn check_force(body: &Value) -> Result<(), Refusal> {
    let thinks = matches!(
        body["thinking"]["type"].as_str(),
        Some("enabled" | "adaptive")
    );
    let forced = matches!(body["tool_choice"]["type"].as_str(), Some("any" | "tool"));
    match thinks && forced {
        true => Err(Refusal::new(
            400,
            "Thinking may not be enabled when tool_choice forces tool use.",
        )),
        false => Ok(()),
    }
}

/// A last message of the model is gone on with (langchain-ai/langchain#35071).
fn check_end(body: &Value) -> Result<(), Refusal> {
    let last = body["messages"].as_array().and_then(|all| all.last());
    let Some(last) = last.filter(|last| last["role"] == "assistant") else {
        return Ok(());
    };
    let said = match &last["content"] {
        Value::Array(blocks) => blocks.last().and_then(|block| block["text"].as_str()),
        content => content.as_str(),
    };
    match said.is_some_and(|said| said.ends_with(char::is_whitespace)) {
        true => Err(Refusal::bad(
            "messages",
            "final assistant content cannot end with trailing whitespace",
        )),
        false => Ok(()),
    }
}

/// router-for-me/CLIProxyAPI#5422
pub(super) fn check_instructions(messages: &[Value], index: usize) -> Result<(), Refusal> {
    let role = |index: usize| messages.get(index).map(|message| &message["role"]);
    let behind_user = index > 0 && role(index - 1).is_some_and(|role| role == "user");
    match behind_user && role(index + 1).is_none_or(|role| role == "assistant") {
        true => Ok(()),
        false => Err(Refusal::bad(
            format!("messages.{index}"),
            "role 'system' must precede an 'assistant' message or end the array",
        )),
    }
}

/// tailcallhq/forgecode#3071
pub(super) fn check_last_block(blocks: &[Value], index: usize) -> Result<(), Refusal> {
    let last = blocks.last().map(|block| &block["type"]);
    match last.is_some_and(|kind| kind == "thinking" || kind == "redacted_thinking") {
        true => Err(Refusal::bad(
            format!("messages.{index}"),
            "The final block in an assistant message cannot be `thinking`.",
        )),
        false => Ok(()),
    }
}

/// White space beside text is taken, alone it is not (LibreChat-AI/agents#124).
fn check_text(content: &Value) -> Result<(), Refusal> {
    let blank = match content {
        Value::Array(blocks) => {
            let text = |block: &Value| block["type"] == "text";
            let blank = |block: &Value| block["text"].as_str().is_some_and(is_blank);
            blocks.iter().any(text) && blocks.iter().all(|block| text(block) && blank(block))
        }
        content => content.as_str().is_some_and(is_blank),
    };
    match blank {
        true => Err(Refusal::bad(
            "messages",
            "text content blocks must contain non-whitespace text",
        )),
        false => Ok(()),
    }
}

fn is_blank(text: &str) -> bool {
    text.trim().is_empty()
}

/// An image or a document, at `at`. Its type is one of four (anthropics/claude-code#8184) and the one that its bytes show
/// (home-assistant/core#167208).
pub(super) fn check_source(block: &Value, at: &str) -> Result<(), Refusal> {
    let source = &block["source"];
    let at = format!("{at}.{}.source", block["type"].as_str().unwrap_or_default());
    if !source["type"].is_string() {
        return Err(Refusal::bad(at, "Field required"));
    }
    if source["type"] != "base64" || block["type"] != "image" {
        return Ok(());
    }
    let given = source["media_type"].as_str().unwrap_or_default();
    let data = source["data"].as_str().unwrap_or_default();
    if !IMAGES.iter().any(|(kind, _)| *kind == given) {
        let message = "Input should be 'image/jpeg', 'image/png', 'image/gif' or 'image/webp'";
        return Err(Refusal::bad(format!("{at}.base64.media_type"), message));
    }
    let head = base64::Engine::decode(
        &base64::prelude::BASE64_STANDARD,
        data.get(..32).unwrap_or_default(),
    )
    .unwrap_or_default();
    if let [.., b'I', b'H', b'D', b'R', a, b, c, d, e, f, g, h] = head[..]
        && u32::from_be_bytes([a, b, c, d].max([e, f, g, h])) > 8_000
    {
        return Err(Refusal::bad(
            format!("{at}.base64.data"),
            "At least one of the image dimensions exceed max allowed size: 8000 pixels",
        ));
    }
    match IMAGES.iter().find(|(_, start)| data.starts_with(start)) {
        Some((kind, _)) if *kind != given => {
            let message = format!(
                "The image was specified using the {given} media type, but the image appears to be a {kind} image"
            );
            Err(Refusal::bad(format!("{at}.base64"), message))
        }
        _ => Ok(()),
    }
}
