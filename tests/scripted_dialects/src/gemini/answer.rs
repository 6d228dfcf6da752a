//! Answers of the Gemini dialect. A stream is a sequence of whole responses, each with a piece.

use super::thought_signature;
use crate::dialect::Dialect;
use crate::planned_answer::{Frame, Meter, Performance, Spoken, Stop, Tally, fragments};
use crate::refusal::Refusal;
use serde_json::{Value, json};

const TEXT_FRAGMENT_BYTES: usize = 24;

/// The whole answer.
pub(crate) fn whole(performance: &Performance) -> Value {
    let pieces = pieces(performance, usize::MAX);
    let parts = pieces
        .into_iter()
        .map(|(part, _)| part)
        .filter(|part| !part.is_null());
    let parts: Vec<Value> = merged(parts.collect());
    response(
        performance,
        json!(parts),
        true,
        usage(&performance.reported),
    )
}

/// The stream, frame by frame: events, or the pieces of one JSON array.
pub(crate) fn frames(performance: &Performance) -> Vec<Frame> {
    let groups = grouped(
        pieces(performance, TEXT_FRAGMENT_BYTES),
        performance.interleave,
    );
    let mut spent = Tally {
        output: 0,
        thinking: 0,
        ..performance.reported
    };
    let (mut frames, last) = (Vec::new(), groups.len() - 1);
    for (index, (parts, output_tokens)) in groups.into_iter().enumerate() {
        spent.output += output_tokens;
        if parts.first().is_none_or(|part| part["thought"] == true) {
            spent.thinking += output_tokens;
        }
        let done = index == last;
        let tally = if done { &performance.reported } else { &spent };
        let response = response(performance, json!(parts), done, usage(tally));
        let text = match (performance.json_array, index, done) {
            (false, ..) => format!("data: {response}\r\n\r\n"),
            (true, 0, true) => format!("[{response}]"),
            (true, 0, false) => format!("[{response}"),
            (true, _, true) => format!(",\r\n{response}]"),
            (true, _, false) => format!(",\r\n{response}"),
        };
        frames.push(Frame::new(text, output_tokens));
    }
    frames
}

/// The parts of every event, at least one event: a part each, or calls together with what was before them.
fn grouped(pieces: Vec<(Value, u64)>, mixed: bool) -> Vec<(Vec<Value>, u64)> {
    let mut groups: Vec<(Vec<Value>, u64)> = Vec::new();
    for (part, output_tokens) in pieces {
        match groups.last_mut() {
            Some((parts, charged)) if mixed && part["functionCall"].is_object() => {
                parts.push(part);
                *charged += output_tokens;
            }
            _ if part.is_null() => groups.push((Vec::new(), output_tokens)),
            _ => groups.push((vec![part], output_tokens)),
        }
    }
    if groups.is_empty() {
        groups.push((Vec::new(), 0));
    }
    groups
}

/// An error inside a stream is bare JSON over several lines, no event.
pub(crate) fn error_frame(refusal: &Refusal, json_array: bool, after_frames: usize) -> Frame {
    let body = refusal.body(Dialect::Gemini, "");
    let text = format!("{body:#}");
    Frame::new(
        match (json_array, after_frames) {
            (false, _) => format!("{text}\n"),
            (true, 0) => format!("[{text}]"),
            (true, _) => format!(",\r\n{text}]"),
        },
        0,
    )
}

/// Parts with their charges; null stands for what is charged and not shown.
fn pieces(performance: &Performance, text_bytes_max: usize) -> Vec<(Value, u64)> {
    let (mut pieces, mut called) = (Vec::new(), false);
    for part in &performance.parts {
        let mut meter = Meter::default();
        match part {
            Spoken::Text(text) => {
                for piece in fragments(text, text_bytes_max) {
                    pieces.push((json!({"text": piece}), meter.charge(piece.len())));
                }
            }
            Spoken::Thinking { text, .. } => {
                for piece in fragments(text, text_bytes_max) {
                    pieces.push((
                        json!({"text": piece, "thought": true}),
                        meter.charge(piece.len()),
                    ));
                }
            }
            Spoken::RedactedThinking(data) => pieces.push((Value::Null, meter.charge(data.len()))),
            Spoken::Tool {
                id,
                name,
                arguments,
            } => {
                let tokens = meter.charge(name.len() + arguments.len());
                // arguments that are no object never become a call here: the answer ends for that reason
                let mut piece = match serde_json::from_str::<Value>(arguments) {
                    Ok(args @ Value::Object(_)) => {
                        json!({"functionCall": {"id": id, "name": name, "args": args}})
                    }
                    _ => Value::Null,
                };
                if piece.is_object() && !called {
                    piece["thoughtSignature"] = json!(thought_signature(name));
                    called = true;
                }
                pieces.push((piece, tokens));
            }
        }
    }
    if performance.billed.thinking > 0 && !called {
        pieces.push((
            json!({"text": "", "thoughtSignature": thought_signature("")}),
            0,
        ));
    }
    pieces
}

/// Neighbouring texts of one kind as one part, with the signature that came last.
fn merged(parts: Vec<Value>) -> Vec<Value> {
    let mut merged: Vec<Value> = Vec::new();
    for part in parts {
        let text = part["text"].as_str();
        match (merged.last_mut(), text) {
            (Some(last), Some(text))
                if last["text"].is_string() && last["thought"] == part["thought"] =>
            {
                let joined = format!("{}{text}", last["text"].as_str().unwrap_or_default());
                last["text"] = json!(joined);
                if let Some(signature) = part.get("thoughtSignature") {
                    last["thoughtSignature"] = signature.clone();
                }
            }
            _ => merged.push(part),
        }
    }
    merged
}

fn response(performance: &Performance, parts: Value, done: bool, usage: Value) -> Value {
    let mut response = json!({"modelVersion": performance.model, "responseId": performance.id});
    if performance.include_usage {
        response["usageMetadata"] = usage;
    }
    if performance.stop == Stop::BlockedPrompt {
        let reason = performance.stop_word(finish_reason);
        response["promptFeedback"] = json!({"blockReason": reason});
        return response;
    }
    let mut candidate = json!({"content": {"parts": parts, "role": "model"}, "index": 0});
    if done {
        let malformed = performance.parts.iter().any(|part| matches!(part,
            Spoken::Tool { arguments, .. } if !matches!(serde_json::from_str(arguments), Ok(Value::Object(_)))));
        candidate["finishReason"] = match malformed {
            true => json!("MALFORMED_FUNCTION_CALL"),
            false => json!(performance.stop_word(finish_reason)),
        };
    }
    response["candidates"] = json!([candidate]);
    response
}

/// STOP also when functions are called.
const fn finish_reason(stop: Stop) -> &'static str {
    match stop {
        Stop::EndTurn | Stop::ToolUse | Stop::StopSequence => "STOP",
        Stop::MaxTokens => "MAX_TOKENS",
        Stop::Refusal | Stop::ContentFilter => "SAFETY",
        Stop::BlockedPrompt => "PROHIBITED_CONTENT",
    }
}

/// Thoughts stand beside the candidates here, cached input inside the prompt.
fn usage(tally: &Tally) -> Value {
    let mut usage = json!({
        "promptTokenCount": tally.input,
        "promptTokensDetails": [{"modality": "TEXT", "tokenCount": tally.input}],
        "totalTokenCount": tally.input + tally.output,
    });
    let mut set = |name: &str, count: u64| {
        if count > 0 {
            usage[name] = json!(count);
        }
    };
    set(
        "candidatesTokenCount",
        tally.output.saturating_sub(tally.thinking),
    );
    set("thoughtsTokenCount", tally.thinking);
    set("cachedContentTokenCount", tally.cache_read);
    usage
}
