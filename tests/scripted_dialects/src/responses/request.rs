//! What the real server checks in a request, and what it means here.

use super::items::{origin, required_reasoning, seal};
use crate::refusal::Refusal;
use crate::request_summary::{Asked, Speaker, Turn};
use crate::schema;
use serde_json::{Value, json};
use std::collections::HashSet;

/// Fewest output tokens a request may allow.
const OUTPUT_TOKENS_MIN: u64 = 16;
/// What the answer repeats, with its value when the request has none.
const ECHOED: [(&str, &str); 12] = [
    ("instructions", "null"),
    ("max_output_tokens", "null"),
    ("metadata", "{}"),
    ("parallel_tool_calls", "true"),
    ("reasoning", r#"{"effort": null, "summary": null}"#),
    ("service_tier", r#""default""#),
    ("temperature", "1.0"),
    ("text", r#"{"format": {"type": "text"}}"#),
    ("tool_choice", r#""auto""#),
    ("tools", "[]"),
    ("top_p", "1.0"),
    ("truncation", r#""disabled""#),
];

/// Reads a request and checks what the real server checks.
pub(crate) fn read(body: &Value) -> Result<Asked, Refusal> {
    let model = body["model"].as_str().filter(|model| !model.is_empty());
    let model =
        model.ok_or_else(|| Refusal::bad("model", "Missing required parameter: 'model'."))?;
    if let Some(id) = body["previous_response_id"].as_str() {
        return Err(Refusal {
            kind: Some("previous_response_not_found".to_owned()),
            ..Refusal::bad(
                "previous_response_id",
                format!("Previous response with id '{id}' not found."),
            )
        });
    }
    let output_tokens_max = body["max_output_tokens"].as_u64();
    if output_tokens_max.is_some_and(|max| max < OUTPUT_TOKENS_MIN) {
        let message = format!(
            "Invalid 'max_output_tokens': integer below minimum value. Expected a value >= {OUTPUT_TOKENS_MIN}."
        );
        return Err(Refusal::bad("max_output_tokens", message));
    }
    for (index, tool) in schema::tools(body)?.iter().enumerate() {
        if tool["type"] == "function" {
            schema::check_function(tool, &format!("tools[{index}]"))?;
        } else if !tool["type"].is_string() {
            let param = format!("tools[{index}].type");
            return Err(Refusal::missing(param));
        }
    }
    let format = &body["text"]["format"];
    schema::check_format(format, format, "text.format")?;
    let mut reader = Reader {
        asked: Asked {
            model: model.to_owned(),
            stream: body["stream"] == true,
            include_usage: true,
            system: body["instructions"].as_str().unwrap_or_default().to_owned(),
            tools: body.get("tools").map(Value::to_string).unwrap_or_default(),
            output_tokens_max,
            echo: echo(body),
            ..Asked::default()
        },
        ..Reader::default()
    };
    match &body["input"] {
        Value::String(text) => reader.turn(Speaker::User, text.clone()),
        Value::Array(items) if !items.is_empty() => {
            for (index, item) in items.iter().enumerate() {
                reader.item(item, index)?;
            }
        }
        _ => return Err(Refusal::missing("input")),
    }
    reader.finish()
}

fn echo(body: &Value) -> Value {
    let mut echo = json!({});
    for (name, absent) in ECHOED {
        let given = body.get(name).filter(|value| !value.is_null()).cloned();
        // the constants above are JSON
        let value = given.or_else(|| serde_json::from_str(absent).ok());
        echo[name] = value.unwrap_or_default();
    }
    echo
}

/// Follows the items of a conversation.
#[derive(Default)]
struct Reader {
    asked: Asked,
    /// Calls so far, and those without a result.
    calls: HashSet<String>,
    unanswered: Vec<String>,
    reasoning: HashSet<String>,
    /// The reasoning item that stood last, waiting for what it led to.
    waiting: Option<String>,
    /// The answer that the last call was part of, as far as its id tells.
    answer: Option<String>,
}

impl Reader {
    /// Items the model said one after the other are one turn.
    fn turn(&mut self, speaker: Speaker, text: String) {
        match self.asked.turns.last_mut() {
            Some(last) if speaker == Speaker::Assistant && last.speaker == speaker => {
                last.text.push_str(&text);
            }
            _ => self.asked.turns.push(Turn { speaker, text }),
        }
    }

    /// A call may stand behind the result of another call of the same answer; it is still one turn.
    fn call(&mut self, id: Option<&str>, text: String) {
        let answer = id.and_then(origin).map(|(answer, _)| answer.to_owned());
        let known = answer.is_some() && answer == self.answer;
        self.answer = answer;
        let mut turns = self.asked.turns.iter_mut().rev();
        match turns.find(|turn| known && turn.speaker == Speaker::Assistant) {
            Some(turn) => turn.text.push_str(&text),
            None => self.turn(Speaker::Assistant, text),
        }
    }

    fn item(&mut self, item: &Value, index: usize) -> Result<(), Refusal> {
        let kind = match item["type"].as_str() {
            None if item["role"].is_string() => "message",
            kind => kind.unwrap_or_default(),
        };
        let said_by_model =
            item["role"] == "assistant" || matches!(kind, "function_call" | "reasoning");
        if let Some(id) = self.waiting.take().filter(|_| !said_by_model) {
            return Err(alone(&id));
        }
        if let Some(id) = item["id"].as_str() {
            let required = required_reasoning(id).filter(|id| !self.reasoning.contains(id));
            if let Some(required) = required {
                let message = format!(
                    "Item '{id}' of type '{kind}' was provided without its required 'reasoning' item: '{required}'."
                );
                return Err(Refusal::bad("input", message));
            }
        }
        let string = |field: &str| {
            let text = item[field].as_str().map(str::to_owned);
            text.ok_or_else(|| Refusal::missing(format!("input[{index}].{field}")))
        };
        match kind {
            "message" => self.message(item, index),
            "function_call" => {
                let call_id = string("call_id")?;
                let text = string("name")? + &string("arguments")?;
                self.calls.insert(call_id.clone());
                self.unanswered.push(call_id);
                self.call(item["id"].as_str(), text);
                Ok(())
            }
            "function_call_output" => {
                let call_id = string("call_id")?;
                if !self.calls.contains(&call_id) {
                    let message = format!(
                        "No tool call found for function call output with call_id {call_id}."
                    );
                    return Err(Refusal::bad("input", message));
                }
                self.unanswered.retain(|id| *id != call_id);
                let text = text_of(
                    &item["output"],
                    "input_text",
                    &format!("input[{index}].output"),
                )?;
                self.turn(Speaker::Tool, text);
                Ok(())
            }
            "reasoning" => self.reasoning(item, string("id")?),
            "item_reference" => {
                let id = string("id")?;
                Err(not_stored(&id))
            }
            other => Err(Refusal::bad(
                format!("input[{index}].type"),
                format!("Invalid value: '{other}'."),
            )),
        }
    }

    fn message(&mut self, item: &Value, index: usize) -> Result<(), Refusal> {
        let role = item["role"].as_str().unwrap_or_default();
        let content = |kind| text_of(&item["content"], kind, &format!("input[{index}].content"));
        match role {
            "system" | "developer" => self.asked.system.push_str(&content("input_text")?),
            "user" => self.turn(Speaker::User, content("input_text")?),
            "assistant" => self.turn(Speaker::Assistant, content("output_text")?),
            other => {
                let message = format!(
                    "Invalid value: '{other}'. Supported values are: 'assistant', 'system', 'developer', and 'user'."
                );
                return Err(Refusal::bad(format!("input[{index}].role"), message));
            }
        }
        Ok(())
    }

    /// Reasoning comes back as it left, or not at all.
    fn reasoning(&mut self, item: &Value, id: String) -> Result<(), Refusal> {
        let summary = item["summary"].as_array().map_or(&[][..], Vec::as_slice);
        let text: String = summary
            .iter()
            .filter_map(|part| part["text"].as_str())
            .collect();
        let Some(sealed) = item["encrypted_content"].as_str() else {
            return Err(not_stored(&id));
        };
        let data = sealed.rsplit_once('.').map_or("", |(data, _)| data);
        if sealed != seal(&id, &text, data) {
            return Err(Refusal {
                kind: Some("invalid_encrypted_content".to_owned()),
                ..Refusal::bad(
                    "input",
                    format!("The encrypted content for item {id} could not be verified."),
                )
            });
        }
        self.turn(Speaker::Assistant, text + data);
        self.reasoning.insert(id.clone());
        self.waiting = Some(id);
        Ok(())
    }

    fn finish(self) -> Result<Asked, Refusal> {
        if let Some(id) = self.waiting {
            return Err(alone(&id));
        }
        if let Some(id) = self.unanswered.first() {
            let message = format!("No tool output found for function call {id}.");
            return Err(Refusal::bad("input", message));
        }
        Ok(self.asked)
    }
}

fn alone(id: &str) -> Refusal {
    let message = format!(
        "Item '{id}' of type 'reasoning' was provided without its required following item."
    );
    Refusal::bad("input", message)
}

fn not_stored(id: &str) -> Refusal {
    let message = format!(
        "Item with id '{id}' not found. Items are not persisted when `store` is set to false."
    );
    Refusal {
        status: 404,
        ..Refusal::bad("input", message)
    }
}

/// The text of a content. What the model said has other parts than what it was told.
fn text_of(content: &Value, kind: &str, at: &str) -> Result<String, Refusal> {
    let parts = match content {
        Value::String(text) => return Ok(text.clone()),
        Value::Array(parts) => parts,
        _ => return Err(Refusal::missing(at)),
    };
    let allowed: &[&str] = match kind {
        "output_text" => &["output_text", "refusal"],
        _ => &["input_text", "input_image", "input_file"],
    };
    let mut text = String::new();
    for (index, part) in parts.iter().enumerate() {
        let kind = part["type"].as_str().unwrap_or_default();
        if !allowed.contains(&kind) {
            let message = format!(
                "Invalid value: '{kind}'. Supported values are: '{}'.",
                allowed.join("', '")
            );
            return Err(Refusal::bad(format!("{at}[{index}].type"), message));
        }
        text.push_str(part["text"].as_str().unwrap_or_default());
        text.push_str(part["refusal"].as_str().unwrap_or_default());
    }
    Ok(text)
}
