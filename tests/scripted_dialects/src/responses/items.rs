//! The output items of an answer, and the response around them.

use crate::planned_answer::{Performance, Spoken, Stop, Tally};
use crate::request_summary::Digest;
use serde_json::{Value, json};

/// Hexadecimal digits of an answer's id, and of each of the two numbers behind it in an item's id.
const ANSWER_DIGITS: usize = 16;
const NUMBER_DIGITS: usize = 3;

/// The whole response.
pub(crate) fn whole(performance: &Performance) -> Value {
    let items = output(performance);
    response(performance, Some(items))
}

/// Every item as it is when it is done.
pub(super) fn output(performance: &Performance) -> Vec<Value> {
    let all = performance.parts.iter().enumerate();
    let mut items: Vec<Value> = all
        .map(|(index, part)| item(performance, index, part))
        .collect();
    if incomplete_reason(performance).is_some()
        && let Some(last) = items.last_mut()
    {
        last["status"] = json!("incomplete");
    }
    items
}

/// The response: in progress without `output`, done with it.
pub(super) fn response(performance: &Performance, output: Option<Vec<Value>>) -> Value {
    let reason = incomplete_reason(performance).filter(|_| output.is_some());
    let status = match (&output, reason) {
        (None, _) => "in_progress",
        (Some(_), Some(_)) => "incomplete",
        (Some(_), None) => "completed",
    };
    let mut response = performance.echo.clone();
    let own = json!({
        "id": format!("resp_{}", performance.id), "object": "response", "background": false,
        "created_at": performance.created_unix_s, "model": performance.model, "status": status,
        "error": null, "incomplete_details": reason.map(|reason| json!({"reason": reason})),
        "previous_response_id": null, "store": false, "user": null,
        "usage": output.as_ref().filter(|_| performance.include_usage).map(|_| usage(&performance.reported)),
        "output": output.unwrap_or_default(),
    });
    if let (Value::Object(all), Value::Object(own)) = (&mut response, own) {
        all.extend(own);
    }
    response
}

/// Why an answer is not complete.
fn incomplete_reason(performance: &Performance) -> Option<&str> {
    let word = match performance.stop {
        Stop::MaxTokens => Some("max_output_tokens"),
        Stop::ContentFilter | Stop::BlockedPrompt => Some("content_filter"),
        Stop::EndTurn | Stop::ToolUse | Stop::StopSequence | Stop::Refusal => None,
    };
    performance.stop_word.as_deref().or(word)
}

fn usage(tally: &Tally) -> Value {
    json!({
        "input_tokens": tally.input,
        "input_tokens_details": {"cached_tokens": tally.cache_read, "cache_write_tokens": tally.cache_write},
        "output_tokens": tally.output,
        "output_tokens_details": {"reasoning_tokens": tally.thinking},
        "total_tokens": tally.input + tally.output,
    })
}

/// One part as a finished item.
pub(super) fn item(performance: &Performance, index: usize, part: &Spoken) -> Value {
    let id = item_id(performance, index);
    match part {
        Spoken::Text(text) => json!({
            "id": id, "type": "message", "role": "assistant", "status": "completed",
            "content": [content(performance.stop, text)],
        }),
        Spoken::Thinking { text, .. } => json!({
            "id": id, "type": "reasoning", "summary": [{"type": "summary_text", "text": text}],
            "encrypted_content": seal(&id, text, ""),
        }),
        Spoken::RedactedThinking(data) => json!({
            "id": id, "type": "reasoning", "summary": [], "encrypted_content": seal(&id, "", data),
        }),
        Spoken::Tool {
            id: call_id,
            name,
            arguments,
        } => json!({
            "id": id, "type": "function_call", "status": "completed",
            "call_id": call_id, "name": name, "arguments": arguments,
        }),
    }
}

/// A text, or a refusal where the model refuses.
pub(super) fn content(stop: Stop, text: &str) -> Value {
    match stop {
        Stop::Refusal => json!({"type": "refusal", "refusal": text}),
        _ => json!({"type": "output_text", "text": text, "annotations": [], "logprobs": []}),
    }
}

/// The id of an item tells which reasoning it needs, so that nothing has to be remembered: the answer,
/// the item's place, and the place of the reasoning right before it (from 1; 0 is none).
pub(super) fn item_id(performance: &Performance, index: usize) -> String {
    let is_reasoning = |index: usize| {
        matches!(
            performance.parts.get(index),
            Some(Spoken::Thinking { .. } | Spoken::RedactedThinking(_))
        )
    };
    let prefix = match performance.parts.get(index) {
        Some(Spoken::Tool { .. }) => "fc",
        Some(Spoken::Text(_)) => "msg",
        _ => "rs",
    };
    let needs = match index.checked_sub(1) {
        Some(before) if prefix != "rs" && is_reasoning(before) => index,
        _ => 0,
    };
    format!("{prefix}_{}{index:03x}{needs:03x}", performance.id)
}

/// The answer that an item of ours was part of, and the two numbers behind it.
pub(super) fn origin(item_id: &str) -> Option<(&str, &str)> {
    let (_, digits) = item_id.split_once('_')?;
    let ours = digits.len() == ANSWER_DIGITS + 2 * NUMBER_DIGITS && digits.is_ascii();
    ours.then(|| digits.split_at(ANSWER_DIGITS))
}

/// The reasoning item that must come back with this one.
pub(super) fn required_reasoning(item_id: &str) -> Option<String> {
    let (answer, numbers) = origin(item_id)?;
    let needs = usize::from_str_radix(&numbers[NUMBER_DIGITS..], 16).ok()?;
    let index = needs.checked_sub(1)?;
    Some(format!("rs_{answer}{index:03x}000"))
}

/// Encrypted content: hidden reasoning, and a seal over all that must come back unchanged.
pub(super) fn seal(id: &str, summary: &str, data: &str) -> String {
    let mut digest = Digest::default();
    for text in [id, summary, data] {
        digest.text(text);
    }
    format!("{data}.{:016x}", digest.0)
}
