//! Gives a tool call another id in an answer that is passed through, when its provider has used that id for an earlier call.

use crate::event::Event;
use crate::message::Block;
use bytes::Bytes;
use serde_json::Value;
use std::collections::HashMap;

/// The calls of one answer. Bytes without a repeated id stay as they are.
#[derive(Debug, Default)]
pub struct CallIds {
    /// The position of the first call with each id, once its frame was read.
    first: HashMap<String, Option<u64>>,
    /// Calls in dialects that give them no position.
    unplaced: u64,
}

impl CallIds {
    /// Corrects a whole answer, which has these events.
    #[must_use]
    pub fn unique_in_answer(body: Bytes, events: &[Event]) -> Bytes {
        let mut ids = Self::default();
        ids.note(events);
        if ids.first.len() < 2 {
            return body;
        }
        ids.corrected(&body).map_or(body, Bytes::from)
    }

    /// Corrects whole frames of a stream.
    pub(crate) fn unique_in_frames(&mut self, frames: Bytes, events: &[Event]) -> Bytes {
        self.note(events);
        if self.first.is_empty() {
            return frames;
        }
        let mut out = Vec::with_capacity(frames.len());
        for line in frames.split_inclusive(|byte| *byte == b'\n') {
            let (text, end) = line.split_at(line.trim_ascii_end().len());
            let (field, json) = text.split_at(memchr::memchr(b'{', text).unwrap_or(0));
            // a call's first frame has its name; its event may be held back until the call before it ends
            let is_of_call = self
                .first
                .keys()
                .map(String::as_bytes)
                .chain([&b"\"name\""[..]])
                .any(|it| memchr::memmem::find(json, it).is_some());
            let corrected = is_of_call.then(|| self.corrected(json)).flatten();
            for part in [field, corrected.as_deref().unwrap_or(json), end] {
                out.extend_from_slice(part);
            }
        }
        Bytes::from(out)
    }

    fn note(&mut self, events: &[Event]) {
        for event in events {
            if let Event::BlockStarted(Block::ToolUse { id, .. }) = event {
                self.first.entry(id.clone()).or_default();
            }
        }
    }

    fn corrected(&mut self, json: &[u8]) -> Option<Vec<u8>> {
        let mut value = serde_json::from_slice(json).ok()?;
        self.visit("", &mut value, 0)
            .then(|| value.to_string().into_bytes())
    }

    /// True when an id was replaced. The parser bounds the depth.
    fn visit(&mut self, key: &str, value: &mut Value, position: u64) -> bool {
        let named = value["output_index"].as_u64().or(value["index"].as_u64());
        let position = named.unwrap_or(position);
        let has_no_position = key == "functionCall" || key == "tool_calls" && named.is_none();
        let field = match value["type"].as_str() {
            Some("function_call") => Some("call_id"),
            Some("tool_use") => Some("id"),
            _ => ["tool_calls", "functionCall"]
                .contains(&key)
                .then_some("id"),
        };
        let mut is_changed = false;
        match (value, field) {
            (Value::Array(items), _) => {
                for (item, at) in items.iter_mut().zip(0..) {
                    is_changed |= self.visit(key, item, at);
                }
            }
            (Value::Object(call), Some(field)) => {
                let begins = call
                    .get("function")
                    .is_none_or(|it| it["name"].as_str().is_some_and(|name| !name.is_empty()));
                self.unplaced += u64::from(begins);
                let position = if has_no_position {
                    self.unplaced
                } else {
                    position
                };
                if let Some(Value::String(id)) = call.get_mut(field)
                    && !id.is_empty()
                    && *self
                        .first
                        .entry(id.clone())
                        .or_default()
                        .get_or_insert(position)
                        != position
                {
                    *id = format!("{id:.34}_{position}");
                    is_changed = true;
                }
            }
            (Value::Object(fields), None) => {
                for (key, inner) in fields {
                    is_changed |= self.visit(key, inner, position);
                }
            }
            _ => {}
        }
        is_changed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_second_call_has_its_own_id_in_all_its_frames() {
        let started = [Event::BlockStarted(Block::ToolUse {
            id: "c".into(),
            name: "f".into(),
            arguments: String::new(),
        })];
        for frame in [
            r#"{"choices":[{"delta":{"tool_calls":[{"id":"c","index":N}]},"index":0}]}"#,
            r#"{"content_block":{"id":"c","type":"tool_use"},"index":N}"#,
            r#"{"item":{"call_id":"c","type":"function_call"},"output_index":N}"#,
        ] {
            let [first, second] =
                ["0", "1"].map(|it| format!("data: {}\r\n\r\n", frame.replace('N', it)));
            let sent = CallIds::default()
                .unique_in_frames((first.clone() + &second).repeat(2).into(), &started);
            assert_eq!(
                sent,
                (first + &second.replace("\"c\"", "\"c_1\"")).repeat(2)
            );
        }
    }
}
