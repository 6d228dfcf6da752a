//! Whole completions, and chunks of them.

use crate::dialect::Dialect;
use crate::planned_answer::{Frame, Meter, Performance, Spoken, Stop, Tally, fragments};
use crate::refusal::Refusal;
use serde_json::{Value, json};

/// Bytes of one text fragment, and of one fragment of arguments.
const TEXT_FRAGMENT_BYTES: usize = 12;
const ARGUMENTS_FRAGMENT_BYTES: usize = 7;

/// The whole completion.
pub(crate) fn whole(performance: &Performance) -> Value {
    let (mut content, mut reasoning, mut calls) = (String::new(), String::new(), Vec::new());
    for part in &performance.parts {
        match part {
            Spoken::Text(text) => content.push_str(text),
            Spoken::Thinking { text, .. } => reasoning.push_str(text),
            Spoken::RedactedThinking(_) => {}
            Spoken::Tool {
                id,
                name,
                arguments,
            } => calls.push(json!({
                "id": id, "type": "function", "function": {"name": name, "arguments": arguments}
            })),
        }
    }
    let refused = performance.stop == Stop::Refusal;
    let mut message = json!({
        "role": "assistant",
        "content": if refused || content.is_empty() { Value::Null } else { json!(content) },
        "refusal": if refused { json!(content) } else { Value::Null },
        "annotations": [],
    });
    if !reasoning.is_empty() {
        message["reasoning_content"] = json!(reasoning);
    }
    if !calls.is_empty() {
        message["tool_calls"] = json!(calls);
    }
    let mut completion = json!({
        "id": format!("chatcmpl-{}", performance.id),
        "object": "chat.completion",
        "created": performance.created_unix_s,
        "model": performance.model,
        "choices": [{"index": 0, "message": message, "logprobs": null, "finish_reason": performance.stop_word(finish_reason)}],
        "service_tier": "default",
        "system_fingerprint": "fp_scripted",
    });
    if performance.include_usage {
        completion["usage"] = usage(&performance.reported);
    }
    completion
}

const fn finish_reason(stop: Stop) -> &'static str {
    match stop {
        Stop::EndTurn | Stop::StopSequence | Stop::Refusal => "stop",
        Stop::ToolUse => "tool_calls",
        Stop::MaxTokens => "length",
        Stop::ContentFilter | Stop::BlockedPrompt => "content_filter",
    }
}

fn usage(tally: &Tally) -> Value {
    json!({
        "prompt_tokens": tally.input,
        "completion_tokens": tally.output,
        "total_tokens": tally.input + tally.output,
        "prompt_tokens_details": {
            "cached_tokens": tally.cache_read, "cache_write_tokens": tally.cache_write, "audio_tokens": 0,
        },
        "completion_tokens_details": {
            "reasoning_tokens": tally.thinking, "audio_tokens": 0,
            "accepted_prediction_tokens": 0, "rejected_prediction_tokens": 0,
        },
    })
}

/// The stream, frame by frame, `[DONE]` included.
pub(crate) fn frames(performance: &Performance) -> Vec<Frame> {
    let mut frames = Vec::new();
    let mut say = |delta: Value, output_tokens: u64| {
        let choice = json!({"index": 0, "delta": delta, "logprobs": null, "finish_reason": null});
        frames.push(chunk(
            performance,
            json!([choice]),
            Value::Null,
            output_tokens,
        ));
    };
    say(
        json!({"role": "assistant", "content": "", "refusal": null}),
        0,
    );
    let field = if performance.stop == Stop::Refusal {
        "refusal"
    } else {
        "content"
    };
    let mut calls = Vec::new();
    for part in &performance.parts {
        let mut meter = Meter::default();
        match part {
            Spoken::Text(text) => {
                for piece in fragments(text, TEXT_FRAGMENT_BYTES) {
                    say(json!({field: piece}), meter.charge(piece.len()));
                }
            }
            Spoken::Thinking { text, .. } => {
                for piece in fragments(text, TEXT_FRAGMENT_BYTES) {
                    say(
                        json!({"reasoning_content": piece}),
                        meter.charge(piece.len()),
                    );
                }
            }
            // not shown by this dialect, but thought and charged
            Spoken::RedactedThinking(data) => say(json!({}), meter.charge(data.len())),
            Spoken::Tool {
                id,
                name,
                arguments,
            } => {
                calls.push(call_deltas(calls.len(), id, name, arguments));
            }
        }
    }
    for (delta, output_tokens) in ordered(calls, performance.interleave) {
        say(json!({"tool_calls": [delta]}), output_tokens);
    }
    let finish = performance.stop_word(finish_reason);
    let last = json!({"index": 0, "delta": {}, "logprobs": null, "finish_reason": finish});
    frames.push(chunk(performance, json!([last]), Value::Null, 0));
    if performance.include_usage {
        frames.push(chunk(
            performance,
            json!([]),
            usage(&performance.reported),
            0,
        ));
    }
    frames.push(Frame {
        bytes: b"data: [DONE]\n\n".to_vec(),
        output_tokens: 0,
    });
    frames
}

/// The fragments of one call with their charges: id and name only in the first.
fn call_deltas(index: usize, id: &str, name: &str, arguments: &str) -> Vec<(Value, u64)> {
    let mut meter = Meter::default();
    let first = json!({"index": index, "id": id, "type": "function", "function": {"name": name, "arguments": ""}});
    let mut deltas = vec![(first, meter.charge(name.len()))];
    for piece in fragments(arguments, ARGUMENTS_FRAGMENT_BYTES) {
        let delta = json!({"index": index, "function": {"arguments": piece}});
        deltas.push((delta, meter.charge(piece.len())));
    }
    deltas
}

/// One call after the other, or a fragment of each in turn.
fn ordered(calls: Vec<Vec<(Value, u64)>>, interleave: bool) -> Vec<(Value, u64)> {
    if !interleave {
        return calls.into_iter().flatten().collect();
    }
    let mut queues: Vec<_> = calls.into_iter().map(Vec::into_iter).collect();
    let mut mixed = Vec::new();
    loop {
        let before = mixed.len();
        mixed.extend(queues.iter_mut().filter_map(Iterator::next));
        if mixed.len() == before {
            return mixed;
        }
    }
}

fn chunk(performance: &Performance, choices: Value, usage: Value, output_tokens: u64) -> Frame {
    let mut chunk = json!({
        "id": format!("chatcmpl-{}", performance.id),
        "object": "chat.completion.chunk",
        "created": performance.created_unix_s,
        "model": performance.model,
        "service_tier": "default",
        "system_fingerprint": "fp_scripted",
        "choices": choices,
        "obfuscation": "xxxxxxx",
    });
    if performance.include_usage {
        chunk["usage"] = usage;
    }
    Frame {
        bytes: format!("data: {chunk}\n\n").into_bytes(),
        output_tokens,
    }
}

/// An error inside a stream.
pub(crate) fn error_frame(refusal: &Refusal) -> Frame {
    let body = refusal.body(Dialect::OpenAi, "");
    Frame {
        bytes: format!("data: {body}\n\n").into_bytes(),
        output_tokens: 0,
    }
}
