//! Answers of the Ollama dialect: calls are whole and have no id, the last line has the counts.

use crate::dialect::Dialect;
use crate::planned_answer::{Frame, Meter, Performance, Spoken, Stop, fragments};
use crate::refusal::Refusal;
use serde_json::{Value, json};

const TEXT_FRAGMENT_BYTES: usize = 12;
/// What this provider claims to need, so that a repeated request has the same answer.
const NANOSECONDS_PER_TOKEN: u64 = 20_000_000;

/// The whole answer.
pub(crate) fn whole(performance: &Performance) -> Value {
    let (mut content, mut thinking, mut calls) = (String::new(), String::new(), Vec::new());
    for (message, _) in messages(performance, usize::MAX) {
        content.push_str(message["content"].as_str().unwrap_or_default());
        thinking.push_str(message["thinking"].as_str().unwrap_or_default());
        calls.extend(
            message["tool_calls"]
                .as_array()
                .into_iter()
                .flatten()
                .cloned(),
        );
    }
    let mut message = json!({"role": "assistant", "content": content});
    if !thinking.is_empty() {
        message["thinking"] = json!(thinking);
    }
    if !calls.is_empty() {
        message["tool_calls"] = json!(calls);
    }
    last(performance, message)
}

/// The stream, line by line.
pub(crate) fn frames(performance: &Performance) -> Vec<Frame> {
    let mut messages = messages(performance, TEXT_FRAGMENT_BYTES);
    if performance.interleave {
        messages = mixed(messages);
    }
    let mut frames: Vec<Frame> = messages
        .into_iter()
        .map(|(message, output_tokens)| {
            let line = line(performance, message, false);
            Frame::new(format!("{line}\n"), output_tokens)
        })
        .collect();
    let last = last(performance, json!({"role": "assistant", "content": ""}));
    frames.push(Frame::new(format!("{last}\n"), 0));
    frames
}

/// An error inside a stream: a line, under the status the stream began with.
pub(crate) fn error_frame(refusal: &Refusal) -> Frame {
    Frame::new(format!("{}\n", refusal.body(Dialect::Ollama, "")), 0)
}

fn messages(performance: &Performance, text_bytes_max: usize) -> Vec<(Value, u64)> {
    let (mut messages, mut calls) = (Vec::new(), 0);
    for part in &performance.parts {
        let mut meter = Meter::default();
        let mut say = |message: Value, bytes: usize| messages.push((message, meter.charge(bytes)));
        match part {
            Spoken::Text(text) => {
                for piece in fragments(text, text_bytes_max) {
                    say(json!({"role": "assistant", "content": piece}), piece.len());
                }
            }
            Spoken::Thinking { text, .. } => {
                for piece in fragments(text, text_bytes_max) {
                    let message = json!({"role": "assistant", "content": "", "thinking": piece});
                    say(message, piece.len());
                }
            }
            Spoken::RedactedThinking(data) => {
                say(json!({"role": "assistant", "content": ""}), data.len());
            }
            Spoken::Tool {
                name, arguments, ..
            } => {
                let bytes = name.len() + arguments.len();
                match serde_json::from_str::<Value>(arguments) {
                    Ok(arguments @ Value::Object(_)) => {
                        let function =
                            json!({"index": calls, "name": name, "arguments": arguments});
                        let message = json!({"role": "assistant", "content": "", "tool_calls": [{"function": function}]});
                        calls += 1;
                        say(message, bytes);
                    }
                    // what cannot be read as a call stays what the model wrote
                    _ => {
                        let text = format!("{{\"name\": \"{name}\", \"arguments\": {arguments}");
                        say(json!({"role": "assistant", "content": text}), bytes);
                    }
                }
            }
        }
    }
    messages
}

/// Calls in one message, which is that of the text before them.
fn mixed(messages: Vec<(Value, u64)>) -> Vec<(Value, u64)> {
    let mut mixed: Vec<(Value, u64)> = Vec::new();
    for (message, output_tokens) in messages {
        match (mixed.last_mut(), message["tool_calls"].as_array()) {
            (Some((last, charged)), Some(calls)) => {
                let before = last["tool_calls"].as_array().cloned().unwrap_or_default();
                last["tool_calls"] = json!([before, calls.clone()].concat());
                *charged += output_tokens;
            }
            _ => mixed.push((message, output_tokens)),
        }
    }
    mixed
}

fn line(performance: &Performance, message: Value, done: bool) -> Value {
    let at = jiff::Timestamp::from_second(performance.created_unix_s).unwrap_or_default();
    json!({"model": performance.model, "created_at": at.to_string(), "message": message, "done": done})
}

fn last(performance: &Performance, message: Value) -> Value {
    let (input, output) = (performance.reported.input, performance.reported.output);
    let mut last = line(performance, message, true);
    let (read, wrote) = (
        input.saturating_mul(NANOSECONDS_PER_TOKEN / 10),
        output.saturating_mul(NANOSECONDS_PER_TOKEN),
    );
    last["done_reason"] = json!(performance.stop_word(done_reason));
    last["load_duration"] = json!(NANOSECONDS_PER_TOKEN);
    last["prompt_eval_duration"] = json!(read);
    if performance.include_usage {
        last["prompt_eval_count"] = json!(input);
        last["eval_count"] = json!(output);
    }
    last["eval_duration"] = json!(wrote);
    last["total_duration"] = json!(
        NANOSECONDS_PER_TOKEN
            .saturating_add(read)
            .saturating_add(wrote)
    );
    last
}

const fn done_reason(stop: Stop) -> &'static str {
    match stop {
        Stop::MaxTokens => "length",
        _ => "stop",
    }
}
