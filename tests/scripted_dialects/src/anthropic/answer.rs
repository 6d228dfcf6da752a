//! Whole messages, and the events of a streamed one.

use crate::dialect::Dialect;
use crate::planned_answer::{Frame, Meter, Performance, Spoken, Stop, Tally, fragments};
use crate::refusal::Refusal;
use serde_json::{Value, json};

const TEXT_FRAGMENT_BYTES: usize = 12;
const ARGUMENTS_FRAGMENT_BYTES: usize = 7;

/// The whole message.
pub(crate) fn whole(performance: &Performance) -> Value {
    let content: Vec<Value> = performance.parts.iter().map(block).collect();
    let mut message = envelope(performance, usage(&performance.reported));
    message["content"] = json!(content);
    message["stop_reason"] = json!(performance.stop_word(stop_reason));
    message
}

fn envelope(performance: &Performance, usage: Value) -> Value {
    json!({
        "id": format!("msg_{}", performance.id), "type": "message", "role": "assistant",
        "model": performance.model, "content": [], "stop_reason": null, "stop_sequence": null,
        "usage": usage,
    })
}

fn block(part: &Spoken) -> Value {
    match part {
        Spoken::Text(text) => json!({"type": "text", "text": text}),
        Spoken::Thinking { text, signature } => {
            json!({"type": "thinking", "thinking": text, "signature": signature})
        }
        Spoken::RedactedThinking(data) => json!({"type": "redacted_thinking", "data": data}),
        Spoken::Tool {
            id,
            name,
            arguments,
        } => {
            // a whole message holds parsed input; text that does not parse cannot be in one
            let input: Value = serde_json::from_str(arguments).unwrap_or_else(|_| json!({}));
            json!({"type": "tool_use", "id": id, "name": name, "input": input})
        }
    }
}

const fn stop_reason(stop: Stop) -> &'static str {
    match stop {
        Stop::EndTurn => "end_turn",
        Stop::ToolUse => "tool_use",
        Stop::MaxTokens => "max_tokens",
        Stop::StopSequence => "stop_sequence",
        Stop::Refusal | Stop::ContentFilter | Stop::BlockedPrompt => "refusal",
    }
}

/// Cached input stands beside `input_tokens` here, not inside.
fn usage(tally: &Tally) -> Value {
    json!({
        "input_tokens": tally.input.saturating_sub(tally.cache_read + tally.cache_write),
        "cache_creation_input_tokens": tally.cache_write,
        "cache_read_input_tokens": tally.cache_read,
        "cache_creation": {"ephemeral_5m_input_tokens": tally.cache_write, "ephemeral_1h_input_tokens": 0},
        "output_tokens": tally.output,
        "output_tokens_details": {"thinking_tokens": tally.thinking},
        "service_tier": "standard",
    })
}

/// The stream, frame by frame.
pub(crate) fn frames(performance: &Performance) -> Vec<Frame> {
    let placeholder = Tally {
        output: 1,
        thinking: 0,
        ..performance.reported
    };
    let mut frames = vec![
        frame(
            "message_start",
            json!({"message": envelope(performance, usage(&placeholder))}),
            0,
        ),
        frame("ping", json!({}), 0),
    ];
    for (index, part) in performance.parts.iter().enumerate() {
        block_frames(index, part, &mut frames);
    }
    let delta = json!({"stop_reason": performance.stop_word(stop_reason), "stop_sequence": null});
    let last = json!({"delta": delta, "usage": usage(&performance.reported)});
    frames.push(frame("message_delta", last, 0));
    frames.push(frame("message_stop", json!({}), 0));
    frames
}

fn block_frames(index: usize, part: &Spoken, frames: &mut Vec<Frame>) {
    let mut meter = Meter::default();
    let empty = match part {
        Spoken::Text(_) => json!({"type": "text", "text": ""}),
        Spoken::Thinking { .. } => json!({"type": "thinking", "thinking": "", "signature": ""}),
        Spoken::RedactedThinking(_) => block(part),
        Spoken::Tool { id, name, .. } => {
            json!({"type": "tool_use", "id": id, "name": name, "input": {}})
        }
    };
    let at_start = match part {
        Spoken::Tool { name, .. } => name.len(),
        Spoken::RedactedThinking(data) => data.len(),
        _ => 0,
    };
    let start = json!({"index": index, "content_block": empty});
    frames.push(frame("content_block_start", start, meter.charge(at_start)));
    let mut say = |delta: Value, bytes: usize| {
        let delta = json!({"index": index, "delta": delta});
        frames.push(frame("content_block_delta", delta, meter.charge(bytes)));
    };
    match part {
        Spoken::Text(text) => {
            for piece in fragments(text, TEXT_FRAGMENT_BYTES) {
                say(json!({"type": "text_delta", "text": piece}), piece.len());
            }
        }
        Spoken::Thinking { text, signature } => {
            for piece in fragments(text, TEXT_FRAGMENT_BYTES) {
                say(
                    json!({"type": "thinking_delta", "thinking": piece}),
                    piece.len(),
                );
            }
            say(
                json!({"type": "signature_delta", "signature": signature}),
                0,
            );
        }
        Spoken::RedactedThinking(_) => {}
        Spoken::Tool { arguments, .. } => {
            say(json!({"type": "input_json_delta", "partial_json": ""}), 0);
            for piece in fragments(arguments, ARGUMENTS_FRAGMENT_BYTES) {
                say(
                    json!({"type": "input_json_delta", "partial_json": piece}),
                    piece.len(),
                );
            }
        }
    }
    frames.push(frame("content_block_stop", json!({"index": index}), 0));
}

fn frame(name: &str, mut data: Value, output_tokens: u64) -> Frame {
    data["type"] = json!(name);
    Frame {
        bytes: format!("event: {name}\ndata: {data}\n\n").into_bytes(),
        output_tokens,
    }
}

/// An error inside a stream.
pub(crate) fn error_frame(refusal: &Refusal) -> Frame {
    let body = refusal.body(Dialect::Anthropic, "req_scripted");
    frame("error", body, 0)
}
