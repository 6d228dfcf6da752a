//! The fragments of text and of arguments in a provider's own frames, as they were sent.
//!
//! Unlike [`crate::StreamReader`], it keeps their order, and reads every choice and every kind of tool. Reasoning is left out.

use crate::frames::{Frames, Framing};
use serde_json::Value;

/// One fragment, or the end of a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamPiece {
    /// The same for all fragments of one text, or of one call's arguments.
    pub part_of: String,
    /// Never empty. `None` says that nothing more follows.
    pub text: Option<String>,
}

/// The fragments in whole server-sent events of any dialect. What cannot be read has none.
#[must_use]
pub fn stream_pieces(bytes: &[u8]) -> Vec<StreamPiece> {
    let mut cutter = Frames::new(Framing::Events);
    let mut frames = Vec::new();
    let _keeps_earlier_frames = cutter
        .feed(bytes, &mut frames)
        .and_then(|()| cutter.finish(&mut frames));
    let mut pieces = Pieces::default();
    for frame in frames {
        if let Ok(frame) = serde_json::from_str::<Value>(&frame.data) {
            pieces.of_chat(&frame);
            pieces.of_responses(&frame);
            pieces.of_anthropic(&frame);
            pieces.of_gemini(&frame);
        }
    }
    pieces.0
}

#[derive(Default)]
struct Pieces(Vec<StreamPiece>);

impl Pieces {
    fn of_chat(&mut self, frame: &Value) {
        for choice in items(&frame["choices"]) {
            let number = index_of(choice);
            let delta = &choice["delta"];
            for field in ["content", "refusal"] {
                self.add(format!("{number} {field}"), &delta[field]);
            }
            for call in items(&delta["tool_calls"]) {
                let part_of = format!("{number} call {}", index_of(call));
                self.add(part_of.clone(), &call["function"]["arguments"]);
                self.add(part_of, &call["custom"]["input"]);
                self.end(format!("{number} content"));
            }
        }
    }

    fn of_responses(&mut self, frame: &Value) {
        let kind = frame["type"].as_str().unwrap_or_default();
        let part_of = format!("{} {}", frame["output_index"], frame["content_index"]);
        if kind.ends_with(".delta") && !kind.contains("reasoning") {
            self.add(part_of, &frame["delta"]);
        } else if kind.ends_with(".done") {
            self.end(part_of);
        }
    }

    fn of_anthropic(&mut self, frame: &Value) {
        if frame["type"] == "content_block_delta" {
            for field in ["text", "partial_json"] {
                self.add(index_of(frame).to_string(), &frame["delta"][field]);
            }
        } else if frame["type"] == "content_block_stop" {
            self.end(index_of(frame).to_string());
        }
    }

    fn of_gemini(&mut self, frame: &Value) {
        for candidate in items(&frame["candidates"]) {
            for part in items(&candidate["content"]["parts"]).filter(|part| part["thought"] != true)
            {
                self.add(index_of(candidate).to_string(), &part["text"]);
                if part["functionCall"].is_object() {
                    self.end(index_of(candidate).to_string());
                }
            }
        }
    }

    fn end(&mut self, part_of: String) {
        self.0.push(StreamPiece {
            part_of,
            text: None,
        });
    }

    fn add(&mut self, part_of: String, text: &Value) {
        if let Some(text) = text.as_str().filter(|text| !text.is_empty()) {
            self.0.push(StreamPiece {
                part_of,
                text: Some(text.to_owned()),
            });
        }
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Some providers leave out a zero.
fn index_of(item: &Value) -> u64 {
    item["index"].as_u64().unwrap_or(0)
}
