//! The named events of a streamed response.

use super::items::{content, item, output, response};
use crate::planned_answer::{Frame, Meter, Performance, Spoken, Stop, fragments};
use crate::refusal::Refusal;
use serde_json::{Value, json};

const TEXT_FRAGMENT_BYTES: usize = 12;
const ARGUMENTS_FRAGMENT_BYTES: usize = 7;

/// The stream, frame by frame. There is no `[DONE]`: the last event says how it ended.
pub(crate) fn frames(performance: &Performance) -> Vec<Frame> {
    let mut events = Events::default();
    for name in ["response.created", "response.in_progress"] {
        events.say(name, json!({"response": response(performance, None)}), 0);
    }
    for (index, part) in performance.parts.iter().enumerate() {
        events.item(performance, index, part);
    }
    let done = response(performance, Some(output(performance)));
    let name = match done["status"].as_str() {
        Some("incomplete") => "response.incomplete",
        _ => "response.completed",
    };
    events.say(name, json!({"response": done}), 0);
    events.0
}

/// An error inside a stream: the event `error`, and the response that failed by it.
pub(crate) fn error_frame(refusal: &Refusal, after_frames: usize) -> Frame {
    let code = refusal.kind.as_deref().unwrap_or("server_error");
    let error = json!({
        "type": "error", "sequence_number": after_frames,
        "code": code, "message": refusal.message, "param": null,
    });
    let failed = json!({
        "type": "response.failed", "sequence_number": after_frames + 1,
        "response": {
            "id": "resp_failed", "object": "response", "created_at": 0, "model": "", "status": "failed",
            "error": {"code": code, "message": refusal.message}, "incomplete_details": null,
            "output": [], "parallel_tool_calls": true, "tool_choice": "auto", "tools": [], "usage": null,
        },
    });
    let text = format!("event: error\ndata: {error}\n\nevent: response.failed\ndata: {failed}\n\n");
    Frame::new(text, 0)
}

/// Events so far; each carries its number.
#[derive(Default)]
struct Events(Vec<Frame>);

impl Events {
    fn say(&mut self, name: &str, mut data: Value, output_tokens: u64) {
        data["type"] = json!(name);
        data["sequence_number"] = json!(self.0.len());
        let text = format!("event: {name}\ndata: {data}\n\n");
        self.0.push(Frame::new(text, output_tokens));
    }

    fn item(&mut self, performance: &Performance, index: usize, part: &Spoken) {
        let done = item(performance, index, part);
        let mut meter = Meter::default();
        let at_start = match part {
            Spoken::Tool { name, .. } => name.len(),
            Spoken::RedactedThinking(data) => data.len(),
            Spoken::Text(_) | Spoken::Thinking { .. } => 0,
        };
        let added = json!({"output_index": index, "item": begun(&done)});
        self.say("response.output_item.added", added, meter.charge(at_start));
        let place = json!({"output_index": index, "item_id": done["id"]});
        match part {
            Spoken::Text(text) => self.text(&place, performance.stop, text, &mut meter),
            Spoken::Thinking { text, .. } => self.summary(&place, text, &mut meter),
            Spoken::RedactedThinking(_) => {}
            Spoken::Tool { arguments, .. } => {
                let name = "response.function_call_arguments";
                self.deltas(
                    name,
                    &place,
                    (arguments, ARGUMENTS_FRAGMENT_BYTES),
                    &mut meter,
                );
                let last = with(&place, json!({"arguments": arguments}));
                self.say(&format!("{name}.done"), last, 0);
            }
        }
        let last = json!({"output_index": index, "item": done});
        self.say("response.output_item.done", last, 0);
    }

    fn text(&mut self, place: &Value, stop: Stop, text: &str, meter: &mut Meter) {
        let place = with(place, json!({"content_index": 0}));
        let (name, field) = match stop {
            Stop::Refusal => ("response.refusal", "refusal"),
            _ => ("response.output_text", "text"),
        };
        let part = |text: &str| with(&place, json!({"part": content(stop, text)}));
        self.say("response.content_part.added", part(""), 0);
        let logged = match stop {
            Stop::Refusal => place.clone(),
            _ => with(&place, json!({"logprobs": []})),
        };
        self.deltas(name, &logged, (text, TEXT_FRAGMENT_BYTES), meter);
        self.say(
            &format!("{name}.done"),
            with(&logged, json!({field: text})),
            0,
        );
        self.say("response.content_part.done", part(text), 0);
    }

    fn summary(&mut self, place: &Value, text: &str, meter: &mut Meter) {
        let place = with(place, json!({"summary_index": 0}));
        let part = |text: &str| {
            with(
                &place,
                json!({"part": {"type": "summary_text", "text": text}}),
            )
        };
        self.say("response.reasoning_summary_part.added", part(""), 0);
        let name = "response.reasoning_summary_text";
        self.deltas(name, &place, (text, TEXT_FRAGMENT_BYTES), meter);
        self.say(
            &format!("{name}.done"),
            with(&place, json!({"text": text})),
            0,
        );
        self.say("response.reasoning_summary_part.done", part(text), 0);
    }

    fn deltas(
        &mut self,
        name: &str,
        place: &Value,
        (text, bytes): (&str, usize),
        meter: &mut Meter,
    ) {
        for piece in fragments(text, bytes) {
            let delta = with(place, json!({"delta": piece, "obfuscation": "xxxxxxx"}));
            self.say(&format!("{name}.delta"), delta, meter.charge(piece.len()));
        }
    }
}

/// A finished item as it was when it began.
fn begun(done: &Value) -> Value {
    let mut item = done.clone();
    match done["type"].as_str() {
        Some("message") => item["content"] = json!([]),
        Some("function_call") => item["arguments"] = json!(""),
        _ => item["summary"] = json!([]),
    }
    if done["status"].is_string() {
        item["status"] = json!("in_progress");
    }
    item
}

/// Two objects in one.
fn with(place: &Value, more: Value) -> Value {
    let mut both = place.clone();
    if let (Value::Object(both), Value::Object(more)) = (&mut both, more) {
        both.extend(more);
    }
    both
}
