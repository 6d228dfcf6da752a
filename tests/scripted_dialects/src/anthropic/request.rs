//! What the real server checks in a request, and what it means here.

use super::rules;
use super::thinking::{Binding, check_sealed, check_signed, thoughts};
use crate::families;
use crate::names;
use crate::refusal::Refusal;
use crate::request_summary::{Asked, Speaker, Turn};
use crate::schema;
use serde_json::{Value, json};
use std::collections::HashSet;

/// Most `cache_control` marks of one request.
const CACHE_MARKS_MAX: usize = 4;
/// Fewest thinking tokens.
const THINKING_TOKENS_MIN: u64 = 1_024;

/// Reads a request and checks what the real server checks. `counting` asks only for a token count.
pub(crate) fn read(body: &Value, counting: bool) -> Result<Asked, Refusal> {
    let model = body["model"].as_str().filter(|model| !model.is_empty());
    let model = model.ok_or_else(|| Refusal::bad("model", "Field required"))?;
    let max_tokens = body["max_tokens"].as_u64().filter(|max| *max > 0);
    if max_tokens.is_none() && !counting {
        return Err(Refusal::bad("max_tokens", "Field required"));
    }
    let messages = body["messages"]
        .as_array()
        .filter(|messages| !messages.is_empty());
    let messages =
        messages.ok_or_else(|| Refusal::bad("messages", "at least one message is required"))?;
    schema::check_closed(&body["output_config"]["format"])?;
    check_thinking(body, max_tokens.unwrap_or(u64::MAX))?;
    check_tools(body)?;
    rules::check(body)?;
    let marks = count_marks(body);
    if marks > CACHE_MARKS_MAX {
        let message = format!(
            "A maximum of {CACHE_MARKS_MAX} blocks with cache_control may be provided. Found {marks}."
        );
        return Err(Refusal::new(400, message));
    }
    let system = match &body["system"] {
        Value::String(text) => text.clone(),
        Value::Array(blocks) => blocks
            .iter()
            .filter_map(|block| block["text"].as_str())
            .collect(),
        _ => String::new(),
    };
    let mut asked = Asked {
        model: model.to_owned(),
        stream: body["stream"] == true,
        include_usage: true,
        system,
        tools: without_marks(body.get("tools")),
        cache_marked: marks > 0,
        output_tokens_max: max_tokens,
        thoughts: thoughts(model, &body["thinking"]),
        ..Asked::default()
    };
    let mut open_calls = HashSet::new();
    let mut binding = Binding::of(model, body, &asked);
    for (index, message) in messages.iter().enumerate() {
        binding.check(message, index)?;
        if message["role"] == "system" && families::takes_instructions(model) {
            rules::check_instructions(messages, index)?;
            asked
                .system
                .push_str(message["content"].as_str().unwrap_or_default());
        } else {
            read_message(message, index, &mut asked, &mut open_calls)?;
        }
        binding.follow(message);
    }
    asked.bound_to = binding.name();
    check_ids(messages)?;
    if !open_calls.is_empty() {
        return Err(unanswered(messages.len() - 1, &open_calls));
    }
    check_first(&asked)?;
    Ok(asked)
}

fn check_first(asked: &Asked) -> Result<(), Refusal> {
    let first = asked.turns.first().map(|turn| turn.speaker);
    match first == Some(Speaker::Assistant) {
        true => Err(Refusal::bad(
            "messages.0.role",
            "first message must use the \"user\" role",
        )),
        false => Ok(()),
    }
}

fn check_thinking(body: &Value, max_tokens: u64) -> Result<(), Refusal> {
    if body["thinking"]["type"] != "enabled" {
        return Ok(());
    }
    let budget = body["thinking"]["budget_tokens"]
        .as_u64()
        .unwrap_or_default();
    if budget < THINKING_TOKENS_MIN {
        let message = format!("Input should be greater than or equal to {THINKING_TOKENS_MIN}");
        return Err(Refusal::bad("thinking.enabled.budget_tokens", message));
    }
    if budget >= max_tokens {
        return Err(Refusal::new(
            400,
            "`max_tokens` must be greater than `thinking.budget_tokens`.",
        ));
    }
    if body["temperature"]
        .as_f64()
        .is_some_and(|temperature| temperature != 1.0)
    {
        return Err(Refusal::new(
            400,
            "`temperature` may only be set to 1 when thinking is enabled.",
        ));
    }
    Ok(())
}

fn check_tools(body: &Value) -> Result<(), Refusal> {
    for (index, tool) in body["tools"].as_array().into_iter().flatten().enumerate() {
        let at = format!("tools.{index}.custom.name");
        match tool["name"].as_str() {
            Some(name) => names::check_anthropic(name, &at)?,
            None => return Err(Refusal::bad(at, "Field required")),
        }
        // redhat-et/ripwire#48
        if ["oneOf", "allOf", "anyOf"]
            .iter()
            .any(|it| tool["input_schema"].get(it).is_some())
        {
            return Err(Refusal::bad(
                format!("tools.{index}.custom.input_schema"),
                "input_schema does not support oneOf, allOf, or anyOf at the top level",
            ));
        }
        if tool["input_schema"]["type"] != "object" {
            let param = format!("tools.{index}.custom.input_schema.type");
            return Err(Refusal::bad(param, "Input should be 'object'"));
        }
    }
    Ok(())
}

/// Every call has an id of its own, in the whole conversation (BerriAI/litellm#23510).
fn check_ids(messages: &[Value]) -> Result<(), Refusal> {
    let mut ids = HashSet::new();
    for (index, message) in messages.iter().enumerate() {
        let blocks = message["content"].as_array().into_iter().flatten();
        for (place, block) in blocks.enumerate() {
            if block["type"] == "tool_use" && !ids.insert(block["id"].as_str()) {
                let at = format!("messages.{index}.content.{place}");
                return Err(Refusal::bad(at, "`tool_use` ids must be unique"));
            }
        }
    }
    Ok(())
}

fn count_marks(value: &Value) -> usize {
    match value {
        Value::Object(fields) => {
            let own = usize::from(fields.get("cache_control").is_some_and(Value::is_object));
            own + fields.values().map(count_marks).sum::<usize>()
        }
        Value::Array(items) => items.iter().map(count_marks).sum(),
        _ => 0,
    }
}

/// The tools as text, so that a moved cache mark is no other tool.
fn without_marks(tools: Option<&Value>) -> String {
    let Some(Value::Array(tools)) = tools else {
        return String::new();
    };
    let bare = tools.iter().cloned().map(|mut tool| {
        if let Some(fields) = tool.as_object_mut() {
            fields.remove("cache_control");
        }
        tool
    });
    Value::Array(bare.collect()).to_string()
}

fn read_message(
    message: &Value,
    index: usize,
    asked: &mut Asked,
    open_calls: &mut HashSet<String>,
) -> Result<(), Refusal> {
    let assistant = match message["role"].as_str() {
        Some("user") => false,
        Some("assistant") => true,
        _ => {
            return Err(Refusal::bad(
                format!("messages.{index}.role"),
                "Input should be 'user' or 'assistant'",
            ));
        }
    };
    if assistant && !open_calls.is_empty() {
        return Err(unanswered(index, open_calls));
    }
    let text_block;
    let blocks = match &message["content"] {
        Value::String(text) => {
            text_block = vec![json!({"type": "text", "text": text})];
            &text_block
        }
        Value::Array(blocks) if !blocks.is_empty() => blocks,
        _ => {
            return Err(Refusal::bad(
                format!("messages.{index}.content"),
                "at least one block is required",
            ));
        }
    };
    if assistant {
        rules::check_last_block(blocks, index)?;
    }
    let (mut text, mut speaker) = (
        String::new(),
        if assistant {
            Speaker::Assistant
        } else {
            Speaker::User
        },
    );
    let must_answer = !open_calls.is_empty();
    for (place, block) in blocks.iter().enumerate() {
        let at = format!("messages.{index}.content.{place}");
        let said = read_block(block, &at, assistant, open_calls)?;
        text.push_str(&said);
        if block["type"] == "tool_result" {
            speaker = Speaker::Tool;
        } else if must_answer && place == 0 {
            return Err(unanswered(index, open_calls));
        } else if !assistant {
            speaker = Speaker::User;
        }
    }
    if must_answer && !open_calls.is_empty() {
        return Err(unanswered(index, open_calls));
    }
    asked.turns.push(Turn { speaker, text });
    Ok(())
}

/// The billed text of a block.
fn read_block(
    block: &Value,
    at: &str,
    assistant: bool,
    open_calls: &mut HashSet<String>,
) -> Result<String, Refusal> {
    let string = |field: &str| {
        block[field]
            .as_str()
            .ok_or_else(|| Refusal::bad(format!("{at}.{field}"), "Field required"))
    };
    match (block["type"].as_str().unwrap_or_default(), assistant) {
        ("text", _) => {
            let text = string("text")?;
            if text.is_empty() {
                return Err(Refusal::new(
                    400,
                    "messages: text content blocks must be non-empty",
                ));
            }
            Ok(text.to_owned())
        }
        ("image" | "document", false) => {
            rules::check_source(block, at)?;
            Ok(String::new())
        }
        ("thinking", true) => {
            let text = string("thinking")?;
            check_signed(text, string("signature")?, at)?;
            Ok(text.to_owned())
        }
        ("redacted_thinking", true) => {
            check_sealed(string("data")?, at)?;
            Ok(string("data")?.to_owned())
        }
        ("tool_use", true) => {
            let (id, name) = (string("id")?, string("name")?);
            if !id
                .chars()
                .all(|ch| ch.is_ascii_alphanumeric() || "_-".contains(ch))
            {
                let message = "String should match pattern '^[a-zA-Z0-9_-]+$'";
                return Err(Refusal::bad(format!("{at}.tool_use.id"), message));
            }
            if !block["input"].is_object() {
                let message = "Input should be a valid dictionary";
                return Err(Refusal::bad(format!("{at}.tool_use.input"), message));
            }
            open_calls.insert(id.to_owned());
            Ok(format!("{name}{}", block["input"]))
        }
        ("tool_result", false) => {
            if !open_calls.remove(string("tool_use_id")?) {
                let message = "unexpected `tool_use_id` found in `tool_result` blocks. Each `tool_result` block must have a corresponding `tool_use` block in the previous message.";
                return Err(Refusal::bad(at, message));
            }
            match &block["content"] {
                Value::String(text) => Ok(text.clone()),
                Value::Array(parts) => {
                    for (place, part) in parts.iter().enumerate() {
                        if matches!(part["type"].as_str(), Some("image" | "document")) {
                            let at = format!("{at}.tool_result.content.{place}");
                            rules::check_source(part, &at)?;
                        }
                    }
                    let texts = parts.iter().filter_map(|part| part["text"].as_str());
                    Ok(texts.collect())
                }
                _ => Ok(String::new()),
            }
        }
        (kind, _) => Err(Refusal::bad(
            at,
            format!("Input tag '{kind}' found using 'type' is not expected here"),
        )),
    }
}

fn unanswered(index: usize, open_calls: &HashSet<String>) -> Refusal {
    let mut ids: Vec<&str> = open_calls.iter().map(String::as_str).collect();
    ids.sort_unstable();
    let message = "`tool_use` ids were found without `tool_result` blocks immediately after";
    Refusal::bad(
        format!("messages.{index}"),
        format!("{message}: {}", ids.join(", ")),
    )
}
